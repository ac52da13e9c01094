// Rollout: pods with an outdated template are deleted, several of one rack together if the other racks suffice, and
// recreated by their StatefulSet. The pods themselves are the state of the rollout.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;

// The nodes that exist, in the order in which `partition` counts: the first node of each rack, then the second of each.
std::vector<const NodeView*> InOrderOfPartition(const ClusterSpec& spec, const Observed& observed) {
  std::vector<const NodeView*> nodes = observed.ExpectedNodes();
  std::ranges::sort(nodes, {}, [&spec](const NodeView* node) {
    return std::pair(node->ordinal, std::ranges::find(spec.racks, node->rack, &RackSpec::name) - spec.racks.begin());
  });
  return nodes;
}

bool HasSpace(const NodeView* node) { return WhyFull(*node).empty(); }

// The next pods to restart, all of one rack. The last one comes first, so that `partition` keeps the first ones.
std::vector<const NodeView*> NextOutdated(const ClusterSpec& spec, const ClusterStatus& status,
                                          const Observed& observed, bool broken) {
  std::vector<const NodeView*> next;
  const std::vector<const NodeView*> nodes = InOrderOfPartition(spec, observed);
  for (size_t number = nodes.size(); number > static_cast<size_t>(spec.update_partition); --number) {
    const NodeView* node = nodes[number - 1];
    if (IsOutdated(spec, status, *node) && !(broken && node->Serves())) next.push_back(node);
  }
  // Full nodes go first, since the others wait for them, and the new template may give them space.
  if (!std::ranges::all_of(next, HasSpace)) std::erase_if(next, HasSpace);
  std::erase_if(next, [rack = next.empty() ? "" : next[0]->rack](const NodeView* node) { return node->rack != rack; });
  next.resize(std::min(next.size(), static_cast<size_t>(spec.max_unavailable)));
  return next;
}

// Number of owners of a partition that must always be ready, given the partition's own N.
uint32_t OwnersNeeded(const ClusterSpec& spec, uint32_t owners) {
  const uint32_t quorum = QuorumOf(spec, owners);
  return std::min(owners - 1, spec.gate_plus_one ? quorum + 1 : quorum);
}

// Another node that the members still consider alive although it is stopping or has just stopped.
// They notice that after some seconds. Null: there is none.
const NodeView* StoppingNode(const Observed& observed, const std::vector<Operation>& restarted) {
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (std::ranges::find(restarted, node->name, &Operation::node) != restarted.end()) continue;
    const bool counted =
        observed.members && std::ranges::any_of(observed.members->members, [node](const admin::Member& member) {
          return member.name == node->name && member.liveness == "alive";
        });
    if (node->identity ? node->pod_deleting : counted) return node;
  }
  return nullptr;
}

// Null: all members are ready.
const NodeView* FirstMemberDown(const ClusterStatus& status, const Observed& observed) {
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (!node->Serves() && !IsBlockedNewcomer(*node, status)) return node;
  }
  return nullptr;
}

}  // namespace

std::optional<Wait> WhyNotRestart(const ClusterSpec& spec, const Operation& operation, const Observed& observed) {
  const std::vector<Operation> pods = EachOf(operation);
  for (const Operation& one : pods) {
    const NodeView* node = observed.FindNode(one.node);
    if (auto wait = node == nullptr ? std::nullopt : WhyNotStop(*node)) return wait;
  }
  // A node that is not ready reduces no quorum when it restarts.
  if (std::ranges::none_of(pods, [&observed](const Operation& one) {
        const NodeView* node = observed.FindNode(one.node);
        return node != nullptr && (node->identity || node->pod_ready);
      }))
    return std::nullopt;
  if (auto wait = WaitForSecret(observed)) return wait;
  // The owners that remain may be those that do not reach each other.
  if (auto wait = WaitForLinks(observed)) return wait;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  if (!AllNormal(*ring)) return Wait{"RingChanging", "a member is joining or leaving" + TransferProgress(*ring)};
  // The only member of a ring has no other that could report or take over anything.
  if (std::ranges::count_if(ring->members, HoldsPlace) == 1) return std::nullopt;
  if (const NodeView* stops = StoppingNode(observed, pods)) {
    return Wait{"NodeDown",
                stops->name + " is stopping or does not respond, but the other members still consider it alive"};
  }
  const auto& safety = observed.safety_without;
  if (!safety || safety->epoch != ring->epoch) {
    return Wait{"SafetyUnknown", "no member reports which owners are ready without " + PodsOf(operation)};
  }
  for (const admin::Safety::Partition& partition : safety->partitions) {
    if (partition.owners == 0 || partition.ready_without >= partition.ready) continue;
    const uint32_t needed = OwnersNeeded(spec, partition.owners);
    if (partition.ready_without >= needed) continue;
    return Wait{"QuorumAtRisk", fmt::format("without {} partition {} has {} ready owners and needs {}",
                                            PodsOf(operation), partition.partition, partition.ready_without, needed)};
  }
  return std::nullopt;
}

Wait DegradeIfOverdue(const ClusterSpec& spec, const Operation& operation, const Observed& observed, Wait wait,
                      const char* reason) {
  const int64_t waited = MillisecondsSince(operation.started_at, observed.now);
  if (wait.degraded || waited < DeadlineMsOf(spec, operation)) return wait;
  return {reason,
          fmt::format("{} has waited for {}, and nothing is forced: {}: {}", operation.node, FormatDuration(waited),
                      wait.reason, wait.message),
          true};
}

namespace {

Action EndOf(const Observed& observed, const char* event, const std::string& message) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  return Finish{static_cast<int64_t>(ring->epoch), event, message};
}

// Why the pod is not restarted any more; empty: it is.
std::string WhyCancelled(const ClusterSpec& spec, const ClusterStatus& status, const Operation& one,
                         const Observed& observed) {
  const NodeView* node = observed.FindNode(one.node);
  if (node == nullptr || !node->expected) return one.node + " was removed from its StatefulSet";
  if (!IsOutdated(spec, status, *node)) return one.node + " is up to date";
  // The safety of the restart was checked for another node.
  if (node->identity && node->identity->node_id != one.node_id) return one.node + " runs another node now";
  const auto full = node->Serves() && HasSpace(node) ? WaitForSpace(observed) : std::nullopt;
  return full ? full->message : "";
}

Action RestartStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  std::vector<Operation> restarted, left;
  std::string cancelled;
  for (const Operation& one : EachOf(operation)) {
    const NodeView* node = observed.FindNode(one.node);
    const bool stands =
        node == nullptr || !node->expected || (node->pod_exists && !node->pod_deleting && node->pod_uid == one.pod_uid);
    (stands ? left : restarted).push_back(one);
    if (stands && cancelled.empty()) cancelled = WhyCancelled(spec, status, one, observed);
  }
  if (left.empty()) return To(operation, Step::kAwaitReady);
  const RackView* rack = observed.FindRack(operation.rack);
  std::optional<Wait> wait;
  if (rack == nullptr || !rack->template_current) {
    wait =
        Wait{"StatefulSetBehind", "the StatefulSet of rack " + operation.rack + " has not observed the new template"};
  } else if (cancelled.empty()) {
    wait = WhyNotRestart(spec, operation, observed);
  }
  if (cancelled.empty() && !wait) return RestartPod{left[0].node, left[0].pod_uid};
  // The others restart later.
  if (!restarted.empty()) return To(Together(restarted), Step::kAwaitReady);
  if (!cancelled.empty()) return EndOf(observed, "RestartCancelled", cancelled);
  if (wait->reason == "QuorumAtRisk" && left.size() > 1) return To(left[0], Step::kRestart);
  return DegradeIfOverdue(spec, operation, observed, *wait);
}

}  // namespace

bool IsStillToCome(const Operation& operation, const NodeView& node) {
  if (!node.pod_exists) return node.trouble.empty();
  return node.pod_uid == operation.pod_uid || node.pod_deleting;
}

std::optional<Wait> WhyNotBack(const ClusterSpec& spec, const Operation& operation, const NodeView& node,
                               const Observed& observed) {
  if (!node.trouble.empty()) return Wait{"PodsBlocked", "pod " + node.name + ": " + node.trouble, true};
  if (!node.identity || !node.pod_ready) return Wait{"NodeRestarting", "waiting for " + node.name + " to become ready"};
  if (!operation.node_id.empty() && node.identity->node_id != operation.node_id) {
    return Wait{
        "NodeUnknown",
        fmt::format("pod {1} runs node {0} instead of {2}", node.identity->node_id, node.name, operation.node_id),
        true};
  }
  const auto since = static_cast<int64_t>(observed.now - std::min(observed.now, node.pod_ready_since));
  if (node.pod_ready_since == 0 || since < spec.min_ready_seconds * 1'000'000) {
    return Wait{"NodeRestarting", fmt::format("{} has not been ready for {} s yet", node.name, spec.min_ready_seconds)};
  }
  uint64_t hints = 0;
  for (const NodeView& other : observed.nodes) {
    const auto kept = other.hints_for.find(node.identity->node_id);
    if (kept != other.hints_for.end()) hints += kept->second;
  }
  // A full node takes no hints, however long that is waited for.
  if (hints > 0 && WhyFull(node).empty())
    return Wait{"HintsPending", fmt::format("{} hints are still being delivered to {}", hints, node.name)};
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr || !node.topology || node.topology->hash != ring->hash) {
    return Wait{"RingNotConverged", node.name + " does not report the same ring as the other nodes"};
  }
  return std::nullopt;
}

namespace {

Action AwaitReadyStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  std::vector<Operation> again, back;
  std::optional<Wait> wait;
  for (Operation& one : EachOf(operation)) {
    const NodeView* node = observed.FindNode(one.node);
    if (node == nullptr || !node->expected) continue;
    if (IsStillToCome(one, *node)) {
      return DegradeIfOverdue(spec, operation, observed,
                              {"PodStopping", "waiting for " + one.node + " to be recreated"});
    }
    if (IsOutdated(spec, status, *node)) {  // The spec has changed again.
      one.pod_uid = node->pod_uid;
      one.started_at.clear();
      again.push_back(std::move(one));
    } else {
      // A pod that is no member becomes ready only by joining, which waits for the rollout.
      const bool newcomer =
          !KeepsPlace(*node, status, observed) && BelongsToNoMember(node->volume_uid, status, observed);
      if (!wait && !newcomer) wait = WhyNotBack(spec, one, *node, observed);
      back.push_back(std::move(one));
    }
  }
  if (!again.empty()) return To(Together(again), Step::kRestart);
  if (wait) return DegradeIfOverdue(spec, operation, observed, *wait);
  if (back.empty()) return EndOf(observed, "RestartCancelled", PodsOf(operation) + " was removed from its StatefulSet");
  return EndOf(observed, "NodeRestarted", PodsOf(Together(back)));
}

}  // namespace

Action ContinueRollout(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (status.operation->step == Step::kRestart) return RestartStep(spec, status, observed);
  return AwaitReadyStep(spec, status, observed);
}

std::optional<Action> BeginRollout(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                                   bool broken) {
  const std::vector<const NodeView*> next = NextOutdated(spec, status, observed, broken);
  if (next.empty()) return std::nullopt;
  for (const NodeView* node : next) {
    if (const auto wait = WhyNotStop(*node)) return *wait;
  }
  if (!broken) {
    // A pod with the new template that is not ready stops the rollout. One that never was a member does not.
    if (const NodeView* down = FirstMemberDown(status, observed)) {
      return Wait{"NodeDown",
                  fmt::format("{} {}; pods are restarted only while all nodes are ready", down->name,
                              down->trouble.empty() ? "is not ready" : down->trouble),
                  !down->trouble.empty()};
    }
    if (const auto full = HasSpace(next[0]) ? WaitForSpace(observed) : std::nullopt) return *full;
  }
  std::vector<Operation> pods;
  for (const NodeView* node : next) {
    const KnownNode* known = status.FindNode(node->name);
    Operation& one = pods.emplace_back(NewOperation(Operation::Type::kRollout, status, observed));
    one.rack = node->rack;
    one.node = node->name;
    one.node_id = node->identity ? node->identity->node_id : known != nullptr ? known->node_id : "";
    one.pod_uid = node->pod_uid;
    one.volume_uid = node->volume_uid;
  }
  const Operation operation = Together(pods);
  return To(operation, Step::kRestart, "NodeRestarting", PodsOf(operation) + ": outdated pod template");
}

std::optional<Action> RestartBroken(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  // The new pod would have the same template, or wait for the same Secret.
  if (!observed.objects_current || WaitForSecret(observed)) return std::nullopt;
  // All pods start together, and no rollout begins before they are ready. A node answers although its sidecar fails.
  const bool all_start = status.operation && (status.operation->type == Operation::Type::kCreate ||
                                              status.operation->type == Operation::Type::kWake);
  for (const NodeView* node : observed.ExpectedNodes()) {
    const bool awaited = all_start || (status.operation && status.operation->step == Step::kAwaitPod &&
                                       status.operation->node == node->name && !node->identity);
    const bool started = node->identity || (node->trouble.empty() && !node->pod_pending);
    if ((started && !awaited) || node->pod_ready || node->pod_deleting) continue;
    if (!IsOutdated(spec, status, *node) || WhyNotStop(*node)) continue;
    const RackView* rack = observed.FindRack(node->rack);
    if (rack != nullptr && rack->template_current) return RestartPod{node->name, node->pod_uid};
  }
  return std::nullopt;
}

}  // namespace dynamo::op

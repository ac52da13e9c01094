// Starts a Replace operation for a lost volume. A loss is recorded when it is first observed and
// confirmed when it is observed again later. Nothing is replaced while data may depend on nodes
// that are down.
//
// detect_lost_volume.h detects losses; plan_replace_steps.cc has the steps of the operation.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Kind = LostVolume::Kind;

constexpr int64_t kConfirmLossAfterMs = 30'000;

constexpr char kRecoveryPage[] = "see docs/operations.md";

std::string ReplaceCommands(const Suspicion& seen) {
  const std::string newcomer = seen.new_node_id.empty() ? "NEW-NODE" : seen.new_node_id;
  return fmt::format("dynamoctl cluster replace {} {}, and after its completion dynamoctl cluster forget {}",
                     seen.node_id, newcomer, seen.node_id);
}

Wait WaitForForcedTopology(const ClusterStatus& status, const std::vector<std::string>& lost_ids) {
  return {"DataAtRisk",
          fmt::format(
              "the volumes of {} nodes are lost ({}), and the remaining members have no majority; nothing was changed. "
              "Run dynamoctl cluster force-topology --cluster {} --lost {} --by YOU, then replace each of them; {}",
              lost_ids.size(), fmt::join(lost_ids, ", "), status.cluster_id, fmt::join(lost_ids, ","), kRecoveryPage),
          true};
}

// The remaining members are no majority. Only a human can decide which members are lost.
Wait WaitWithoutMajority(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                         const std::vector<LostVolume>& lost) {
  const admin::Topology* newest = observed.NewestRing();
  const auto nodes = observed.ExpectedNodes();
  const auto silent = std::ranges::count_if(nodes, [](const NodeView* node) { return !node->identity; });
  const auto left = std::ranges::count_if(nodes, [](const NodeView* node) { return node->topology.has_value(); });
  const size_t members =
      newest == nullptr ? nodes.size() : static_cast<size_t>(std::ranges::count_if(newest->members, HoldsPlace));
  for (const LostVolume& each : lost) {
    // Its disk may only be unmounted, and a forced topology would fence it.
    if (each.kind == Kind::kSameVolume) return WaitForEmptyVolume(spec, each.seen.node, each.seen.node_id);
    const bool gone = each.kind == Kind::kKubeNodeGone;
    if (static_cast<size_t>(left) * 2 > members || (!gone && each.kind != Kind::kKubeNodeNotReady)) continue;
    return {
        gone ? "VolumeLost" : "MachineAway",
        fmt::format("Kubernetes node {} with volume data-{} {}, and the remaining members have no majority, so "
                    "nothing is replaced. Bring it back. If it is lost for good: {}; {}",
                    each.seen.kube_node, each.seen.node, gone ? "was removed" : "is not ready",
                    gone ? DeleteVolumeCommands(spec, each.seen.node) : "kubectl delete node " + each.seen.kube_node,
                    kRecoveryPage),
        true};
  }
  if (static_cast<size_t>(silent + left) * 2 > members && newest != nullptr) {
    return {"RingNotConverged", "the nodes do not agree on one ring"};
  }
  if (newest == nullptr && silent > 0) return {"RingNotConverged", "no node reports a ring"};
  if (newest == nullptr) {
    return {
        "DataAtRisk",
        fmt::format("the volumes of {} nodes are lost, and no node has data to rebuild them from. Unless the volumes "
                    "can be brought back, delete this resource and its volumes, and create it again, with "
                    "spec.restoreFrom if there is a backup",
                    lost.size()),
        true};
  }
  const auto is_emptied = [](const LostVolume& each) { return each.kind == Kind::kEmptied; };
  // Not all members vote.
  if (!newest->voters.empty() && std::ranges::all_of(lost, is_emptied) && !WaitForLostVoters(status, observed)) {
    return {
        "DataAtRisk",
        fmt::format("the volumes of {} nodes are lost; nothing was changed. Bring back the nodes that are down, then "
                    "run {}; dynamoctl cluster progress shows what accept-loss would give up; {}",
                    lost.size(), ReplaceCommands(lost.front().seen), kRecoveryPage),
        true};
  }
  std::vector<std::string> ids;
  ids.reserve(lost.size());
  for (const LostVolume& each : lost) ids.push_back(each.seen.node_id);
  return WaitForForcedTopology(status, ids);
}

bool SameLoss(const Suspicion& a, Suspicion b) {
  b.since = a.since;
  return a == b;
}

// The suspected node is back or no longer a member. A missing response disproves nothing.
bool IsDisproved(const Suspicion& suspicion, const Observed& observed) {
  const NodeView* node = observed.FindNode(suspicion.node);
  if (node == nullptr || !node->expected || node->identity) return true;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  const admin::Member* member = ring == nullptr ? nullptr : FindMember(*ring, suspicion.node_id);
  return ring != nullptr && (member == nullptr || !HoldsPlace(*member));
}

Wait WaitForIntervention(const ClusterSpec& spec, const LostVolume& lost) {
  const Suspicion& seen = lost.seen;
  const std::string drop = DeleteVolumeCommands(spec, seen.node);
  switch (lost.kind) {
    case Kind::kSameVolume: return WaitForEmptyVolume(spec, seen.node, seen.node_id);
    case Kind::kUnrecorded:
      return {"NodeUnrecorded",
              fmt::format("{} is empty, and the volume of node {} was never recorded. If that volume is lost: {}",
                          seen.node, seen.node_id, ReplaceCommands(seen)),
              true};
    case Kind::kKubeNodeNotReady:
      return {"MachineAway",
              fmt::format("Kubernetes node {} with volume data-{} has not been ready since {}. If it is lost for good: "
                          "kubectl delete node {}; {}",
                          seen.kube_node, seen.node, seen.since, seen.kube_node, WhoThenReplaces(spec)),
              true};
    case Kind::kKubeNodeGone:
      return {"VolumeLost",
              fmt::format("Kubernetes node {} was removed with volume data-{} of node {}. With spec.replacement.policy "
                          "Manual: {}, then {}",
                          seen.kube_node, seen.node, seen.node_id, drop, ReplaceCommands(seen)),
              true};
    case Kind::kEmptied: break;
  }
  return {"VolumeLost",
          fmt::format("the volume of node {} in pod {} is lost, and the pod has a new, empty one. With "
                      "spec.replacement.policy Manual: {}",
                      seen.node_id, seen.node, ReplaceCommands(seen)),
          true};
}

// Why a loss is not confirmed yet; nullopt: it was observed for long enough.
std::optional<Wait> WaitForConfirmation(const ClusterSpec& spec, const LostVolume& lost, const Observed& observed) {
  const Suspicion& seen = lost.seen;
  const int64_t seen_for = MillisecondsSince(seen.since, observed.now);
  const int64_t delay =
      seen.kube_node.empty() ? kConfirmLossAfterMs : std::max(kConfirmLossAfterMs, spec.failure_detection_delay_ms);
  if (seen_for >= delay) return std::nullopt;
  const std::string what = seen.kube_node.empty()
                               ? fmt::format("{} has a new, empty volume", seen.node)
                               : fmt::format("Kubernetes node {} with volume data-{} is {}", seen.kube_node, seen.node,
                                             lost.kind == Kind::kKubeNodeGone ? "missing" : "not ready");
  return Wait{seen.kube_node.empty() ? "VolumeSuspected" : "MachineAway",
              fmt::format("{} (for {}; {} after {})", what, FormatDuration(seen_for),
                          lost.kind == Kind::kKubeNodeNotReady ? "reported as Degraded" : "considered lost",
                          FormatDuration(delay))};
}

Record StartReplace(const LostVolume& lost, const Observed& observed, const admin::Topology& ring) {
  const NodeView& node = *observed.FindNode(lost.seen.node);
  Operation operation;
  operation.type = Operation::Type::kReplace;
  operation.rack = node.rack;
  operation.node = node.name;
  operation.pod_uid = node.pod_uid;
  operation.lost = {lost.seen.node_id, lost.seen.volume_uid, lost.seen.kube_node};
  operation.ring_epoch = static_cast<int64_t>(ring.epoch);
  const bool with_kube_node = lost.kind == Kind::kKubeNodeGone;
  Record record =
      To(operation, with_kube_node ? Operation::Step::kDropVolume : Operation::Step::kAwaitPod, "VolumeLost",
         fmt::format("the volume of node {} in pod {} is lost{}", lost.seen.node_id, node.name,
                     with_kube_node ? " with Kubernetes node " + lost.seen.kube_node : ""));
  record.warning = true;
  return record;
}

// Decides about a loss that was observed twice.
Action ConfirmLoss(const ClusterSpec& spec, const LostVolume& lost, const Observed& observed,
                   const admin::Topology& ring) {
  if (auto wait = WaitForConfirmation(spec, lost, observed)) return *wait;
  if (lost.kind == Kind::kKubeNodeNotReady) return WaitForIntervention(spec, lost);
  if (auto wait = WhyNotReplace(spec, observed, ring, lost.seen.node_id, lost.seen.new_node_id)) return *wait;
  if (!spec.replace_lost_volumes) return WaitForIntervention(spec, lost);
  return StartReplace(lost, observed, ring);
}

// Records a loss when it is first observed, and confirms it when it is observed again.
Action SuspectOrConfirm(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, LostVolume lost,
                        const admin::Topology& ring) {
  if (lost.kind == Kind::kSameVolume || lost.kind == Kind::kUnrecorded) return WaitForIntervention(spec, lost);
  if (!status.suspicion || !SameLoss(*status.suspicion, lost.seen)) {
    if (lost.seen.since.empty()) lost.seen.since = kube::Time(observed.now);
    return Suspect{lost.seen};
  }
  lost.seen.since = status.suspicion->since;
  return ConfirmLoss(spec, lost, observed, ring);
}

// The member replaces a lost one and has not received all of its data yet.
bool IsRebuilding(const admin::Topology& ring, const std::string& node_id) {
  const admin::Member* member = FindMember(ring, node_id);
  if (member == nullptr || member->state != "joining") return false;
  return std::ranges::any_of(ring.owners, [&ring](const std::string& owner) {
    const admin::Member* before = FindMember(ring, owner);
    return before != nullptr && before->state == "replaced";
  });
}

}  // namespace

std::optional<Action> BeginReplacing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const std::vector<LostVolume> all = FindLostVolumes(status, observed);
  if (all.empty()) {
    if (status.suspicion && IsDisproved(*status.suspicion, observed)) return Suspect{std::nullopt};
    if (observed.kube_nodes_forbidden.empty()) return std::nullopt;
    return Wait{"PermissionMissing", observed.kube_nodes_forbidden, true};
  }
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return WaitWithoutMajority(spec, status, observed, all);
  if (auto wait = WaitForLostVoters(status, observed)) return *wait;
  return SuspectOrConfirm(spec, status, observed, all.front(), *ring);
}

std::optional<Action> ReplaceAgain(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                                   const admin::Topology& ring) {
  for (const LostVolume& lost : FindLostVolumes(status, observed)) {
    if (lost.seen.node_id == status.operation->node_id) return SuspectOrConfirm(spec, status, observed, lost, ring);
  }
  return std::nullopt;
}

std::optional<Wait> WaitForLostVoters(const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  if (ring == nullptr || ring->voters.empty()) return std::nullopt;
  std::vector<std::string> ids;
  size_t left = ring->voters.size();
  for (const LostVolume& each : FindLostVolumes(status, observed)) {
    const admin::Member* member = FindMember(*ring, each.seen.node_id);
    if (each.kind != Kind::kEmptied || member == nullptr || member->state == "lost") continue;
    ids.push_back(each.seen.node_id);
    left -= static_cast<size_t>(std::ranges::count(ring->voters, each.seen.node_id));
  }
  if (left * 2 > ring->voters.size()) return std::nullopt;
  return WaitForForcedTopology(status, ids);
}

std::optional<Wait> WhyNotReplace(const ClusterSpec& spec, const Observed& observed, const admin::Topology& ring,
                                  const std::string& lost_node_id, const std::string& new_node_id) {
  // A node that is still leaving may hold a hint for the lost one.
  if (!ring.pending_owners.empty() && !IsRebuilding(ring, lost_node_id))
    return Wait{"RingChanging", "a member is joining or leaving" + TransferProgress(ring)};
  if (!observed.members || !observed.safety || observed.safety->epoch != ring.epoch) {
    return Wait{"SafetyUnknown", "no member reports how many owners are ready"};
  }
  const auto known = std::ranges::find(observed.members->members, lost_node_id, &admin::Member::id);
  if (known != observed.members->members.end() && known->liveness == "alive") {
    return Wait{"NodeAlive", fmt::format("other members report node {} as alive; it is not replaced", lost_node_id)};
  }
  for (const admin::Safety::Partition& partition : observed.safety->partitions) {
    // With a read quorum of N no owner can be missing: then all others are needed.
    const uint32_t needed = std::max(1u, std::min(QuorumOf(spec, partition.owners), partition.owners - 1));
    if (partition.owners == 0 || partition.ready >= needed) continue;
    Suspicion by_hand;
    by_hand.node_id = lost_node_id;
    by_hand.new_node_id = new_node_id;
    return Wait{
        "DataAtRisk",
        fmt::format("partition {} has {} of {} owners ready and needs {}; the remaining owners may lack data, and "
                    "nothing was changed. Bring back the nodes that are down. If they are lost for good: {}; dynamoctl "
                    "cluster progress shows what accept-loss would give up; {}",
                    partition.partition, partition.ready, partition.owners, needed, ReplaceCommands(by_hand),
                    kRecoveryPage),
        true};
  }
  return std::nullopt;
}

}  // namespace dynamo::op

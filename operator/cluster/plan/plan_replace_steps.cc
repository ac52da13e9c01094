// Replace: another node takes the place of one whose volume is lost. The ring forgets the old node
// last, when its data is complete elsewhere.
//
// plan_replace_start.cc decides when the operation starts.
#include <fmt/format.h>

#include <algorithm>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;

constexpr int kRepairsMax = 3;  // Further comparisons are left to background anti-entropy.

// The lost node is running again.
bool IsBack(const Operation& operation, const Observed& observed) {
  return std::ranges::any_of(observed.nodes, [&](const NodeView& node) {
    return node.identity && node.identity->node_id == operation.lost.node_id;
  });
}

Action FinishAs(const Observed& observed, std::string event, std::string message) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  return Finish{static_cast<int64_t>(ring->epoch), std::move(event), std::move(message)};
}

Action Cancelled(const Operation& operation, const Observed& observed) {
  return FinishAs(observed, "ReplacementCancelled",
                  fmt::format("node {} in pod {} is running again", operation.lost.node_id, operation.node));
}

// Without this step the pod would wait forever for the volume that was lost with its Kubernetes
// node.
Action DropVolumeStep(const Operation& operation, const Observed& observed) {
  if (IsBack(operation, observed)) return Cancelled(operation, observed);
  const NodeView* node = observed.FindNode(operation.node);
  if (node == nullptr) return To(operation, Step::kAwaitPod);
  const bool old_claim = node->volume_uid == operation.lost.volume_uid;
  const bool pod_waits_for_it = node->pod_exists && !node->pod_deleting && (old_claim || node->volume_uid.empty());
  if (!old_claim && !pod_waits_for_it) return To(operation, Step::kAwaitPod);
  if (old_claim && !node->volume_deleting) {
    switch (node->kube_node.state) {
      case KubeNodeView::State::kUnknown:
        return Wait{"MachineUnknown",
                    "cannot determine whether Kubernetes node " + operation.lost.kube_node + " was removed"};
      case KubeNodeView::State::kReady:
      case KubeNodeView::State::kNotReady:
        return FinishAs(observed, "ReplacementCancelled", "Kubernetes node " + operation.lost.kube_node + " is back");
      case KubeNodeView::State::kGone: break;
    }
  }
  if (old_claim && node->volume_deleting && !pod_waits_for_it) {
    return WaitForPodOfVolume(operation.node);
  }
  return DropVolume{operation.node, operation.lost.volume_uid, operation.lost.kube_node};
}

Action AwaitPodStep(const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (IsBack(operation, observed)) return Cancelled(operation, observed);
  if (auto first = BringUpNewNode(operation.node, status, observed)) return *first;
  const NodeView* node = observed.FindNode(operation.node);
  if (!node->identity->empty_volume || node->volume_uid == operation.lost.volume_uid) {
    return Wait{"VolumeNotEmpty",
                fmt::format("volume data-{} must be new and empty to replace a lost one, and is not", operation.node),
                true};
  }
  Operation next = operation;
  NoteIds(*node, &next);
  return To(next, Step::kReplace, "ReplacementStarted",
            fmt::format("node {} replaces {} in pod {}", next.node_id, next.lost.node_id, next.node));
}

// After the request only the ring decides.
Action ReplaceStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  const admin::Member* lost = FindMember(*ring, operation.lost.node_id);
  if (lost == nullptr || !HoldsPlace(*lost)) {
    if (FindMember(*ring, operation.node_id) != nullptr) return To(operation, Step::kRebuild);
    if (static_cast<int64_t>(ring->epoch) <= operation.ring_epoch)
      return Wait{"RingNotConverged", "a node reported an outdated ring"};
    return FinishAs(observed, "ReplacementCancelled",
                    fmt::format("node {} is no longer a member", operation.lost.node_id));
  }
  if (IsBack(operation, observed)) return Cancelled(operation, observed);
  const NodeView* node = observed.FindNode(operation.node);
  if (node != nullptr && IsStranded(*node, status, observed)) return To(operation, Step::kAwaitPod);
  if (node == nullptr || !node->identity) return Wait{"PodsStarting", "waiting for " + operation.node};
  if (node->identity->node_id != operation.node_id) return To(operation, Step::kAwaitPod);
  // A member that has handed over its partitions cannot be replaced, and need not be.
  if (lost->state == "leaving" && ring->pending_owners.empty())
    return AskNode{AskNode::What::kForget, operation.node, operation.lost.node_id};
  if (auto wait = WhyNotReplace(spec, observed, *ring, operation.lost.node_id, operation.node_id)) return *wait;
  const auto& heard = observed.members->members;
  if (std::ranges::find(heard, operation.node_id, &admin::Member::id) == heard.end()) {
    return Wait{"NodeUnheard", fmt::format("no member knows the new node in pod {} yet", operation.node)};
  }
  return AskNode{AskNode::What::kReplace, operation.node, operation.node_id};
}

// A member whose volume is lost never answers, and is replaced only after this operation.
bool IsAnyLost(const ClusterStatus& status, const Observed& observed) {
  return !OtherLostNode("", status, observed).empty();
}

Action RebuildStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  const admin::Member* member = FindMember(*ring, operation.node_id);
  if (member == nullptr) return Wait{"RingNotConverged", "a node reported an outdated ring"};
  if (member->state == "joining") {
    if (auto again = ReplaceAgain(spec, status, observed, *ring)) return *again;
  }
  if (member->state != "normal" || !AllNormal(*ring)) {
    return Wait{"NodeRebuilding",
                operation.node + " receives its data from the other owners" + TransferProgress(*ring)};
  }
  if (observed.AgreedRing(/*all_members=*/true) == nullptr && !IsAnyLost(status, observed)) {
    return Wait{"RingNotConverged", operation.node + " is rebuilt; not all members have the new ring yet"};
  }
  // The status must record the new node with its volume, so that a loss of that volume is detected
  // as well.
  const KnownNode* known = status.FindNode(operation.node);
  const bool written_down = known != nullptr && known->node_id == operation.node_id;
  if (!written_down && !IsLost(operation.node_id, status, observed)) {
    return Wait{"NodeRebuilding", operation.node + " has received its data"};
  }
  if (!spec.repair_after_replacement) return To(operation, Step::kForget);
  Operation next = operation;
  next.attempts = 1;
  return To(next, Step::kRepair, "AntiEntropyStarted",
            fmt::format("{} compares its data with the other owners", operation.node));
}

Action RepairStep(const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (IsLost(operation.node_id, status, observed)) {
    Operation next = operation;
    next.message = "its own volume was lost before the comparison completed";
    return To(next, Step::kForget);  // Then it is replaced itself.
  }
  const auto& repair = observed.repair;
  if (!repair) return Wait{"NodeDown", operation.node + " does not report the progress of its repair"};
  if (repair->state.empty()) return AskNode{AskNode::What::kRepair, operation.node, operation.node_id};
  if (repair->state != "done") {
    return Wait{"NodeRepairing", fmt::format("{}: {} of {} comparisons completed, {} keys repaired", operation.node,
                                             repair->exchanges_done, repair->exchanges, repair->keys_repaired)};
  }
  const std::string failures = FailuresOf(*repair);
  if (!failures.empty() && operation.attempts < kRepairsMax && !IsAnyLost(status, observed)) {
    if (observed.AgreedRing(/*all_members=*/true) == nullptr) {
      return Wait{"NodeDown", "the repair is repeated when all members respond"};
    }
    Operation again = operation;
    ++again.attempts;
    return To(again, Step::kRepair);
  }
  Operation next = operation;
  next.message = fmt::format("{} keys repaired", repair->keys_repaired);
  if (!failures.empty()) next.message += fmt::format(", {}; the rest is left to background anti-entropy", failures);
  Record record = To(next, Step::kForget, "AntiEntropyCompleted", fmt::format("{}: {}", operation.node, next.message));
  record.rebuild_repair = {static_cast<int64_t>(repair->keys_repaired), static_cast<int64_t>(repair->exchanges_failed)};
  return record;
}

// The new node was lost too, and an administrator has given its place to the node that the pod runs now.
std::optional<Action> FollowManualReplacement(const Operation& operation, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  const NodeView* node = observed.FindNode(operation.node);
  if (ring == nullptr || node == nullptr || !node->identity || !StillHoldsPlace(ring, node->identity->node_id) ||
      StillHoldsPlace(ring, operation.lost.node_id) || StillHoldsPlace(ring, operation.node_id))
    return std::nullopt;
  Operation next = operation;
  NoteIds(*node, &next);
  return To(next, Step::kRebuild);
}

// So many volumes are lost that the members can decide nothing.
std::optional<Wait> WaitForFurtherLosses(const ClusterSpec& spec, const ClusterStatus& status,
                                         const Observed& observed) {
  if (observed.AgreedRing(/*all_members=*/false) != nullptr) return WaitForLostVoters(status, observed);
  const auto next = BeginReplacing(spec, status, observed);
  const Wait* wait = next ? std::get_if<Wait>(&*next) : nullptr;
  return wait != nullptr && wait->degraded ? std::optional(*wait) : std::nullopt;
}

Action ForgetStep(const Operation& operation, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  // There is more than one if the first replacement was lost as well.
  const auto lost = std::ranges::find(ring->members, "replaced", &admin::Member::state);
  if (lost != ring->members.end()) {
    if (std::ranges::find(ring->voters, lost->id) != ring->voters.end()) {
      return Wait{"RingChanging", fmt::format("node {} is still a voter", lost->id)};
    }
    return AskNode{AskNode::What::kForget, operation.node, lost->id};
  }
  if (FindMember(*ring, operation.node_id) == nullptr)
    return Wait{"RingNotConverged", "a node reported an outdated ring"};
  const int64_t took = MillisecondsSince(operation.started_at, observed.now);
  return FinishAs(observed, "ReplacementCompleted",
                  fmt::format("{} now runs node {} in place of {}, after {}{}", operation.node, operation.node_id,
                              operation.lost.node_id, FormatDuration(took),
                              operation.message.empty() ? "" : "; " + operation.message));
}

}  // namespace

Action ContinueReplace(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (operation.step != Step::kDropVolume && operation.step != Step::kAwaitPod) {
    const auto followed =
        operation.step == Step::kReplace ? std::nullopt : FollowManualReplacement(operation, observed);
    if (followed) return *followed;
    if (auto wait = WaitForFurtherLosses(spec, status, observed)) return *wait;
  }
  switch (operation.step) {
    case Step::kDropVolume: return DropVolumeStep(operation, observed);
    case Step::kAwaitPod: return AwaitPodStep(status, observed);
    case Step::kReplace: return ReplaceStep(spec, status, observed);
    case Step::kRebuild: return RebuildStep(spec, status, observed);
    case Step::kRepair: return RepairStep(status, observed);
    default: return ForgetStep(operation, observed);
  }
}

}  // namespace dynamo::op

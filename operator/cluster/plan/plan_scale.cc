// ScaleUp and ScaleDown. All nodes join and leave in one change of the ring, which the StatefulSets follow.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/planner.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;
using Type = Operation::Type;

// The emptiest rack that should have more nodes; null: there is none.
const RackView* RackToGrow(const ClusterSpec& spec, const Observed& observed) {
  const std::vector<int> wanted = WantedSizes(spec, observed);
  const RackView* emptiest = nullptr;
  for (size_t i = 0; i < wanted.size(); ++i) {
    const RackView& rack = observed.racks[i];
    if (rack.replicas.value_or(0) >= wanted[i]) continue;
    if (emptiest == nullptr || rack.replicas.value_or(0) < emptiest->replicas.value_or(0)) emptiest = &rack;
  }
  return emptiest;
}

Action AddTo(const RackView& rack, const ClusterSpec& spec, const admin::Topology& ring) {
  Operation operation;
  operation.type = Type::kScaleUp;
  operation.rack = rack.name;
  operation.node = fmt::format("{}-{}", spec.StatefulSetName(rack.name), *rack.replicas);
  operation.ring_epoch = static_cast<int64_t>(ring.epoch);
  return To(operation, Step::kAddPod, "NodeJoining", operation.node);
}

// The operation for the removal of this pod.
Operation RemovalOf(const NodeView& node, Operation operation) {
  operation.type = Type::kScaleDown;
  operation.rack = node.rack;
  operation.node = node.name;
  NoteIds(node, &operation);
  return operation;
}

// Pods that the spec does not want any more: the last ones of their racks.
std::vector<const NodeView*> ExcessPods(const ClusterSpec& spec, const Observed& observed) {
  std::vector<const NodeView*> out;
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (!IsWanted(spec, observed, node->rack, node->ordinal)) out.push_back(node);
  }
  return out;
}

Action RemoveExcess(const ClusterSpec& spec, const Observed& observed, const admin::Topology& ring) {
  std::vector<Operation> pods;
  Operation operation;
  operation.ring_epoch = static_cast<int64_t>(ring.epoch);
  for (const NodeView* node : ExcessPods(spec, observed)) {
    if (!node->identity || node->pod_uid.empty() || node->volume_uid.empty())
      return Wait{"NodeUnknown", "cannot determine the node and volume of " + node->name};
    if (FindMember(ring, node->identity->node_id) == nullptr) {
      return Wait{"NodeUnknown",
                  fmt::format("{} (node {}) is not a member of the ring", node->name, node->identity->node_id)};
    }
    pods.push_back(RemovalOf(*node, operation));
  }
  operation = Together(pods);
  return To(operation, Step::kLeave, "Decommissioning", PodsOf(operation));
}

// The capacity that the spec has newly asked for, and the ring does not know. 0: none. A capacity that was set by
// dynamoctl stays.
int64_t OtherCapacity(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node,
                      const admin::Topology& ring) {
  const auto rack = std::ranges::find(spec.racks, node.rack, &RackSpec::name);
  const admin::Member* member = node.identity ? FindMember(ring, node.identity->node_id) : nullptr;
  if (rack == spec.racks.end() || member == nullptr || member->state != "normal") return 0;
  const int64_t asked = AskedCapacity(node, status);
  if (asked == 0 || asked == rack->capacity || member->capacity == rack->capacity) return 0;
  return rack->capacity;
}

// Settled: all members have the capacity of their racks.
Action BeginCapacity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/true);
  if (ring == nullptr || WhyNotNow(observed)) return Settled{};
  for (const NodeView* node : observed.ExpectedNodes()) {
    const int64_t capacity = OtherCapacity(spec, status, *node, *ring);
    if (capacity == 0) continue;
    Operation operation = NewOperation(Type::kScaleUp, status, observed);
    operation.rack = node->rack;
    operation.node = node->name;
    NoteIds(*node, &operation);
    operation.message = fmt::format("{} gets the capacity {}", node->name, capacity);
    std::string message = operation.message;
    return To(std::move(operation), Step::kJoin, "CapacityChanging", std::move(message));
  }
  return Settled{};
}

// -1: the recorded name is not a pod's.
int OrdinalOf(const Operation& operation) { return OrdinalIn(operation.node).value_or(-1); }

Record Reset(Operation operation) {
  operation.node_id.clear();
  operation.pod_uid.clear();
  operation.volume_uid.clear();
  operation.started_at.clear();
  operation.also.clear();
  return To(std::move(operation), Step::kAddPod);
}

// Handles a node that lost its volume while it was joining or leaving: the ring continues without
// it. nullopt: the volume does not appear to be lost.
std::optional<Action> ContinueWithout(const ClusterSpec& spec, const Operation& operation, const admin::Member& member,
                                      const admin::Topology& ring, const Observed& observed) {
  const NodeView* node = observed.FindNode(operation.node);
  const bool on_its_way = member.state == "joining" || member.state == "leaving";
  if (!on_its_way || node == nullptr) return std::nullopt;
  if (!node->identity && node->kube_node.state == KubeNodeView::State::kGone) {
    return Wait{"VolumeLost",
                fmt::format("Kubernetes node {} was removed with volume data-{} of a node that is {}. If it does not "
                            "come back: {}; the operator then continues",
                            node->kube_node.name, node->name, member.state, DeleteVolumeCommands(spec, node->name)),
                true};
  }
  if (!node->identity && member.state == "leaving" && ring.pending_owners.empty()) {
    const bool blocked = !node->trouble.empty();
    return Wait{"NodeDown",
                fmt::format("{} {}: its partitions are transferred, but it may still store hints for other nodes. "
                            "Bring it back, or give up these hints: dynamoctl cluster forget {}",
                            node->name, blocked ? node->trouble : "does not respond", operation.node_id),
                blocked};
  }
  if (!node->identity || node->identity->node_id == operation.node_id) return std::nullopt;
  if (node->volume_uid == operation.volume_uid) return WaitForEmptyVolume(spec, node->name, operation.node_id);
  if (member.state == "joining") return AskNode{AskNode::What::kCancelLeave, operation.node, operation.node_id};
  if (!ring.pending_owners.empty()) return std::nullopt;
  return AskNode{AskNode::What::kForget, operation.node, operation.node_id};
}

// Other new pods that have a place in their racks and are no members yet.
std::vector<const NodeView*> OtherNewPods(const ClusterSpec& spec, const ClusterStatus& status,
                                          const Observed& observed, const std::string& node) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  std::vector<const NodeView*> out;
  for (const NodeView* other : observed.ExpectedNodes()) {
    const bool member =
        KeepsPlace(*other, status, observed) ||
        (other->identity && (ring == nullptr || FindMember(*ring, other->identity->node_id) != nullptr));
    if (other->name == node || member || !BelongsToNoMember(other->volume_uid, status, observed)) continue;
    if (IsWanted(spec, observed, other->rack, other->ordinal)) out.push_back(other);
  }
  return out;
}

// Once the new pod runs with an empty volume, its node is recorded before it joins.
Action AddPodStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const RackView* rack = observed.FindRack(operation.rack);
  if (rack == nullptr || !rack->replicas)
    return Wait{"StatefulSetMissing", "the StatefulSet of rack " + operation.rack + " does not exist"};
  const int ordinal = OrdinalOf(operation);
  if (ordinal < 0) return Wait{"OperationUnknown", "invalid pod name " + operation.node, true};
  // spec.replicas was set back. A pod that is not the last one of its rack cannot be removed alone,
  // so it joins first.
  const bool last = *rack->replicas <= ordinal + 1;
  if (last && !IsWanted(spec, observed, operation.rack, ordinal)) return To(operation, Step::kRemovePod);
  // All new pods start together, and join in one change of the ring.
  const std::vector<int> sizes = WantedSizes(spec, observed);
  if (*rack->replicas <= ordinal) {
    const auto index = static_cast<size_t>(rack - observed.racks.data());
    return ScaleRack{operation.rack, std::max(ordinal + 1, sizes[index])};
  }
  for (size_t i = 0; i < sizes.size(); ++i) {
    const RackView& other = observed.racks[i];
    if (other.replicas && *other.replicas < sizes[i]) return ScaleRack{other.name, sizes[i]};
  }

  if (auto first = BringUpNewNode(operation.node, status, observed)) return *first;
  const NodeView* node = observed.FindNode(operation.node);
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  const admin::Member* member = ring == nullptr ? nullptr : FindMember(*ring, node->identity->node_id);
  if (member != nullptr && (member->state == "left" || member->state == "replaced")) {
    return Wait{"VolumeHasLeft",
                fmt::format("volume data-{} belongs to node {}, which has left the ring: delete the volume and the "
                            "pod, and a new node joins",
                            node->name, node->identity->node_id),
                true};
  }
  // One that cannot start holds up none of the others.
  for (const NodeView* other : OtherNewPods(spec, status, observed, operation.node)) {
    if (!other->identity && other->trouble.empty()) return Wait{"PodsStarting", "waiting for " + other->name};
  }
  Operation next = operation;
  NoteIds(*node, &next);
  for (const NodeView* other : ExcessPods(spec, observed)) {
    const Operation leaves = RemovalOf(*other, {});
    const admin::Member* there = ring == nullptr ? nullptr : FindMember(*ring, leaves.node_id);
    if (there == nullptr || there->state != "normal") continue;
    next.also.push_back({leaves.rack, leaves.node, leaves.node_id, leaves.pod_uid, leaves.volume_uid});
  }
  return To(next, Step::kJoin);
}

// Why the nodes must not begin to leave: some partition would have too few ready owners, so that one
// more failure could cost its quorum.
std::optional<Wait> WhyNotLeave(const ClusterSpec& spec, const std::vector<Operation>& leaving,
                                const Observed& observed, const admin::Topology& ring) {
  for (const Operation& one : leaving) {
    const NodeView* node = observed.FindNode(one.node);
    if (node == nullptr || !node->identity) return Wait{"NodeDown", one.node + " does not respond"};
  }
  const auto& safety = observed.safety;
  if (!safety || safety->epoch != ring.epoch) return Wait{"SafetyUnknown", "no member reports which owners are ready"};
  for (const admin::Safety::Partition& partition : safety->partitions) {
    // With a quorum of N no owner can be missing: then all others are needed.
    const uint32_t needed = std::min(QuorumOf(spec, partition.owners), partition.owners - 1) + 1;
    if (partition.owners == 0 || partition.ready >= needed) continue;
    return Wait{"QuorumAtRisk", fmt::format("partition {} has {} ready owners, and needs {} while nodes leave",
                                            partition.partition, partition.ready, needed)};
  }
  return std::nullopt;
}

// The nodes refuse a ring with fewer members than the N of a consistent bucket type. No node leaves then, not even
// those above that number: the spec is more likely a mistake than a wish for another size.
std::optional<Wait> WhyNotShrink(const ClusterSpec& spec, const admin::Topology& ring) {
  for (const admin::Topology::Type& type : ring.types) {
    const uint32_t needed = std::max(type.n_val, type.n_next);
    if (type.policy != "consistent" || std::cmp_less_equal(needed, spec.replicas)) continue;
    return Wait{"TooFewNodes",
                fmt::format("the consistent bucket type {} needs {} nodes, but spec.replicas is {}; no node leaves: "
                            "set spec.replicas back, or give the type fewer replicas first",
                            type.name, needed, spec.replicas),
                true};
  }
  return std::nullopt;
}

// Why the other nodes lack disk space for the partitions of the leaving nodes.
std::optional<Wait> WhyNoRoom(const std::vector<Operation>& leaving, const Observed& observed,
                              const admin::Topology& ring) {
  const std::string names = PodsOf(Together(leaving));
  const auto& plan = observed.plan_without;
  if (!plan || plan->epoch != ring.epoch)
    return Wait{"SafetyUnknown", "no member reports which partitions would move without " + names};
  for (const admin::Plan::Member& member : plan->members) {
    if (member.partitions_before == 0 || member.partitions_after <= member.partitions_before) continue;
    const auto node = std::ranges::find_if(
        observed.nodes, [&](const NodeView& view) { return view.identity && view.identity->node_id == member.id; });
    if (node == observed.nodes.end() || !node->disk) {
      return Wait{"SafetyUnknown", member.name + " does not report its free disk space"};
    }
    const admin::Disk& disk = *node->disk;
    const uint64_t more =
        disk.data_bytes / member.partitions_before * (member.partitions_after - member.partitions_before);
    const uint64_t room = disk.free_bytes - std::min(disk.free_bytes, disk.reserve_bytes);
    if (more <= room) continue;
    return Wait{"InsufficientSpace",
                fmt::format("without {} node {} would store about {} MiB more, but has space for {} MiB: increase "
                            "spec.storage.size, or set spec.replicas back",
                            names, node->name, more >> 20, room >> 20),
                true};
  }
  return std::nullopt;
}

std::vector<std::string> IdsOf(const std::vector<Operation>& pods) {
  std::vector<std::string> ids;
  for (const Operation& one : pods) ids.push_back(one.node_id);
  return ids;
}

// The other nodes that join or leave in the same change hold it up as much as the recorded one.
std::optional<Action> ContinueWithoutOthers(const ClusterSpec& spec, const ClusterStatus& status,
                                            const admin::Topology& ring, const Observed& observed) {
  for (const KnownNode& known : status.nodes) {
    const admin::Member* member = FindMember(ring, known.node_id);
    const NodeView* node = observed.FindNode(known.name);
    if (member == nullptr || node == nullptr || known.node_id == status.operation->node_id) continue;
    Operation one;
    one.node = known.name;
    one.node_id = known.node_id;
    one.volume_uid = known.volume_uid;
    if (auto without = ContinueWithout(spec, one, *member, ring, observed)) return without;
    if (member->state == "joining" && !node->identity && !IsWanted(spec, observed, node->rack, node->ordinal))
      return AskNode{AskNode::What::kCancelLeave, known.name, known.node_id};
  }
  return std::nullopt;
}

// The members know no such node, so none of them can have taken a request for its join.
bool IsUnheard(const std::string& node_id, const Observed& observed) {
  return observed.members && std::ranges::count(observed.members->members, node_id, &admin::Member::id) == 0;
}

// The capacity that the node is to get in the running operation. 0: none.
int64_t CapacityToSet(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node,
                      const admin::Member& member, const admin::Topology& ring) {
  const auto rack = std::ranges::find(spec.racks, node.rack, &RackSpec::name);
  if (status.operation->message.empty() || rack == spec.racks.end()) return OtherCapacity(spec, status, node, ring);
  // The operation changes the capacity, so the member's may be one that the spec has taken back since.
  return member.capacity == rack->capacity ? 0 : rack->capacity;
}

Action JoinStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  const admin::Member* member = FindMember(*ring, operation.node_id);
  const NodeView* node = observed.FindNode(operation.node);
  const bool silent = node == nullptr || !node->identity;
  const bool wanted = IsWanted(spec, observed, operation.rack, OrdinalOf(operation));
  if (auto without = ContinueWithoutOthers(spec, status, *ring, observed)) return *without;
  if (member == nullptr || !HoldsPlace(*member)) {
    if (node != nullptr && IsStranded(*node, status, observed)) return Reset(operation);
    // The pod was removed, and the spec no longer requests it.
    if (silent && member != nullptr && !wanted) return Reset(operation);
    // Only the last pod of a rack can be removed.
    const RackView* rack = observed.FindRack(operation.rack);
    const bool last = rack != nullptr && rack->replicas.value_or(0) <= OrdinalOf(operation) + 1;
    if (member == nullptr && !wanted && last && IsUnheard(operation.node_id, observed)) return Reset(operation);
    if (silent) return Wait{"PodsStarting", "waiting for " + operation.node};
    // The join was cancelled, or the pod has another volume.
    if (member != nullptr || node->identity->node_id != operation.node_id) return Reset(operation);
    const std::vector<Operation> leaving = LeavingIn(operation);
    if (!leaving.empty() && (WhyNotShrink(spec, *ring) || WhyNotLeave(spec, leaving, observed, *ring) ||
                             WhyNoRoom(leaving, observed, *ring))) {
      Operation alone = operation;
      alone.also.clear();  // They leave later.
      return To(std::move(alone), Step::kJoin);
    }
    return AskNode{AskNode::What::kJoin, operation.node, operation.node_id, 0, JoiningNodes(spec, status, observed),
                   IdsOf(leaving)};
  }
  if (auto without = ContinueWithout(spec, operation, *member, *ring, observed)) return *without;
  if (member->state == "leaving") {
    return Wait{"NodeLeaving",
                operation.node + " is leaving again because its join was cancelled" + TransferProgress(*ring)};
  }
  if (member->state != "normal") {
    const std::string lost = OtherLostNode(operation.node_id, status, observed);
    // A join that cannot complete is cancelled. Any other is completed first.
    if (!wanted && (silent || !lost.empty())) {
      return AskNode{AskNode::What::kCancelLeave, operation.node, operation.node_id};
    }
    const std::string beside =
        lost.empty() ? ""
                     : fmt::format("; the volume of {} is lost: if there is no progress, set spec.replicas back", lost);
    return Wait{"NodeJoining", operation.node + " is receiving its partitions" + TransferProgress(*ring) + beside,
                !lost.empty()};
  }
  if (!ring->pending_owners.empty())
    return Wait{"RingChanging",
                (operation.message.empty() ? "partitions move" : operation.message) + TransferProgress(*ring)};
  if (!ReportedRingsAgree(observed, *ring) || !AllNormal(*ring)) {
    return Wait{"RingNotConverged", fmt::format("{} has joined; not all members have the new ring yet{}",
                                                operation.node, TransferProgress(*ring))};
  }
  const int64_t capacity = silent ? 0 : CapacityToSet(spec, status, *node, *member, *ring);
  if (capacity != 0) return AskNode{AskNode::What::kCapacity, operation.node, operation.node_id, capacity};
  const bool joined = operation.message.empty();
  if (const std::vector<Operation> leaving = LeavingIn(operation); !leaving.empty())
    return To(Together(leaving), Step::kLeave, "NodeJoined", operation.node);
  return Finish{static_cast<int64_t>(ring->epoch), joined ? "NodeJoined" : "CapacityChanged",
                joined ? operation.node : operation.message};
}

Action LeaveStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  std::vector<Operation> staying, leaving;
  bool wanted_back = false;
  for (const Operation& one : EachOf(operation)) {
    const admin::Member* member = FindMember(*ring, one.node_id);
    if (member == nullptr || member->state == "left") continue;
    if (auto without = ContinueWithout(spec, one, *member, *ring, observed)) return *without;
    wanted_back = wanted_back || IsWanted(spec, observed, one.rack, OrdinalOf(one));
    (member->state == "normal" ? staying : leaving).push_back(one);
  }
  if (!leaving.empty()) {
    if (wanted_back) return To(operation, Step::kCancelLeave);
    // The leave would wait forever for the node whose volume is lost, and that one cannot be replaced
    // during a transfer.
    const std::string lost = OtherLostNode(leaving[0].node_id, status, observed);
    if (!lost.empty() && !ring->pending_owners.empty())
      return To(operation, Step::kCancelLeave, "DecommissionPostponed", "the volume of " + lost + " is lost");
    return Wait{"NodeLeaving",
                PodsOf(Together(leaving)) + ": partitions are transferred to other nodes" + TransferProgress(*ring)};
  }
  if (!staying.empty()) {
    if (wanted_back || WhyNotShrink(spec, *ring))
      return Finish{static_cast<int64_t>(ring->epoch), "DecommissionCancelled", PodsOf(operation)};
    if (const auto wait = WhyNotLeave(spec, staying, observed, *ring)) return *wait;
    if (const auto wait = WhyNoRoom(staying, observed, *ring)) return *wait;
    return AskNode{AskNode::What::kLeave, PodsOf(Together(staying)), staying[0].node_id, 0, {}, IdsOf(staying)};
  }
  // The nodes may also be missing from a ring that is older than their join. The epoch tells them
  // apart.
  if (static_cast<int64_t>(ring->epoch) <= operation.ring_epoch)
    return Wait{"RingNotConverged", "a node reported an outdated ring"};
  if (!AllNormal(*ring)) return Wait{"RingChanging", "a member is joining or leaving"};
  // A node leaves only after it has delivered its hints. Hints that it stored since are visible
  // here as long as it responds.
  for (const Operation& one : EachOf(operation)) {
    const NodeView* node = observed.FindNode(one.node);
    if (node != nullptr && node->hints.value_or(0) > 0)
      return Wait{"HintsPending", one.node + " is still delivering hints to other nodes"};
  }
  return To(operation, Step::kRemovePod);
}

Action CancelLeaveStep(const ClusterSpec& spec, const Operation& operation, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  bool too_late = false;
  for (const Operation& one : EachOf(operation)) {
    const admin::Member* member = FindMember(*ring, one.node_id);
    const bool gone = member == nullptr || member->state == "left";
    too_late = too_late || gone;
    if (gone || member->state != "leaving") continue;
    if (!ring->pending_owners.empty()) return AskNode{AskNode::What::kCancelLeave, one.node, one.node_id};
    if (auto without = ContinueWithout(spec, one, *member, *ring, observed)) return *without;
    return Wait{"NodeLeaving", one.node + " has transferred its partitions: it leaves, and joins again as a new node"};
  }
  // The node has left, and a new one joins if it is requested.
  if (too_late) return To(operation, Step::kLeave);
  if (!AllNormal(*ring)) return Wait{"RingChanging", "a member is joining or leaving"};
  return Finish{static_cast<int64_t>(ring->epoch), "DecommissionCancelled", PodsOf(operation)};
}

Action RemovePodStep(const Operation& operation, const Observed& observed) {
  for (const Operation& one : EachOf(operation)) {
    const RackView* rack = observed.FindRack(one.rack);
    if (rack == nullptr || !rack->replicas)
      return Wait{"StatefulSetMissing", "the StatefulSet of rack " + one.rack + " does not exist"};
    const int ordinal = OrdinalOf(one);
    if (ordinal < 0) return Wait{"OperationUnknown", "invalid pod name " + one.node, true};
    if (*rack->replicas > ordinal) return ScaleRack{one.rack, ordinal};
  }
  for (const Operation& one : EachOf(operation)) {
    const NodeView* node = observed.FindNode(one.node);
    if (node != nullptr && node->pod_exists) return Wait{"PodStopping", "waiting for " + one.node + " to stop"};
  }
  return To(operation, Step::kRemoveVolume);
}

Action RemoveVolumeStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  std::optional<Action> next;
  for (const Operation& one : EachOf(operation)) {
    const NodeView* node = observed.FindNode(one.node);
    const std::string volume = node == nullptr ? "" : node->volume_uid;
    // A volume other than the recorded one that belongs to no member holds no data.
    const bool ours = volume == one.volume_uid || BelongsToNoMember(volume, status, observed);
    if (!volume.empty() && ours && spec.delete_volumes_when_scaled) {
      if (!node->volume_deleting) return RemoveVolume{one.node, volume};
      next = Wait{"VolumeDeleting", "volume data-" + one.node + " is deleted when it is no longer in use"};
    }
    // Without its volume the node cannot come back.
    const admin::Member* member = ring != nullptr && volume.empty() ? FindMember(*ring, one.node_id) : nullptr;
    const bool votes = ring != nullptr && std::ranges::find(ring->voters, one.node_id) != ring->voters.end();
    if (!next && member != nullptr && member->state == "left" && !votes)
      next = AskNode{AskNode::What::kForget, one.node, one.node_id};
  }
  if (next) return *next;
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  const bool down = operation.type == Type::kScaleDown;
  return Finish{static_cast<int64_t>(ring->epoch), down ? "Decommissioned" : "JoinCancelled", PodsOf(operation)};
}

}  // namespace

std::vector<Operation> LeavingIn(const Operation& operation) {
  std::vector<Operation> leaving = EachOf(operation);
  if (operation.type == Type::kScaleDown) return leaving;
  leaving.erase(leaving.begin());
  if (operation.type != Type::kScaleUp) leaving.clear();
  for (Operation& one : leaving) one.type = Type::kScaleDown;
  return leaving;
}

std::vector<std::string> JoiningNodes(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (operation.type != Type::kScaleUp) return {};
  std::vector<std::string> ids{operation.node_id};
  for (const NodeView* other : OtherNewPods(spec, status, observed, operation.node)) {
    if (other->identity && other->identity->empty_volume) ids.push_back(other->identity->node_id);
  }
  return ids;
}

Action BeginScaling(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  for (const RackView& rack : observed.racks) {
    if (!rack.replicas) return Wait{"StatefulSetMissing", "the StatefulSet of rack " + rack.name + " does not exist"};
  }
  // The pods of new nodes start before others leave, so that each key keeps its replicas.
  const RackView* grows = RackToGrow(spec, observed);
  if (grows == nullptr && ExcessPods(spec, observed).empty()) return BeginCapacity(spec, status, observed);
  if (const auto wait = WhyNotNow(observed)) return *wait;
  const admin::Topology& ring = *observed.AgreedRing(/*all_members=*/true);
  if (grows != nullptr) return AddTo(*grows, spec, ring);
  if (const auto wait = WhyNotShrink(spec, ring)) return *wait;
  return RemoveExcess(spec, observed, ring);
}

Action ContinueScaleUp(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  switch (operation.step) {
    case Step::kAddPod: return AddPodStep(spec, status, observed);
    case Step::kRemovePod: return RemovePodStep(operation, observed);
    case Step::kRemoveVolume: return RemoveVolumeStep(spec, status, observed);
    default: return JoinStep(spec, status, observed);
  }
}

Action ContinueScaleDown(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  switch (operation.step) {
    case Step::kCancelLeave: return CancelLeaveStep(spec, operation, observed);
    case Step::kRemovePod: return RemovePodStep(operation, observed);
    case Step::kRemoveVolume: return RemoveVolumeStep(spec, status, observed);
    default: return LeaveStep(spec, status, observed);
  }
}

}  // namespace dynamo::op

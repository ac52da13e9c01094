// Corrects StatefulSets that another client has scaled: their size follows the ring.
#include <ranges>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {

bool KeepsPlace(const NodeView& node, const ClusterStatus& status, const Observed& observed) {
  const KnownNode* known = status.FindNode(node.name);
  return known != nullptr && !known->node_id.empty() && StillHoldsPlace(observed.NewestRing(), known->node_id);
}

bool IsBlockedNewcomer(const NodeView& node, const ClusterStatus& status) {
  const KnownNode* known = status.FindNode(node.name);
  return !node.identity && !node.trouble.empty() && (known == nullptr || known->node_id.empty());
}

int64_t AskedCapacity(const NodeView& node, const ClusterStatus& status) {
  const KnownNode* known = status.FindNode(node.name);
  const bool recorded = known != nullptr && !known->node_id.empty() && known->capacity != 0;
  return recorded ? known->capacity : node.pod_capacity;
}

std::optional<Action> RestorePlaces(const ClusterStatus& status, const Observed& observed) {
  // If no node responds, nothing is known, unless all StatefulSets were scaled to zero.
  const bool silent = observed.NewestRing() == nullptr && observed.Replicas() > 0;
  if (status.ring_epoch == 0 || status.hibernation || silent) return std::nullopt;
  for (const NodeView& node : std::views::reverse(observed.nodes)) {
    const bool scaled_down = !node.expected && observed.FindRack(node.rack)->replicas;
    if (scaled_down && KeepsPlace(node, status, observed))
      return ScaleRack{node.rack, node.ordinal + 1, ScaleRack::Cause::kScaledByOthers};
  }
  return std::nullopt;
}

std::optional<Action> HandleExtraPod(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr || !AllNormal(*ring)) return std::nullopt;
  const NodeView* non_member = nullptr;
  for (const NodeView* node : observed.ExpectedNodes()) {
    const KnownNode* known = status.FindNode(node->name);
    const bool is_member = (known != nullptr && StillHoldsPlace(ring, known->node_id)) ||
                           (node->identity && StillHoldsPlace(ring, node->identity->node_id));
    if (is_member || !BelongsToNoMember(node->volume_uid, status, observed)) continue;
    // The first one that can start joins first, and the last one is removed first.
    const bool last = node->ordinal + 1 == observed.FindRack(node->rack)->replicas;
    const bool goes = last && !IsWanted(spec, observed, node->rack, node->ordinal);
    // A member that is down may wait for the machine of the pod that goes.
    if (!goes && observed.AgreedRing(/*all_members=*/true) == nullptr) continue;
    if (non_member == nullptr || goes || (node->trouble.empty() && !non_member->trouble.empty())) non_member = node;
  }
  if (non_member == nullptr) return std::nullopt;
  Operation operation = NewOperation(Operation::Type::kScaleUp, status, observed);
  operation.rack = non_member->rack;
  operation.node = non_member->name;
  if (!IsWanted(spec, observed, non_member->rack, non_member->ordinal)) return To(operation, Operation::Step::kAddPod);
  return To(operation, Operation::Step::kAddPod, "NodeJoining", operation.node);
}

}  // namespace dynamo::op

#include "operator/cluster/plan/detect_lost_volume.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace dynamo::op {
namespace {

using Kind = LostVolume::Kind;

bool IsRunning(const Observed& observed, const std::string& node_id) {
  return std::ranges::any_of(observed.nodes,
                             [&](const NodeView& node) { return node.identity && node.identity->node_id == node_id; });
}

bool IsNewEmptyNode(const NodeView& node, const admin::Topology* ring) {
  if (!node.identity->empty_volume || !node.identity->cluster_id.empty()) return false;
  return ring == nullptr || FindMember(*ring, node.identity->node_id) == nullptr;
}

// Names identify a member in messages only, never in a decision.
const admin::Member* MemberNamed(const admin::Topology* ring, const std::string& name) {
  if (ring == nullptr) return nullptr;
  const auto found = std::ranges::find_if(
      ring->members, [&](const admin::Member& member) { return member.name == name && HoldsPlace(member); });
  return found == ring->members.end() ? nullptr : &*found;
}

std::optional<LostVolume> CheckEmptyNode(const NodeView& node, const KnownNode* known, const admin::Topology* ring,
                                         const Observed& observed) {
  if (!IsNewEmptyNode(node, ring) || node.volume_uid.empty() || !node.volume_bound) return std::nullopt;
  LostVolume lost;
  lost.seen.node = node.name;
  lost.seen.new_node_id = node.identity->node_id;
  lost.seen.new_volume_uid = node.volume_uid;
  const bool recorded = known != nullptr && !known->node_id.empty() && known->node_id != node.identity->node_id &&
                        StillHoldsPlace(ring, known->node_id);
  if (!recorded) {
    const admin::Member* member = MemberNamed(ring, node.name);
    if (member == nullptr || IsRunning(observed, member->id)) return std::nullopt;
    lost.kind = Kind::kUnrecorded;
    lost.seen.node_id = member->id;
    return lost;
  }
  if (IsRunning(observed, known->node_id)) return std::nullopt;
  lost.seen.node_id = known->node_id;
  lost.seen.volume_uid = known->volume_uid;
  lost.kind = known->volume_uid.empty()              ? Kind::kUnrecorded
              : known->volume_uid == node.volume_uid ? Kind::kSameVolume
                                                     : Kind::kEmptied;
  return lost;
}

std::optional<LostVolume> CheckUnresponsiveNode(const NodeView& node, const KnownNode* known,
                                                const admin::Topology* ring, const Observed& observed) {
  const bool unavailable =
      node.kube_node.state == KubeNodeView::State::kNotReady || node.kube_node.state == KubeNodeView::State::kGone;
  if (!unavailable || known == nullptr || known->node_id.empty() || !StillHoldsPlace(ring, known->node_id)) {
    return std::nullopt;
  }
  if (known->volume_uid.empty() || known->volume_uid != node.volume_uid) return std::nullopt;
  if (IsRunning(observed, known->node_id)) return std::nullopt;
  LostVolume lost;
  lost.kind = node.kube_node.state == KubeNodeView::State::kGone ? Kind::kKubeNodeGone : Kind::kKubeNodeNotReady;
  lost.seen.node = node.name;
  lost.seen.node_id = known->node_id;
  lost.seen.volume_uid = known->volume_uid;
  lost.seen.kube_node = node.kube_node.name;
  if (node.kube_node.unavailable_since != 0) lost.seen.since = kube::Time(node.kube_node.unavailable_since);
  return lost;
}

}  // namespace

bool StillHoldsPlace(const admin::Topology* ring, const std::string& node_id) {
  if (ring == nullptr) return true;
  const admin::Member* member = FindMember(*ring, node_id);
  return member != nullptr && HoldsPlace(*member);
}

std::vector<LostVolume> FindLostVolumes(const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  std::vector<LostVolume> out;
  for (const NodeView* node : observed.ExpectedNodes()) {
    const KnownNode* known = status.FindNode(node->name);
    auto lost = node->identity ? CheckEmptyNode(*node, known, ring, observed)
                               : CheckUnresponsiveNode(*node, known, ring, observed);
    if (lost) out.push_back(std::move(*lost));
  }
  std::ranges::sort(out, {}, [](const LostVolume& lost) { return std::pair(lost.kind, lost.seen.node); });
  return out;
}

bool IsLost(const std::string& node_id, const ClusterStatus& status, const Observed& observed) {
  return std::ranges::any_of(FindLostVolumes(status, observed), [&](const LostVolume& lost) {
    return lost.seen.node_id == node_id && lost.kind != Kind::kKubeNodeNotReady;
  });
}

std::string OtherLostNode(const std::string& node_id, const ClusterStatus& status, const Observed& observed) {
  for (const LostVolume& lost : FindLostVolumes(status, observed)) {
    if (lost.seen.node_id != node_id && lost.kind != Kind::kKubeNodeNotReady) return lost.seen.node;
  }
  return "";
}

bool BelongsToNoMember(const std::string& volume_uid, const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  return ring != nullptr && std::ranges::all_of(ring->members, [&](const admin::Member& member) {
           if (!HoldsPlace(member)) return true;
           const auto known = std::ranges::find(status.nodes, member.id, &KnownNode::node_id);
           return known != status.nodes.end() && !known->volume_uid.empty() && known->volume_uid != volume_uid;
         });
}

bool IsStranded(const NodeView& node, const ClusterStatus& status, const Observed& observed) {
  return !node.identity && !node.volume_uid.empty() && node.kube_node.state == KubeNodeView::State::kGone &&
         BelongsToNoMember(node.volume_uid, status, observed);
}

}  // namespace dynamo::op

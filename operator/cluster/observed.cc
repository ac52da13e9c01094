#include "operator/cluster/observed.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace dynamo::op {
namespace {

bool IsGone(const admin::Member& member) {
  return member.state == "left" || member.state == "replaced" || member.state == "lost";
}

}  // namespace

std::optional<int> OrdinalIn(std::string_view name) {
  const size_t dash = name.rfind('-');
  return dash == std::string_view::npos ? std::nullopt : IntegerIn<int>(name.substr(dash + 1));
}

const NodeView* Observed::FindNode(const std::string& name) const {
  const auto found = std::ranges::find(nodes, name, &NodeView::name);
  return found == nodes.end() ? nullptr : &*found;
}

std::vector<const NodeView*> Observed::ExpectedNodes() const {
  std::vector<const NodeView*> out;
  for (const NodeView& node : nodes) {
    if (node.expected) out.push_back(&node);
  }
  return out;
}

const NodeView* Observed::FirstUnreadyNode() const {
  const auto down = std::ranges::find_if(nodes, [](const NodeView& node) { return node.expected && !node.Serves(); });
  return down == nodes.end() ? nullptr : &*down;
}

const RackView* Observed::FindRack(const std::string& name) const {
  const auto found = std::ranges::find(racks, name, &RackView::name);
  return found == racks.end() ? nullptr : &*found;
}

int Observed::Replicas() const {
  int sum = 0;
  for (const RackView& rack : racks) sum += rack.replicas.value_or(0);
  return sum;
}

bool Observed::AllAskForToken() const {
  return !nodes.empty() &&
         std::ranges::all_of(nodes, [](const NodeView& node) { return !node.pod_exists || node.asks_for_token; });
}

const admin::Topology* Observed::NewestRing() const {
  const admin::Topology* newest = nullptr;
  for (const NodeView& node : nodes) {
    if (!node.topology) continue;
    const auto version = [](const admin::Topology& topology) { return std::pair(topology.generation, topology.epoch); };
    if (newest == nullptr || version(*node.topology) > version(*newest)) newest = &*node.topology;
  }
  return newest;
}

const admin::Topology* Observed::AgreedRing(bool all_members) const {
  const admin::Topology* newest = NewestRing();
  if (newest == nullptr) return nullptr;
  size_t present = 0, agree = 0;
  for (const admin::Member& member : newest->members) {
    if (IsGone(member)) continue;
    ++present;
    agree += std::ranges::any_of(nodes, [&](const NodeView& node) {
      return node.identity && node.identity->node_id == member.id && node.topology &&
             node.topology->hash == newest->hash && node.topology->epoch == newest->epoch;
    });
  }
  const bool enough = all_members ? agree == present : agree * 2 > present;
  return enough && present > 0 ? newest : nullptr;
}

const NodeView* Observed::ReadyMemberExcept(const std::vector<std::string>& about) const {
  for (const NodeView& node : nodes) {
    const admin::Member* member =
        node.topology && node.identity ? FindMember(*node.topology, node.identity->node_id) : nullptr;
    if (member == nullptr || member->state != "normal" || !node.pod_ready) continue;
    if (std::ranges::find(about, member->id) == about.end()) return &node;
  }
  return nullptr;
}

std::string WhyFull(const NodeView& node) {
  if (!node.disk || !node.disk->read_only) return "";
  return fmt::format(
      "volume data-{} is full ({} of {} MiB free): its node rejects writes until {} MiB are free; increase "
      "spec.storage.size",
      node.name, node.disk->free_bytes >> 20, node.disk->capacity_bytes >> 20, 2 * node.disk->reserve_bytes >> 20);
}

const admin::Member* FindMember(const admin::Topology& topology, const std::string& node_id) {
  const auto found = std::ranges::find(topology.members, node_id, &admin::Member::id);
  return found == topology.members.end() ? nullptr : &*found;
}

bool HoldsPlace(const admin::Member& member) { return member.state != "left" && member.state != "replaced"; }

std::vector<std::string> DeadAmong(const admin::Members& members) {
  std::vector<std::string> ids;
  for (const admin::Member& member : members.members) {
    if (member.liveness == "dead" && !member.state.empty() && HoldsPlace(member)) ids.push_back(member.id);
  }
  return ids;
}

std::vector<std::string> CutOffNodes(const Observed& observed) {
  const std::vector<std::string> dead = observed.members ? DeadAmong(*observed.members) : std::vector<std::string>();
  std::vector<std::string> names;
  for (const NodeView& node : observed.nodes) {
    if (node.identity && std::ranges::count(dead, node.identity->node_id) > 0) names.push_back(node.name);
  }
  return names;
}

std::vector<std::string> SilentNodes(const Observed& observed) {
  std::vector<std::string> names;
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (node->pod_ready && !node->pod_deleting && !node->identity) names.push_back(node->name);
  }
  return names;
}

std::optional<int> FewestReplicas(const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  if (ring == nullptr || ring->types.empty()) return std::nullopt;
  uint32_t fewest = ring->types.front().n_val;
  for (const admin::Topology::Type& type : ring->types)
    fewest = std::min({fewest, type.n_val, type.n_next == 0 ? type.n_val : type.n_next});
  return static_cast<int>(fewest);
}

std::string RingZoneOf(const std::string& rack, const Observed& observed, const admin::Topology& ring) {
  for (const NodeView& node : observed.nodes) {
    const admin::Member* member =
        node.rack == rack && node.identity ? FindMember(ring, node.identity->node_id) : nullptr;
    if (member != nullptr && HoldsPlace(*member)) return member->zone;
  }
  return "";
}

bool AllNormal(const admin::Topology& topology) {
  if (!topology.change.empty() || !topology.pending_owners.empty()) return false;
  return std::ranges::all_of(topology.members,
                             [](const admin::Member& member) { return member.state == "normal" || IsGone(member); });
}

}  // namespace dynamo::op

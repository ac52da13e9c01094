#include "operator/cluster/placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/admin/findings.h"

namespace dynamo::op {
namespace {

constexpr int kNodesOnOwnMachinesMin = 3;

const admin::Member* MemberOf(const NodeView& node, const admin::Topology& ring) {
  return node.identity ? FindMember(ring, node.identity->node_id) : nullptr;
}

std::string ZoneOfMachine(const NodeView& node) {
  return node.pod_kube_node.empty() ? "" : admin::kMachineZonePrefix + node.pod_kube_node;
}

// A member that has moved keeps the name of its first machine as its zone.
std::string ZoneOfMachineInRing(const Observed& observed, const NodeView& node, const admin::Topology& ring) {
  for (const NodeView& other : observed.nodes) {
    const admin::Member* member = MemberOf(other, ring);
    if (member != nullptr && HoldsPlace(*member) && other.pod_kube_node == node.pod_kube_node) return member->zone;
  }
  return ZoneOfMachine(node);
}

// With fewer zones than copies, a zone has several copies, and the ring would not keep those on different machines.
std::string ZoneInNewRing(const ClusterSpec& spec, const Observed& observed, const NodeView& node) {
  std::set<std::string> zones;
  for (const NodeView* each : observed.ExpectedNodes()) zones.insert(each->kube_node.zone);
  const bool has_enough = !zones.contains("") && std::cmp_greater_equal(zones.size(), std::max(spec.factor, 2));
  return has_enough ? node.kube_node.zone : ZoneOfMachine(node);
}

}  // namespace

std::string MachineOf(const NodeView& node, const ClusterStatus& status) {
  if (!node.pod_kube_node.empty()) return node.pod_kube_node;
  const KnownNode* known = status.FindNode(node.name);
  return known != nullptr && known->volume_uid == node.volume_uid ? known->kube_node : "";
}

int FirstPodsOfARack(const ClusterSpec& spec) {
  const int racks = static_cast<int>(spec.racks.size());
  return (spec.factor + racks - 1) / racks;
}

bool NeedsOwnMachines(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (spec.replicas < kNodesOnOwnMachinesMin || spec.factor < 2) return false;
  std::set<std::string> machines;
  for (const NodeView& node : observed.nodes) {
    if (node.ordinal >= FirstPodsOfARack(spec)) continue;
    const std::string machine = MachineOf(node, status);
    if (machine.empty() && node.volume_bound) return false;
    if (!machine.empty() && !machines.insert(machine).second) return false;
  }
  return true;
}

std::string ZoneInRing(const ClusterSpec& spec, const Observed& observed, const NodeView& node,
                       const admin::Topology* ring) {
  // A member keeps the zone that it joined with. With two zones in one rack the ring could put two replicas there.
  std::string of_rack = ring == nullptr ? "" : RingZoneOf(node.rack, observed, *ring);
  if (spec.racks.size() > 1 || !spec.racks.front().zone.empty()) return of_rack;
  if (ring == nullptr) return ZoneInNewRing(spec, observed, node);
  if (of_rack.starts_with(admin::kMachineZonePrefix)) return ZoneOfMachineInRing(observed, node, *ring);
  // A second zone in a ring of one would get a copy of every key.
  const bool has_one_zone = std::ranges::all_of(
      ring->members, [&of_rack](const admin::Member& member) { return !HoldsPlace(member) || member.zone == of_rack; });
  return has_one_zone || node.kube_node.zone.empty() ? of_rack : node.kube_node.zone;
}

std::vector<std::string> SharedMachines(const ClusterSpec& spec, const ClusterStatus& status,
                                        const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  if (ring == nullptr || spec.factor < 2) return {};
  struct Machine {
    std::vector<std::string> nodes;
    std::set<std::string> zones;
  };
  std::map<std::string, Machine> machines;
  for (const NodeView* node : observed.ExpectedNodes()) {
    const admin::Member* member = MemberOf(*node, *ring);
    const std::string name = MachineOf(*node, status);
    if (member == nullptr || name.empty()) continue;
    machines[name].nodes.push_back(node->name);
    machines[name].zones.insert(member->zone);
  }
  std::set<std::string> zones;
  for (const admin::Member& member : ring->members) {
    if (HoldsPlace(member)) zones.insert(member.zone);
  }
  std::vector<std::string> shared;
  for (const auto& [name, machine] : machines) {
    const bool has_one_copy = machine.zones.size() == 1 && std::cmp_greater_equal(zones.size(), spec.factor);
    if (machine.nodes.size() > 1 && !has_one_copy)
      shared.push_back(fmt::format("{} on {}", admin::NamesText(machine.nodes), name));
  }
  return shared;
}

}  // namespace dynamo::op

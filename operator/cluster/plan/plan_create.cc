// Create: deploys the nodes of a new cluster and forms its ring once.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/planner.h"
#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

// Why a pod is not up yet, or which pods are not.
std::optional<Wait> WaitForPods(const Observed& observed) {
  std::vector<std::string> silent;
  for (const NodeView* expected : observed.ExpectedNodes()) {
    const NodeView& node = *expected;
    if (!node.trouble.empty()) return Wait{"PodsBlocked", "pod " + node.name + ": " + node.trouble, true};
    if (!node.identity || node.pod_deleting) silent.push_back(node.name);
    if (std::string full = WhyFull(node); !full.empty()) return Wait{"VolumeFull", std::move(full), true};
  }
  if (silent.empty()) return std::nullopt;
  return Wait{"PodsStarting", fmt::format("waiting for {}", fmt::join(silent, ", "))};
}

// The requested sizes. With adopted volumes the sizes that include all of them: the cluster is
// scaled once the ring exists.
std::vector<int> FirstSizes(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  std::vector<int> sizes = SizesOf(spec);
  for (size_t rack = 0; rack < sizes.size() && spec.adopt_cluster_id == status.cluster_id; ++rack) {
    for (const NodeView& node : observed.nodes) {
      const bool held = node.rack == spec.racks[rack].name && !node.volume_uid.empty();
      if (held) sizes[rack] = std::max(sizes[rack], node.ordinal + 1);
    }
  }
  return sizes;
}

// All members are ready and agree on one ring. Pods that are not members join later, or are
// removed. nullopt: not yet.
std::optional<Action> Formed(const Observed& observed, bool all_members) {
  const admin::Topology* ring = observed.AgreedRing(all_members);
  if (ring == nullptr || !AllNormal(*ring)) return std::nullopt;
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (node->identity && StillHoldsPlace(ring, node->identity->node_id) && !node->pod_ready) return std::nullopt;
  }
  return Finish{static_cast<int64_t>(ring->epoch), "Created",
                fmt::format("created a ring with {} nodes and {} partitions",
                            std::ranges::count_if(ring->members, HoldsPlace), ring->partitions)};
}

// A pod that cannot start does not keep the others from being adopted.
Action UnlessFormed(const Wait& wait, const Observed& observed) {
  return wait.degraded ? Formed(observed, /*all_members=*/false).value_or(wait) : Action(wait);
}

Action ObjectsStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const std::vector<int> sizes = FirstSizes(spec, status, observed);
  const bool all_there =
      std::ranges::all_of(observed.racks, [](const RackView& rack) { return rack.replicas.has_value(); });
  if (!all_there || !observed.objects_current) return ApplyObjects{sizes};
  // The requested size may have changed, and there is no ring yet that would have to follow.
  for (size_t rack = 0; rack < sizes.size(); ++rack) {
    if (*observed.racks[rack].replicas != sizes[rack]) return ScaleRack{observed.racks[rack].name, sizes[rack]};
  }
  if (auto formed = Formed(observed, /*all_members=*/true)) return *formed;
  if (const auto wait = WaitForPods(observed)) return UnlessFormed(*wait, observed);
  const auto nodes = observed.ExpectedNodes();
  if (nodes.empty()) return Wait{"PodsStarting", "waiting for the StatefulSets' pods"};

  // Records the node that forms the ring first, so that a retry uses the same one.
  Operation next = *status.operation;
  next.step = Operation::Step::kForm;
  next.node = nodes.front()->name;
  next.node_id = nodes.front()->identity->node_id;
  return Record{next, "", ""};
}

Action FormStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (auto formed = Formed(observed, /*all_members=*/true)) return *formed;
  if (const auto wait = WaitForPods(observed)) return UnlessFormed(*wait, observed);
  const auto nodes = observed.ExpectedNodes();
  const bool any_formed =
      std::ranges::any_of(nodes, [](const NodeView* node) { return !node->identity->cluster_id.empty(); });
  if (!any_formed) {
    for (const NodeView* node : nodes) {
      if (node->identity->empty_volume) continue;
      return Wait{
          "VolumeNotEmpty",
          fmt::format("volume data-{} belongs to no cluster, but is not empty; delete it if its data is not needed",
                      node->name),
          true};
    }
    // A new ring with the earlier ID would pass for the earlier data, and a schedule would delete the backups of that.
    if (status.adopted || spec.adopt_cluster_id == status.cluster_id) {
      return Wait{
          "VolumeEmpty",
          fmt::format("the adopted volumes of cluster {} are all empty. If they are not filled yet, fill them "
                      "while no pod runs. To begin empty or from spec.restoreFrom, delete this resource and its "
                      "volumes, and create it again",
                      status.cluster_id),
          true};
    }
    FormRing form{status.operation->node, {}};
    for (const NodeView* node : nodes) form.members.push_back(node->name);
    return form;
  }
  // A node whose volume is lost is replaced after the creation.
  if (auto formed = Formed(observed, /*all_members=*/false)) return *formed;
  if (const NodeView* down = observed.FirstUnreadyNode())
    return Wait{"PodsStarting", "waiting for " + down->name + " to become ready"};
  return Wait{"RingForming", "the nodes do not agree on one ring yet"};
}

}  // namespace

Action ContinueCreate(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  Action next = status.operation->step == Operation::Step::kObjects ? ObjectsStep(spec, status, observed)
                                                                    : FormStep(spec, status, observed);
  Wait* wait = std::get_if<Wait>(&next);
  if (wait == nullptr || !wait->degraded) return next;
  for (const NodeView* node : observed.ExpectedNodes()) {
    const auto requested = ParseStoredBytes(node->volume_requested);
    if (!requested || requested == ParseBytes(spec.storage_size) || (node->volume_bound && WhyFull(*node).empty()))
      continue;
    wait->message += fmt::format(
        "; data-{} stays at {} until the ring is formed: for another size, delete this resource and, if they hold no "
        "data, its volumes, and create it again",
        node->name, node->volume_requested);
    break;
  }
  return next;
}

}  // namespace dynamo::op

// Hibernate and Wake: all pods stop and start together, and every node keeps its identity. The ring
// does not change, so no member may be joining or leaving when the pods stop.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/text.h"
#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;
using Type = Operation::Type;

// Scales the next StatefulSet whose size differs from `wanted`; nullopt: all match.
std::optional<Action> Resize(const Observed& observed, const std::map<std::string, int>& wanted) {
  for (const RackView& rack : observed.racks) {
    if (!rack.replicas) return Wait{"StatefulSetMissing", "the StatefulSet of rack " + rack.name + " does not exist"};
    const auto found = wanted.find(rack.name);
    const int replicas = found == wanted.end() ? 0 : found->second;
    if (*rack.replicas != replicas) return ScaleRack{rack.name, replicas};
  }
  return std::nullopt;
}

std::optional<Wait> WaitForStoppedPods(const Observed& observed) {
  std::vector<std::string> there;
  for (const NodeView& node : observed.nodes) {
    if (node.pod_exists) there.push_back(node.name);
  }
  if (there.empty()) return std::nullopt;
  return Wait{"PodStopping", fmt::format("waiting for {} to stop", fmt::join(there, ", "))};
}

bool IsAsleep(const Observed& observed) {
  return observed.Replicas() == 0 && !WaitForStoppedPods(observed) &&
         std::ranges::all_of(observed.racks, [](const RackView& rack) { return rack.replicas.has_value(); });
}

Action BeginHibernate(const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  if (!AllNormal(*ring)) return Wait{"RingChanging", "a member is joining or leaving" + TransferProgress(*ring)};
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (auto wait = WhyNotStop(*node)) return *wait;
  }
  Hibernation hibernation{kube::Time(observed.now), {}};
  for (const RackView& rack : observed.racks) {
    if (!rack.replicas) return Wait{"StatefulSetMissing", "the StatefulSet of rack " + rack.name + " does not exist"};
    hibernation.replicas[rack.name] = *rack.replicas;
  }
  Record record = To(NewOperation(Type::kHibernate, status, observed), Step::kStopPods, "Hibernating",
                     fmt::format("stopping {}; the volumes are kept", CountText(observed.Replicas(), "node")));
  record.hibernation = std::move(hibernation);
  return record;
}

// Why the cluster is not awake yet.
std::optional<Wait> WaitForNodes(const ClusterStatus& status, const Observed& observed) {
  for (const NodeView* node : observed.ExpectedNodes()) {
    // A pod that never was a member joins or is removed once the cluster is awake.
    if (node->identity && node->identity->empty_volume && node->identity->cluster_id.empty()) continue;
    if (IsBlockedNewcomer(*node, status) && BelongsToNoMember(node->volume_uid, status, observed)) continue;
    if (!node->trouble.empty()) return Wait{"PodsBlocked", "pod " + node->name + ": " + node->trouble, true};
    if (!node->identity || !node->pod_ready || node->pod_deleting) {
      return Wait{"NodesWaking", "waiting for " + node->name + " to become ready"};
    }
    const KnownNode* known = status.FindNode(node->name);
    if (known == nullptr || known->node_id.empty() || known->node_id == node->identity->node_id) continue;
    return Wait{
        "NodeUnknown",
        fmt::format("pod {1} runs node {0} instead of {2}", node->identity->node_id, node->name, known->node_id), true};
  }
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/true);
  if (ring == nullptr || !AllNormal(*ring)) return Wait{"RingNotConverged", "the nodes do not agree on one ring yet"};
  return std::nullopt;
}

}  // namespace

Action ContinueHibernate(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (!spec.hibernated) return Finish{operation.ring_epoch, "HibernationCancelled", "starting the nodes again"};
  if (auto resize = Resize(observed, {})) return *resize;
  if (auto wait = WaitForStoppedPods(observed)) return *wait;
  return Finish{operation.ring_epoch, "Hibernated", "no pod runs; the volumes are kept"};
}

Action ContinueWake(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (spec.hibernated) return Finish{operation.ring_epoch, "WakingCancelled", "stopping the nodes again"};
  if (!status.hibernation) return Finish{operation.ring_epoch, "Woken", "no node was hibernated"};
  if (auto resize = Resize(observed, status.hibernation->replicas)) return *resize;
  Finish finish{operation.ring_epoch, "Woken",
                CountText(observed.Replicas(), "node is ready again", "nodes are ready again")};
  finish.awake = true;
  // A Replace operation handles the lost volume.
  if (!FindLostVolumes(status, observed).empty()) {
    finish.message = "a volume appears to be lost";
    return finish;
  }
  if (auto wait = WaitForNodes(status, observed)) return *wait;
  finish.ring_epoch = static_cast<int64_t>(observed.AgreedRing(/*all_members=*/true)->epoch);
  return finish;
}

std::optional<Action> BeginHibernateOrWake(const ClusterSpec& spec, const ClusterStatus& status,
                                           const Observed& observed) {
  if (!status.hibernation) {
    if (!spec.hibernated) return std::nullopt;
    return BeginHibernate(status, observed);
  }
  if (!spec.hibernated) {
    return To(NewOperation(Type::kWake, status, observed), Step::kStartPods, "Waking", "starting the hibernated nodes");
  }
  if (IsAsleep(observed)) return Settled{};
  return To(NewOperation(Type::kHibernate, status, observed), Step::kStopPods, "Hibernating",
            "stopping pods that were started during hibernation");
}

}  // namespace dynamo::op

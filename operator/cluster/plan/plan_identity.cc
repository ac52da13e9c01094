#include "operator/cluster/plan/plan_identity.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo::op {
namespace {

Action WaitForClusterId(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                        const NodeView& node) {
  // Pods of the earlier cluster hold its claims, and its StatefulSets make new ones with its ID.
  const bool are_left =
      status.ring_epoch == 0 && status.cluster_id.empty() &&
      (std::ranges::any_of(observed.nodes, &NodeView::pod_exists) ||
       std::ranges::any_of(observed.racks, [](const RackView& rack) { return rack.replicas.has_value(); }));
  const std::string selector =
      fmt::format("--namespace {} --selector app.kubernetes.io/name=dynamo,app.kubernetes.io/instance={}",
                  spec.namespace_, spec.name);
  const std::string annotation = fmt::format("{}={}", kAdoptAnnotation, node.volume_cluster_id);
  // The annotation counts only until the resource has an ID.
  const std::string keep = status.cluster_id.empty() ? "annotate this resource with " + annotation
                                                     : fmt::format(
                                                           "delete this resource, move away the volumes labelled "
                                                           "{}={}, and create it again with the annotation {}",
                                                           kClusterIdLabel, status.cluster_id, annotation);
  return Wait{"VolumesOfAnotherCluster",
              fmt::format("volume data-{0} belongs to cluster {1}: to keep its data, {2}; to discard it: {3}kubectl "
                          "delete pvc {4},{5}={1}",
                          node.name, node.volume_cluster_id, keep,
                          are_left ? fmt::format("kubectl delete statefulsets,pods {} && ", selector) : "", selector,
                          kClusterIdLabel),
              true};
}

// A new ring would answer that the keys on that volume do not exist, and an adopted one would lack a member.
Action WaitForStrayVolume(const ClusterSpec& spec, const std::string& volume) {
  const size_t begin = ("data-" + spec.StatefulSetName("")).size();
  return Wait{"VolumesOfAnotherCluster",
              fmt::format("volume {} belongs to the rack {} of an earlier cluster, and spec.racks lacks that rack: to "
                          "keep its data, delete this resource, and create it again with the earlier racks; to discard "
                          "it, delete the volumes of that rack",
                          volume, volume.substr(begin, volume.rfind('-') - begin)),
              true};
}

}  // namespace

const NodeView* ForeignVolume(const ClusterStatus& status, const Observed& observed) {
  for (const NodeView& node : observed.nodes) {
    if (!node.volume_cluster_id.empty() && node.volume_cluster_id != status.cluster_id) return &node;
  }
  return nullptr;
}

const NodeView* ForeignNode(const ClusterStatus& status, const Observed& observed) {
  for (const NodeView& node : observed.nodes) {
    if (!node.identity || node.identity->cluster_id.empty()) continue;
    if (node.identity->cluster_id != status.cluster_id) return &node;
  }
  return nullptr;
}

std::optional<Action> CheckIdentity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const NodeView* volume = ForeignVolume(status, observed);
  if (status.cluster_id.empty()) {
    if (!observed.stray_volume.empty()) return WaitForStrayVolume(spec, observed.stray_volume);
    for (const NodeView& node : observed.nodes) {
      if (node.volume_deleting)
        return Wait{"VolumeDeleting", fmt::format("volume data-{} of an earlier cluster is being deleted", node.name)};
    }
    if (volume == nullptr) return ChooseClusterId{};
    if (volume->volume_cluster_id == spec.adopt_cluster_id) return ChooseClusterId{spec.adopt_cluster_id};
  }
  if (volume != nullptr) return WaitForClusterId(spec, status, observed, *volume);
  const NodeView* node = ForeignNode(status, observed);
  if (node == nullptr) return std::nullopt;
  return Wait{"ClusterIDMismatch",
              fmt::format("node {} belongs to cluster {}, not to {}; the operator makes no changes until it is removed",
                          node->name, node->identity->cluster_id, status.cluster_id),
              true};
}

}  // namespace dynamo::op

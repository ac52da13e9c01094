#include "operator/cluster/plan/plan_shared.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/plan/detect_lost_volume.h"

namespace dynamo::op {

Record To(Operation operation, Operation::Step step, std::string event, std::string message) {
  operation.step = step;
  return {std::move(operation), std::move(event), std::move(message)};
}

int64_t NewestEpoch(const ClusterStatus& status, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  return ring == nullptr ? status.ring_epoch : static_cast<int64_t>(ring->epoch);
}

void NoteIds(const NodeView& node, Operation* operation) {
  operation->node_id = node.identity ? node.identity->node_id : "";
  operation->pod_uid = node.pod_uid;
  operation->volume_uid = node.volume_uid;
}

Operation NewOperation(Operation::Type type, const ClusterStatus& status, const Observed& observed) {
  Operation operation;
  operation.type = type;
  operation.ring_epoch = NewestEpoch(status, observed);
  return operation;
}

std::string TransferProgress(const admin::Topology& ring) {
  return ring.to_move == 0 ? "" : fmt::format(": {} of {} partitions transferred", ring.moved, ring.to_move);
}

std::string FormatDuration(int64_t milliseconds) {
  const int64_t seconds = milliseconds / 1000;
  if (seconds >= 3600 && seconds % 3600 == 0) return fmt::format("{}h", seconds / 3600);
  return seconds < 60 ? fmt::format("{}s", seconds) : fmt::format("{}m{}s", seconds / 60, seconds % 60);
}

int64_t MillisecondsSince(const std::string& time, WallMicros now) {
  const auto then = kube::ParseTime(time);
  return then && *then < now ? static_cast<int64_t>((now - *then) / 1000) : 0;
}

std::string ProgressOf(const Operation& operation, const Observed& observed) {
  if (operation.step == Operation::Step::kObjects || operation.step == Operation::Step::kStartPods) {
    const auto there =
        std::ranges::count_if(observed.nodes, [](const NodeView& node) { return node.identity.has_value(); });
    return fmt::format("{} nodes answer", there);
  }
  if (operation.step == Operation::Step::kRepair) {
    // No response is no progress.
    return observed.repair ? fmt::format("{} comparisons", observed.repair->exchanges_done) : operation.progress;
  }
  const admin::Topology* ring = observed.NewestRing();
  return ring == nullptr ? operation.progress : fmt::format("epoch {}, {} moved", ring->epoch, ring->moved);
}

std::string ProgressOf(const std::string& reason, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  const auto serving = std::ranges::count_if(observed.nodes, &NodeView::Serves);
  return fmt::format("{}: {} nodes are ready, epoch {}, {} moved", reason, serving, ring == nullptr ? 0 : ring->epoch,
                     ring == nullptr ? 0 : ring->moved);
}

std::vector<int> WantedSizes(const ClusterSpec& spec, const Observed& observed) {
  std::vector<int> now;
  now.reserve(observed.racks.size());
  for (const RackView& rack : observed.racks) now.push_back(rack.replicas.value_or(0));
  return SizesOf(spec, std::move(now));
}

bool IsWanted(const ClusterSpec& spec, const Observed& observed, const std::string& rack, int ordinal) {
  const auto found = std::ranges::find(observed.racks, rack, &RackView::name);
  if (found == observed.racks.end()) return false;
  return ordinal < WantedSizes(spec, observed)[static_cast<size_t>(found - observed.racks.begin())];
}

std::optional<Wait> WhyNotNow(const Observed& observed) {
  if (const NodeView* down = observed.FirstUnreadyNode()) {
    return Wait{"NodeDown", fmt::format("{} {}; the size changes only while all nodes are ready", down->name,
                                        down->trouble.empty() ? "is not ready" : down->trouble)};
  }
  if (auto cut = WaitForCutOff(observed)) return cut;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/true);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  if (!AllNormal(*ring)) return Wait{"RingChanging", "a member is joining or leaving"};
  return std::nullopt;
}

bool ReportedRingsAgree(const Observed& observed, const admin::Topology& ring) {
  return std::ranges::all_of(observed.nodes, [&ring](const NodeView& node) {
    if (!node.topology || (node.topology->hash == ring.hash && node.topology->epoch == ring.epoch)) return true;
    // A node that has left hears of no further change.
    const admin::Member* member = node.identity ? FindMember(ring, node.identity->node_id) : nullptr;
    return member != nullptr && !HoldsPlace(*member);
  });
}

Wait WaitForPodOfVolume(const std::string& name) {
  return {"PodStopping", "volume data-" + name + " is deleted after its pod"};
}

std::string DeleteVolumeCommands(const ClusterSpec& spec, const std::string& name) {
  return fmt::format(
      "kubectl delete pvc data-{0} --wait=false --namespace {1} and kubectl delete pod {0} --namespace {1}", name,
      spec.namespace_);
}

const char* WhoThenReplaces(const ClusterSpec& spec) {
  return spec.replace_lost_volumes ? "the operator then replaces the node"
                                   : "the condition Degraded then has the commands that replace the node";
}

Wait WaitForEmptyVolume(const ClusterSpec& spec, const std::string& name, const std::string& node_id) {
  return {"VolumeEmpty",
          fmt::format("volume data-{} is the one that node {} had, but it is empty and may not be mounted. If the data "
                      "is lost: {}; {}",
                      name, node_id, DeleteVolumeCommands(spec, name), WhoThenReplaces(spec)),
          true};
}

std::optional<Action> BringUpNewNode(const std::string& name, const ClusterStatus& status, const Observed& observed) {
  const NodeView* node = observed.FindNode(name);
  if (node == nullptr) return Wait{"PodsStarting", "waiting for " + name};
  if (IsStranded(*node, status, observed)) {
    const bool pod_goes = !node->pod_exists || node->pod_deleting;
    if (node->volume_deleting && pod_goes) return WaitForPodOfVolume(name);
    return DropVolume{name, node->volume_uid, node->kube_node.name};
  }
  if (node->identity && node->volume_bound && !node->pod_uid.empty() && !node->volume_uid.empty()) return std::nullopt;
  const bool blocked = !node->trouble.empty();
  return Wait{blocked ? "PodsBlocked" : "PodsStarting", fmt::format("waiting for {} {}", name, node->trouble), blocked};
}

std::optional<Wait> WaitForLinks(const Observed& observed) {
  const auto unreached = [](const NodeView& node) { return node.identity ? node.identity->unreached.size() : 0; };
  const auto worst = std::ranges::max_element(observed.nodes, {}, unreached);
  if (worst == observed.nodes.end() || unreached(*worst) == 0) return std::nullopt;
  return Wait{"NodeCutOff", fmt::format("{} does not reach {} on port {}", worst->name,
                                        fmt::join(worst->identity->unreached, ", "), kPeerPort)};
}

std::optional<Wait> WaitForCutOff(const Observed& observed) {
  const std::vector<std::string> cut_off = CutOffNodes(observed);
  if (cut_off.empty()) return WaitForLinks(observed);
  return Wait{"NodeCutOff",
              fmt::format("other members do not reach {} on port {}", fmt::join(cut_off, ", "), kPeerPort)};
}

std::string FailuresOf(const admin::Repair& repair) {
  std::vector<std::string> parts;
  if (repair.exchanges_failed > 0) parts.push_back(CountText(repair.exchanges_failed, "comparison") + " failed");
  if (repair.keys_failed > 0) parts.push_back(CountText(repair.keys_failed, "key") + " could not be repaired");
  return fmt::format("{}", fmt::join(parts, ", "));
}

std::optional<Wait> WaitForSpace(const Observed& observed) {
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (const std::string full = WhyFull(*node); !full.empty())
      return Wait{"VolumeFull", "no node with space restarts, since " + full, true};
  }
  return std::nullopt;
}

std::optional<Wait> WhyNotStop(const NodeView& node) {
  if (!node.misplaced.empty()) {
    return Wait{
        "ZoneMismatch",
        fmt::format("{0}, so {1} could not start again, and the operator does not stop it. To keep the nodes where "
                    "they are, remove the zone from the rack {2}. To move them, see that the affinities admit that "
                    "zone, and replace their disks one by one, as in docs/monitoring.md",
                    node.misplaced, node.name, node.rack),
        true};
  }
  const bool holds = !node.pod_pending || (!node.pod_kube_node.empty() && node.volume_bound);
  if (!node.volume_deleting || !node.pod_exists || node.pod_deleting || !holds) return std::nullopt;
  return Wait{"VolumeDeleting",
              fmt::format("volume data-{} was deleted, and is lost when its pod stops, so the operator does not stop "
                          "that pod; see the condition VolumesReady",
                          node.name),
              true};
}

int64_t DeadlineMsOf(const ClusterSpec& spec, const Operation& operation) {
  return spec.progress_deadline_ms +
         (operation.step == Operation::Step::kAwaitReady ? spec.min_ready_seconds * 1000 : 0);
}

uint32_t QuorumOf(const ClusterSpec& spec, uint32_t owners) {
  const bool usual = owners == static_cast<uint32_t>(spec.factor);
  return usual ? static_cast<uint32_t>(std::max(spec.read_quorum, spec.write_quorum)) : owners / 2 + 1;
}

}  // namespace dynamo::op

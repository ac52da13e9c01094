// GrowVolumes: expands the claims one after the other, then recreates the StatefulSets with a
// larger claim template. The sizes alone show what is left to do.
#include <fmt/format.h>

#include <algorithm>

#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;

// A kubelet expands the file system of a running pod within a minute or two, if the file system
// supports it.
constexpr int64_t kFileSystemTimeoutMs = 120'000;

// 0: unknown.
int64_t BytesOf(const std::string& size) { return ParseStoredBytes(size).value_or(0); }
int64_t Wanted(const ClusterSpec& spec) { return BytesOf(spec.storage_size); }

bool AsksForLess(const NodeView& node, int64_t wanted) {
  return BytesOf(node.volume_requested) != 0 && BytesOf(node.volume_requested) < wanted;
}
// A storage class may provide more than the claim requests.
bool HasGrown(const NodeView& node, int64_t wanted) {
  return !AsksForLess(node, wanted) && BytesOf(node.volume_size) >= wanted;
}

// The lower request for a claim whose expansion by the operator never completed, after
// spec.storage.size was reduced. The API server accepts only values above the volume's current
// size. Empty: nothing to reduce.
std::string ReducedRequest(const ClusterSpec& spec, const NodeView& node) {
  const int64_t asks = BytesOf(node.volume_requested), has = BytesOf(node.volume_size), wanted = Wanted(spec);
  if (has == 0 || has >= asks || wanted >= asks || BytesOf(node.volume_asked) != asks) return "";
  if (wanted > has) return spec.storage_size;
  const int64_t mebibytes = (has >> 20) + 1;
  return mebibytes << 20 < asks ? fmt::format("{}Mi", mebibytes) : "";
}

// Null: all claims have the requested size.
const NodeView* NextToGrow(const ClusterSpec& spec, const Observed& observed) {
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (node->volume_requested.empty() || !node->volume_bound) continue;
    if (!HasGrown(*node, Wanted(spec)) || !ReducedRequest(spec, *node).empty()) return node;
  }
  return nullptr;
}

// The StatefulSet was created while the spec had a size that none of its volumes got.
bool OnlyTemplateIsLarger(const RackView& rack, const Observed& observed, int64_t wanted) {
  return BytesOf(rack.volume_size) > wanted && std::ranges::all_of(observed.nodes, [&](const NodeView& node) {
           const int64_t asks = BytesOf(node.volume_requested);
           return node.rack != rack.name || node.volume_uid.empty() || (asks != 0 && asks <= wanted);
         });
}

// Null: the claim templates of all racks have the right size.
const RackView* NextToRecreate(const Observed& observed, int64_t wanted) {
  for (const RackView& rack : observed.racks) {
    if (rack.replicas && BytesOf(rack.volume_size) != 0 && BytesOf(rack.volume_size) < wanted) return &rack;
    if (rack.replicas && OnlyTemplateIsLarger(rack, observed, wanted)) return &rack;
  }
  return nullptr;
}

// Why the volumes cannot be expanded.
std::optional<Wait> WhyNotGrow(const ClusterSpec& spec, const Observed& observed) {
  const int64_t wanted = Wanted(spec);
  for (const RackView& rack : observed.racks) {
    if (BytesOf(rack.volume_size) <= wanted || OnlyTemplateIsLarger(rack, observed, wanted)) continue;
    return Wait{"ResizeRejected",
                fmt::format("spec.storage.size is {}, but the volumes of rack {} have {}; volumes cannot shrink",
                            spec.storage_size, rack.name, rack.volume_size),
                true};
  }
  if (!observed.classes_forbidden.empty()) return Wait{"PermissionMissing", observed.classes_forbidden, true};
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (!AsksForLess(*node, wanted) || node->volume_can_grow.value_or(true)) continue;
    const std::string of =
        node->volume_class.empty()
            ? "has no storage class and cannot be expanded"
            : fmt::format("has storage class {}, which does not allow expansion (allowVolumeExpansion)",
                          node->volume_class);
    return Wait{"ResizeRejected",
                fmt::format("volume data-{} {}; it stays at {}", node->name, of, node->volume_requested), true};
  }
  return std::nullopt;
}

Operation GrowingAt(Operation operation, const NodeView& node) {
  operation.rack = node.rack;
  operation.node = node.name;
  NoteIds(node, &operation);
  operation.started_at.clear();
  return operation;
}

// The next step, derived from the sizes; nullopt: nothing is left to do.
std::optional<Record> NextGrowth(const ClusterSpec& spec, Operation operation, const Observed& observed) {
  if (const NodeView* node = NextToGrow(spec, observed)) {
    const std::string less = ReducedRequest(spec, *node);
    return To(GrowingAt(std::move(operation), *node), Step::kResize, "VolumeResizing",
              less.empty() ? fmt::format("expanding data-{} to {}", node->name, spec.storage_size)
                           : fmt::format("data-{} was not expanded to {}; reducing its request to {}", node->name,
                                         node->volume_requested, less));
  }
  const RackView* rack = NextToRecreate(observed, Wanted(spec));
  if (rack == nullptr) return std::nullopt;
  operation.rack = rack->name;
  operation.node = spec.StatefulSetName(rack->name);
  operation.replicas = *rack->replicas;
  operation.started_at.clear();
  std::string message = operation.node + " is recreated with another claim template; its pods keep running";
  return To(std::move(operation), Step::kRecreate, "StatefulSetRecreating", std::move(message));
}

Finish GrowthEnds(const ClusterStatus& status, const Observed& observed, const char* event, std::string message) {
  return {NewestEpoch(status, observed), event, std::move(message)};
}

Action NextOrFinish(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (auto next = NextGrowth(spec, *status.operation, observed)) return *next;
  return GrowthEnds(status, observed, "VolumesResized", "all volumes have " + spec.storage_size);
}

Action ResizeStep(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node,
                  const Observed& observed) {
  const Operation& operation = *status.operation;
  const int64_t wanted = Wanted(spec);
  if (auto refused = WaitForRefusedGrowth(observed)) return *refused;
  if (std::string less = ReducedRequest(spec, node); !less.empty()) return GrowVolume{node.name, node.volume_uid, less};
  if (HasGrown(node, wanted)) return NextOrFinish(spec, status, observed);
  if (AsksForLess(node, wanted)) {
    if (auto wait = WhyNotGrow(spec, observed))
      return GrowthEnds(status, observed, "VolumeResizeInterrupted", wait->message);
    if (!node.volume_can_grow)
      return Wait{"VolumeResizing", "cannot determine whether data-" + node.name + " can be expanded"};
    return GrowVolume{node.name, node.volume_uid, spec.storage_size};
  }
  // An earlier version of the operator requested the size without the annotation.
  const bool unsaid = BytesOf(node.volume_asked) != wanted && BytesOf(node.volume_requested) == wanted;
  if (unsaid) return GrowVolume{node.name, node.volume_uid, spec.storage_size};
  const auto pending = static_cast<int64_t>(observed.now - std::min(observed.now, node.volume_pending_since)) / 1000;
  if (node.volume_pending_since != 0 && pending >= kFileSystemTimeoutMs && node.pod_exists) {
    return To(GrowingAt(operation, node), Step::kRestart, "NodeRestarting",
              fmt::format("the file system of data-{} is expanded when its pod restarts", node.name));
  }
  const std::string why = node.volume_trouble.empty() ? "" : ": " + node.volume_trouble;
  return DegradeIfOverdue(spec, operation, observed,
                          {"VolumeResizing", fmt::format("data-{} has {} of {}{}", node.name, node.volume_size,
                                                         node.volume_requested, why)},
                          "ResizeBlocked");
}

Action RestartToGrow(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node,
                     const Observed& observed) {
  const Operation& operation = *status.operation;
  if (!node.pod_exists || node.pod_deleting || node.pod_uid != operation.pod_uid) {
    return To(operation, Step::kAwaitReady);
  }
  if (HasGrown(node, Wanted(spec))) return To(operation, Step::kResize);
  if (auto wait = WhyNotRestart(spec, operation, observed))
    return DegradeIfOverdue(spec, operation, observed, *wait, "ResizeBlocked");
  return RestartPod{operation.node, operation.pod_uid};
}

Action AwaitGrownNode(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node,
                      const Observed& observed) {
  const Operation& operation = *status.operation;
  if (IsStillToCome(operation, node)) {
    return DegradeIfOverdue(spec, operation, observed,
                            {"PodStopping", "waiting for " + operation.node + " to be recreated"}, "ResizeBlocked");
  }
  if (auto wait = WhyNotBack(spec, operation, node, observed))
    return DegradeIfOverdue(spec, operation, observed, *wait, "ResizeBlocked");
  return To(operation, Step::kResize);
}

Action RecreateStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const RackView* rack = observed.FindRack(operation.rack);
  if (rack == nullptr || !rack->replicas)
    return Wait{"StatefulSetMissing", "the StatefulSet of rack " + operation.rack + " does not exist"};
  if (BytesOf(rack->volume_size) >= Wanted(spec) && !OnlyTemplateIsLarger(*rack, observed, Wanted(spec)))
    return NextOrFinish(spec, status, observed);
  if (*rack->replicas != operation.replicas) return NextOrFinish(spec, status, observed);  // It was scaled since.
  return OrphanPods{rack->name, rack->uid};
}

}  // namespace

Action ContinueGrowing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  if (spec.refused && (operation.step == Step::kResize || operation.step == Step::kRecreate))
    return GrowthEnds(status, observed, "VolumeResizeInterrupted", spec.refused->message);
  if (operation.step == Step::kRecreate) return RecreateStep(spec, status, observed);
  const NodeView* node = observed.FindNode(operation.node);
  if (node == nullptr || !node->expected || node->volume_uid != operation.volume_uid) {
    return GrowthEnds(status, observed, "VolumeResizeInterrupted", "data-" + operation.node + " is another volume now");
  }
  switch (operation.step) {
    case Step::kRestart: return RestartToGrow(spec, status, *node, observed);
    case Step::kAwaitReady: return AwaitGrownNode(spec, status, *node, observed);
    default: return ResizeStep(spec, status, *node, observed);
  }
}

std::optional<Wait> WaitForRefusedGrowth(const Observed& observed) {
  if (observed.growth_refused.empty()) return std::nullopt;
  return Wait{"ResizeBlocked", observed.growth_refused + "; allow that, or set spec.storage.size back", true};
}

std::optional<Action> GrowFullVolume(const ClusterSpec& spec, const Observed& observed) {
  if (spec.refused || !observed.growth_refused.empty()) return std::nullopt;
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (!WhyFull(*node).empty() && AsksForLess(*node, Wanted(spec)) && node->volume_can_grow.value_or(false))
      return GrowVolume{node->name, node->volume_uid, spec.storage_size};
  }
  return std::nullopt;
}

std::optional<Action> BeginGrowing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (spec.refused) return std::nullopt;
  const NodeView* first = NextToGrow(spec, observed);
  const bool takes_back = first != nullptr && !ReducedRequest(spec, *first).empty();
  if (auto wait = takes_back ? std::nullopt : WhyNotGrow(spec, observed)) return *wait;
  auto next = NextGrowth(spec, NewOperation(Operation::Type::kGrowVolumes, status, observed), observed);
  if (!next) return std::nullopt;
  return *next;
}

}  // namespace dynamo::op

// AntiEntropy: all nodes are compared with the other owners of their data, one after the other, on
// request or by schedule.
#include <fmt/format.h>

#include <algorithm>

#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;

constexpr int kAttemptsMax = 3;  // Per node.

bool IsRequested(const ClusterSpec& spec, const ClusterStatus& status) {
  return spec.repair_token != status.anti_entropy_token;
}

bool IsScheduledNow(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (spec.repair_every_ms == 0) return false;
  if (status.anti_entropy_completed.empty()) return true;
  return MillisecondsSince(status.anti_entropy_completed, observed.now) >= spec.repair_every_ms;
}

Operation At(Operation operation, const NodeView& node) {
  operation.rack = node.rack;
  operation.node = node.name;
  operation.node_id = node.identity->node_id;
  operation.attempts = 1;
  return operation;
}

// The next node; null: `name` was the last one.
const NodeView* After(const Observed& observed, const std::string& name) {
  const auto nodes = observed.ExpectedNodes();
  auto found = std::ranges::find(nodes, name, &NodeView::name);
  if (found != nodes.end()) ++found;
  return found == nodes.end() ? nullptr : *found;
}

// The comparison starts again when all nodes are ready, and does not block other operations until
// then.
Finish Interrupted(const Observed& observed, const Operation& operation, const std::string& why) {
  const admin::Topology* ring = observed.NewestRing();
  return {ring == nullptr ? operation.ring_epoch : static_cast<int64_t>(ring->epoch), "AntiEntropyInterrupted", why};
}

}  // namespace

std::optional<Action> BeginAntiEntropy(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const bool asked = IsRequested(spec, status);
  if (!asked && !IsScheduledNow(spec, status, observed)) return std::nullopt;
  if (auto wait = WhyNotNow(observed)) return asked ? std::optional<Action>(*wait) : std::nullopt;
  const auto nodes = observed.ExpectedNodes();
  if (nodes.empty()) return std::nullopt;
  Operation operation;
  operation.type = Operation::Type::kAntiEntropy;
  operation.token = spec.repair_token;
  operation.ring_epoch = static_cast<int64_t>(observed.AgreedRing(/*all_members=*/true)->epoch);
  return To(At(operation, *nodes.front()), Step::kRepair, "AntiEntropyStarted",
            asked ? "comparing all nodes on request" : "comparing all nodes by schedule");
}

Action ContinueAntiEntropy(const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const NodeView* node = observed.FindNode(operation.node);
  const bool there = node != nullptr && node->identity && node->identity->node_id == operation.node_id;
  if (!there) return Interrupted(observed, operation, operation.node + " is down");
  const auto& repair = observed.repair;
  if (!repair) return Wait{"NodeDown", operation.node + " does not report the progress of its repair"};
  if (repair->state.empty()) return AskNode{AskNode::What::kRepair, operation.node, operation.node_id};
  if (repair->state != "done") {
    return Wait{"NodeRepairing", fmt::format("{}: {} of {} comparisons completed, {} keys repaired", operation.node,
                                             repair->exchanges_done, repair->exchanges, repair->keys_repaired)};
  }
  Operation next = operation;
  next.keys_repaired += static_cast<int64_t>(repair->keys_repaired);
  if (const std::string failures = FailuresOf(*repair); !failures.empty()) {
    if (const NodeView* down = observed.FirstUnreadyNode())
      return Interrupted(observed, operation, down->name + " is down");
    if (const auto cut = WaitForCutOff(observed)) return Interrupted(observed, operation, cut->message);
    if (++next.attempts <= kAttemptsMax) return To(next, Step::kRepair);
    next.message += fmt::format("; {}: {}", operation.node, failures);
  }
  if (const NodeView* following = After(observed, operation.node)) {
    if (!following->identity) return Interrupted(observed, operation, following->name + " is down");
    return To(At(next, *following), Step::kRepair);
  }
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return Wait{"RingNotConverged", "the nodes do not agree on one ring"};
  Finish finish{static_cast<int64_t>(ring->epoch), "AntiEntropyCompleted",
                fmt::format("compared all nodes; {} keys repaired{}", next.keys_repaired, next.message)};
  finish.keys_repaired = next.keys_repaired;
  return finish;
}

}  // namespace dynamo::op

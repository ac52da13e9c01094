#include "operator/cluster/plan/explain_wait.h"

#include <fmt/format.h>

#include <algorithm>

#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

// How long after the grace period the API server may still list a stopped pod.
constexpr WallMicros kKubeletTimeout = 60'000'000;

// A pod on a machine that is off never stops by itself, and its StatefulSet creates no other. Volumes that only this
// machine has are handled by BeginReplacing. nullopt: there is none.
std::optional<Wait> WaitForMachine(const Observed& observed) {
  for (const NodeView& node : observed.nodes) {
    if (!node.pod_deleting || node.pod_stops_until == 0 || observed.now < node.pod_stops_until + kKubeletTimeout)
      continue;
    if (node.pod_kube_node.empty() || !node.kube_node.name.empty()) continue;
    return Wait{
        "MachineAway",
        fmt::format("pod {0} was deleted, but Kubernetes node {1} does not confirm that it has stopped. If that "
                    "machine is off and stays off: kubectl taint nodes {1} "
                    "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute; the pod then starts on another",
                    node.name, node.pod_kube_node),
        true};
  }
  return std::nullopt;
}

}  // namespace

Action WithNodesInTheWay(const ClusterStatus& status, const Observed& observed, Action action) {
  Wait* wait = std::get_if<Wait>(&action);
  const Operation& operation = *status.operation;
  const bool moves = operation.type == Operation::Type::kReplace || operation.step == Operation::Step::kJoin ||
                     operation.step == Operation::Step::kLeave;
  if (const auto cut = WaitForCutOff(observed); cut && wait != nullptr && wait->reason != cut->reason)
    wait->message += "; " + cut->message;
  if (wait == nullptr || wait->degraded || !moves) return action;
  for (const LostVolume& each : FindLostVolumes(status, observed)) {
    if (each.kind != LostVolume::Kind::kSameVolume || each.seen.node == operation.node) continue;
    return Wait{
        "VolumeEmpty",
        fmt::format("volume data-{} is empty, and may not be mounted; meanwhile: {}", each.seen.node, wait->message),
        true};
  }
  if (!observed.growth_refused.empty()) wait->message += "; " + observed.growth_refused;
  const std::string lost = OtherLostNode(operation.node_id, status, observed);
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (const std::string full = WhyFull(*node); !full.empty()) wait->message += "; " + full;
    if (node->name == operation.node || node->Serves() || !KeepsPlace(*node, status, observed)) continue;
    if (node->name == lost && operation.step == Operation::Step::kRebuild) {
      wait->message += fmt::format(
          "; the volume of {} is lost too: if there is no progress, dynamoctl cluster progress in the pod of a ready "
          "node shows what accept-loss would give up",
          lost);
    } else if (!node->identity) {
      wait->message += fmt::format("; {} {}", node->name, node->trouble.empty() ? "does not respond" : node->trouble);
    }
  }
  return action;
}

Action WithWayPastLostVolume(const ClusterStatus& status, const Observed& observed, Action action) {
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait == nullptr || (wait->reason != "RingChanging" && wait->reason != "NodeLeaving")) return action;
  if (status.operation && status.operation->type == Operation::Type::kReplace) return action;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  const std::vector<LostVolume> all = FindLostVolumes(status, observed);
  if (ring == nullptr || ring->pending_owners.empty() || all.size() != 1) return action;
  const LostVolume& lost = all.front();
  if (lost.kind != LostVolume::Kind::kEmptied && lost.kind != LostVolume::Kind::kKubeNodeGone) return action;
  return Wait{"VolumeLost",
              fmt::format("the volume of {} is lost, and is replaced only after a change of the ring ({}). If that "
                          "change makes no progress, run dynamoctl cluster progress in the pod of a ready node, and "
                          "then each command accept-loss that it prints for node {}",
                          lost.seen.node, wait->message, lost.seen.node_id),
              true};
}

Action WithWhatAPodAwaits(const Observed& observed, Action action) {
  Wait* wait = std::get_if<Wait>(&action);
  const auto node = std::ranges::find_if(observed.nodes, [](const NodeView& each) {
    return !each.pod_ready && !each.pod_deleting && each.trouble.empty() && !each.pod_awaits.empty();
  });
  if (wait != nullptr && wait->reason != "Paused" && node != observed.nodes.end())
    wait->message += fmt::format("; pod {} waits for {}", node->name, node->pod_awaits);
  return action;
}

Action DegradeIfStuck(const ClusterSpec& spec, const Operation& operation, const Observed& observed, Action action) {
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait == nullptr || wait->degraded || operation.progress != ProgressOf(operation, observed)) return action;
  if (MillisecondsSince(operation.progressed_at, observed.now) < DeadlineMsOf(spec, operation)) return action;
  return Wait{"OperationBlocked",
              fmt::format("{}{} has made no progress since {}, and nothing is forced: {}: {}", NameOf(operation.type),
                          operation.node.empty() ? "" : " of " + operation.node, operation.progressed_at, wait->reason,
                          wait->message),
              true};
}

Action DegradeIfEndless(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, Action action) {
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait == nullptr || wait->degraded || spec.paused) return action;
  if (const auto machine = WaitForMachine(observed)) return *machine;
  const auto secret = WaitForSecret(observed);
  // The nodes only seem to be down.
  if (!observed.admin_secret_fault.empty()) return *secret;
  // A pod without its Secret only seems to be starting.
  if (secret && secret->degraded && std::ranges::any_of(observed.nodes, &NodeView::pod_pending)) return *secret;
  if (status.operation || status.progress != ProgressOf(wait->reason, observed)) return action;
  if (MillisecondsSince(status.progressed_at, observed.now) < spec.progress_deadline_ms) return action;
  return Wait{wait->reason, fmt::format("{} (no progress since {})", wait->message, status.progressed_at), true};
}

Action WithRefusal(const Trouble& refusal, Action action) {
  if (std::holds_alternative<Settled>(action)) return Wait{refusal.reason, refusal.message, true};
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait == nullptr || wait->reason == "Paused") return action;
  if (wait->degraded) return Wait{wait->reason, fmt::format("{}; {}", wait->message, refusal.message), true};
  return Wait{refusal.reason, fmt::format("{}; meanwhile: {}", refusal.message, wait->message), true};
}

Wait WaitWhilePaused(const ClusterSpec& spec, const ClusterStatus& status) {
  std::string message = "spec.paused is true: the operator changes no pods, volumes or members";
  if (status.operation && !AllowsDisruption(*status.operation) && spec.disruption_budget) {
    message += fmt::format("; {} is unfinished, so kubectl drain evicts no ready pod until the pause ends",
                           NameOf(status.operation->type));
  }
  return {"Paused", message};
}

}  // namespace dynamo::op

#include "operator/controller/cluster_reconciler.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "operator/cluster/plan/plan_security.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/report.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/controller/resource_metrics.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::ReconcileResult;

constexpr int kStepsMax = 50;  // Limits one reconciliation, so that an endless loop of actions cannot block a worker.
constexpr Duration kPollOperation = std::chrono::seconds(2);
constexpr Duration kPollWaiting = std::chrono::seconds(5);
constexpr Duration kPollSettled = std::chrono::seconds(30);

constexpr int64_t kMayPassMs = 30'000;  // Then a failure that may pass by itself degrades the cluster.

constexpr Duration kCalm = std::chrono::minutes(10);
// Secrets are not watched, and no pod of an application starts without this one.
constexpr Duration kPollBinding = std::chrono::minutes(1);

// What a node says about itself that matters to the operator.
bool SaysTheSame(const NodeView& before, const NodeView& now) {
  if (before.identity.has_value() != now.identity.has_value() ||
      before.topology.has_value() != now.topology.has_value())
    return false;
  const auto full = [](const NodeView& node) { return node.disk && node.disk->read_only; };
  if (full(before) != full(now) || before.hints.value_or(0) != now.hints.value_or(0)) return false;
  if (before.identity && before.identity->node_id != now.identity->node_id) return false;
  if (before.identity && before.identity->unreached != now.identity->unreached) return false;
  return !before.topology ||
         (before.topology->hash == now.topology->hash && before.topology->change == now.topology->change);
}

bool ReadySays(const kube::json::array& conditions, const std::string& words) {
  return std::ranges::any_of(conditions, [&words](const kube::json::value& each) {
    return kube::StringAt(each.get_object(), "type") == "Ready" &&
           kube::StringAt(each.get_object(), "message").find(words) != std::string::npos;
  });
}

// `there` already contains all values of the merge patch `fields`.
bool ContainsFields(const Object& there, const Object& fields) {
  for (const auto& [key, value] : fields) {
    const kube::json::value* found = there.if_contains(key);
    if (found == nullptr || found->is_null()) {
      if (!value.is_null()) return false;
    } else if (found->is_object() && value.is_object()) {
      if (!ContainsFields(found->get_object(), value.get_object())) return false;
    } else if (*found != value) {
      return false;
    }
  }
  return true;
}

}  // namespace

ClusterReconciler::ClusterReconciler(kube::RestClient* client, kube::EventRecorder* events, Logger log,
                                     Metrics* metrics, OperatorOptions options, Actor::GenerateId generate_id,
                                     Planner planner)
    : client_(client),
      events_(events),
      log_(std::move(log)),
      metrics_(metrics),
      options_(options),
      actor_(client, events, std::move(options), std::move(generate_id)),
      planner_(std::move(planner)) {}

void ClusterReconciler::Disturb(const std::string& key) {
  const std::lock_guard lock(mutex_);
  Calm& calm = calm_[key];
  ++calm.changes;
  calm.until = {};
}

bool ClusterReconciler::IsCalm(const std::string& key, uint64_t* changes) {
  std::vector<NodeView> before;
  std::string binding;  // Empty: it is not looked for now.
  {
    const std::lock_guard lock(mutex_);
    Calm& calm = calm_[key];
    *changes = calm.changes;
    const TimePoint time = client_->clock()->Now();
    if (time >= calm.until) return false;
    before = calm.nodes;
    if (time >= calm.binding_seen + kPollBinding) binding = calm.binding, calm.binding_seen = time;
  }
  std::vector<NodeView> now(before.size());
  for (size_t i = 0; i < before.size(); ++i) {
    now[i].name = before[i].name;
    now[i].pod_address = before[i].pod_address;
    now[i].admin_token = before[i].admin_token;
  }
  AskNodesAbout(options_.nodes, &now);
  const bool bound = binding.empty() || client_->Get(kube::Secrets(), kube::SplitKey(key).first, binding);
  if (bound && std::ranges::equal(before, now, SaysTheSame)) {
    // A cut between the nodes changes nothing that they say of themselves.
    const auto members = now.empty() ? std::nullopt : AskForMembers(options_.nodes, now.front());
    if (!members || DeadAmong(*members).empty()) return true;
  }
  const std::lock_guard lock(mutex_);
  calm_[key].until = {};
  return false;
}

ReconcileResult ClusterReconciler::Reconcile(const std::string& key) {
  Once once;
  if (IsCalm(key, &once.changes)) return {false, kPollSettled};
  const auto [namespace_, name] = kube::SplitKey(key);
  for (int i = 0; i < kStepsMax; ++i) {
    const std::optional<ReconcileResult> end = Step(namespace_, name, &once);
    if (!end) continue;
    const std::lock_guard lock(mutex_);
    if (!end->failed) failing_since_.erase(key);
    return *end;
  }
  log_.Error("reconcile_loop_detected cluster={}", key);
  return {true, std::nullopt};
}

std::optional<ReconcileResult> ClusterReconciler::Step(const std::string& namespace_, const std::string& name,
                                                       Once* once) {
  const auto object = client_->Get(DynamoClusters(), namespace_, name);
  if (!object) {
    // Kubernetes deletes the cluster's objects through their owner references.
    if (object.error().kind == kube::ApiError::Kind::kNotFound) {
      ResetMetrics(kube::MakeKey(namespace_, name));
      return ReconcileResult{};
    }
    log_.Warn("cluster_read_failed cluster={}/{} error={}", namespace_, name, Quoted(ToString(object.error())));
    return ReconcileResult{true, std::nullopt};
  }
  if (kube::IsBeingDeleted(*object)) {
    ResetMetrics(kube::KeyOf(*object));
    const Object report =
        ReportDeletion(kube::Conditions::FromStatus(*object), kube::IntAt(*object, "metadata.generation"),
                       kube::Time(client_->clock()->Wall()));
    return ReconcileResult{!WriteStatus(*object, report), std::nullopt};
  }
  const auto status = ParseStatus(*object);
  if (!status) {
    ClusterStatus reported;
    reported.conditions = kube::Conditions::FromStatus(*object);
    return Stuck(*object, reported, {"OperationUnknown", status.error().message});
  }
  auto spec = ParseSpec(*object);
  if (!spec) return Stuck(*object, *status, {"SpecInvalid", spec.error().message});
  spec->tls_peer_mode = status->tls_peer_mode;
  spec->Use(ReachedSecurity(*spec, *status));
  spec->cluster_domain = options_.cluster_domain;
  if (!spec->refused) spec->refused = once->refused;
  if (!spec->service_refused) spec->service_refused = once->service_refused;
  return StepOf(*object, *spec, *status, once);
}

std::optional<ReconcileResult> ClusterReconciler::StepOf(const Object& object, const ClusterSpec& spec,
                                                         const ClusterStatus& status, Once* once) {
  const std::string now = kube::Time(client_->clock()->Wall());
  if (status.observed_generation != spec.generation) {
    if (!WriteStatus(object, ReportNewGeneration(status, spec.generation, now)))
      return ReconcileResult{true, std::nullopt};
    return std::nullopt;
  }
  auto observed = Observe(kube::LiveReader(client_), spec, status, options_, client_->clock()->Wall());
  if (!observed) return Stuck(object, status, TroubleOf(observed.error()));
  observed->growth_refused = once->growth_refused;
  observed->sites_refused = once->sites_refused;
  if (once->refused) {
    observed->objects_current = true;
    observed->objects_changed = observed->binding_outdated = false;
  }
  if (once->budget_applied) observed->budget_outdated = false;
  if (observed->objects_changed) observed->objects_changed = !std::exchange(once->reapplied, true);
  const Action action = planner_(spec, status, *observed);
  log_.Debug("planned cluster={} action={}", kube::KeyOf(object), Quoted(ToString(action)));

  const bool idle = std::holds_alternative<Wait>(action) || std::holds_alternative<Settled>(action);
  if (!idle) {
    log_.Info("acting cluster={} action={}", kube::KeyOf(object), Quoted(ToString(action)));
    const auto done = actor_.Act(action, object, spec, status, *observed);
    if (std::holds_alternative<UpdateSites>(action)) {
      once->sites_refused = done ? "" : done.error().message;
      return std::nullopt;
    }
    const ApplyObjects* apply = std::get_if<ApplyObjects>(&action);
    // A budget that is refused is reported when all objects are applied.
    if (apply != nullptr && apply->which == ApplyObjects::Which::kBudget && (done || IsRefusal(done.error()))) {
      once->budget_applied = true;
      return std::nullopt;
    }
    if (!done && apply != nullptr && !once->refused && IsRefusal(done.error())) {
      (done.error().of_service ? once->service_refused : once->refused) = done.error();
      // The binding comes after the refused object, and clients may need a new authority or login.
      if (once->refused && observed->binding_outdated) {
        const ApplyObjects binding{apply->replicas, ApplyObjects::Which::kBinding};
        if (const auto written = actor_.Act(binding, object, spec, status, *observed); !written)
          log_.Warn("binding_update_failed cluster={} error={}", kube::KeyOf(object), Quoted(written.error().message));
      }
      return std::nullopt;
    }
    if (!done && std::holds_alternative<GrowVolume>(action) && once->growth_refused.empty() &&
        IsRefusal(done.error())) {
      once->growth_refused = done.error().message;
      return std::nullopt;
    }
    if (!done) return Stuck(object, status, done.error());
    // The effect of a request to a node is observed in the next reconciliation.
    if (std::holds_alternative<AskNode>(action) || std::holds_alternative<FormRing>(action))
      return ReconcileResult{false, kPollOperation};
    return std::nullopt;
  }
  UpdateMetrics(kube::KeyOf(object), action, *observed);
  if (const Wait* wait = std::get_if<Wait>(&action); wait != nullptr && wait->degraded) {
    Warn(object, status, wait->reason, wait->message);
  }
  const Object report = Report(spec, status, *observed, action, now);
  if (!WriteStatus(object, report)) return ReconcileResult{true, std::nullopt};
  const std::string& fault = observed->backup_secret_fault;
  if (!fault.empty() && ReadySays(kube::ArrayAt(report, "conditions"), fault) &&
      !ReadySays(kube::ArrayAt(object, "status.conditions"), fault))
    events_->Record(object, kube::EventType::kWarning, "BackupCredentialsMissing", fault);
  // The lag of a site changes without any event.
  if (std::holds_alternative<Settled>(action) && !spec.IsSite()) {
    const std::lock_guard lock(mutex_);
    Calm& calm = calm_[kube::KeyOf(object)];
    const bool awaits_nodes = observed->certificates && AwaitsNodes(*observed->certificates);
    // A member that is only suspected may be back in a moment.
    const bool lacks_owners =
        observed->safety &&
        std::ranges::any_of(observed->safety->partitions, [](const auto& each) { return each.ready < each.owners; });
    const bool awaits_clients =
        IsClosing(spec, status) && std::ranges::none_of(observed->nodes, &NodeView::cannot_close);
    // What has changed since the beginning may not have been seen. Secrets are not watched.
    if (calm.changes == once->changes && !awaits_nodes && !awaits_clients && !lacks_owners && fault.empty()) {
      calm.binding = status.ring_epoch > 0 ? spec.BindingName() : "";
      calm.binding_seen = client_->clock()->Now();
      const Duration until_due = std::chrono::milliseconds(
          spec.repair_every_ms - MillisecondsSince(status.anti_entropy_completed, observed->now));
      calm.until = calm.binding_seen + (spec.repair_every_ms > 0 ? std::min(kCalm, until_due) : kCalm);
      calm.nodes = std::move(observed->nodes);
      for (NodeView& node : calm.nodes) KeepOwnPart(&node);
    }
    return ReconcileResult{false, kPollSettled};
  }
  return ReconcileResult{false, status.operation ? kPollOperation : kPollWaiting};
}

void ClusterReconciler::Warn(const Object& object, const ClusterStatus& status, const std::string& reason,
                             const std::string& message) {
  const kube::Condition* before = status.conditions.Get("Degraded");
  if (before != nullptr && before->status == "True" && before->reason == reason) return;
  log_.Warn("degraded cluster={} reason={} message={}", kube::KeyOf(object), reason, Quoted(message));
  events_->Record(object, kube::EventType::kWarning, reason, message);
}

ReconcileResult ClusterReconciler::Stuck(const Object& object, const ClusterStatus& status, const Trouble& trouble) {
  log_.Warn("reconcile_failed cluster={} reason={} message={}", kube::KeyOf(object), trouble.reason,
            Quoted(trouble.message));
  // Another client changed the object. The next reconciliation handles it.
  if (trouble.reason == "Overtaken") return {true, std::nullopt};
  const std::string now = kube::Time(client_->clock()->Wall());
  if (MayPass(trouble)) {
    const TimePoint time = client_->clock()->Now();
    const std::lock_guard lock(mutex_);
    const TimePoint since = failing_since_.try_emplace(kube::KeyOf(object), time).first->second;
    if (time - since < std::chrono::milliseconds(kMayPassMs)) return {true, std::nullopt};
  }
  Warn(object, status, trouble.reason, trouble.message);
  SetHealth(kube::KeyOf(object), /*settled=*/false, /*degraded=*/true);
  const int64_t deadline_ms = ParseMilliseconds(kube::StringAt(object, "spec.update.progressDeadline"))
                                  .value_or(ClusterSpec().progress_deadline_ms);
  WriteStatus(object, ReportTrouble(status, kube::IntAt(object, "metadata.generation"), deadline_ms, trouble.reason,
                                    trouble.message, now));
  return {true, std::nullopt};
}

bool ClusterReconciler::WriteStatus(const Object& object, const Object& fields) {
  const kube::json::value* status = kube::Find(object, "status");
  if (status != nullptr && status->is_object() && ContainsFields(status->get_object(), fields)) return true;
  const Object patch{{"metadata", {{"resourceVersion", kube::ResourceVersionOf(object)}}}, {"status", fields}};
  const auto written = client_->StatusPatch(DynamoClusters(), kube::NamespaceOf(object), kube::NameOf(object), patch);
  if (!written)
    log_.Warn("status_update_failed cluster={} error={}", kube::KeyOf(object), Quoted(ToString(written.error())));
  return written.has_value();
}

void ClusterReconciler::UpdateMetrics(const std::string& key, const Action& action, const Observed& observed) {
  int ready = 0;
  for (const RackView& rack : observed.racks) ready += rack.ready;
  SetSize(key, ready, observed.Replicas());
  const Wait* wait = std::get_if<Wait>(&action);
  SetHealth(key, /*settled=*/wait == nullptr, /*degraded=*/wait != nullptr && wait->degraded);
}

void ClusterReconciler::SetSize(const std::string& key, int ready, int wanted) {
  const Labels labels = MetricLabelsOf(key);
  metrics_->gauge("dynamo_operator_cluster_nodes_ready", "Number of ready nodes.", labels).Set(ready);
  metrics_->gauge("dynamo_operator_cluster_nodes_wanted", "Number of nodes that the StatefulSets have now.", labels)
      .Set(wanted);
}

void ClusterReconciler::SetHealth(const std::string& key, bool settled, bool degraded) {
  const Labels labels = MetricLabelsOf(key);
  metrics_->gauge("dynamo_operator_cluster_settled", "1 if the cluster matches its spec.", labels).Set(settled);
  metrics_->gauge("dynamo_operator_cluster_degraded", "1 if the cluster needs manual intervention.", labels)
      .Set(degraded);
}

void ClusterReconciler::ResetMetrics(const std::string& key) {
  {
    const std::lock_guard lock(mutex_);
    calm_.erase(key);
  }
  WithdrawGaugesOf(key, "dynamo_operator_cluster_", metrics_);
}

}  // namespace dynamo::op

#include "operator/controller/backup/log_reconciler.h"

#include <utility>

#include "common/base/text.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {
namespace {

constexpr Duration kPollCurrent = std::chrono::seconds(30), kPollOtherwise = std::chrono::seconds(10);

kube::Condition Says(const char* status, const char* reason, std::string message) {
  return {status, reason, std::move(message), 0, ""};
}

kube::Condition NotAskedFor() { return Says("False", "NotAskedFor", ""); }

}  // namespace

kube::ReconcileResult LogReconciler::Reconcile(const std::string& key) {
  const auto [namespace_, name] = kube::SplitKey(key);
  auto found = FindCluster(kube::LiveReader(client_), namespace_, name);
  if (found && (found->empty() || kube::IsBeingDeleted(*found))) return {};
  const NextPass next = std::move(found).and_then([this](kube::Object object) {
    Subject cluster(client_, &DynamoClusters(), std::move(object));
    return Pass(&cluster);
  });
  if (next) return {false, *next};
  if (next.error().kind != kube::ApiError::Kind::kConflict)
    log_.Warn("log_reconcile_failed cluster={} error={}", key, Quoted(ToString(next.error())));
  return {true, std::nullopt};
}

NextPass LogReconciler::Pass(Subject* cluster) {
  const kube::Object& object = cluster->object();
  if (WantedLog(object).url.empty() && ParseLogRecord(object).managed_urls.empty()) {
    if (kube::Conditions::FromStatus(object).Get(kLogCurrent) == nullptr) return std::nullopt;
    return Report(cluster, NotAskedFor(), admin::BackupLog{});
  }
  // Until then, pods with the cluster's labels may be those of an earlier cluster.
  if (kube::IntAt(object, "status.ring.epoch") == 0)
    return Report(cluster, Says("False", "NotFormed", "the ring has not been formed yet"), std::nullopt);
  const auto nodes = FindJobNodes(kube::LiveReader(client_), kube::NamespaceOf(object), kube::NameOf(object));
  if (!nodes) return tl::unexpected(nodes.error());
  if (nodes->ready.empty())
    return Report(cluster, Says("Unknown", "NodesUnreachable", "no node is ready"), std::nullopt);
  const NodeView& node = NodeToAsk(nodes_, *nodes);
  const auto log = nodes_.connect(node, nodes_.operation_timeout).GetBackupLog();
  if (log) return Follow(cluster, *nodes, node, *log);
  if (!MayPass(log.error())) return Report(cluster, StateAfterError(log.error()), std::nullopt);
  return Report(cluster, Says("Unknown", "NodesUnreachable", node.name + ": " + log.error().message), std::nullopt);
}

NextPass LogReconciler::Follow(Subject* cluster, const JobNodes& nodes, const NodeView& node,
                               const admin::BackupLog& log) {
  const admin::BackupLogSettings wanted = WantedLog(cluster->object());
  const auto state_of = [&wanted](const auto& now) { return wanted.url.empty() ? NotAskedFor() : StateOfLog(now); };
  LogRecord record = ParseLogRecord(cluster->object());
  const std::optional<admin::BackupLogSettings> change = PlanLog(wanted, record, log);
  if (!wanted.url.empty()) {
    if (const Status allowed = CheckUrlAllowed(cluster->object(), wanted.url, /*first_restore=*/false); !allowed)
      return Report(cluster, Says("False", "UrlNotAllowed", allowed.error().message), log);
  }
  if (change) {
    if (const auto obstacle = WhyNotChangeLog(cluster->object())) return Report(cluster, *obstacle, log);
    if (!nodes.unavailable.empty()) return Report(cluster, Says("False", "ClusterUnavailable", nodes.unavailable), log);
    if (!wanted.url.empty() && !nodes.storage_pending.empty())
      return Report(cluster, Says("False", "RolloutPending", nodes.storage_pending), log);
  }
  // Noted first, since the answer may get lost.
  if (!wanted.url.empty() && !record.Manages(wanted.url)) {
    record.managed_urls.push_back(wanted.url);
    if (const auto noted = cluster->WriteStatus({{"log", ToJson(record)}}); !noted)
      return tl::unexpected(noted.error());
  }
  if (!change) return Report(cluster, state_of(log), log);
  const auto changed = nodes_.connect(node, nodes_.operation_timeout).SetBackupLog(*change);
  if (!changed)
    return Report(cluster, StateAfterError(changed.error()),
                  MayPass(changed.error()) ? std::nullopt : std::optional(log));
  log_.Info("log_changed cluster={} url={} days={}", kube::KeyOf(cluster->object()), Quoted(changed->url),
            changed->days);
  if (changed->url != log.url) {
    const bool stopped = changed->url.empty();
    events_->Record(cluster->object(), kube::EventType::kNormal, stopped ? "LogStopped" : "LogStarted",
                    stopped ? log.url : changed->url);
  }
  return Report(cluster, state_of(*changed), *changed);
}

NextPass LogReconciler::Report(Subject* cluster, const kube::Condition& state,
                               const std::optional<admin::BackupLog>& log) {
  const kube::Object& object = cluster->object();
  const admin::BackupLogSettings wanted = WantedLog(object);
  kube::Conditions conditions = kube::Conditions::FromStatus(object);
  const kube::Condition* said = conditions.Get(kLogCurrent);
  const bool is_news = said == nullptr || said->reason != state.reason;
  conditions.Set(kLogCurrent, state.status, state.reason, state.message, kube::IntAt(object, "metadata.generation"),
                 kube::Time(client_->clock()->Wall()));
  const LogRecord before = ParseLogRecord(object);
  const LogRecord after = log ? WithLog(before, wanted, *log, /*exact=*/is_news) : before;
  const bool is_over = wanted.url.empty() && after.managed_urls.empty();
  kube::Object fields;
  fields["conditions"] = conditions.ToJson();
  if (log) fields["log"] = is_over ? kube::json::value(nullptr) : kube::json::value(ToJson(after));
  if (const auto written = cluster->WriteStatus(fields); !written) return tl::unexpected(written.error());
  if (is_over) return std::nullopt;
  const std::optional<admin::LogHole> hole = log ? LatestHole(*log) : std::nullopt;
  if (hole && after.last_hole_ms != before.last_hole_ms)
    events_->Record(cluster->object(), kube::EventType::kWarning, "LogHole", HoleMessage(*hole));
  return state.status == "True" ? kPollCurrent : kPollOtherwise;
}

}  // namespace dynamo::op

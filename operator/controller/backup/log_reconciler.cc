#include "operator/controller/backup/log_reconciler.h"

#include <utility>

#include "common/base/text.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {
namespace {

constexpr Duration kPollCurrent = std::chrono::seconds(30), kPollOtherwise = std::chrono::seconds(10);

kube::Condition Says(const char* status, const char* reason, std::string message) {
  return {status, reason, std::move(message), 0, ""};
}

kube::Condition NotAskedFor() { return Says("False", "NotAskedFor", ""); }

kube::Condition StateOf(const kube::Object& cluster, const admin::BackupLog& log) {
  return WantedLog(cluster).url.empty() ? NotAskedFor() : StateOfLog(log);
}

// The DynamoCluster with this id as NAMESPACE/NAME; empty: the operator sees none that stays.
kube::Answer<std::string> FindClusterWithId(const kube::LiveReader& reader, const std::string& own_namespace,
                                            const std::string& id) {
  if (id.empty()) return "";
  auto clusters = reader.List(DynamoClusters(), "", "");
  if (!clusters && clusters.error().kind == kube::ApiError::Kind::kForbidden)
    clusters = reader.List(DynamoClusters(), own_namespace, "");
  if (!clusters) return tl::unexpected(clusters.error());
  for (const kube::Object& cluster : clusters->items) {
    if (kube::StringAt(cluster, "status.clusterID") == id && !kube::IsBeingDeleted(cluster))
      return kube::KeyOf(cluster);
  }
  return "";
}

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
  if (AwaitsDestination(object)) return CheckDestination(cluster);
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

kube::Answer<Verdict> LogReconciler::Judge(const kube::Object& cluster) const {
  const std::string url = WantedLog(cluster).url;
  if (url.empty()) return Verdict{Verdict::Next::kBeginEmpty, {}, NotAskedFor()};
  if (const Status allowed = CheckUrlAllowed(cluster, url, /*first_restore=*/false); !allowed)
    return JudgeWithoutListing(cluster, kDestinationUnreadable, allowed.error().message);
  if (kube::IntAt(cluster, "status.ring.epoch") == 0)
    return JudgeWithoutListing(cluster, kCheckingDestination, "the ring has not been formed yet");
  const kube::LiveReader reader(client_);
  const auto nodes = FindJobNodes(reader, kube::NamespaceOf(cluster), kube::NameOf(cluster));
  if (!nodes) return tl::unexpected(nodes.error());
  if (!nodes->unavailable.empty()) return JudgeWithoutListing(cluster, kCheckingDestination, nodes->unavailable);
  if (!nodes->storage_pending.empty())
    return JudgeWithoutListing(cluster, kCheckingDestination, nodes->storage_pending);
  const auto folder = ListBackups(nodes_, NodeToAsk(nodes_, *nodes), url);
  if (!folder) return JudgeWithoutListing(cluster, kDestinationUnreadable, folder.error().message);
  const auto owner = FindClusterWithId(reader, kube::NamespaceOf(cluster), folder->log_cluster_id);
  if (!owner) return tl::unexpected(owner.error());
  return JudgeDestination(cluster, *folder, *owner, client_->clock()->Wall());
}

NextPass LogReconciler::CheckDestination(Subject* cluster) {
  const kube::Object& object = cluster->object();
  const auto verdict = Judge(object);
  if (!verdict) return tl::unexpected(verdict.error());
  const kube::Condition& state = verdict->log_current;
  kube::Conditions conditions = kube::Conditions::FromStatus(object);
  conditions.Set(kLogCurrent, state.status, state.reason, state.message, kube::IntAt(object, "metadata.generation"),
                 kube::Time(client_->clock()->Wall()));
  kube::Object fields;
  fields["conditions"] = conditions.ToJson();
  fields["predecessor"] = ToJson(verdict->predecessor);
  if (verdict->next == Verdict::Next::kBeginEmpty) fields["restore"] = nullptr;
  if (verdict->next == Verdict::Next::kRestore)
    fields["restore"] = ToJson(FirstRestore{"Pending", WantedLog(object).url, "", kLatestTime});
  if (const auto written = cluster->WriteStatus(fields); !written) return tl::unexpected(written.error());
  if (verdict->next == Verdict::Next::kRestore)
    events_->Record(cluster->object(), kube::EventType::kWarning, "ReplacingLostCluster", state.message);
  return kPollOtherwise;
}

NextPass LogReconciler::Follow(Subject* cluster, const JobNodes& nodes, const NodeView& node,
                               const admin::BackupLog& log) {
  const admin::BackupLogSettings wanted = WantedLog(cluster->object());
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
  if (!change) return Report(cluster, StateOf(cluster->object(), log), log);
  const bool starts = !IsSameFolder(change->url, log.url);
  if (starts && ParsePredecessor(cluster->object()).state == Predecessor::State::kLost)
    return Succeed(cluster, node, log, *change);
  return Change(cluster, node, log, *change);
}

NextPass LogReconciler::Succeed(Subject* cluster, const NodeView& node, const admin::BackupLog& log,
                                admin::BackupLogSettings change) {
  const auto folder = ListBackups(nodes_, node, change.url);
  if (!folder) return Report(cluster, StateAfterError(folder.error()), log);
  if (!folder->log_error.empty()) return Report(cluster, Says("False", "NodeRefused", folder->log_error), log);
  Predecessor predecessor = ParsePredecessor(cluster->object());
  const bool is_taken_over = folder->log_cluster_id == kube::StringAt(cluster->object(), "status.clusterID");
  if (predecessor.IsUnchangedIn(*folder)) {
    change.take_over = true;
  } else if (!is_taken_over) {
    predecessor.state = Predecessor::State::kRunning;
    if (const auto noted = cluster->WriteStatus({{"predecessor", ToJson(predecessor)}}); !noted)
      return tl::unexpected(noted.error());
    events_->Record(cluster->object(), kube::EventType::kWarning, kLogInUse,
                    "another cluster has written to the log since the restore began; this cluster lacks those "
                    "changes, and leaves the log to that one");
  }
  return Change(cluster, node, log, change);
}

NextPass LogReconciler::Change(Subject* cluster, const NodeView& node, const admin::BackupLog& log,
                               const admin::BackupLogSettings& change) {
  const auto changed = nodes_.connect(node, nodes_.operation_timeout).SetBackupLog(change);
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
  return Report(cluster, StateOf(cluster->object(), *changed), *changed);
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

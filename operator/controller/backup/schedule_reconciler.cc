#include "operator/controller/backup/schedule_reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "common/base/text.h"
#include "operator/cluster/kubernetes_phrases.h"
#include "operator/cluster/predecessor.h"
#include "operator/controller/backup/restore_log.h"
#include "operator/controller/resource_metrics.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;

constexpr char kFolderTaken[] = "FolderTaken";
constexpr Duration kPollBackup = std::chrono::seconds(15), kPollNextMax = std::chrono::minutes(10);
constexpr Duration kPollFolder = std::chrono::minutes(1);

kube::json::value TimeOrNull(std::optional<WallMicros> time) {
  return time ? kube::json::value(kube::Time(*time)) : kube::json::value(nullptr);
}

kube::json::value NameOrNull(const std::string& name) {
  return name.empty() ? kube::json::value(nullptr) : kube::json::value(name);
}

Result<CronSchedule> CronOf(const Object& schedule, WallMicros now) {
  auto cron = CronSchedule::Parse(StringAt(schedule, "spec.schedule"));
  if (!cron) return Fail(Errc::kInvalidArgument, "spec.schedule: " + cron.error().message);
  if (const Status zone = cron->SetTimeZone(StringAt(schedule, "spec.timeZone")); !zone)
    return Fail(Errc::kInvalidArgument, "spec.timeZone: " + zone.error().message);
  if (!cron->After(now)) return Fail(Errc::kInvalidArgument, "spec.schedule: no month has such a day");
  return cron;
}

// In the admin API of the node.
std::string DeletionIdOf(const Job& newest, const std::string& backup) {
  return fmt::format("{}-{}", newest.id, ToHex(HashOf(backup)).substr(0, 12));
}

// The ids of the backups that restores of the namespace use, or that new clusters will restore.
kube::Answer<std::set<std::string>> BackupsInUse(const kube::LiveReader& reader, const std::string& namespace_) {
  std::set<std::string> ids;
  const auto clusters = reader.List(DynamoClusters(), namespace_, "");
  if (!clusters) return tl::unexpected(clusters.error());
  for (const Object& cluster : clusters->items) {
    const std::string id = StringAt(cluster, "status.clusterID");
    if (!id.empty() && StringAt(cluster, "status.restore.state") != "Pending") continue;
    ids.insert(StringAt(cluster, "spec.restoreFrom.backup"));
    // After a failed attempt, no other backup is accepted.
    const auto begun = ReadFirstSource(reader, namespace_, kube::NameOf(cluster), id);
    if (!begun) return tl::unexpected(begun.error());
    if (const std::optional<RestoreLog::Source>& source = *begun) ids.insert(source->backup);
  }
  const auto restores = UnendedRestores(reader, namespace_);
  if (!restores) return tl::unexpected(restores.error());
  for (const Job& restore : *restores) ids.insert(restore.ChosenBackup());
  return ids;
}

// The condition Ready of the last pass, if it has this reason.
std::optional<JobState> EarlierTrouble(const Object& schedule, const char* reason) {
  const auto conditions = kube::Conditions::FromStatus(schedule);
  const kube::Condition* ready = conditions.Get("Ready");
  if (ready == nullptr || ready->reason != reason) return std::nullopt;
  return JobState{"", ready->reason, ready->message};
}

std::optional<JobState> EarlierTroubleOfFolder(const Object& schedule) {
  const auto taken = EarlierTrouble(schedule, kFolderTaken);
  return taken && !kube::BoolAt(schedule, "spec.share") ? taken : EarlierTrouble(schedule, kBackupsUnreadable);
}

// If the nodes do not tell now. A folder counts as good only if they have listed it for this spec.
std::optional<JobState> TroubleOfUntriedFolder(const Object& schedule, const std::string& why) {
  if (auto earlier = EarlierTroubleOfFolder(schedule)) return earlier;
  const bool same_spec =
      kube::IntAt(schedule, "status.observedGeneration") == kube::IntAt(schedule, "metadata.generation");
  if (same_spec && EarlierTrouble(schedule, "Scheduled")) return std::nullopt;
  return JobState{"", "ClusterUnavailable", "spec.url cannot be checked: " + why};
}

// What keeps every backup of the schedule from being made.
std::optional<JobState> ObstacleOf(const Object& schedule, const Object& cluster) {
  if (cluster.empty()) return JobState{"", "ClusterMissing", NoSuchCluster(StringAt(schedule, "spec.cluster"))};
  const Status allowed = CheckUrlAllowed(cluster, StringAt(schedule, "spec.url"), /*first_restore=*/false);
  return allowed ? std::nullopt : std::optional(JobState{"", "UrlNotAllowed", allowed.error().message});
}

}  // namespace

ScheduleReconciler::ScheduleReconciler(kube::RestClient* client, Logger log, Metrics* metrics, NodeAdminOptions nodes)
    : ResourceReconciler(client, &DynamoBackupSchedules(), std::move(log)),
      metrics_(metrics),
      nodes_(std::move(nodes)) {}

// ---- Metrics

void ScheduleReconciler::SetReadyGauge(const std::string& key, bool ready) {
  metrics_->gauge("dynamo_operator_schedule_ready", "1 if the backup schedule is Ready.", MetricLabelsOf(key))
      .Set(ready ? 1 : 0);
}

void ScheduleReconciler::SetTimeGauges(const std::string& key, std::optional<WallMicros> complete,
                                       std::optional<WallMicros> due) {
  const auto set = [&](const char* name, const char* help, std::optional<WallMicros> time) {
    metrics_->gauge(name, help, MetricLabelsOf(key)).Set(static_cast<int64_t>(time.value_or(0) / 1'000'000));
  };
  set("dynamo_operator_schedule_last_complete_timestamp_seconds",
      "When the schedule's last complete backup ended; 0: it has none.", complete);
  set("dynamo_operator_schedule_due_timestamp_seconds",
      "When the first backup after the last complete one is due; 0: none is.", due);
}

void ScheduleReconciler::OnGone(const std::string& key) {
  WithdrawGaugesOf(key, "dynamo_operator_schedule_", metrics_);
}

// ---- Backups

kube::Answer<std::vector<Job>> ScheduleReconciler::BackupsOf(const Object& schedule) {
  const auto found = client()->List(DynamoBackups(), kube::NamespaceOf(schedule),
                                    {std::string(kScheduleLabel) + "=" + kube::NameOf(schedule), ""});
  if (!found) return tl::unexpected(found.error());
  std::vector<Job> backups;
  backups.reserve(found->items.size());
  for (const Object& backup : found->items) backups.push_back(ParseJob(backup));
  return backups;
}

kube::Answer<void> ScheduleReconciler::Make(const Object& schedule, const std::string& name) {
  Object spec{{"cluster", StringAt(schedule, "spec.cluster")}, {"url", StringAt(schedule, "spec.url")}};
  for (const char* flag : {"full", "share"}) {
    if (kube::BoolAt(schedule, std::string("spec.") + flag)) spec[flag] = true;
  }
  const auto made = client()->Create(DynamoBackups(), {{"apiVersion", DynamoBackups().api_version()},
                                                       {"kind", DynamoBackups().kind},
                                                       {"metadata",
                                                        {{"name", name},
                                                         {"namespace", kube::NamespaceOf(schedule)},
                                                         {"labels", {{kScheduleLabel, kube::NameOf(schedule)}}},
                                                         {"ownerReferences", OwnedBy(schedule, resource())}}},
                                                       {"spec", std::move(spec)}});
  if (made) return {};
  if (made.error().kind != kube::ApiError::Kind::kAlreadyExists) return tl::unexpected(made.error());
  return kube::Invalid(fmt::format("the DynamoBackup {} already exists and belongs to something else", name));
}

kube::Answer<void> ScheduleReconciler::DeleteResource(const Object& schedule, const Job& backup) {
  auto deleted = client()->Delete(DynamoBackups(), kube::NamespaceOf(schedule), backup.name, {.uid = backup.id});
  return !deleted && deleted.error().kind == kube::ApiError::Kind::kNotFound ? kube::Answer<void>() : deleted;
}

kube::Answer<ScheduleReconciler::Deletion> ScheduleReconciler::DeleteOld(const Object& object,
                                                                         const BackupSchedule& schedule,
                                                                         const Job& newest) {
  const auto nodes = FindJobNodes(kube::LiveReader(client()), kube::NamespaceOf(object), newest.cluster);
  if (!nodes) return tl::unexpected(nodes.error());
  if (!nodes->unavailable.empty()) return Deletion{.error = nodes->unavailable};
  if (const Status allowed = CheckUrlAllowed(nodes->cluster, newest.asks.url, /*first_restore=*/false); !allowed)
    return Deletion{.error = allowed.error().message};
  // A node runs one job at a time, so the schedules of a cluster use different nodes.
  const NodeView& chosen = nodes->ready[Checksum64(kube::UidOf(object)) % nodes->ready.size()];
  admin::Client node = nodes_.connect(chosen, nodes_.operation_timeout);
  const auto stored = ListBackups(nodes_, chosen, newest.asks.url);
  if (!stored) return Deletion{.error = stored.error().message};
  const auto in_use = BackupsInUse(kube::LiveReader(client()), kube::NamespaceOf(object));
  if (!in_use) return tl::unexpected(in_use.error());
  // Each is deleted by its id, since others may add backups to the folder at any time.
  const std::set<std::string> expired = schedule.Expired(stored->backups, newest, nodes->cluster);
  for (const std::string& id : expired) {
    // Nodes protect only the backup of a restore that runs. This one stays until the next backup.
    if (in_use->contains(id)) continue;
    admin::BackupOperation asks;
    asks.url = newest.asks.url;
    asks.backup = id;
    const auto deletion = node.Start<admin::Backup>(DeletionIdOf(newest, id), "delete-backup", asks);
    // kUnavailable: the node runs another job.
    constexpr size_t kBacklogMax = 2;
    if (!deletion && deletion.error().code == Errc::kUnavailable && expired.size() <= kBacklogMax) return Deletion{};
    if (!deletion)
      return Deletion{.error = fmt::format("{} to delete; {}: {}", CountText(expired.size(), "backup", "backups"),
                                           chosen.name, deletion.error().message)};
    if (deletion->state == "running") return Deletion{};
    // One that is being restored stays until the next backup.
    if (deletion->state != "done" && deletion->in_use.empty()) return Deletion{.error = deletion->error};
  }
  Deletion all{.done = true};
  for (const Job& backup : schedule.backups()) {
    if (&backup == &newest) break;
    const bool there = std::ranges::count(stored->backups, backup.backup, &admin::Backups::Summary::id) > 0;
    const bool elsewhere = !IsSameFolder(backup.asks.url, newest.asks.url) && backup.IsComplete();
    if (!backup.HasEnded() || there || elsewhere) continue;
    // A node deletes the manifest first, so a backup is no longer listed while its deletion runs, or after that has
    // failed. Its resource stays for so long, since nothing else has its id.
    const auto deletion = node.GetOperation<admin::Backup>(DeletionIdOf(newest, backup.backup));
    if (!deletion && deletion.error().code != Errc::kNotFound) return Deletion{.error = deletion.error().message};
    if (deletion && deletion->state != "done" && deletion->in_use.empty()) {
      all.done = false;
      if (deletion->state != "running") all.error = deletion->error;
      continue;
    }
    if (const auto deleted = DeleteResource(object, backup); !deleted) return tl::unexpected(deleted.error());
  }
  return all;
}

kube::Answer<std::optional<JobState>> ScheduleReconciler::TryFolder(const Object& schedule,
                                                                    std::optional<admin::Backups>* listing) {
  const auto nodes =
      FindJobNodes(kube::LiveReader(client()), kube::NamespaceOf(schedule), StringAt(schedule, "spec.cluster"));
  if (!nodes) return tl::unexpected(nodes.error());
  if (!nodes->unavailable.empty()) return TroubleOfUntriedFolder(schedule, nodes->unavailable);
  if (!nodes->storage_pending.empty()) return TroubleOfUntriedFolder(schedule, nodes->storage_pending);
  const auto stored = ListBackups(nodes_, NodeToAsk(nodes_, *nodes), StringAt(schedule, "spec.url"));
  if (stored) *listing = *stored;
  if (stored && stored->of_other_cluster && !kube::BoolAt(schedule, "spec.share")) {
    if (MayInheritFolder(nodes->cluster, StringAt(schedule, "spec.url")))
      return JobState{"", kClusterRestoring,
                      "the cluster has not taken spec.url over yet; see its condition LogCurrent"};
    return JobState{"", kFolderTaken,
                    "spec.url has backups of another cluster, or of this one from before it was "
                    "created again: use another url, or set spec.share: true"};
  }
  if (stored) return std::nullopt;
  if (stored.error().code == Errc::kTimeout) return TroubleOfUntriedFolder(schedule, stored.error().message);
  return JobState{"", kBackupsUnreadable, "spec.url: " + stored.error().message};
}

// ---- A pass

NextPass ScheduleReconciler::Pass(Subject* subject) {
  if (kube::IsBeingDeleted(subject->object())) return std::nullopt;
  const auto cron = CronOf(subject->object(), Now());
  NextPass next =
      cron ? Run(subject, *cron)
           : After(subject->Report(false, "ScheduleInvalid", cron.error().message, {{"next", nullptr}}), std::nullopt);
  if (!cron) {
    // Its times are unknown, so a backup counts as due since it has been not Ready.
    const Object& object = subject->object();
    const auto conditions = kube::Conditions::FromStatus(object);
    const kube::Condition* ready = conditions.Get("Ready");
    const bool due = ready != nullptr && ready->status == "False" && !kube::BoolAt(object, "spec.suspend");
    SetTimeGauges(kube::KeyOf(object), kube::ParseTime(StringAt(object, "status.lastCompleteTime")),
                  due ? kube::ParseTime(ready->since) : std::nullopt);
  }
  const bool refused = !next && IsRefused(next.error());
  SetReadyGauge(kube::KeyOf(subject->object()),
                !refused && kube::Conditions::FromStatus(subject->object()).IsTrue("Ready"));
  return next;
}

NextPass ScheduleReconciler::OnRefused(Subject* subject, const BackupSchedule& schedule,
                                       const kube::ApiError& refusal) {
  const Job* dispensable = IsAboutQuota(refusal.message) ? schedule.Dispensable() : nullptr;
  if (dispensable == nullptr) return tl::unexpected(refusal);
  auto done = subject->WriteStatus({{"lastFailed", NameOrNull(schedule.LastFailed())}});
  if (done) done = DeleteResource(subject->object(), *dispensable);
  return tl::unexpected(done ? refusal : done.error());
}

NextPass ScheduleReconciler::Run(Subject* subject, const CronSchedule& cron) {
  const Object object = subject->object();
  const WallMicros now = Now();
  const auto cluster =
      FindCluster(kube::LiveReader(client()), kube::NamespaceOf(object), StringAt(object, "spec.cluster"));
  if (!cluster) return tl::unexpected(cluster.error());
  auto backups = BackupsOf(object);
  if (!backups) return tl::unexpected(backups.error());
  const BackupSchedule schedule(object, cron, std::move(*backups), now);
  SetTimeGauges(kube::KeyOf(object), schedule.LastCompleteTime(),
                schedule.suspended() ? std::nullopt : schedule.DueSinceComplete());

  if (const Job* obsolete = schedule.Obsolete()) {
    // Its time counts as missed again.
    if (const auto reset = subject->WriteStatus({{"lastScheduled", nullptr}}); !reset)
      return After(reset, std::nullopt);
    if (const auto deleted = DeleteResource(object, *obsolete); !deleted) return After(deleted, std::nullopt);
  }
  for (const Job* surplus : schedule.Surplus()) {
    if (const auto deleted = DeleteResource(object, *surplus); !deleted) return After(deleted, std::nullopt);
  }

  const std::optional<WallMicros> next = schedule.suspended() ? std::nullopt : cron.After(now);
  Object status{{"next", TimeOrNull(next)},
                {"lastComplete", NameOrNull(schedule.LastComplete())},
                {"lastCompleteTime", TimeOrNull(schedule.LastCompleteTime())},
                {"lastFailed", NameOrNull(schedule.LastFailed())}};
  std::optional<JobState> trouble = ObstacleOf(object, *cluster);
  bool active = schedule.busy() || trouble, just_made = false;
  kube::Answer<void> created;
  if (const std::optional<WallMicros> due = schedule.Due(); due && !trouble && schedule.Obsolete() == nullptr) {
    const std::string name = schedule.BackupNameAt(*due);
    const auto made = std::ranges::find(schedule.backups(), name, &Job::name);
    if (!schedule.busy() && made == schedule.backups().end()) {
      created = Make(object, name);
      if (!created && !IsRefused(created.error())) return After(created, std::nullopt);
      just_made = created.has_value();
    }
    if (made == schedule.backups().end() ? just_made : !made->being_deleted) {
      status["lastScheduled"] = kube::Time(*due);
      status["lastBackup"] = name;
    }
    active = true;
  }
  if (!trouble) trouble = schedule.Trouble();
  // The backup that takes the place of a late one has not begun either.
  if (!trouble && just_made) trouble = EarlierTrouble(object, "BackupLate");
  if (schedule.suspended() && trouble && trouble->reason == "BackupLate") trouble.reset();

  // `keep` is meant for the cluster and the folder that the spec has now.
  const bool has_used_folder = schedule.HasUsedItsFolder(*cluster);
  if (has_used_folder) {
    const Job* newest = schedule.NewestComplete();
    // A lower `keep` must not wait for the next complete backup, which may need the space.
    const bool changed = kube::IntAt(object, "status.observedGeneration") != kube::IntAt(object, "metadata.generation");
    if (kube::IntAt(object, "spec.keep") > 0 && (changed || StringAt(object, "status.lastCleaned") != newest->name)) {
      const auto deletion = DeleteOld(object, schedule, *newest);
      if (!deletion) return tl::unexpected(deletion.error());
      status["lastCleaned"] = NameOrNull(deletion->done ? newest->name : "");
      if (!trouble && !deletion->error.empty()) trouble = JobState{"", "DeletionFailed", deletion->error};
      // A failure counts until another try has succeeded.
      if (!trouble && !deletion->done) trouble = EarlierTrouble(object, "DeletionFailed");
      active |= !deletion->done;
    }
  }
  // Only now, since the deletions may make room in a quota.
  if (!created) return OnRefused(subject, schedule, created.error());
  Duration poll = active ? kPollBackup : kPollNextMax;
  // A wrong url or missing credentials would otherwise show only with the first backup, which may be days away.
  if (!trouble && !schedule.suspended() && !has_used_folder) {
    std::optional<admin::Backups> listing;
    const auto tried = schedule.busy() ? EarlierTroubleOfFolder(object) : TryFolder(object, &listing);
    if (!tried) return tl::unexpected(tried.error());
    trouble = *tried;
    if (listing && schedule.LastComplete().empty())
      status["lastCompleteTime"] = TimeOrNull(schedule.LastCompleteTimeIn(*listing, *cluster));
    poll = std::min(poll, kPollFolder);
  }
  if (next) poll = std::min(poll, Duration(*next - now));
  const JobState said = trouble.value_or(JobState{"", schedule.suspended() ? "Suspended" : "Scheduled", ""});
  return After(subject->Report(!trouble, said.reason, said.message, std::move(status)), poll);
}

}  // namespace dynamo::op

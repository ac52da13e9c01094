#include "operator/controller/backup/job_reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "common/admin/cancel_backup.h"
#include "common/base/text.h"
#include "operator/cluster/predecessor.h"

namespace dynamo::op {
namespace {

using kube::Object;

constexpr int kJobAttemptsMax = 3;
constexpr Duration kPollJob = std::chrono::seconds(5), kPollPending = std::chrono::seconds(10);
constexpr Duration kPollCancelled = std::chrono::seconds(1), kPollFiles = std::chrono::hours(1);
constexpr Duration kPollFilesAgain = std::chrono::minutes(10);  // After the folder could not be listed.
constexpr Duration kPollFilesFirst = std::chrono::seconds(30);  // After a node could not look at it.
constexpr WallMicros kSilenceMax = 5 * WallMicros{60'000'000};
// A restore that cannot list its folder holds up the backups of that folder for so long, and then fails.
constexpr WallMicros kChoiceMax = 60 * WallMicros{60'000'000};
// The backups of one folder share a listing for so long. A node may see a new backup in a shared folder that late.
constexpr WallMicros kListingAgeMax = 10 * WallMicros{60'000'000}, kBackupSeenAfter = 2 * WallMicros{60'000'000};
// Of all listings together. One that does not fit is not shared.
constexpr size_t kListingsBytesMax = size_t{8} << 20, kListedItemBytes = 100;

// Ready or not; null: it has no address.
const NodeView* NodeNamed(const JobNodes& nodes, const std::string& name) {
  for (const std::vector<NodeView>* some : {&nodes.ready, &nodes.unready}) {
    if (const auto found = std::ranges::find(*some, name, &NodeView::name); found != some->end()) return &*found;
  }
  return nullptr;
}

RestorePoint ChoiceOf(const Job& job) { return {job.ChosenBackup(), job.ChosenTime()}; }

// Whether `other` has begun to write another backup or time to objects that `job` restores.
bool WouldMixWith(const Job& other, const Job& job) {
  if (other.id == job.id || other.cluster != job.cluster || other.attempts == 0) return false;
  if (ChoiceOf(other) == ChoiceOf(job) && IsSameFolder(other.asks.url, job.asks.url)) return false;
  using Asks = admin::BackupOperation;
  return std::ranges::all_of(std::array{&Asks::bucket_type, &Asks::bucket, &Asks::key}, [&](const auto name) {
    return (other.asks.*name).empty() || (job.asks.*name).empty() || other.asks.*name == job.asks.*name;
  });
}

kube::Answer<void> WriteRun(Subject* subject, const Job& job, const JobRun& run) {
  Object metadata = WithFinalizer(subject->object(), kCancelFinalizer, /*present=*/run.state.empty());
  metadata["annotations"] = Object{{kRunAnnotation, EncodeRun(job, run)}};
  return subject->WriteMetadata(metadata);
}

JobState RanBefore(const std::string& when) {
  return {
      "Failed", "RanBefore",
      fmt::format("a restore with this name and spec had its turn at {}, and is not repeated, since it would take back "
                  "later changes. Remove it from your manifests; to restore again, choose another name",
                  when)};
}

// Empty: there is none.
std::string FaultOfSpec(const Job& job) {
  if (!job.restores) return "";
  if (!job.empty_name.empty())
    return fmt::format("{} is empty: give it a value, or leave the field out", job.empty_name);
  if (job.time.empty()) return "";
  if (job.time != kLatestTime && !ParseRestoreTime(job.time))
    return fmt::format("the time \"{}\" is invalid: expected latest, or one such as 2026-01-14T10:18:00Z", job.time);
  if (!job.of_operator && !job.asks.backup.empty()) return "spec.time excludes spec.backup: it restores from the log";
  return "";
}

// The state that the job gets instead of a further attempt. `object`: its resource. `has_begun`: an earlier first
// restore has read from its url.
std::optional<JobState> WhyNotBegin(const Job& job, const Object& object, const JobNodes& nodes, bool has_begun) {
  const Object& cluster = nodes.cluster;
  const bool awaits_restore = kube::StringAt(cluster, "status.restore.state") == "Pending";
  if (std::string fault = FaultOfSpec(job); !fault.empty()) return JobState{"Failed", "SpecInvalid", std::move(fault)};
  if (!nodes.unavailable.empty()) return JobState{"Pending", "ClusterUnavailable", nodes.unavailable};
  const std::string began_at = job.run && job.attempts > 0 && !job.restores ? job.run->cluster_id : "";
  const std::string cluster_id = kube::StringAt(cluster, "status.clusterID");
  if (!began_at.empty() && !cluster_id.empty() && began_at != cluster_id) {
    return JobState{"Failed", "JobFailed",
                    fmt::format("the cluster {} was created again while this backup ran", job.cluster)};
  }
  if (job.attempts == 0 && !nodes.storage_pending.empty())
    return JobState{"Pending", "NodesBusy", nodes.storage_pending};
  if (const Status allowed = CheckUrlAllowed(cluster, job.asks.url, job.restores && job.of_operator);
      !allowed && !has_begun)
    return JobState{"Failed", "UrlNotAllowed", allowed.error().message};
  const bool first = job.restores && job.of_operator;
  if (first && !awaits_restore) {
    return JobState{"Failed", "RanBefore",
                    "only a new cluster runs its first restore; to restore now, choose another name"};
  }
  // A backup would lack data, count as the latest, and let a schedule delete the backup that is being restored. The
  // objects of another restore would stay in place of those of the first one.
  if (awaits_restore &&
      !(first && IsFirstRestoreOf(object, kube::UidOf(cluster), kube::StringAt(cluster, "status.clusterID")))) {
    return JobState{"Pending", kClusterRestoring,
                    fmt::format("the cluster {} has not finished its initial restore yet", job.cluster)};
  }
  if (!job.restores && !job.asks.share && MayInheritFolder(cluster, job.asks.url)) {
    return JobState{
        "Pending", kClusterRestoring,
        fmt::format("the cluster {} has not taken the folder over yet; see its condition LogCurrent", job.cluster)};
  }
  if (!job.restores) return std::nullopt;
  if (!first && !job.run && job.attempts == 0 && IsOlderThanData(object, cluster)) {
    return JobState{
        "Failed", kOlderThanData,
        fmt::format("this restore was created before the cluster {} had finished its initial restore, and does not "
                    "run, since it may be left from an earlier cluster and would take back later changes. "
                    "Remove it from your manifests; to restore now, choose another name",
                    job.cluster)};
  }
  return std::nullopt;
}

// Whether `backup` has waited in vain for a restore whose status cannot be written, such as one that is too large.
bool IsOverdue(const Job& restore, const Job& backup, WallMicros now) {
  const kube::Condition* ready = backup.conditions.Get("Ready");
  return restore.state.empty() && ready != nullptr && ready->reason == "NodesBusy" &&
         kube::ParseTime(ready->since).value_or(now) + kSilenceMax <= now;
}

// Whether a restore with its name and spec may run later.
bool MayBeCreatedAgain(const Job& job) {
  const bool never_launched = !job.HasEnded() && !job.run && job.attempts == 0 && job.node.empty();
  return job.Reason() != kOlderThanData && (never_launched || job.HasChangedNothing() || job.WasOnlyTurnedAway());
}

// Whether the spec of a first restore allows what an earlier one has chosen.
bool AsksFor(const Job& job, const RestoreLog::Source& source) {
  const bool same_time = job.time == kLatestTime ? !source.time.empty() : NormalRestoreTime(job.time) == source.time;
  return same_time && IsSameFolder(job.asks.url, source.url) &&
         (job.asks.backup.empty() || job.asks.backup == source.backup);
}

// What a restore reads from the folder. Errors as those of TimeInLog and LastBackupBefore.
Result<RestorePoint> ChooseIn(const admin::Backups& folder, const Job& job) {
  if (job.time.empty()) {
    const auto latest = std::ranges::find_if(folder.backups, &admin::Backups::Summary::latest);
    if (latest == folder.backups.end()) return Fail(Errc::kNotFound, "there is no backup in " + job.asks.url);
    return RestorePoint{latest->id, ""};
  }
  const Result<uint64_t> time_ms = TimeInLog(folder, job.asks.url, job.time);
  if (!time_ms) return Fail(time_ms.error());
  Result<std::string> backup = job.asks.backup;
  if (job.of_operator && job.asks.backup.empty())
    backup = job.time == kLatestTime ? LastBackup(folder, *time_ms) : LastBackupBefore(folder, *time_ms);
  if (!backup) return Fail(backup.error());
  return RestorePoint{*backup, admin::MomentText(*time_ms)};
}

JobState OtherBackup(const Job& job, const RestoreLog::Source& source) {
  if (!source.time.empty()) {
    return {
        "Failed", "OtherBackup",
        fmt::format("the cluster {} may have objects of {} as of {} already, which would stay among those of another "
                    "time. Name that time{} in spec.restoreFrom, or delete the cluster and its volumes, and create it "
                    "again",
                    job.cluster, source.url, source.time,
                    source.backup.empty() ? " and no backup" : " and the backup " + source.backup)};
  }
  return {"Failed", "OtherBackup",
          fmt::format("the cluster {} may have objects of backup {} in {} already, which would stay among those of "
                      "another one. Name that backup{} in spec.restoreFrom, or delete the cluster and its volumes, and "
                      "create it again",
                      job.cluster, source.backup, source.url, job.time.empty() ? "" : " and no time")};
}

// Of a restore that has noted no cluster id.
bool MayBeOfOtherData(const Job& job, const JobRun& run, const Object& cluster) {
  return job.IsCopy() || cluster.empty() ||
         kube::ParseTime(run.at) < kube::ParseTime(kube::StringAt(cluster, "metadata.creationTimestamp"));
}

// What the result of a restore says about the data that `cluster` has now.
JobState StateForData(const Job& job, const JobRun& run, const Object& cluster) {
  const std::string id = kube::StringAt(cluster, "status.clusterID");
  if (run.state != "Complete" || (run.cluster_id.empty() ? !MayBeOfOtherData(job, run, cluster) : run.cluster_id == id))
    return {run.state, run.reason, run.message};
  if (run.cluster_id.empty()) {
    return {run.state, kNotChecked,
            "an earlier release has not noted for which cluster id it was complete, and it does not run again. "
            "Remove it from your manifests; to restore now, choose another name"};
  }
  if (id.empty()) {
    return {run.state, kNotChecked,
            fmt::format("it was complete for the cluster with the id {}; no DynamoCluster {} has an id now",
                        run.cluster_id, job.cluster)};
  }
  return {
      run.state, kOtherData,
      fmt::format("it was complete for the cluster with the id {}, has restored nothing into this one, and does not "
                  "run again. Remove it from your manifests; to restore now, choose another name",
                  run.cluster_id)};
}

}  // namespace

JobReconciler::JobReconciler(kube::RestClient* client, kube::EventRecorder* events, Logger log,
                             const kube::Resource* resource, NodeAdminOptions nodes)
    : ResourceReconciler(client, resource, std::move(log)), events_(events), nodes_(std::move(nodes)) {}

Job JobReconciler::JobOf(const Subject& subject) const {
  Job job = ParseJob(subject.object());
  job.restores = resource().kind == DynamoRestores().kind;
  return job;
}

kube::Answer<JobNodes> JobReconciler::NodesOf(const Subject& subject) const {
  return FindJobNodes(kube::LiveReader(client()), kube::NamespaceOf(subject.object()),
                      kube::StringAt(subject.object(), "spec.cluster"));
}

NextPass JobReconciler::Pass(Subject* subject) {
  if (kube::IsBeingDeleted(subject->object())) return Cancel(subject);
  const Job job = JobOf(*subject);
  if (job.HasEnded()) return Close(subject);
  if (job.run && !job.run->state.empty()) return Recall(subject, *job.run);
  if (job.run && job.run->uid != job.id && job.restores && !job.of_operator)
    return Report(subject, RanBefore(job.run->at));
  const auto nodes = NodesOf(*subject);
  if (!nodes) return tl::unexpected(nodes.error());
  if (job.state == "Running") return Follow(subject, *nodes);
  return job.run && job.node.empty() ? Search(subject, *nodes) : Begin(subject, *nodes);
}

// ---- Running

NextPass JobReconciler::Follow(Subject* subject, const JobNodes& nodes) {
  const Job job = JobOf(*subject);
  const NodeView* node = NodeNamed(nodes, job.node);
  auto progress = node == nullptr
                      ? Fail(Errc::kUnavailable, job.node + " is not ready")
                      : nodes_.connect(*node, nodes_.timeout).GetOperation<admin::Backup>(job.OperationId());
  if (progress) {
    progress = WholeProgress(job, *progress);
    // An earlier release has begun the job, or a tool has replaced the metadata.
    if (job.restores && !job.of_operator && !job.run) {
      const auto logged = RestoreLog(client(), nodes.cluster).Claim(job);
      if (!logged && !IsRefused(logged.error())) return tl::unexpected(logged.error());
    }
    JobRun run = job.run.value_or(JobRun{job.id, progress->backup, kube::Time(Now())});
    run.cluster_id = kube::StringAt(nodes.cluster, "status.clusterID");
    run.time = job.ChosenTime();
    if (const auto noted = WriteRun(subject, job, run); !noted) return tl::unexpected(noted.error());
    if (!job.RestoresOtherTypes() || progress->state != "done")
      return Report(subject, StateOf(job, *progress), *progress);
    const Object done{{"otherTypes", ToJson(OtherTypes{progress->objects, progress->gaps})}};
    if (const auto noted = subject->WriteStatus(done); !noted) return tl::unexpected(noted.error());
    return Begin(subject, nodes);
  }
  const WallMicros now = Now(), since = kube::ParseTime(job.silent_since).value_or(now);
  if (progress.error().code != Errc::kNotFound && now - since < kSilenceMax) {
    const std::string why = fmt::format("{} does not answer about this job, which is given up there at {}", job.node,
                                        kube::Time(since + kSilenceMax));
    Object fields = ReportJob(job, {"Running", "NodeDown", why}, std::nullopt, kube::Time(now));
    fields["silentSince"] = kube::Time(since);
    return After(subject->WriteStatus(fields), kPollPending);
  }
  log().Warn("job_lost kind={} name={} node={} error={}", resource().kind, kube::KeyOf(subject->object()), job.node,
             Quoted(progress.error().message));
  if (job.attempts < kJobAttemptsMax + (job.other_types ? 1 : 0)) return Begin(subject, nodes);
  return Report(subject, {"Failed", "NodeDown",
                          fmt::format("{} attempts were interrupted; the last one: {}: {}", job.attempts, job.node,
                                      progress.error().message)});
}

NextPass JobReconciler::Search(Subject* subject, const JobNodes& nodes) {
  const Job job = JobOf(*subject);
  for (const NodeView& node : nodes.ready) {
    const auto progress = nodes_.connect(node, nodes_.timeout).GetOperation<admin::Backup>(job.id);
    if (!progress) continue;
    Object fields = ReportJob(job, {"Running", "Running", "asking " + node.name}, std::nullopt, kube::Time(Now()));
    fields["node"] = node.name;
    fields["attempts"] = 1;
    return After(subject->WriteStatus(fields), kPollJob);
  }
  return Begin(subject, nodes);
}

tl::expected<RestorePoint, JobState> JobReconciler::Choose(const Job& job, const JobNodes& nodes) const {
  if (RestorePoint chosen = ChoiceOf(job); !(job.time.empty() ? chosen.backup : chosen.time).empty()) return chosen;
  // The node checks the time, and waits for one that the log is about to reach. A first restore must know before it
  // writes the backup, after which no other time is accepted.
  if (!job.time.empty() && job.time != kLatestTime && !job.of_operator)
    return RestorePoint{"", NormalRestoreTime(job.time)};
  Error error;
  for (size_t i = 0; i < std::min<size_t>(nodes.ready.size(), kJobAttemptsMax); ++i) {
    const auto stored = ListBackups(nodes_, nodes.ready[i], job.asks.url);
    if (!stored) {
      error = stored.error();
      continue;
    }
    const Result<RestorePoint> chosen = ChooseIn(*stored, job);
    if (chosen) return *chosen;
    error = chosen.error();
    break;
  }
  if (!MayPass(error)) return tl::unexpected(JobState{"Failed", "JobFailed", error.message});
  return tl::unexpected(JobState{"Pending", kBackupsUnreadable, error.message});
}

NextPass JobReconciler::Begin(Subject* subject, const JobNodes& nodes) {
  const Job job = JobOf(*subject);
  const bool is_first = job.restores && job.of_operator && nodes.unavailable.empty();
  const auto first = is_first ? RestoreLog(client(), nodes.cluster).FirstSource() : std::nullopt;
  if (!first) return tl::unexpected(first.error());
  const std::optional<RestoreLog::Source>& source = *first;
  const bool has_begun = source && IsSameFolder(source->url, job.asks.url);
  if (const auto obstacle = WhyNotBegin(job, subject->object(), nodes, has_begun)) return Report(subject, *obstacle);
  if (!job.restores) return BeginBackup(subject, nodes);
  return BeginRestore(subject, nodes, source);
}

NextPass JobReconciler::BeginBackup(Subject* subject, const JobNodes& nodes) {
  const Job job = JobOf(*subject);
  const auto restores = UnendedRestores(kube::LiveReader(client()), kube::NamespaceOf(subject->object()));
  if (!restores) return tl::unexpected(restores.error());
  // This backup would become the latest, with the mistake that the restore is to take back.
  for (const Job& restore : *restores) {
    if (!restore.ChosenBackup().empty() || !restore.time.empty() || restore.cluster != job.cluster ||
        !IsSameFolder(restore.asks.url, job.asks.url) || IsOverdue(restore, job, Now()))
      continue;
    return Report(subject,
                  {"Pending", "NodesBusy", fmt::format("the restore {} chooses its backup first", restore.name)});
  }
  return Launch(subject, nodes, {});
}

NextPass JobReconciler::BeginRestore(Subject* subject, const JobNodes& nodes,
                                     const std::optional<RestoreLog::Source>& source) {
  Job job = JobOf(*subject);
  if (source && !AsksFor(job, *source)) return Report(subject, OtherBackup(job, *source));
  const auto point = source ? RestorePoint{source->backup, source->time} : Choose(job, nodes);
  if (!point) return ReportNoChoice(subject, point.error());
  job.backup = point->backup;
  job.cut = point->time;
  // The choice holds while the restore waits.
  Object choice{{"backup", point->backup}, {"clusterID", kube::StringAt(nodes.cluster, "status.clusterID")}};
  if (!point->time.empty()) choice["time"] = point->time;
  if (const auto chosen = subject->WriteStatus(choice); !chosen) return tl::unexpected(chosen.error());
  if (std::string paused = WhyPaused(nodes.cluster); !paused.empty())
    return Report(subject, {"Pending", kClusterPaused, std::move(paused)});
  // Full volumes can be backed up, but a restore would use up its one run.
  const auto conditions = kube::Conditions::FromStatus(nodes.cluster);
  if (const kube::Condition* available = conditions.Get("Available");
      available != nullptr && available->reason == "VolumeFull")
    return Report(subject, {"Pending", "ClusterUnavailable", available->message});
  // One restore of a cluster is claimed at a time, so that the next one sees it.
  const std::string cluster = kube::UidOf(nodes.cluster);
  if (const std::lock_guard lock(mutex_); !beginning_.insert(cluster).second) return kPollJob;
  NextPass next = ClaimRestore(subject, nodes, job, /*claimed_first=*/source.has_value());
  const std::lock_guard lock(mutex_);
  beginning_.erase(cluster);
  return next;
}

NextPass JobReconciler::ReportNoChoice(Subject* subject, const JobState& why) {
  const Job job = JobOf(*subject);
  // A cluster that waits for its first restore makes no backups.
  if (why.reason != kBackupsUnreadable || job.of_operator) return Report(subject, why);
  const WallMicros now = Now(), since = kube::ParseTime(job.silent_since).value_or(now);
  if (now - since >= kChoiceMax)
    return Report(subject, {"Failed", "JobFailed", "the folder could not be listed for an hour: " + why.message});
  Object fields = ReportJob(job, why, std::nullopt, kube::Time(now));
  fields["silentSince"] = kube::Time(since);
  return After(subject->WriteStatus(fields), kPollPending);
}

NextPass JobReconciler::ClaimRestore(Subject* subject, const JobNodes& nodes, const Job& job, bool claimed_first) {
  RestoreLog restores(client(), nodes.cluster);
  const auto others = UnendedRestores(kube::LiveReader(client()), kube::NamespaceOf(subject->object()));
  if (!others) return tl::unexpected(others.error());
  for (const Job& other : *others) {
    if (job.attempts > 0 || !WouldMixWith(other, job)) continue;
    return Report(subject, {"Pending", "NodesBusy",
                            fmt::format("the restore {} writes another backup to the same objects", other.name)});
  }
  // Only with the finalizer is the entry in the log released when the resource is deleted.
  if (const auto held = subject->WriteMetadata(WithFinalizer(subject->object(), kCancelFinalizer, /*present=*/true));
      !held)
    return tl::unexpected(held.error());
  // The status of its cluster says whether the first restore has run.
  if (!job.of_operator) {
    const auto earlier = restores.Claim(job);
    if (!earlier) return tl::unexpected(earlier.error());
    if (const std::optional<std::string>& when = *earlier) return Report(subject, RanBefore(*when));
  } else if (!claimed_first) {
    if (const auto noted = restores.ClaimFirst(job); !noted) return tl::unexpected(noted.error());
  }
  return Launch(subject, nodes, ChoiceOf(job));
}

NextPass JobReconciler::Launch(Subject* subject, const JobNodes& nodes, const RestorePoint& point) {
  const Job job = JobOf(*subject);
  JobRun run{job.id, point.backup, job.run ? job.run->at : kube::Time(Now())};
  run.time = point.time;
  run.status_lost = job.run && (job.run->status_lost || job.node.empty());
  run.cluster_id = kube::StringAt(nodes.cluster, "status.clusterID");
  if (const auto noted = WriteRun(subject, job, run); !noted) return tl::unexpected(noted.error());
  return AskNodes(subject, nodes);
}

NextPass JobReconciler::AskNodes(Subject* subject, const JobNodes& nodes) {
  const Job job = JobOf(*subject);
  admin::BackupOperation asks = job.restores ? NextRestoreOperation(job) : job.asks;
  if (!job.schedule.empty() && !job.restores)
    asks.backup = NewScheduledBackupId(job, kube::StringAt(nodes.cluster, "status.clusterID"), Now());
  std::string busy;
  std::vector<NodeView> left = nodes.ready;
  std::ranges::rotate(left, left.begin() + std::max(job.attempts, 0) % std::ssize(left));
  while (!left.empty()) {
    const auto best = BestConnectedOf(nodes_, left);
    const NodeView node = best ? *best->node : left.front();
    std::erase_if(left, [&node](const NodeView& other) { return other.name == node.name; });
    // A silent node would leave open whether it has begun, and a restore is not begun twice.
    if (!best || best->unreached * 2 > best->members) {
      busy = node.name + (best ? " does not reach most members" : " does not answer");
      continue;
    }
    Object fields = ReportJob(job, {"Running", "Running", "asking " + node.name}, std::nullopt, kube::Time(Now()));
    fields["node"] = node.name;
    fields["attempts"] = job.attempts + 1;
    if (kube::StringAt(subject->object(), "status.startedAt").empty()) fields["startedAt"] = kube::Time(Now());
    if (const auto written = subject->WriteStatus(fields); !written) return tl::unexpected(written.error());
    const auto started = nodes_.connect(node, nodes_.operation_timeout)
                             .Start<admin::Backup>(job.OperationId(), job.restores ? "restore" : "backup", asks);
    if (started) {
      events_->Record(subject->object(), kube::EventType::kNormal, job.restores ? "RestoreStarted" : "BackupStarted",
                      node.name);
      return kPollJob;
    }
    if (started.error().code == Errc::kInvalidArgument)
      return Report(subject, {"Failed", "JobFailed", InWordsOfResources(started.error().message)});
    // After any other error the job may have begun.
    if (started.error().code != Errc::kUnavailable) return kPollJob;
    busy = fmt::format("{}: {}", node.name, started.error().message);
  }
  Object fields = ReportJob(job, {"Pending", "NodesBusy", busy}, std::nullopt, kube::Time(Now()));
  fields["attempts"] = job.attempts;
  return After(subject->WriteStatus(fields), kPollPending);
}

// All ready nodes are asked, since a node that fell silent may still run an earlier attempt.
NextPass JobReconciler::Cancel(Subject* subject) {
  const Object released = WithFinalizer(subject->object(), kCancelFinalizer, /*present=*/false);
  if (released.empty()) return std::nullopt;
  const Job job = JobOf(*subject);
  const auto nodes = NodesOf(*subject);
  if (!nodes) return tl::unexpected(nodes.error());
  bool may_run = job.state == "Running" && nodes->pods.contains(job.node) && NodeNamed(*nodes, job.node) == nullptr;
  bool known_to_node = false;
  std::vector<NodeView> asked = nodes->ready;
  std::ranges::copy_if(nodes->unready, std::back_inserter(asked),
                       [&job](const NodeView& node) { return node.name == job.node; });
  for (const NodeView& node : asked) {
    admin::Client admin = nodes_.connect(node, nodes_.timeout);
    const auto progress = admin.GetOperation<admin::Backup>(job.OperationId());
    known_to_node |= progress.has_value();
    if (progress ? progress->state != "running" : progress.error().code == Errc::kNotFound) continue;
    may_run |= progress.has_value() || job.node.empty() || job.node == node.name;
    if (!progress) continue;
    const auto cancelled = admin.Start<admin::Backup>(job.id + "-cancel", "cancel-backup",
                                                      admin::CancelBackupOperation{job.OperationId()});
    log().Info("job_cancelled kind={} name={} node={} error={}", resource().kind, kube::KeyOf(subject->object()),
               node.name, Quoted(cancelled ? "" : cancelled.error().message));
  }
  const WallMicros deleted =
      kube::ParseTime(kube::StringAt(subject->object(), "metadata.deletionTimestamp")).value_or(0);
  if (may_run && Now() < deleted + kSilenceMax) return kPollCancelled;
  if (job.restores && !nodes->cluster.empty() && MayBeCreatedAgain(job) && (job.HasEnded() || !known_to_node)) {
    // A log that cannot be written does not keep the resource.
    const auto forgotten = RestoreLog(client(), nodes->cluster).Release(job);
    if (!forgotten && !IsRefused(forgotten.error())) return tl::unexpected(forgotten.error());
  }
  return After(subject->WriteMetadata(released), std::nullopt);
}

// ---- The end

NextPass JobReconciler::Report(Subject* subject, const JobState& state, const std::optional<admin::Backup>& progress) {
  const auto written = subject->WriteStatus(ReportJob(JobOf(*subject), state, progress, kube::Time(Now())));
  if (!written || !JobOf(*subject).HasEnded()) return After(written, progress ? kPollJob : kPollPending);
  log().Info("job_ended kind={} name={} state={}", resource().kind, kube::KeyOf(subject->object()), state.state);
  const auto type = state.state == "Complete" ? kube::EventType::kNormal : kube::EventType::kWarning;
  events_->Record(subject->object(), type, state.reason, state.message);
  return Close(subject);
}

NextPass JobReconciler::Close(Subject* subject) {
  const Job job = JobOf(*subject);
  const bool noted = job.run && !job.run->state.empty();
  const kube::Condition* ready = job.conditions.Get("Ready");
  const kube::Condition why = ready == nullptr ? kube::Condition() : *ready;
  JobRun ended{job.id, job.backup, job.ended_at, job.state, why.reason, why.message};
  ended.cluster_id = job.run ? job.run->cluster_id : kube::StringAt(subject->object(), "status.clusterID");
  ended.time = job.cut;
  // A tool has replaced the annotation. What a later check has found is not the result, and is checked again.
  if (job.state == "Complete" && why.reason != "Complete" && (why.reason != kOtherData || !ended.cluster_id.empty())) {
    ended.reason = "Complete";
    ended.message = fmt::format("{} objects", job.objects);
  }
  if (!noted && job.restores) {
    auto cluster = FindCluster(kube::LiveReader(client()), kube::NamespaceOf(subject->object()), job.cluster);
    if (!cluster) return tl::unexpected(cluster.error());
    // A restore of an earlier release is noted only now.
    if (ended.cluster_id.empty() && !MayBeOfOtherData(job, ended, *cluster))
      ended.cluster_id = kube::StringAt(*cluster, "status.clusterID");
    if (!cluster->empty() && (!job.of_operator || MayBeCreatedAgain(job))) {
      RestoreLog restores(client(), std::move(*cluster));
      const auto logged =
          MayBeCreatedAgain(job) ? restores.Release(job) : restores.Claim(job).map([](const auto& /*earlier*/) {});
      if (!logged) return tl::unexpected(logged.error());
    }
  }
  const JobRun run = noted ? job.run.value_or(ended) : ended;
  const auto written = WriteRun(subject, job, run);
  if (!written || job.state != "Complete") return After(written, std::nullopt);
  return job.restores ? CheckClusterData(subject, run) : CheckFiles(subject);
}

NextPass JobReconciler::Recall(Subject* subject, const JobRun& run) {
  const Job job = JobOf(*subject);
  const auto cluster = FindCluster(kube::LiveReader(client()), kube::NamespaceOf(subject->object()), job.cluster);
  if (!cluster) return tl::unexpected(cluster.error());
  JobState state = job.restores ? StateForData(job, run, *cluster) : JobState{run.state, run.reason, run.message};
  if (!job.restores && run.state == "Complete")
    state = {run.state, kNotChecked, "it was complete, and its files have not been checked yet"};
  // Anyone who may change the resource can write the annotation. So the result is no node's word, and is not younger
  // than now.
  const bool in_future = kube::ParseTime(run.at).value_or(0) > Now();
  Object fields = ReportJob(job, state, std::nullopt, in_future ? kube::Time(Now()) : run.at);
  fields["node"] = nullptr;
  fields["backup"] = run.backup;
  if (ParseRestoreTime(run.time)) fields["time"] = NormalRestoreTime(run.time);
  if (job.restores) fields["clusterID"] = run.cluster_id;
  const auto written = subject->WriteStatus(fields);
  if (written || written.error().kind != kube::ApiError::Kind::kInvalid) return After(written, kPollJob);
  // The job ends all the same.
  return Report(subject, {"Failed", "JobFailed", fmt::format("the annotation {} has no valid result", kRunAnnotation)});
}

NextPass JobReconciler::CheckClusterData(Subject* subject, const JobRun& run) {
  const Job job = JobOf(*subject);
  const auto cluster = FindCluster(kube::LiveReader(client()), kube::NamespaceOf(subject->object()), job.cluster);
  if (!cluster) return tl::unexpected(cluster.error());
  const JobState state = StateForData(job, run, *cluster);
  if (state.reason == job.Reason()) return std::nullopt;
  return After(subject->WriteStatus(ReportJob(job, state, std::nullopt, kube::Time(Now()))), std::nullopt);
}

tl::expected<JobReconciler::Listing, std::string> JobReconciler::ListingOf(const Job& job, const JobNodes& nodes,
                                                                           WallMicros since) {
  const std::string key = kube::UidOf(nodes.cluster) + " " + job.asks.url;
  const WallMicros now = Now();
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(listings_, [now](const auto& listing) {
      return listing.second.at +
                 (listing.second.storage_is_away ? static_cast<WallMicros>(kPollFilesFirst.count()) : kListingAgeMax) <=
             now;
    });
    const auto known = listings_.find(key);
    if (known != listings_.end() && known->second.at >= since && nodes.unavailable.empty()) return known->second;
    // A cluster that serves again is asked anew.
    listings_.erase(key);
  }
  if (!nodes.unavailable.empty()) return tl::unexpected(nodes.unavailable);
  const auto stored = ListBackups(nodes_, NodeToAsk(nodes_, nodes), job.asks.url);
  if (!stored && stored.error().code == Errc::kTimeout) return tl::unexpected(stored.error().message);
  Listing listing{now, {}, stored ? "" : stored.error().message};
  // Each backup would otherwise take a worker for the whole timeout.
  listing.storage_is_away = !stored && stored.error().code == Errc::kUnavailable;
  if (stored) {
    for (const admin::Backups::Summary& backup : stored->backups) listing.ids.emplace(backup.id, backup.unreadable);
  }
  listing.bytes = kListedItemBytes + key.size() + listing.error.size();
  for (const auto& [id, unreadable] : listing.ids) listing.bytes += kListedItemBytes + id.size() + unreadable.size();
  const std::lock_guard lock(mutex_);
  size_t bytes = listing.bytes;
  for (const auto& kept : listings_) bytes += kept.second.bytes;
  if (bytes <= kListingsBytesMax) listings_[key] = listing;
  return listing;
}

NextPass JobReconciler::CheckFiles(Subject* subject) {
  const Job job = JobOf(*subject);
  const auto nodes = NodesOf(*subject);
  if (!nodes) return tl::unexpected(nodes.error());
  // A result from the annotation is checked at once.
  const WallMicros seen = kube::ParseTime(job.ended_at).value_or(0) + (job.node.empty() ? 0 : kBackupSeenAfter);
  const bool unchecked = job.Reason() == kNotChecked;
  JobState state{"Complete", "Complete", job.run ? job.run->message : ""};
  if (Now() < seen && nodes->unavailable.empty()) {
    if (!unchecked) return kPollFiles;
    return After(subject->WriteStatus(ReportJob(job, state, std::nullopt, kube::Time(Now()))), Duration(seen - Now()));
  }
  const Status allowed = CheckUrlAllowed(nodes->cluster, job.asks.url, /*first_restore=*/false);
  tl::expected<Listing, std::string> listing = tl::unexpected(allowed ? "" : allowed.error().message);
  if (allowed) listing = ListingOf(job, *nodes, seen);
  if (listing && listing->storage_is_away) listing = tl::unexpected(std::string(listing->error));
  // What is known against the backup stays.
  if (!listing && !job.IsComplete()) return kPollFilesAgain;
  if (!listing) {
    state = {"Complete", kNotChecked, "it was complete, and its files cannot be checked now: " + listing.error()};
  } else if (!listing->error.empty()) {
    state = {"Complete", kBackupsUnreadable, listing->error};
  } else if (!listing->ids.contains(job.backup)) {
    state = {"Complete", kBackupDeleted, fmt::format("{} is no longer in {}", job.backup, job.asks.url)};
  } else if (const std::string& unreadable = listing->ids.at(job.backup); !unreadable.empty()) {
    state = {"Complete", kBackupsUnreadable, unreadable};
  }
  Duration wait = listing && listing->error.empty() ? kPollFiles : kPollFilesAgain;
  if (!listing) {
    // The pause grows with the outage.
    const auto since = unchecked ? kube::ParseTime(job.conditions.Get("Ready")->since) : std::nullopt;
    wait = std::clamp(Duration(Now() - std::min(Now(), since.value_or(Now()))), kPollFilesFirst, kPollFilesAgain);
  }
  if (job.Reason() == state.reason && !unchecked) return wait;
  return After(subject->WriteStatus(ReportJob(job, state, std::nullopt, kube::Time(Now()))), wait);
}

}  // namespace dynamo::op

#include "operator/cluster/spec/job.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <span>
#include <vector>

#include "common/admin/restore_outcome.h"
#include "common/base/error_phrases.h"
#include "common/base/hash.h"
#include "common/base/text.h"
#include "common/base/url_prefix.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {
namespace {

using kube::StringAt;

constexpr size_t kGapsReported = 20;  // The node has all of them.
constexpr WallMicros kApiClockOffsetMax = 5 * WallMicros{60'000'000};

std::string StatisticsOf(const admin::Backup& job, bool replace) {
  std::string text = CountText(job.objects, "object");
  if (job.kept > 0)
    text += fmt::format("; {} skipped because the key {}", job.kept, replace ? "has that value already" : "exists");
  if (job.younger > 0) {
    text += fmt::format(
        "; {} skipped because clients changed them during the restore, or in the minute before it if a member did not "
        "answer",
        job.younger);
  }
  if (job.expired > 0) text += fmt::format("; {} skipped because they have expired", job.expired);
  return text;
}

std::optional<OtherTypes> OtherTypesIn(const kube::Object& restore) {
  if (kube::Find(restore, "status.otherTypes.objects") == nullptr) return std::nullopt;
  OtherTypes done{static_cast<uint64_t>(kube::IntAt(restore, "status.otherTypes.objects")), {}};
  for (const kube::json::value& gap : kube::ArrayAt(restore, "status.otherTypes.gaps")) {
    if (gap.is_string()) done.gaps.emplace_back(gap.get_string());
  }
  return done;
}

kube::json::array GapsToReport(std::span<const std::string> gaps) {
  kube::json::array listed;
  for (const std::string& gap : gaps.first(std::min(gaps.size(), kGapsReported)))
    listed.emplace_back(kube::BoundedMessage(gap));
  return listed;
}

// Empty: the job reads no log.
std::string SourcesOf(const Job& job) {
  if (job.time.empty()) return "";
  const std::string backup = job.ChosenBackup();
  const std::string others = !job.of_operator ? ""
                             : backup.empty() ? "; no backup is older, so the other bucket types are empty"
                                              : "; the other bucket types are from backup " + backup;
  return fmt::format("; the tables are as they were at {}{}", job.ChosenTime(), others);
}

}  // namespace

kube::json::array OwnedBy(const kube::Object& owner, const kube::Resource& resource) {
  kube::json::array owners;
  owners.push_back(kube::Object{{"apiVersion", resource.api_version()},
                                {"kind", resource.kind},
                                {"name", kube::NameOf(owner)},
                                {"uid", kube::UidOf(owner)}});
  return owners;
}

bool IsOwner(const kube::Object& owner, const kube::Object& object) {
  return std::ranges::any_of(kube::ArrayAt(object, "metadata.ownerReferences"), [&owner](const auto& each) {
    return StringAt(each.get_object(), "uid") == kube::UidOf(owner);
  });
}

bool IsOrphan(const kube::Object& object) {
  return kube::ArrayAt(object, "metadata.ownerReferences").empty() &&
         kube::LabelOf(object, kManagedByLabel) == kOperatorName;
}

const kube::Resource& DynamoBackups() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoBackup", "dynamobackups"};
  return resource;
}

const kube::Resource& DynamoRestores() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoRestore", "dynamorestores"};
  return resource;
}

const kube::Resource& DynamoBackupSchedules() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoBackupSchedule", "dynamobackupschedules"};
  return resource;
}

std::string FirstRestoreName(const std::string& cluster) { return cluster + "-initial"; }

Job ParseJob(const kube::Object& object) {
  Job job;
  job.restores = StringAt(object, "kind") == DynamoRestores().kind;
  job.name = kube::NameOf(object);
  job.id = kube::UidOf(object);
  job.generation = kube::IntAt(object, "metadata.generation");
  job.created = kube::ParseTime(StringAt(object, "metadata.creationTimestamp"));
  job.cluster = StringAt(object, "spec.cluster");
  job.asks.url = StringAt(object, "spec.url");
  job.asks.backup = StringAt(object, "spec.backup");
  job.asks.full = kube::BoolAt(object, "spec.full");
  job.asks.share = kube::BoolAt(object, "spec.share");
  job.asks.replace = kube::BoolAt(object, "spec.replace");
  job.asks.bucket_type = StringAt(object, "spec.type");
  job.asks.bucket = StringAt(object, "spec.bucket");
  job.asks.key = StringAt(object, "spec.key");
  if (std::string table = StringAt(object, "spec.table"); !table.empty()) {
    job.asks.bucket_type = "tables";
    job.asks.bucket = std::move(table);
    job.asks.as = StringAt(object, "spec.newName");
  }
  job.time = StringAt(object, "spec.time");
  // kubectl apply drops a field that has no value, and keeps it only in this annotation.
  const kube::Object as_written =
      kube::ParseObject(kube::AnnotationOf(object, "kubectl.kubernetes.io/last-applied-configuration"))
          .value_or(kube::Object{});
  for (const char* field : {"spec.time", "spec.newName", "spec.table", "spec.key", "spec.bucket", "spec.type"}) {
    const bool is_named = kube::Find(object, field) != nullptr || kube::Find(as_written, field) != nullptr;
    if (is_named && StringAt(object, field).empty()) job.empty_name = field;
  }
  // An empty string is the default here.
  if (const kube::json::value* backup = kube::Find(as_written, "spec.backup"); backup != nullptr && backup->is_null())
    job.empty_name = "spec.backup";
  job.state = StringAt(object, "status.state");
  job.node = StringAt(object, "status.node");
  job.attempts = static_cast<int>(kube::IntAt(object, "status.attempts"));
  job.silent_since = StringAt(object, "status.silentSince");
  job.backup = StringAt(object, "status.backup");
  job.cut = StringAt(object, "status.time");
  job.other_types = OtherTypesIn(object);
  job.ended_at = StringAt(object, "status.endedAt");
  job.objects = kube::IntAt(object, "status.objects");
  job.parts = kube::IntAt(object, "status.parts");
  job.conditions = kube::Conditions::FromStatus(object);
  for (const kube::json::value& item : kube::ArrayAt(object, "metadata.ownerReferences")) {
    const kube::Object* owner = item.if_object();
    if (owner == nullptr || StringAt(*owner, "kind") != DynamoBackupSchedules().kind) continue;
    if (StringAt(*owner, "name") != kube::LabelOf(object, kScheduleLabel)) continue;
    job.schedule = StringAt(*owner, "name");
    job.schedule_uid = StringAt(*owner, "uid");
  }
  job.of_operator =
      kube::LabelOf(object, kManagedByLabel) == kOperatorName && job.name == FirstRestoreName(job.cluster);
  job.being_deleted = kube::IsBeingDeleted(object);
  job.released =
      job.being_deleted && std::ranges::none_of(kube::ArrayAt(object, "metadata.finalizers"),
                                                [](const kube::json::value& name) { return name == kCancelFinalizer; });
  const kube::Object run = kube::ParseObject(kube::AnnotationOf(object, kRunAnnotation)).value_or(kube::Object{});
  const std::string end = StringAt(run, "state");
  if (StringAt(run, "of") == job.Fingerprint() && (end.empty() || IsEndOfJob(end))) {
    job.run = JobRun{StringAt(run, "uid"),
                     StringAt(run, "backup"),
                     StringAt(run, "at"),
                     StringAt(run, "state"),
                     StringAt(run, "reason"),
                     StringAt(run, "message"),
                     kube::BoolAt(run, "statusLost"),
                     StringAt(run, "clusterID"),
                     StringAt(run, "time")};
  }
  return job;
}

bool Job::WasCreatedBefore(WallMicros when) const { return created && *created + kApiClockOffsetMax < when; }

bool Job::IsCopy() const {
  if (run && run->uid != id) return true;
  const std::optional<WallMicros> ended = kube::ParseTime(ended_at);
  return ended && created && *ended + kApiClockOffsetMax < *created;
}

std::string Job::Reason() const {
  const kube::Condition* ready = conditions.Get("Ready");
  return ready == nullptr ? "" : ready->reason;
}

bool Job::IsComplete() const { return state == "Complete" && (conditions.IsTrue("Ready") || Reason() == kNotChecked); }

std::string Job::ChosenBackup() const {
  if (!asks.backup.empty()) return asks.backup;
  return run && !run->backup.empty() ? run->backup : backup;
}

std::string Job::ChosenTime() const {
  if (time.empty()) return "";
  return run && !run->time.empty() ? run->time : cut;
}

bool Job::HasChangedNothing() const {
  if (other_types) return false;
  if (Reason() == "NothingRestored") return true;
  // What an interrupted attempt has done is unknown.
  const bool interrupted = attempts > 1 || Reason() == "NodeDown";
  // Once there are parts, objects are written before they are counted.
  return (state == "Failed" || state == "Partial") && objects == 0 && parts == 0 && !interrupted;
}

bool Job::WasOnlyTurnedAway() const {
  return state == "Pending" && attempts == 0 && !node.empty() && run && !run->status_lost;
}

std::string Job::Fingerprint() const {
  kube::json::array all{name, cluster, asks.url, asks.backup, asks.bucket_type, asks.bucket, asks.key, asks.replace};
  if (!asks.as.empty()) all.emplace_back(asks.as);
  if (!time.empty()) all.push_back(kube::Object{{"time", time}});
  return ToHex(HashOf(kube::json::serialize(all)));
}

std::string Job::FingerprintWith(const std::string& backup_id) const {
  Job alike = *this;
  alike.asks.url = WithoutEndSlashes(asks.url);
  alike.asks.backup = backup_id;
  alike.time = NormalRestoreTime(time);
  return alike.Fingerprint();
}

std::string EncodeRun(const Job& job, const JobRun& run) {
  kube::Object out{{"of", job.Fingerprint()}, {"uid", run.uid}, {"backup", run.backup}, {"at", run.at}};
  if (!run.cluster_id.empty()) out["clusterID"] = run.cluster_id;
  if (!run.time.empty()) out["time"] = run.time;
  if (run.status_lost) out["statusLost"] = true;
  if (run.state.empty()) return kube::json::serialize(out);
  out["state"] = run.state;
  out["reason"] = run.reason;
  out["message"] = kube::BoundedMessage(run.message);
  return kube::json::serialize(out);
}

std::string ScheduledBackupSuffix(const std::string& schedule, const std::string& cluster_id) {
  return fmt::format("_{}_{}", schedule, cluster_id.substr(0, 8));
}

std::string NewScheduledBackupId(const Job& job, const std::string& cluster_id, WallMicros now) {
  std::string time = kube::Time(now);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  const std::string attempt = ToHex(HashOf(job.id, static_cast<uint64_t>(job.attempts))).substr(0, 4);
  return fmt::format("{}-{}{}", time, attempt, ScheduledBackupSuffix(job.schedule, cluster_id));
}

std::string InWordsOfResources(std::string error) {
  if (phrase::EndsWithShareOption(error)) {
    error.resize(error.size() - phrase::kShareOption.size());
    error += "(spec.share: true)";
  }
  if (phrase::LacksS3Credentials(error)) {
    return "there are no credentials for S3: name a Secret in spec.backup.credentialsSecret of the DynamoCluster, or "
           "on EKS give the nodes' service account a role";
  }
  if (phrase::LacksFolder(error))
    error += ": file:///backups needs spec.backup.volumeClaim of the DynamoCluster, and a folder below it must exist";
  return error;
}

bool IsSameFolder(std::string_view url, std::string_view other) {
  return WithoutEndSlashes(url) == WithoutEndSlashes(other);
}

Status CheckUrlAllowed(const kube::Object& cluster, const std::string& url, bool first_restore) {
  if (kube::Find(cluster, "spec.backup.allowedUrls") == nullptr) return {};
  if (first_restore && url == StringAt(cluster, "spec.restoreFrom.url")) return {};
  for (const kube::json::value& prefix : kube::ArrayAt(cluster, "spec.backup.allowedUrls")) {
    if (prefix.is_string() && IsBelow(url, prefix.get_string())) return {};
  }
  return Fail(Errc::kInvalidArgument, fmt::format("{} is below none of spec.backup.allowedUrls of the DynamoCluster {}",
                                                  url, kube::NameOf(cluster)));
}

bool IsFirstRestoreOf(const kube::Object& restore, const std::string& cluster_uid, const std::string& cluster_id) {
  const Job job = ParseJob(restore);
  if (!job.of_operator || (job.run && job.run->uid != job.id)) return false;
  if (const std::string id = kube::LabelOf(restore, kClusterIdLabel); !id.empty()) return id == cluster_id;
  // Earlier releases set no such label.
  return std::ranges::any_of(kube::ArrayAt(restore, "metadata.ownerReferences"), [&cluster_uid](const auto& owner) {
    return owner.is_object() && StringAt(owner.get_object(), "uid") == cluster_uid;
  });
}

bool IsOlderThanData(const kube::Object& restore, const kube::Object& cluster) {
  if (const std::optional<WallMicros> filled = kube::ParseTime(StringAt(cluster, "status.restore.endedAt")))
    return kube::ParseTime(StringAt(restore, "metadata.creationTimestamp")).value_or(0) < *filled;
  // It has waited only until the cluster found nothing to restore.
  if (StringAt(cluster, "status.restore.state").empty()) return false;
  // The definition of an earlier release has no such field.
  const auto conditions = kube::Conditions::FromStatus(restore);
  const kube::Condition* ready = conditions.Get("Ready");
  return ready != nullptr && ready->reason == kClusterRestoring;
}

admin::BackupOperation NextRestoreOperation(const Job& job) {
  admin::BackupOperation asks = job.asks;
  // No client changes the data of a cluster that waits for its first restore.
  asks.resume_only = !job.of_operator && job.attempts > 0;
  asks.without_tables = job.RestoresOtherTypes();
  const bool reads_log = !job.time.empty() && !asks.without_tables;
  asks.backup = reads_log ? "" : job.ChosenBackup();
  // The nodes refuse the first millisecond, and would take 0 for the latest backup.
  if (reads_log) asks.at_ms = ParseRestoreTime(job.ChosenTime()).value_or(1);
  return asks;
}

admin::Backup WholeProgress(const Job& job, admin::Backup progress) {
  if (job.time.empty()) return progress;
  // The node reports the base of the log, and the stamp that it takes for the time.
  progress.backup = job.ChosenBackup();
  progress.cut_ms = ParseRestoreTime(job.ChosenTime()).value_or(0);
  if (!job.other_types) return progress;
  progress.objects += job.other_types->objects;
  progress.gaps.insert(progress.gaps.begin(), job.other_types->gaps.begin(), job.other_types->gaps.end());
  return progress;
}

kube::Object ToJson(const OtherTypes& done) { return {{"objects", done.objects}, {"gaps", GapsToReport(done.gaps)}}; }

JobState StateOf(const Job& job, const admin::Backup& progress) {
  if (progress.state == "running") {
    const std::string waits = progress.error.empty() ? "" : ", waiting: " + InWordsOfResources(progress.error);
    return {"Running", "Running", fmt::format("{} of {} parts{}", progress.parts_done, progress.parts, waits)};
  }
  if (progress.state != "done") {
    if (progress.error == "cancelled") {
      return {
          "Failed", "JobFailed",
          job.restores ? "it was cancelled on its node; what it has restored stays" : "it was cancelled on its node"};
    }
    if (job.restores &&
        progress.error == fmt::format("backup {} has no bucket type {}", progress.backup, job.asks.bucket_type))
      return {"Failed", "NothingRestored", progress.error};
    return {"Failed", "JobFailed", InWordsOfResources(progress.error)};
  }
  // A table may have been empty at that time. The node refuses one that did not exist.
  if (job.restores && job.time.empty() && !job.asks.bucket_type.empty() && admin::RestoredNothing(progress)) {
    std::string names = job.asks.bucket_type;
    for (const std::string& name : {job.asks.bucket, job.asks.key}) names += name.empty() ? "" : "/" + name;
    const std::string has =
        progress.expired == 0 ? "no objects" : "only " + CountText(progress.expired, "expired Redis key");
    return {"Failed", "NothingRestored", fmt::format("backup {} has {} under {}", progress.backup, has, names)};
  }
  if (progress.gaps.empty()) return {"Complete", "Complete", StatisticsOf(progress, job.asks.replace) + SourcesOf(job)};
  std::string message = "objects may be missing: " + progress.gaps.front();
  if (progress.gaps.size() > 1) message += fmt::format(", and {} more in status.gaps", progress.gaps.size() - 1);
  if (job.restores) message += "; " + StatisticsOf(progress, job.asks.replace) + SourcesOf(job);
  return {"Partial", "Incomplete", std::move(message)};
}

kube::Object ReportJob(const Job& job, const JobState& state, const std::optional<admin::Backup>& progress,
                       const std::string& now) {
  kube::Conditions conditions = job.conditions;
  const bool unknown = state.reason == kNotChecked;
  const bool complete = state.state == "Complete" && state.reason != kBackupDeleted &&
                        state.reason != kBackupsUnreadable && state.reason != kOtherData;
  const bool ended = IsEndOfJob(state.state);
  conditions.Set("Ready",
                 unknown    ? "Unknown"
                 : complete ? "True"
                            : "False",
                 state.reason, state.message, job.generation, now);
  // Waiting does not help: tools stop to wait.
  conditions.Set("Stalled", ended && !complete ? "True" : "False", state.reason, ended ? state.message : "",
                 job.generation, now);
  kube::Object out{{"state", state.state},
                   {"observedGeneration", job.generation},
                   {"silentSince", nullptr},
                   {"conditions", conditions.ToJson()}};
  if (ended && job.ended_at.empty()) out["endedAt"] = now;
  if (!progress) return out;
  if (progress->cut_ms != 0) out["time"] = admin::MomentText(progress->cut_ms);
  out["backup"] = progress->backup;
  out["parts"] = progress->parts;
  out["partsDone"] = progress->parts_done;
  out["objects"] = progress->objects;
  out["bytesWritten"] = progress->bytes_written;
  out["kept"] = progress->kept;
  out["younger"] = progress->younger;
  if (job.restores) out["expired"] = progress->expired;
  out["gaps"] = GapsToReport(progress->gaps);
  return out;
}

}  // namespace dynamo::op

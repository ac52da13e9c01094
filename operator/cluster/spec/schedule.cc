#include "operator/cluster/spec/schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ranges>
#include <utility>

namespace dynamo::op {
namespace {

constexpr WallMicros kScheduleMinute = 60'000'000, kLateAfter = 10 * kScheduleMinute;
constexpr size_t kFailuresKept = 5;
constexpr size_t kResourcesKept = 500;  // Each takes about 22 KiB of the operator's memory.

// The name of a scheduled backup ends in the minute that it was due.
WallMicros DueTimeOf(std::string_view name) {
  uint64_t minute = 0;
  const std::string_view digits = name.substr(name.rfind('-') + 1);
  const bool number = std::from_chars(digits.data(), digits.data() + digits.size(), minute).ec == std::errc();
  return number ? minute * kScheduleMinute : 0;
}

WallMicros DueTimeOf(const Job& backup) { return DueTimeOf(backup.name); }

std::string ReadyMessageOf(const Job& backup) {
  const kube::Condition* why = backup.conditions.Get("Ready");
  return fmt::format("{}: {}", backup.name, why == nullptr ? backup.state : why->message);
}

const Job* NewestThat(const std::vector<Job>& backups, bool (*is)(const Job&)) {
  const auto found = std::find_if(backups.rbegin(), backups.rend(), is);
  return found == backups.rend() ? nullptr : &*found;
}

}  // namespace

BackupSchedule::BackupSchedule(kube::Object object, const CronSchedule& cron, std::vector<Job> backups, WallMicros now)
    : object_(std::move(object)), cron_(cron), backups_(std::move(backups)), now_(now) {
  std::erase_if(backups_, [this](const Job& job) { return !IsOwn(job); });
  std::ranges::sort(backups_, {}, [](const Job& job) { return std::pair(DueTimeOf(job), job.name); });
}

// Anyone who may create a DynamoBackup can give it the schedule's label, and also its owner reference.
bool BackupSchedule::IsOwn(const Job& backup) const {
  const WallMicros due = DueTimeOf(backup);
  if (backup.name != BackupNameAt(due) || due > now_) return false;
  // Of an earlier schedule with this name, as after an export. It takes the place of no backup of this one.
  if (due < Created()) return FollowsSpec(backup);
  if (backup.schedule_uid != kube::UidOf(object_) || backup.WasCreatedBefore(due)) return false;
  return due <= DueTimeOf(kube::StringAt(object_, "status.lastBackup")) || FollowsSpec(backup);
}

bool BackupSchedule::FollowsSpec(const Job& backup) const {
  return backup.cluster == kube::StringAt(object_, "spec.cluster") &&
         backup.asks.url == kube::StringAt(object_, "spec.url");
}

const Job* BackupSchedule::Named(const std::string& name) const {
  const auto found = std::ranges::find(backups_, name, &Job::name);
  return found == backups_.end() ? nullptr : &*found;
}

// Anyone can create one of an earlier schedule, so none of those holds up a backup.
const Job* BackupSchedule::Unended() const {
  const Job* newest = NewestThat(backups_, [](const Job& job) { return !job.HasEnded() && !job.released; });
  return newest != nullptr && DueTimeOf(*newest) >= Created() ? newest : nullptr;
}

const Job* BackupSchedule::NewestEnded() const {
  return NewestThat(backups_, [](const Job& job) { return job.HasEnded(); });
}

const Job* BackupSchedule::NewestComplete() const {
  return NewestThat(backups_, [](const Job& job) { return job.IsComplete(); });
}

bool BackupSchedule::HasUsedItsFolder(const kube::Object& cluster) const {
  const Job* newest = NewestComplete();
  if (newest == nullptr) return false;
  // The ids of backups that earlier releases have made name neither the schedule nor the cluster's id.
  const auto names = [&](const std::string& cluster_id) {
    return newest->backup.find(ScheduledBackupSuffix(kube::NameOf(object_), cluster_id)) != std::string::npos;
  };
  if (names("") && !names(kube::StringAt(cluster, "status.clusterID"))) return false;
  return newest->cluster == kube::StringAt(object_, "spec.cluster") &&
         IsSameFolder(newest->asks.url, kube::StringAt(object_, "spec.url"));
}

WallMicros BackupSchedule::Created() const {
  return kube::ParseTime(kube::StringAt(object_, "metadata.creationTimestamp")).value_or(now_);
}

std::optional<WallMicros> BackupSchedule::Due() const {
  if (suspended()) return std::nullopt;
  return cron_.Latest(kube::ParseTime(kube::StringAt(object_, "status.lastScheduled")).value_or(Created()), now_);
}

std::string BackupSchedule::BackupNameAt(WallMicros due) const {
  return fmt::format("{}-{}", kube::NameOf(object_), due / kScheduleMinute);
}

const Job* BackupSchedule::Obsolete() const {
  for (const Job& backup : backups_) {
    if (backup.state != "Pending" || backup.being_deleted) continue;
    const bool same_flags = backup.asks.share == kube::BoolAt(object_, "spec.share") &&
                            backup.asks.full == kube::BoolAt(object_, "spec.full");
    if (!FollowsSpec(backup) || !same_flags || suspended() || Due() > DueTimeOf(backup)) return &backup;
  }
  return nullptr;
}

std::string BackupSchedule::LastComplete() const {
  const Job* newest = NewestComplete();
  std::string noted = kube::StringAt(object_, "status.lastComplete");
  if (const Job* named = Named(noted); named != nullptr && named->Reason() == kBackupDeleted) noted.clear();
  if (newest == nullptr || (Named(noted) == nullptr && DueTimeOf(noted) > DueTimeOf(*newest))) return noted;
  return newest->name;
}

std::string BackupSchedule::LastFailed() const {
  std::string failed;
  const auto consider = [&failed](const std::string& name) {
    if (DueTimeOf(name) > DueTimeOf(failed)) failed = name;
  };
  if (const std::string noted = kube::StringAt(object_, "status.lastFailed"); Named(noted) == nullptr) consider(noted);
  // Its resource may go before the schedule sees it end. An obsolete one takes status.lastScheduled with it.
  const std::string last = kube::StringAt(object_, "status.lastBackup");
  const bool scheduled = kube::ParseTime(kube::StringAt(object_, "status.lastScheduled")).has_value();
  if (scheduled && Named(last) == nullptr && last != LastComplete()) consider(last);
  if (const Job* ended = NewestEnded(); ended != nullptr && !ended->IsComplete()) consider(ended->name);
  return DueTimeOf(failed) < DueTimeOf(LastComplete()) ? "" : failed;
}

std::optional<JobState> BackupSchedule::Trouble() const {
  if (const std::string failed = LastFailed(); !failed.empty()) {
    const Job* backup = Named(failed);
    const bool unreadable = backup != nullptr && backup->Reason() == kBackupsUnreadable;
    return JobState{"", unreadable ? kBackupsUnreadable : "BackupFailed",
                    backup != nullptr
                        ? ReadyMessageOf(*backup)
                        : failed + " was not complete when its DynamoBackup was last seen, and no later backup is"};
  }
  const Job *ended = NewestEnded(), *unended = Unended();
  if (unended == nullptr) return std::nullopt;
  // A backup that runs is late only when it holds up the next one.
  const Job* last_on_time = unended->state == "Running" ? unended : ended;
  const std::optional<WallMicros> missed = cron_.After(last_on_time == nullptr ? Created() : DueTimeOf(*last_on_time));
  const kube::Condition* why = unended->conditions.Get("Ready");
  const bool cannot_run = unended->state == "Pending" && why != nullptr && why->reason != "NodesBusy";
  if (!missed || (!cannot_run && now_ < *missed + kLateAfter)) return std::nullopt;
  return JobState{"", "BackupLate",
                  fmt::format("the backup of {} has not begun; {}", kube::Time(*missed), ReadyMessageOf(*unended))};
}

std::optional<WallMicros> BackupSchedule::LastCompleteTime() const {
  // A time without a name is that of a backup which was found in the folder.
  if (LastComplete().empty() && !kube::StringAt(object_, "status.lastComplete").empty()) return std::nullopt;
  const Job* newest = NewestComplete();
  const bool is_last = newest != nullptr && newest->name == LastComplete();
  return kube::ParseTime(is_last ? newest->ended_at : kube::StringAt(object_, "status.lastCompleteTime"));
}

std::optional<WallMicros> BackupSchedule::LastCompleteTimeIn(const admin::Backups& stored,
                                                             const kube::Object& cluster) const {
  const std::string suffix = ScheduledBackupSuffix(kube::NameOf(object_), kube::StringAt(cluster, "status.clusterID"));
  for (const admin::Backups::Summary& backup : std::views::reverse(stored.backups)) {
    if (backup.complete && backup.unreadable.empty() && backup.id.ends_with(suffix))
      return std::min<WallMicros>(backup.ended_ms * 1000, now_);
  }
  return std::nullopt;
}

std::optional<WallMicros> BackupSchedule::DueSinceComplete() const {
  return cron_.After(LastCompleteTime().value_or(Created()));
}

std::set<std::string> BackupSchedule::Expired(const std::vector<admin::Backups::Summary>& stored, const Job& newest,
                                              const kube::Object& cluster) const {
  // The ids of backups that earlier releases have made do not name the schedule. Only a node's word counts, since
  // anyone who may create a DynamoBackup can write its annotations.
  const std::string of_any_cluster = ScheduledBackupSuffix(kube::NameOf(object_), "");
  // Nor do they name the cluster's id, so those from before this DynamoCluster may be of other data.
  const auto since = kube::ParseTime(kube::StringAt(cluster, "metadata.creationTimestamp"));
  std::set<std::string> made;
  for (const Job& backup : backups_) {
    // More frequent backups must not push them out, either.
    if ((backup.created && backup.created < since) || cron_.had_other_days()) continue;
    const bool names_schedule = backup.backup.find(of_any_cluster) != std::string::npos;
    if (!names_schedule && !backup.node.empty() && backup.cluster == newest.cluster) made.insert(backup.backup);
  }
  const std::string suffix = ScheduledBackupSuffix(kube::NameOf(object_), kube::StringAt(cluster, "status.clusterID"));
  const int64_t keep = kube::IntAt(object_, "spec.keep");
  std::set<std::string> expired;
  int64_t complete = 0;
  // A later backup counts only when its resource is complete: results of deletions are looked up by way of `newest`.
  const auto last = std::ranges::find(stored, newest.backup, &admin::Backups::Summary::id);
  for (size_t i = last == stored.end() ? stored.size() : static_cast<size_t>(last - stored.begin()) + 1; i-- > 0;) {
    const admin::Backups::Summary& backup = stored[i];
    if (!backup.unreadable.empty() || (!backup.id.ends_with(suffix) && !made.contains(backup.id))) continue;
    if (keep > 0 && complete >= keep) expired.insert(backup.id);
    if (backup.complete) ++complete;
  }
  return expired;
}

std::vector<const Job*> BackupSchedule::Surplus() const {
  const std::string suffix = ScheduledBackupSuffix(kube::NameOf(object_), "");
  std::vector<const Job*> surplus;
  size_t failures = 0, named = 0;
  for (const Job& backup : std::views::reverse(backups_)) {
    // Only its resource says that a backup of an earlier release is the schedule's.
    const bool names_schedule = backup.HasEnded() && backup.backup.find(suffix) != std::string::npos;
    if (backup.state == "Failed" ? ++failures > kFailuresKept : names_schedule && ++named > kResourcesKept)
      surplus.push_back(&backup);
  }
  return surplus;
}

const Job* BackupSchedule::Dispensable() const {
  const std::string suffix = ScheduledBackupSuffix(kube::NameOf(object_), "");
  const auto found = std::ranges::find_if(backups_, [&suffix](const Job& backup) {
    const bool names_schedule = backup.backup.find(suffix) != std::string::npos;
    return !backup.being_deleted && (backup.state == "Failed" || (backup.state == "Partial" && names_schedule));
  });
  return found == backups_.end() ? nullptr : &*found;
}

}  // namespace dynamo::op

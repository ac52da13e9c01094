// What a DynamoBackupSchedule decides: which backup to make, which ones to delete, and whether it is Ready.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/cluster/spec/cron.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {

class BackupSchedule {
 public:
  // `backups`: the DynamoBackups with its label, in any order. Those that it has not made are ignored.
  BackupSchedule(kube::Object object, const CronSchedule& cron, std::vector<Job> backups, WallMicros now);

  const std::vector<Job>& backups() const { return backups_; }
  bool suspended() const { return kube::BoolAt(object_, "spec.suspend"); }
  // Whether one of its backups has not ended.
  bool busy() const { return Unended() != nullptr; }
  // The time of a backup that is to be made. What was missed is made up for once.
  std::optional<WallMicros> Due() const;
  std::string BackupNameAt(WallMicros due) const;
  // A backup that has not begun, and that the next one or a changed spec has made obsolete. Null: there is none.
  const Job* Obsolete() const;
  // Null: there is none.
  const Job* NewestComplete() const;
  // Whether that one has the cluster and the url that the spec has now, and is of the data that the cluster has now.
  bool HasUsedItsFolder(const kube::Object& cluster) const;

  // Why it is not Ready, judged by its backups; nullopt: it is.
  std::optional<JobState> Trouble() const;
  // The names of its last complete backup, and of a later one that was not; empty: there is none. Both outlive the
  // resources, by way of the status.
  std::string LastComplete() const;
  std::string LastFailed() const;
  // When its last complete backup ended; nullopt: it has none.
  std::optional<WallMicros> LastCompleteTime() const;
  // The same by its folder, which also has the backups from before it was created again.
  std::optional<WallMicros> LastCompleteTimeIn(const admin::Backups& stored, const kube::Object& cluster) const;
  // The first time at which a backup is due since then, or since its creation.
  std::optional<WallMicros> DueSinceComplete() const;

  // The ids of its own backups that `keep` no longer covers. `stored`: in the folder of `newest`, the oldest first.
  std::set<std::string> Expired(const std::vector<admin::Backups::Summary>& stored, const Job& newest,
                                const kube::Object& cluster) const;
  // Resources that are to go without their files: of failed backups but for the latest few, and the oldest of very
  // many.
  std::vector<const Job*> Surplus() const;
  // The resource that makes room in a full quota: the oldest of a backup that has failed or is partial. Null: none.
  const Job* Dispensable() const;

 private:
  bool IsOwn(const Job& backup) const;
  bool FollowsSpec(const Job& backup) const;
  // Null: its resource is gone.
  const Job* Named(const std::string& name) const;
  const Job* Unended() const;
  const Job* NewestEnded() const;
  WallMicros Created() const;

  kube::Object object_;
  CronSchedule cron_;
  std::vector<Job> backups_;  // The oldest first.
  WallMicros now_;
};

}  // namespace dynamo::op

// A DynamoBackup or DynamoRestore: one job, which a node of its cluster runs for all of them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/types.h"
#include "common/base/time.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_object.h"
#include "operator/cluster/spec/restore_time.h"

namespace dynamo::op {

const kube::Resource& DynamoBackups();
const kube::Resource& DynamoRestores();
const kube::Resource& DynamoBackupSchedules();

inline constexpr char kScheduleLabel[] = "dynamo.internal/schedule";  // Of a DynamoBackup: who made it.
inline constexpr char kRunAnnotation[] = "dynamo.internal/run";
inline constexpr char kCancelFinalizer[] = "dynamo.internal/cancel";
inline constexpr char kManagedByLabel[] = "app.kubernetes.io/managed-by", kOperatorName[] = "dynamo-operator";
// The reasons of a backup that was complete: it is no longer in its folder, or the folder cannot be read.
inline constexpr char kBackupDeleted[] = "BackupDeleted", kBackupsUnreadable[] = "BackupsUnreadable";
// The reason of Ready=Unknown: the job was complete, and its cluster cannot tell whether that still holds.
inline constexpr char kNotChecked[] = "NotChecked";
// The reason of a restore that was complete for other data than its cluster has now.
inline constexpr char kOtherData[] = "OtherData";
// The reasons of a job that waits for the first restore of its cluster, and of a restore that is older than its end.
inline constexpr char kClusterRestoring[] = "ClusterRestoring", kOlderThanData[] = "OlderThanData";

// Name of the DynamoRestore that fills a new cluster with spec.restoreFrom.
std::string FirstRestoreName(const std::string& cluster);

// The owner references of an object that is deleted together with `owner`.
kube::json::array OwnedBy(const kube::Object& owner, const kube::Resource& resource);
bool IsOwner(const kube::Object& owner, const kube::Object& object);
// An object of the operator without an owner. Tools that restore a namespace drop the references to owners.
bool IsOrphan(const kube::Object& object);

inline bool IsEndOfJob(const std::string& state) {
  return state == "Complete" || state == "Partial" || state == "Failed";
}

// What is known of a job without its status: tools that save and restore resources keep only their annotations.
struct JobRun {
  std::string uid;                                    // Of the resource that has run.
  std::string backup;                                 // That a restore uses, or that a backup has made.
  std::string at;                                     // RFC 3339: its beginning, and later its end.
  std::string state = {}, reason = {}, message = {};  // Of its end; empty until then.
  bool status_lost = false;                           // So the status may not count all attempts.
  std::string cluster_id = {};                        // Of the data that it has run on; empty: unknown.
  std::string time = {};                              // Of the tables; see Job::cut.
};

// The result of the first of two operations: a first restore with a time takes all but the tables from a backup.
struct OtherTypes {
  uint64_t objects = 0;
  std::vector<std::string> gaps;
};

struct Job {
  bool restores = false;
  std::string name, cluster;
  std::string id;  // UID of the resource, also used in the admin API: a repeated request starts no second job.
  int64_t generation = 0;
  std::optional<WallMicros> created;
  admin::BackupOperation asks;
  std::string time;        // To which a restore takes the tables, as the spec says; empty: it reads no log.
  std::string empty_name;  // A field of a restore that selects something, and is there without a value.
  std::string schedule;    // That owns it, and whose label it has; empty: none.
  std::string schedule_uid;
  bool of_operator = false;  // The first restore of a cluster.
  bool being_deleted = false;
  bool released = false;  // It is being deleted and runs no more. Only finalizers of others hold it.
  // nullopt: it has not begun. An annotation that was copied from another job, or whose state is no end, is ignored.
  std::optional<JobRun> run;
  // From the status.
  std::string state;  // "Pending", "Running", "Complete", "Partial" or "Failed"; empty: it is new.
  std::string node;   // The pod that runs it.
  int attempts = 0;
  std::string silent_since;  // RFC 3339; empty: the node answers.
  std::string backup;
  std::string cut;  // The time of the tables that it restores or has saved, as admin::MomentText; empty: unknown.
  std::optional<OtherTypes> other_types;
  std::string ended_at;  // RFC 3339.
  int64_t objects = 0, parts = 0;
  kube::Conditions conditions;

  bool HasEnded() const { return IsEndOfJob(state); }
  // Its resource is older than this time of the operator's clock, by more than clocks differ.
  bool WasCreatedBefore(WallMicros when) const;
  // It has the result of an earlier resource.
  bool IsCopy() const;
  // Of the condition Ready; empty: there is none.
  std::string Reason() const;
  // It was complete, and nothing says that its files are gone.
  bool IsComplete() const;
  // The backup that a restore uses; empty: it has not chosen the latest yet.
  std::string ChosenBackup() const;
  // Empty: the restore reads no log, or has not chosen yet. Once there is a time, an empty ChosenBackup is a choice,
  // too.
  std::string ChosenTime() const;
  // It has a backup and a time, and has not restored the backup yet.
  bool RestoresOtherTypes() const { return !time.empty() && !ChosenBackup().empty() && !other_types; }
  // Of the operation that is next or running.
  std::string OperationId() const { return other_types ? id + "-tables" : id; }
  // It has failed before it restored an object, or its backup had none.
  bool HasChangedNothing() const;
  // Nodes were asked, and all of them were busy each time.
  bool WasOnlyTurnedAway() const;
  // Of its name and its spec.
  std::string Fingerprint() const;
  // As if the spec named that backup, and equal for all spellings of its folder.
  std::string FingerprintWith(const std::string& backup_id) const;
};

Job ParseJob(const kube::Object& object);
// The value of kRunAnnotation.
std::string EncodeRun(const Job& job, const JobRun& run);

// The id of a scheduled backup ends in the name of the schedule and in a part of the cluster's id. So the folder tells
// whose backup it is, also when the resources are gone.
std::string ScheduledBackupSuffix(const std::string& schedule, const std::string& cluster_id);
std::string NewScheduledBackupId(const Job& job, const std::string& cluster_id, WallMicros now);

// An error of a node, with the fields of the resources in place of its settings and options.
std::string InWordsOfResources(std::string error);
// Nodes ignore slashes at the end of a url.
bool IsSameFolder(std::string_view url, std::string_view other);
// kInvalidArgument: spec.backup.allowedUrls of the DynamoCluster does not cover the url.
Status CheckUrlAllowed(const kube::Object& cluster, const std::string& url, bool first_restore);

// Whether the operator has made the DynamoRestore to fill the data with this id. One that comes from an export, or that
// an earlier cluster of the same name has left, says nothing about this data.
bool IsFirstRestoreOf(const kube::Object& restore, const std::string& cluster_uid, const std::string& cluster_id);
// Whether the DynamoRestore was created before the first restore of the DynamoCluster ended. It may then come from
// the manifests of a lost cluster, and would take back what that cluster has stored after it.
bool IsOlderThanData(const kube::Object& restore, const kube::Object& cluster);

// What becomes of a job that a node was asked about.
struct JobState {
  std::string state, reason, message;
};
// What the node is asked for in the next operation of a restore that has made its choice.
admin::BackupOperation NextRestoreOperation(const Job& job);
// The progress of the job, given that of its present operation.
admin::Backup WholeProgress(const Job& job, admin::Backup progress);
kube::Object ToJson(const OtherTypes& done);
// The node's answer about the job.
JobState StateOf(const Job& job, const admin::Backup& progress);

// The new status. `progress`: what the node reports; nullopt: nothing new.
kube::Object ReportJob(const Job& job, const JobState& state, const std::optional<admin::Backup>& progress,
                       const std::string& now);

}  // namespace dynamo::op

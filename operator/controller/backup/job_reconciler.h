// Runs the jobs that DynamoBackups and DynamoRestores ask for: asks a ready node, follows the job, and asks another
// node if the first one restarts or falls silent.
//
// Each step is recorded before it is taken. All attempts of a restore use one backup and one time. A job that has
// ended does not run again, and one whose resource is deleted is cancelled.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "common/kube/event_recorder.h"
#include "operator/cluster/spec/job.h"
#include "operator/controller/backup/restore_log.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

class JobReconciler final : public ResourceReconciler {
 public:
  // `resource`: DynamoBackups or DynamoRestores.
  JobReconciler(kube::RestClient* client, kube::EventRecorder* events, Logger log, const kube::Resource* resource,
                NodeAdminOptions nodes);

 private:
  // The backups in a folder at some time.
  struct Listing {
    WallMicros at = 0;
    std::map<std::string, std::string> ids;  // With the reason why the manifest cannot be read; empty: it can.
    std::string error;                       // Why the node could not list the folder.
    size_t bytes = 0;                        // Roughly, in memory.
    bool storage_is_away = false;            // The error says nothing about the backups.
  };

  NextPass Pass(Subject* subject) override;
  Job JobOf(const Subject& subject) const;
  kube::Answer<JobNodes> NodesOf(const Subject& subject) const;

  NextPass Follow(Subject* subject, const JobNodes& nodes);
  // Finds the node of a job whose status was lost.
  NextPass Search(Subject* subject, const JobNodes& nodes);
  NextPass Begin(Subject* subject, const JobNodes& nodes);
  NextPass BeginBackup(Subject* subject, const JobNodes& nodes);
  // `source`: what an earlier attempt of a first restore has read.
  NextPass BeginRestore(Subject* subject, const JobNodes& nodes, const std::optional<RestoreLog::Source>& source);
  NextPass ReportNoChoice(Subject* subject, const JobState& why);
  NextPass ClaimRestore(Subject* subject, const JobNodes& nodes, const Job& job, bool claimed_first);
  // Notes the run, and asks the nodes. `point`: of a restore.
  NextPass Launch(Subject* subject, const JobNodes& nodes, const RestorePoint& point);
  // What a restore is to read, or the state that the restore gets instead.
  tl::expected<RestorePoint, JobState> Choose(const Job& job, const JobNodes& nodes) const;
  NextPass AskNodes(Subject* subject, const JobNodes& nodes);
  NextPass Cancel(Subject* subject);

  // Writes the state, and after an end also what outlives the status.
  NextPass Report(Subject* subject, const JobState& state, const std::optional<admin::Backup>& progress = std::nullopt);
  NextPass Close(Subject* subject);
  // Gives a job that has lost its status the result in its annotation.
  NextPass Recall(Subject* subject, const JobRun& run);
  // A restore is Ready only while its cluster has the data that it has run on.
  NextPass CheckClusterData(Subject* subject, const JobRun& run);
  // A backup is Ready only while its folder has it.
  NextPass CheckFiles(Subject* subject);
  // A shared listing from before `since` is made anew. An error: the nodes do not tell.
  tl::expected<Listing, std::string> ListingOf(const Job& job, const JobNodes& nodes, WallMicros since);

  kube::EventRecorder* const events_;
  const NodeAdminOptions nodes_;
  std::mutex mutex_;                 // Guards the members below.
  std::set<std::string> beginning_;  // UIDs of the clusters for which a restore is being begun.
  std::map<std::string, Listing> listings_;
};

}  // namespace dynamo::op

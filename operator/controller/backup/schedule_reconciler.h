// Makes a DynamoBackup whenever a DynamoBackupSchedule says so, and deletes the schedule's old backups after a complete
// one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "operator/cluster/spec/schedule.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

class ScheduleReconciler final : public ResourceReconciler {
 public:
  // `metrics` outlives this.
  ScheduleReconciler(kube::RestClient* client, Logger log, Metrics* metrics, NodeAdminOptions nodes);

 private:
  struct Deletion {
    bool done = false;
    std::string error = {};  // Empty and not done: it goes on.
  };

  NextPass Pass(Subject* subject) override;
  void OnGone(const std::string& key) override;
  NextPass Run(Subject* subject, const CronSchedule& cron);
  // The DynamoBackup that is due cannot be created. Makes room for the next try, and returns an error.
  NextPass OnRefused(Subject* subject, const BackupSchedule& schedule, const kube::ApiError& refusal);

  kube::Answer<std::vector<Job>> BackupsOf(const kube::Object& schedule);
  kube::Answer<void> Make(const kube::Object& schedule, const std::string& name);
  kube::Answer<void> DeleteResource(const kube::Object& schedule, const Job& backup);
  // Asks a node to delete the expired backups, then deletes their resources.
  kube::Answer<Deletion> DeleteOld(const kube::Object& object, const BackupSchedule& schedule, const Job& newest);
  // Why the nodes cannot list the schedule's folder; nullopt: they can, or none has been able to try.
  kube::Answer<std::optional<JobState>> TryFolder(const kube::Object& schedule, std::optional<admin::Backups>* listing);

  void SetReadyGauge(const std::string& key, bool ready);
  void SetTimeGauges(const std::string& key, std::optional<WallMicros> complete, std::optional<WallMicros> due);

  Metrics* const metrics_;
  const NodeAdminOptions nodes_;
};

}  // namespace dynamo::op

#include "tests/sim/scenarios/backup/backup_jobs.h"

#include <gtest/gtest.h>

#include <utility>

namespace dynamo::sim {

BackupJob JobOf(BackupJob::Kind kind, const std::string& backup) {
  BackupJob job;
  job.kind = kind;
  job.url = kBackups;
  job.backup = backup;
  return job;
}

std::string StartJob(TestCluster& cluster, size_t at, BackupJob job, std::string operation) {
  if (operation.empty()) operation = cluster.NewOperation();
  Must(cluster.node(at).service().backups().StartJob(operation, std::move(job)));
  return operation;
}

BackupProgress ProgressOf(TestCluster& cluster, size_t at, const std::string& operation) {
  return cluster.node(at).service().backups().Job(operation).value();
}

BackupProgress AwaitJob(TestCluster& cluster, size_t at, const std::string& operation) {
  const auto ended = [&] { return ProgressOf(cluster, at, operation).state != BackupProgress::State::kRunning; };
  EXPECT_TRUE(cluster.RunUntil(ended, std::chrono::hours(2)));
  return ProgressOf(cluster, at, operation);
}

BackupProgress RunJob(TestCluster& cluster, size_t at, BackupJob job) {
  return AwaitJob(cluster, at, StartJob(cluster, at, std::move(job)));
}

}  // namespace dynamo::sim

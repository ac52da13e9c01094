// Jobs of backups, which nodes of a test's cluster run.
#pragma once

#include <string>
#include <vector>

#include "node/env/handler/backup_handler.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {

inline const std::string kBackups = "s3://backups/cluster";

BackupJob JobOf(BackupJob::Kind kind, const std::string& backup = "");

// Starts a job, or goes on with the one that has this operation id. Returns the id.
std::string StartJob(TestCluster& cluster, size_t at, BackupJob job, std::string operation = "");
BackupProgress ProgressOf(TestCluster& cluster, size_t at, const std::string& operation);
// Returns when the job has ended.
BackupProgress AwaitJob(TestCluster& cluster, size_t at, const std::string& operation);
BackupProgress RunJob(TestCluster& cluster, size_t at, BackupJob job);

}  // namespace dynamo::sim

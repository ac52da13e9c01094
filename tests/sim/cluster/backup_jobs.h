// Administrators that make backups while clients work and all else fails. A backup that calls itself complete has what
// was acknowledged before it began (P1), and nothing that was written after it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/env/handler/backup_handler.h"
#include "tests/oracle/check.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/consistent_workload.h"
#include "tests/sim/cluster/data_workload.h"
#include "tests/sim/cluster/plan.h"
#include "tests/sim/cluster/table_cuts.h"
#include "tests/sim/cluster/workload.h"
#include "tests/sim/written_backup.h"

namespace dynamo::sim {

class BackupJobs {
 public:
  // Does nothing unless the plan has backups. The others outlive this object. `say` may be empty.
  BackupJobs(SimCluster* cluster, const Plan& plan, Workload* workload, DataWorkload* data,
             ConsistentWorkload* consistent, std::function<void(const std::string&)> say,
             std::function<void(oracle::Violation)> report);

  void Start();
  // No more backups begin. One that does not end soon is cancelled.
  void Stop() { stopping_ = true; }
  bool idle() const { return idle_; }
  // Beside clients and faults.
  const std::vector<MadeBackup>& made() const { return made_; }

  // ---- After all faults. Both return what is wrong.

  // A backup is made and verified although a member hangs, while its kernel still answers.
  Async<std::vector<std::string>> RunBesideAHungNode();
  // Counters and sets return to that backup, but keep what clients change after the restore has begun.
  Async<std::vector<std::string>> RestoreWhileClientsWrite();

 private:
  Async<> Run(Rng rng);
  Async<> Make(Rng rng);
  // Returns the job, unless the node refuses it.
  Async<Result<BackupProgress>> Begin(size_t node, BackupJob job);
  Async<Result<BackupProgress>> Look(size_t node, std::string id, bool cancel = false);
  // Returns when the job has ended or its node has lost it. kTimeout: it does not end.
  Async<Result<BackupProgress>> Await(size_t node, std::string id, Duration limit);
  Async<> Sleep(Duration duration);
  // What the backup has, judged by what clients did.
  void Check(const std::string& backup, uint64_t begun, const DataWorkload::Moment& data_begun,
             const std::vector<uint64_t>& group_reads);

  Async<std::vector<std::string>> Restore(size_t node, std::string type);

  SimCluster* cluster_;
  BackupPlan plan_;
  Workload* workload_;
  DataWorkload* data_;
  ConsistentWorkload* consistent_;
  std::function<void(const std::string&)> say_;
  std::function<void(oracle::Violation)> report_;
  bool promises_all_ = false;  // Owners have all acknowledged writes, also while nodes are down.
  int jobs_ = 0;
  std::vector<MadeBackup> made_;
  bool stopping_ = false, idle_ = true;
};

}  // namespace dynamo::sim

// Runs the tasks of the catalog, at the catalog's leader (rules 3 and T3). One job raises the fences and frees names.
// Another job gives each task's walk a turn after the other, so that a long walk delays no DeleteTable.
#pragma once

#include <map>
#include <set>

#include "node/service/values/table/leader_job.h"
#include "node/service/values/table/task_walk.h"

namespace dynamo::table {

class TaskRunner {
 public:
  // Both outlive it, and are those of the shard that has the catalog's partition.
  TaskRunner(TableCalls* calls, Catalog* catalog);

  void OnTasksAdded();
  // Call it once a second.
  void Review();

 private:
  using Tasks = std::map<Bytes, Task>;  // By their keys.

  Async<Result<Duration>> RaiseFences();
  // Returns the partitions in which the fence is not raised, or has older locks. The tasks outlive the call.
  Async<std::map<PartitionId, Error>> RaiseIn(std::set<PartitionId> partitions, const Tasks* tasks);
  Async<Status> AwaitOlderLocks(consistent::Reply raised);

  // The task only waits for other partitions, and so needs no call.
  bool IsBlocked(const Bytes& key, const Task& task) const;
  Async<Result<Duration>> WalkAll();
  Async<Result<Duration>> WalkOne(Bytes key, Task task);

  // nullptr: the task is no longer wanted, or needs no table.
  Async<Result<TablePtr>> TableOf(Task task);
  Async<Status> Finish(Bytes key, Task task);
  Async<Status> Save(Bytes key, SaveTask save);

  TableCalls* calls_;
  Catalog* catalog_;
  LocalShard* shard_;
  Gauge& tasks_metric_;
  FailureLog fence_failures_{LogLevel::kWarn, "table_task_waits"}, walk_failures_{LogLevel::kWarn, "table_task_waits"};
  LeaderJob fences_job_, walks_job_;
  // By the key of the task: the partitions whose fence is still to be raised, once all have been asked.
  std::map<Bytes, std::set<PartitionId>> unfenced_;
  std::map<Bytes, TaskWalk> walks_;
};

}  // namespace dynamo::table

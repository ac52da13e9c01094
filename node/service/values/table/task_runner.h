// Runs the tasks of the catalog, at the catalog's leader (rules 3, 5 and 8). One job raises the fences and frees names.
// Another job walks through buckets, a part of each task in turn, so that a long walk delays no DeleteTable.
#pragma once

#include <map>

#include "node/service/background/throttle.h"
#include "node/service/values/table/catalog.h"
#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

class TaskRunner {
 public:
  // Both outlive it, and are those of the shard that has the catalog's partition.
  TaskRunner(TableCalls* calls, Catalog* catalog);

  void OnTasksAdded();
  // Call it once a second.
  void Review();

 private:
  // What a walk keeps only in memory.
  struct Walk {
    enum class Stage : uint8_t { kNew, kWalking, kEnded };
    Stage stage = Stage::kNew;
    // The walk waits until these feeds have no entry below the version. The first look sets the version.
    std::map<PartitionId, consistent::Version> feeds;
  };

  Async<Result<Duration>> RaiseFences();
  Async<Result<Duration>> WalkAll();
  // The pointers outlive these calls.
  Async<Result<Duration>> WalkOne(Bytes key, Task task, Walk* walk);
  Async<Status> SweepSome(TablePtr table, Task* task, Walk* walk);
  Async<Status> LookAtFeeds(Walk* walk);
  void AwaitAllFeeds(Walk* walk) const;
  // Reads at most one key of each range.
  Async<std::vector<Result<Records>>> Probe(std::vector<Range> ranges);

  // nullptr: the task is no longer wanted, or needs no table.
  Async<Result<TablePtr>> TableOf(Task task);
  Async<Status> Finish(Bytes key, Task task);
  Async<Status> Save(Bytes key, SaveTask save);

  TableCalls* calls_;
  Catalog* catalog_;
  LocalShard* shard_;
  Throttle throttle_;
  Gauge& tasks_metric_;
  FailureLog failures_{LogLevel::kWarn, "table_task_waits"};
  LeaderJob fences_job_, walks_job_;
  std::map<Bytes, Walk> walks_;  // By the key of the task.
};

}  // namespace dynamo::table

// Background work that runs at the leader of one partition of the tables. Two nodes may run it at once, so it acts only
// through calls.
#pragma once

#include <functional>

#include "node/env/async/job.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

class LeaderJob {
 public:
  // The pause of a job that waits for others.
  static constexpr Duration kSoon = std::chrono::milliseconds(50);

  // The pointers outlive it. The partition is of this shard.
  LeaderJob(const TableCalls* calls, FailureLog* failures, PartitionId partition, Job::Turn turn);

  // A turn begins after this call, unless this shard no longer leads.
  void Wake() { job_.Wake(); }
  // Wakes the job in each new term, since an earlier leader may have left work.
  void Review();
  bool running() const { return job_.running(); }

 private:
  Async<Result<Duration>> TurnIfLeading();

  const TableCalls* calls_;
  PartitionId partition_;
  Job::Turn turn_;
  std::optional<Ballot> reviewed_;
  Job job_;
};

// Runs `work`, which deletes what is `age` old, after each pause until the shard stops. After a jump of the wall clock,
// waits until all that was stamped before really has that age. Also waits until most members confirm the time. `event`:
// a literal, under which failures are logged.
Async<> KeepDeletingOld(LocalShard* shard, Duration age, Duration pause, const char* event,
                        std::function<Async<Status>()> work);

}  // namespace dynamo::table

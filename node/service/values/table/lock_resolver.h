// Finishes the transactions whose coordinator is slow or gone (rule 15 of docs/dev/tables.md).
#pragma once

#include <map>
#include <vector>

#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

consistent::Call CallOfFinish(const Layout& layout, const Lock& lock, const Decided& decided);

// `calls` outlives these four. kPending decides nothing, and only asks.
Async<Result<Decided>> DecideTransaction(TableCalls* calls, TransactionId transaction, Decided wanted,
                                         TimePoint deadline);
// The locks may name the wrong replica, or none.
Async<Status> FinishAll(TableCalls* calls, std::vector<Lock> locks, Decided decided, TimePoint deadline);
// Removes the locks of the transactions that are decided, and returns whether there were any.
Async<Result<bool>> ResolveLocks(TableCalls* calls, std::vector<Lock> locks, Decision wanted, TimePoint deadline);
// The locks are of one partition. kUnavailable: one has stayed for the timeout of a request.
Async<Status> AwaitUnlocked(TableCalls* calls, std::vector<Lock> locks);

// The locks of a partition, from the reply to a Look at its fence.
Result<std::vector<Lock>> LocksIn(const Records& fence);

// Watches the locks of one partition at its leader.
class LockResolver {
 public:
  // The pointers outlive it.
  LockResolver(TableCalls* calls, FailureLog* failures, PartitionId partition)
      : calls_(calls), partition_(partition), job_(calls, failures, partition, [this] { return Turn(); }) {}

  void OnLocked() { may_have_locks_ = true; }
  // Call it once a second.
  void Review();
  LockWaiters* waiters() { return &waiters_; }
  // For how long this leader has seen the oldest lock.
  Duration age() const;

 private:
  Async<Result<Duration>> Turn();

  TableCalls* calls_;
  PartitionId partition_;
  LeaderJob job_;
  LockWaiters waiters_;
  std::map<uint64_t, TimePoint> first_seen_;  // By attempt.
  bool may_have_locks_ = false;
};

}  // namespace dynamo::table

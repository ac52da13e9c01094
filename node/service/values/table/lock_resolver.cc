#include "node/service/values/table/lock_resolver.h"

#include "common/base/check.h"
#include "node/env/async/task_group.h"

namespace dynamo::table {
namespace {

// With the second until a lock is first seen, this stays below the timeout of a write that waits for the lock.
constexpr Duration kCancelledAfter = std::chrono::milliseconds(2500);

PartitionId PartitionOf(const Layout& layout, const Lock& lock) {
  return PartitionOfPrefix(lock.prefix, layout.partitions());
}

Async<Result<bool>> ResolveTransaction(TableCalls* calls, std::vector<Lock> locks, Decision wanted,
                                       TimePoint deadline) {
  const Result<Decided> decided = co_await DecideTransaction(calls, locks.front().transaction, {wanted}, deadline);
  if (!decided) co_return Fail(decided.error());
  if (decided->decision == Decision::kPending) co_return false;
  co_return (co_await FinishAll(calls, std::move(locks), *decided, deadline)).map([] { return true; });
}

}  // namespace

Async<Result<Decided>> DecideTransaction(TableCalls* calls, TransactionId transaction, Decided wanted,
                                         TimePoint deadline) {
  const Decide decide{transaction.attempt, wanted.decision, UnlessZero(wanted.stamp), UnlessZero(wanted.time)};
  consistent::Call call = CallOn({calls->layout().StatusOf(transaction.token)}, decide,
                                 decide.wanted == Decision::kPending ? peer::GroupCall::READ : peer::GroupCall::CHANGE);
  co_return (co_await calls->Run(Until(deadline, std::move(call)))).and_then(Decode<Decided>);
}

consistent::Call CallOfFinish(const Layout& layout, const Lock& lock, const Decided& decided) {
  DYNAMO_CHECK(decided.decision != Decision::kPending);  // Rule 15.
  const PartitionId partition = PartitionOf(layout, lock);
  std::vector<KeyName> keys{layout.Fence(partition), layout.Prepared(partition, lock.transaction.attempt, lock.item)};
  if (lock.replica) keys.push_back(layout.RecordOf(*lock.replica, partition));
  return CallOn(std::move(keys), Finish{lock.transaction.attempt, lock.item, decided.decision == Decision::kCommitted,
                                        UnlessZero(decided.stamp), UnlessZero(decided.time)});
}

// A lock keeps its replica, so a second round is the last.
Async<Status> FinishAll(TableCalls* calls, std::vector<Lock> locks, Decided decided, TimePoint deadline) {
  while (!locks.empty()) {
    std::vector<consistent::Call> finishes;
    for (const Lock& lock : locks) finishes.push_back(Until(deadline, CallOfFinish(calls->layout(), lock, decided)));
    const std::vector<consistent::Reply> replies = co_await calls->RunEach(std::move(finishes));
    std::vector<Lock> left;
    for (size_t i = 0; i < replies.size(); ++i) {
      const Result<Finished> finished = replies[i].and_then(Decode<Finished>);
      if (!finished) co_return Fail(finished.error());
      if (finished->needs) left.emplace_back(locks[i]).replica = finished->needs;
    }
    locks = std::move(left);
  }
  co_return Status{};
}

Async<Result<bool>> ResolveLocks(TableCalls* calls, std::vector<Lock> locks, Decision wanted, TimePoint deadline) {
  std::map<TransactionId, std::vector<Lock>> by_transaction;
  for (const Lock& lock : locks) by_transaction[lock.transaction].push_back(lock);
  std::vector<Async<Result<bool>>> each;
  for (auto& [transaction, own] : by_transaction)
    each.push_back(ResolveTransaction(calls, std::move(own), wanted, deadline));
  const std::vector<Result<bool>> results = co_await AwaitAll(calls->shard()->env.scope, std::move(each));
  bool any = false;
  for (const Result<bool>& decided : results) {
    if (!decided) co_return decided;
    any |= *decided;
  }
  co_return any;
}

Async<Status> AwaitUnlocked(TableCalls* calls, std::vector<Lock> locks) {
  constexpr Duration kLookEvery = std::chrono::milliseconds(20);
  LocalShard* const shard = calls->shard();
  for (const TimePoint until = calls->NewDeadline(); !locks.empty();) {
    if (shard->Now() >= until) co_return Fail(Errc::kUnavailable, "a transaction does not end");
    const auto held =
        (co_await calls->ReadRecord(calls->layout().Fence(PartitionOf(calls->layout(), locks.front())), until))
            .and_then(LocksIn);
    if (!held) co_return Fail(held.error());
    std::erase_if(locks, [&held](const Lock& lock) {
      return std::ranges::count(*held, lock.transaction, &Lock::transaction) == 0;
    });
    if (!locks.empty()) co_await shard->env.Sleep(kLookEvery);
  }
  co_return Status{};
}

Result<std::vector<Lock>> LocksIn(const Records& fence) {
  if (fence.records.size() != 1) return Fail(MalformedRecord());
  return DecodeFence(fence.records.front().value).map([](Fence decoded) { return std::move(decoded.locks); });
}

void LockResolver::Review() {
  waiters_.Tick();
  job_.Review();
  if (!first_seen_.empty() && !calls_->TermLed(partition_)) first_seen_.clear();
  if (std::exchange(may_have_locks_, false) || !first_seen_.empty()) job_.Wake();
}

Duration LockResolver::age() const {
  Duration oldest{0};
  for (const auto& [attempt, seen] : first_seen_) oldest = std::max(oldest, calls_->shard()->Now() - seen);
  return oldest;
}

Async<Result<Duration>> LockResolver::Turn() {
  const auto locks = (co_await calls_->ReadRecord(calls_->layout().Fence(partition_), kNoDeadline)).and_then(LocksIn);
  if (!locks) co_return Fail(locks.error());
  const TimePoint now = calls_->shard()->Now();
  const std::map<uint64_t, TimePoint> earlier = std::exchange(first_seen_, {});
  std::vector<Lock> slow, abandoned;
  for (const Lock& lock : *locks) {
    const auto seen = earlier.find(lock.transaction.attempt);
    first_seen_[lock.transaction.attempt] = seen == earlier.end() ? now : seen->second;
    const Duration patience = kCancelledAfter + Duration(lock.patience_us.value_or(0));
    if (seen != earlier.end()) (now - seen->second < patience ? slow : abandoned).push_back(lock);
  }
  const Result<bool> asked = co_await ResolveLocks(calls_, std::move(slow), Decision::kPending, kNoDeadline);
  const Result<bool> cancelled = co_await ResolveLocks(calls_, std::move(abandoned), Decision::kCancelled, kNoDeadline);
  co_return (asked ? cancelled : asked).map([](bool) { return Job::kUntilWoken; });
}

}  // namespace dynamo::table

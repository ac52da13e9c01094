#include "node/service/values/table/status_cleanup.h"

#include "node/core/table/transaction_status.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo::table {
namespace {

Range StatusesIn(const Layout& layout, PartitionId partition, uint32_t keys_max) {
  return Range{.bucket = layout.Bucket(BucketKind::kStatuses), .keys_max = keys_max, .bytes_max = kSmallPageBytes}
      .Within(partition);
}

// `forgets`: by partition. It outlives the call.
Async<Status> AddHeldAttempts(TableCalls* calls, std::map<PartitionId, Forget>* forgets) {
  const Layout layout = calls->layout();
  std::vector<consistent::Call> looks;
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition)
    looks.emplace_back(CallOn({layout.Fence(partition)}, Look(), peer::GroupCall::READ)).is_part = true;
  const std::vector<consistent::Reply> fences = co_await calls->RunEach(std::move(looks));
  for (const consistent::Reply& fence : fences) {
    const Result<std::vector<Lock>> locks = fence.and_then(Decode<Records>).and_then(LocksIn);
    if (!locks) co_return Fail(locks.error());
    for (const Lock& lock : *locks) {
      const KeyName status = layout.StatusOf(lock.transaction.token);
      const auto forget = forgets->find(PartitionIn(status.bucket, status.key));
      if (forget != forgets->end()) forget->second.held.push_back(lock.transaction.attempt);
    }
  }
  co_return Status{};
}

bool MayBeDue(const Record& record, WallMicros now) {
  const TransactionStatus status = Decode<TransactionStatus>(record.value).value_or(TransactionStatus());
  return !status.answers_for_token() || record.written_us + kTokenMicros <= now;
}

Async<Status> DeleteStatuses(TableCalls* calls) {
  constexpr uint32_t kStatusesPerStep = 256;
  if (!calls->shard()->HasType(calls->type())) co_return Status{};
  const Layout layout = calls->layout();
  std::map<PartitionId, Forget> forgets;
  bool has_old = false;
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition) {
    if (!calls->TermLed(partition)) continue;
    const Result<Records> first = co_await calls->ReadRecords(StatusesIn(layout, partition, 1), kNoDeadline);
    if (!first) co_return Fail(first.error());
    if (first->records.empty()) continue;
    forgets[partition].before = first->next_version;
    has_old |= MayBeDue(first->records.front(), calls->shard()->CorrectedWallTime());
  }
  // The look at all partitions waits until a sample shows that it pays.
  if (!has_old) co_return Status{};
  if (Status added = co_await AddHeldAttempts(calls, &forgets); !added) co_return added;
  for (auto& [partition, forget] : forgets) {
    std::ranges::sort(forget.held);
    consistent::Call call = CallOnRange(StatusesIn(layout, partition, kStatusesPerStep), forget);
    if (Status swept = co_await calls->SweepRange(std::move(call)); !swept) co_return swept;
  }
  co_return Status{};
}

}  // namespace

Async<> KeepDeletingStatuses(TableCalls* calls) {
  return KeepDeletingOld(calls->shard(), Duration(kTokenMicros), std::chrono::minutes(1), "table_status_cleanup_waits",
                         [calls] { return DeleteStatuses(calls); });
}

}  // namespace dynamo::table

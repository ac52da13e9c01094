#include "node/service/values/table/status_cleanup.h"

#include "node/core/table/procedures.h"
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
    looks.push_back(CallOn({layout.Fence(partition)}, Look(), peer::GroupCall::READ));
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

Async<Status> DeleteStatuses(TableCalls* calls) {
  constexpr uint32_t kStatusesOfAStep = 256;
  const Layout layout = calls->layout();
  std::map<PartitionId, Forget> forgets;
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition) {
    if (!calls->TermLed(partition)) continue;
    const Result<Records> first = co_await calls->ReadRecords(StatusesIn(layout, partition, 1), kNoDeadline);
    if (!first) co_return Fail(first.error());
    if (!first->records.empty()) forgets[partition].before = first->next_version;
  }
  if (forgets.empty()) co_return Status{};
  if (Status added = co_await AddHeldAttempts(calls, &forgets); !added) co_return added;
  for (auto& [partition, forget] : forgets) {
    std::ranges::sort(forget.held);
    consistent::Call call = CallOnRange(StatusesIn(layout, partition, kStatusesOfAStep), forget);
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

#include "node/service/records/headless_records.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "node/core/antientropy/leaf_range.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/service/base/range_scan.h"
#include "node/service/records/records.h"

namespace dynamo {
namespace {

constexpr size_t kUnlimited = std::numeric_limits<size_t>::max();
constexpr uint64_t kBytesOfSeeks = 8u << 10;  // What a position counts for the pace of background work.

bool MayBeHead(const KeyValue& stored) { return IsHeadOfRecords(stored.value) || !DecodeValueHeader(stored.value); }

Async<Status> DeleteIfHeadless(Storage* storage, KeyLocks* locks, Hash128 position) {
  const Result<KeyLocks::Guard> guard = co_await locks->Acquire(position);
  if (!guard) co_return Fail(guard.error());
  const Result<bool> in_use = co_await MayHaveHead(storage, position);
  if (!in_use) co_return Fail(in_use.error());
  if (*in_use) co_return Status{};
  Result<WriteOps> ops = co_await RemoveRecords(storage, position);
  if (!ops) co_return Fail(std::move(ops.error()));
  const auto written = co_await storage->Write(std::move(*ops));
  co_return written ? Status{} : Fail(written.error());
}

}  // namespace

Async<Result<bool>> MayHaveHead(Storage* storage, Hash128 position) {
  const Bytes prefix = ToBytes(position);
  const auto stored =
      co_await storage->Scan(ColumnFamily::kObjects, prefix, EndOfPrefix(prefix), kUnlimited, kUnlimited);
  if (!stored) co_return Fail(stored.error());
  co_return std::ranges::any_of(*stored, MayBeHead);
}

Async<Status> DeleteHeadlessRecords(ShardContext* shard, KeyLocks* locks, PartitionId partition) {
  Storage* storage = shard->env.storage;
  const uint32_t partitions = shard->topology().partitions;
  KeyRange left = LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1);
  for (;;) {
    RangeScan scan(storage, ColumnFamily::kElements, partitions, left);
    const auto first = co_await scan.Next(/*max_items=*/1, kUnlimited);
    if (!first) co_return Fail(first.error());
    if (first->empty()) co_return Status{};
    const Hash128 position = PositionOfStorageKey(first->front().key);
    const Status deleted = co_await DeleteIfHeadless(storage, locks, position);
    if (!deleted && deleted.error().code != Errc::kCorrupt) co_return deleted;
    co_await shard->background_admission.Spend(kBytesOfSeeks);
    left.begin = EndOfRecords(position);
  }
}

}  // namespace dynamo

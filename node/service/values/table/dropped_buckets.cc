#include "node/service/values/table/dropped_buckets.h"

#include <utility>

#include "node/service/base/range_scan.h"
#include "node/service/values/table/floors.h"

namespace dynamo::table {
namespace {

// A deletion takes space until it is compacted.
Error DropWaitsForSpace() { return {Errc::kReadOnly, "the full disk must first free what was deleted before"}; }

}  // namespace

void DroppedBuckets::OnObjectWritten(const PlacedKey& key) {
  if (!IsDroppable(KindOf(key.key.bucket))) return;
  Bucket& bucket = buckets_[key.key.bucket];
  const bool is_floor = key.key.key.size() == kPrefixBits / 8;
  if ((bucket.state == State::kInUse && !is_floor) || deleting_.contains(key.position)) return;
  bucket.due.insert(key.partition);
  job_.Wake(kPause);
}

Async<Result<Duration>> DroppedBuckets::Turn() {
  constexpr size_t kBucketsMax = 16'384;
  if (!shard_->serving) co_return kPause;
  Status all;
  if (!searched_) all = co_await FindBuckets();
  searched_ = all.has_value();
  for (auto& [name, bucket] : buckets_) {
    if (bucket.state != State::kUnexamined && bucket.due.empty()) continue;
    if (Status served = co_await Serve(name, &bucket); !served) all = std::move(served);
  }
  if (!all) co_return Fail(std::move(all.error()));
  // The next write of a bucket examines it again.
  if (buckets_.size() > kBucketsMax)
    std::erase_if(buckets_, [](const auto& known) { return known.second.due.empty(); });
  co_return Job::kUntilWoken;
}

Async<Status> DroppedBuckets::FindBuckets() {
  if (shard_->key_index.incomplete() > 0) co_return Fail(Errc::kUnavailable, "the key index is incomplete");
  for (Bytes name;;) {
    const Result<std::optional<Bytes>> next = co_await shard_->key_index.NextBucketWithId(name);
    if (!next) co_return Fail(next.error());
    if (!*next) co_return Status{};
    name = **next;
    if (IsDroppable(KindOf(name))) buckets_.try_emplace(name);
  }
}

Async<Status> DroppedBuckets::Serve(Bytes name, Bucket* bucket) {
  if (bucket->state == State::kUnexamined) {
    for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
      if (shard_->ShardOf(partition) == shard_->env.link->self()) bucket->due.insert(partition);
    }
  }
  Status all;
  for (const PartitionId partition : std::exchange(bucket->due, {})) {
    const bool waits_for_space = !all && all.error().code == Errc::kReadOnly;
    Status dropped = all;
    if (!waits_for_space) dropped = co_await Drop(name, partition, bucket);
    if (dropped) continue;
    bucket->due.insert(partition);
    all = std::move(dropped);
  }
  if (all && bucket->state == State::kUnexamined) bucket->state = State::kInUse;
  if (all && bucket->state == State::kDropped) co_await ReleaseEntries(name);
  co_return all;
}

Async<Status> DroppedBuckets::Drop(Bytes name, PartitionId partition, Bucket* bucket) {
  const KeyPtr floor = PlaceOnRing({kTablesType, name, FirstKeyIn(name, partition)}, shard_->topology());
  const Result<Bytes> stored = co_await shard_->store.Get(floor);
  if (!stored) co_return Fail(stored.error());
  if (stored->empty()) co_return Status{};
  bucket->state = State::kDropped;
  if (!shard_->key_index.complete(partition)) co_return Fail(Errc::kUnavailable, "the key index is incomplete");
  for (Range range = Range{name}.Within(partition);;) {
    const ReserveLevel reserve = shard_->env.storage->reserve_level();
    if (reserve == ReserveLevel::kUsedUp) co_return Fail(DropWaitsForSpace());
    const Result<DeletedKeys> deleted = co_await DeleteFirstKeys(shard_, &range, &deleting_);
    if (!deleted) co_return Fail(deleted.error());
    co_await shard_->background_admission.Spend(deleted->entry_bytes, Urgency::kAwaited);
    // Most of a low reserve is left to the deletes of clients, but nothing else may ever free space.
    if (reserve == ReserveLevel::kLow && deleted->count > 0) co_return Fail(DropWaitsForSpace());
    if (!deleted->more) co_return Status{};
  }
}

// The entries are one range, so even a busy node can afford to compact it, unless it is small beside the tables around
// it.
Async<> DroppedBuckets::ReleaseEntries(Bytes name) {
  constexpr uint64_t kReleasedBytesMin = 16u << 20;
  Storage* const storage = shard_->env.storage;
  const Bytes names = shard_->key_index.KeyOfBucket(kTablesType, name);
  const Result<uint64_t> bytes = co_await storage->EstimateBytes(ColumnFamily::kNames, names, EndOfPrefix(names));
  if (bytes.value_or(0) >= kReleasedBytesMin)
    storage->ReleaseSpace(ColumnFamily::kNames, names, EndOfPrefix(names), /*live_bytes=*/0);
}

}  // namespace dynamo::table

#include "node/service/values/table/floors.h"

#include "node/core/table/replica_record.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/base/range_scan.h"

namespace dynamo::table {

void Floors::OnObjectWritten(const PlacedKey& key) {
  const BucketKind kind = KindOf(key.key.bucket);
  const bool is_of_feed = kind == BucketKind::kFences || kind == BucketKind::kFeeds;
  if (!is_of_feed && kind != BucketKind::kStream && kind != BucketKind::kOutbox) return;
  if (deleting_.contains(key.position)) return;
  KeyName floor = is_of_feed ? calls_->layout().Fence(key.partition)
                             : KeyName{key.key.bucket, KeyOfPrefix(PrefixOfKey(key.key.key))};
  const auto known = sequences_.find(floor);
  if (known != sequences_.end() && kind != BucketKind::kFences && key.key.key != floor.key) {
    if (key.key.key > known->second.floor) return;
    known->second.from = std::min(known->second.from, key.key.key);
  }
  due_.insert(std::move(floor));
  job_.Wake(kPause);
}

Async<Result<Duration>> Floors::Turn() {
  if (!shard_->serving) co_return kPause;
  Status all;
  if (!searched_) all = co_await FindSequences();
  searched_ = all.has_value();
  for (const KeyName& floor : std::exchange(due_, {})) {
    if (Status deleted = co_await DeleteBelow(floor); !deleted) {
      due_.insert(floor);
      all = std::move(deleted);
    }
  }
  if (!all) co_return Fail(std::move(all.error()));
  // A turn that has just been woken again begins after the pause, too.
  co_return due_.empty() ? Job::kUntilWoken : kPause;
}

Async<Status> Floors::FindSequences() {
  if (shard_->key_index.incomplete() > 0) co_return Fail(Errc::kUnavailable, "the key index is incomplete");
  const Layout layout = calls_->layout();
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition) {
    if (shard_->ShardOf(partition) == shard_->env.link->self()) due_.insert(layout.Fence(partition));
  }
  const Status found = co_await FindSequencesOf(BucketKind::kStream);
  co_return found&& HasSharedTables(shard_->topology()) ? co_await FindSequencesOf(BucketKind::kOutbox) : found;
}

Async<Status> Floors::FindSequencesOf(BucketKind kind) {
  const Layout layout = calls_->layout();
  const auto is_here = [this](PartitionId partition) { return shard_->ShardOf(partition) == shard_->env.link->self(); };
  // All these buckets have names of one length, which end with the id.
  const Bytes example = layout.Bucket(kind, 0);
  const Bytes all = NamesOf(example).substr(0, NamesOf(example).size() - sizeof(uint64_t));
  for (Bytes begin = all;;) {
    const auto first = co_await shard_->env.storage->Scan(ColumnFamily::kNames, begin, EndOfPrefix(all), 1, 1);
    if (!first || first->empty()) co_return first.map([](const auto&) {});
    ByteReader rest(std::string_view(first->front().key).substr(all.size()));
    KeyName floor{layout.Bucket(kind, rest.U64()), Bytes(rest.Raw(kPrefixBits / 8))};
    begin = rest.ok() ? EndOfPrefix(NamesOf(floor.bucket) + floor.key) : first->front().key + '\0';
    if (rest.ok() && is_here(PartitionIn(floor.bucket, floor.key))) due_.insert(std::move(floor));
    co_await shard_->background_admission.Spend(BytesOf(*first));
  }
}

Result<Bytes> Floors::FloorIn(const PlacedKey& key, const Bytes& value) {
  const BucketKind kind = KindOf(key.key.bucket);
  if (kind == BucketKind::kFences) {
    return DecodeFence(value).map([&](const Fence& fence) {
      on_fence_(key.partition, fence);
      return fence.Floor();
    });
  }
  if (kind == BucketKind::kStream || value.empty()) return value;
  return Decode<ReplicaRecord>(value).map([&](const ReplicaRecord& record) {
    return calls_->layout().OutboxEntry(IdOf(key.key.bucket), key.partition, record.floor).key;
  });
}

Async<Status> Floors::DeleteBelow(KeyName floor) {
  const KeyPtr key = PlaceOnRing({kTablesType, floor.bucket, floor.key}, shard_->topology());
  const Result<Bytes> stored = co_await shard_->store.GetCached(key);
  if (stored && stored->empty()) sequences_.erase(floor);
  if (stored && stored->empty()) co_return Status{};
  const Result<Bytes> value = stored.and_then(ValueOfObject);
  if (!value) co_return Fail(value.error());
  if (!shard_->key_index.complete(key->partition)) co_return Fail(Errc::kUnavailable, "the key index is incomplete");
  const bool is_of_feed = KindOf(floor.bucket) == BucketKind::kFences;
  const Result<Bytes> through = FloorIn(*key, *value);
  if (!through) co_return Fail(through.error());
  Range range{is_of_feed ? calls_->layout().Bucket(BucketKind::kFeeds) : floor.bucket, floor.key + '\0',
              EndOfPrefix(floor.key)};
  // The floor of a stream or an outbox is deleted with it.
  if (!is_of_feed && through->empty()) {
    sequences_.erase(floor);
    co_return co_await DeleteRange(std::move(range));
  }
  Sequence& sequence = sequences_[floor];
  sequence.floor = *through;
  const Bytes from = std::exchange(sequence.from, *through + '\0');
  range.BeginAt(from);
  range.KeepThrough(*through);
  Status deleted = co_await DeleteRange(std::move(range));
  if (!deleted) sequence.from = std::min(sequence.from, from);
  co_return deleted;
}

Async<Status> Floors::DeleteRange(Range range) {
  for (;;) {
    const Result<DeletedKeys> deleted = co_await DeleteFirstKeys(shard_, &range, &deleting_);
    if (!deleted) co_return Fail(deleted.error());
    if (!deleted->more) co_return Status{};
  }
}

Async<Result<DeletedKeys>> DeleteFirstKeys(LocalShard* shard, Range* range, std::set<Hash128>* deleting) {
  constexpr size_t kKeysAtOnce = 256;
  if (range->empty()) co_return DeletedKeys();
  const Bytes names = shard->key_index.KeyOfBucket(kTablesType, range->bucket);
  LocalStore& store = shard->store;
  NamesScan scan{names + range->begin, range->end.empty() ? EndOfPrefix(names) : names + range->end, /*backward=*/false,
                 kKeysAtOnce, shard->config->background_page_bytes};
  const auto page = co_await shard->env.storage->ScanNames(std::move(scan));
  if (!page) co_return Fail(page.error());
  LocalStore::Batch batch;
  for (const KeyValue& name : *page) {
    const KeyPtr key = PlaceOnRing({kTablesType, range->bucket, name.key.substr(names.size())}, shard->topology());
    std::optional<KeyLocks::Guard> guard = store.locks().TryAcquire(key->position);
    if (!guard) continue;
    deleting->insert(key->position);
    store.Add(key, *std::move(guard), {{WriteOp::Kind::kDelete, ColumnFamily::kObjects, key->storage_key, {}}},
              {/*before=*/true, /*after=*/false}, &batch);
  }
  const bool has_all = batch.objects.size() == page->size();
  const Status written = co_await store.WriteBatch(std::move(batch));
  deleting->clear();
  if (!written) co_return Fail(written.error());
  if (!has_all) co_return Fail(Errc::kUnavailable, "an entry is being written");
  if (!page->empty()) range->KeepAfter(page->back().key.substr(names.size()));
  co_return DeletedKeys{page->size(), BytesOf(*page), IsFull(*page, kKeysAtOnce, shard->config->background_page_bytes)};
}

}  // namespace dynamo::table

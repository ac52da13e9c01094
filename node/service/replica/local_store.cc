#include "node/service/replica/local_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "node/env/space_need.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/records/headless_records.h"
#include "node/service/replica/local_shard.h"
#include "node/service/replica/stubs/conversion.h"

namespace dynamo {

LocalStore::LocalStore(LocalShard* shard)
    : shard_(shard),
      locks_(shard->env.scope, shard->config->key_waiters_max),
      cache_(shard->config->vclock_cache_entries, shard->config->object_cache_bytes),
      records_(shard, &locks_) {}

void LocalStore::StartBackgroundWork() {
  // A new key index follows every loss of a table, which may have held heads.
  const auto prepare = [this](PartitionId partition) { return DeleteHeadlessRecords(shard_, &locks_, partition); };
  shard_->env.scope->Spawn(shard_->key_index.Run(prepare));
  shard_->env.scope->Spawn(ConvertToStubs(shard_));
  shard_->env.scope->Spawn(records_.Resume());
}

void LocalStore::CheckLocked(const PlacedKey& key) const { DYNAMO_CHECK(locks_.IsHeld(key.position)); }

Async<Result<LocalStore::LockedWrite>> LocalStore::Admit(KeyPtr key, ReapGeneration reap_generation, Writes writes) {
  const Status raised = co_await shard_->generations.Raise(key->partition, reap_generation);
  if (!raised) co_return Fail(raised.error());
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  auto writing = writes == Writes::kHint ? shard_->generations.WritingHint(key->partition)
                                         : shard_->generations.WritingObject(key->partition);
  if (Status admitted = shard_->generations.Admit(key->partition, reap_generation); !admitted)
    co_return Fail(std::move(admitted.error()));
  co_return LockedWrite{std::move(*guard), std::move(writing)};
}

// ---- Reads

std::optional<ObjectSummary> LocalStore::Cached(const Hash128& position) const {
  std::optional<ObjectSummary> known = cache_.Lookup(position);
  (known ? shard_->metrics->cache_hits : shard_->metrics->cache_misses).Add();
  return known;
}

std::optional<Result<Bytes>> LocalStore::TryGet(const PlacedKey& key) {
  if (const auto known = cache_.Read(key.position)) {
    return Result<Bytes>(known->object == nullptr ? Bytes() : *known->object);
  }
  auto found = shard_->objects.TryGet(key.storage_key);
  if (!found) return std::nullopt;
  Result<Bytes> stored = OnRead(key, *std::move(found));
  // The caller finds damage when it decodes the object.
  if (stored && !locks_.IsHeld(key.position) && MergeMethodOf(*stored) != MergeMethod::kByContent)
    static_cast<void>(Load(key, *stored, /*may_cache=*/true));
  return stored;
}

std::optional<Result<ObjectCache::Found>> LocalStore::TryLoad(const PlacedKey& key) {
  if (std::optional<ObjectCache::Found> known = cache_.Read(key.position)) return *std::move(known);
  auto found = shard_->objects.TryGet(key.storage_key);
  if (!found) return std::nullopt;
  return Load(key, OnRead(key, *std::move(found)), /*may_cache=*/true);
}

Async<Result<ObjectCache::Found>> LocalStore::LoadSmall(KeyPtr key) {
  auto found = co_await shard_->objects.GetSmall(key->storage_key);
  if (!found && found.error().code == Errc::kTooLarge) co_return Fail(std::move(found.error()));
  co_return Load(*key, OnRead(*key, std::move(found)), /*may_cache=*/false);
}

Result<ObjectCache::Found> LocalStore::Load(const PlacedKey& key, Result<Bytes> stored, bool may_cache) {
  if (!stored) return Fail(std::move(stored.error()));
  Result<ObjectHeader> header = stored->empty() ? ObjectHeader{} : DecodeValueHeader(*stored);
  if (!header) return Fail(std::move(header.error()));
  const ObjectSummary summary = SummaryOfObject(*std::move(header), *stored);
  EncodedObject object = stored->empty() ? nullptr : std::make_shared<const Bytes>(*std::move(stored));
  // A writer in its critical section may have read before this, and write later.
  if (may_cache && !locks_.IsHeld(key.position)) {
    // With more data than memory most objects are read once. Only a second read lets an object displace others.
    const bool displaces = object != nullptr && cache_.IsFullFor(*object);
    cache_.Store(key.position, summary, displaces && !cache_.Peek(key.position) ? nullptr : object);
  }
  return ObjectCache::Found{summary.digest, std::move(object)};
}

Result<Bytes> LocalStore::OnRead(const PlacedKey& key, Result<std::optional<Bytes>> found) {
  if (found) return std::move(*found).value_or(Bytes());
  OnReadFailed(key, found.error());
  return Fail(std::move(found.error()));
}

Async<Result<Bytes>> LocalStore::Get(KeyPtr key) {
  auto found = shard_->objects.TryGet(key->storage_key);
  if (!found) found = co_await shard_->objects.Get(key->storage_key);
  co_return OnRead(*key, *std::move(found));
}

Async<Result<Bytes>> LocalStore::GetCached(KeyPtr key) {
  const std::optional<ObjectCache::Found> cached = cache_.Read(key->position);
  co_return cached && cached->object != nullptr ? *cached->object : co_await Get(std::move(key));
}

Async<Result<LocalStore::StoredWhole>> LocalStore::WithRecords(KeyPtr key, Result<Bytes> stored) {
  while (stored && IsHeadOfHashOrSet(*stored)) {
    Result<Bytes> whole = co_await ReadWithRecords(shard_->env.storage, key);
    if (whole) co_return StoredWhole{std::move(*whole), /*has_records=*/true};
    // Unless the key is locked, a writer may have made it one value.
    Result<Bytes> now = co_await Get(key);
    if (now && *now == *stored) {
      OnReadFailed(*key, whole.error());
      co_return Fail(std::move(whole.error()));
    }
    stored = std::move(now);
  }
  if (!stored) co_return Fail(std::move(stored.error()));
  co_return StoredWhole{std::move(*stored)};
}

void LocalStore::OnReadFailed(const PlacedKey& key, const Error& error) {
  if (error.code == Errc::kOverloaded) return;
  if (!IsOutOfMemory(error)) shard_->actors.RetireActorOf(key.partition);
  cache_.Forget(key.position);
  if (error.code == Errc::kCorrupt) {
    shard_->metrics->corrupt.Add();
    if (corrupt_) corrupt_(key);
  }
  read_failures_.Failed(shard_->env.log, shard_->Now(),
                        fmt::format("key={} partition={} error={} message={}", ToString(key.key), key.partition,
                                    ErrcName(error.code), error.message));
}

// ---- Writes of one key

Async<Result<WriteSequence>> LocalStore::Write(KeyPtr key, WriteOps ops, std::optional<ValuePresence> change) {
  CheckLocked(*key);
  if (writing_) writing_(*key, ops);
  // The *journal* lists the stored states for anti-entropy, each by a *note*. Notes go to the disk in the object's
  // batch, as a part of the journal's *tail*.
  Bytes notes;
  if (change) shard_->journal.Note(*key, ops, &notes);
  // This comes last, because it may replace the object by a *stub*: its digest and size. The bytes are then in the
  // key index, the sorted list of keys that listings and queries read.
  if (change) shard_->key_index.OnWrite(*key, *change, &ops);
  shard_->journal.AddToTail(notes, &ops);
  // A write that a nearly full disk accepts does not show that there is space again.
  const bool needs_space = !read_only_ || SpaceNeedOf(ops) == SpaceNeed::kNewData;
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(ops));
  shard_->journal.OnWritten(notes, written ? nullptr : &written.error());
  if (change && object_written_) object_written_(*key);
  if (change && !written) shard_->key_index.OnWriteFailed(key->partition);
  if (!written) cache_.Forget(key->position);
  co_return OnWritten(std::move(written), needs_space);
}

Async<Status> LocalStore::WriteObject(KeyPtr key, ObjectHeader header, Bytes object, std::optional<bool> had_value,
                                      bool had_records) {
  HeadAndRecords parts = SplitForStorage(*key, std::make_shared<const Bytes>(std::move(object)));
  WriteOps ops = ObjectOps(*key, *parts.stored);
  if (had_records || !parts.records.empty()) {
    const bool large_siblings = HasLargeSiblings(*parts.stored);
    Result<WriteOps> records = co_await records_.Replace(key, std::move(parts.records), large_siblings);
    if (!records) co_return Fail(std::move(records.error()));
    std::move(records->begin(), records->end(), std::back_inserter(ops));
  }
  const auto written = co_await Write(key, std::move(ops), ValuePresence{had_value, header.has_value});
  if (!written) co_return Fail(written.error());
  cache_.Store(key->position, SummaryOfObject(std::move(header), *parts.stored), parts.stored);
  co_return Status{};
}

Async<Status> LocalStore::RemoveLocked(KeyPtr key, Bytes stored, Removed why) {
  cache_.Forget(key->position);
  Result<WriteOps> ops;
  if (IsHeadOfHashOrSet(stored)) {
    ops = co_await records_.Replace(key, /*records=*/{}, /*large_siblings=*/false);
  } else if (IsHeadOfRecords(stored)) {
    ops = co_await RemoveRecords(shard_->env.storage, key->position);
  }
  if (!ops) co_return Fail(ops.error());
  std::ranges::move(RemovalOps(*key, stored), std::back_inserter(*ops));
  if (why == Removed::kUnowned) shard_->journal.OnLosing(key->partition, &*ops);
  const ValuePresence change{HasValue(stored), false};
  // Many large values that have expired may wait for one write.
  Bytes().swap(stored);
  const auto written = co_await Write(key, std::move(*ops), change);
  co_return written ? Status{} : Fail(written.error());
}

WriteOps LocalStore::ObjectOps(const PlacedKey& key, Bytes object) const {
  WriteOps ops;
  // A key that expires gets an entry in an index by time, where the Expirer finds it.
  if (auto note = ExpiryNote(shard_->key_index.prefix(), key, object, shard_->CorrectedWallTime()))
    ops.push_back(std::move(*note));
  ops.push_back(PutObject(key, std::move(object)));
  return ops;
}

WriteOps LocalStore::RemovalOps(const PlacedKey& key, std::string_view stored) const {
  WriteOps ops{{WriteOp::Kind::kDelete, ColumnFamily::kObjects, key.storage_key, {}}};
  // If the key lived long, its note is another one, and goes when it is due.
  if (const auto note = ExpiryNote(shard_->key_index.prefix(), key, stored, shard_->CorrectedWallTime())) {
    ops.push_back({WriteOp::Kind::kDelete, note->family, note->key, {}});
  }
  return ops;
}

// ---- Writes of many keys

void LocalStore::Add(KeyPtr key, KeyLocks::Guard guard, WriteOps ops, ValuePresence change, Batch* batch) {
  CheckLocked(*key);
  batch->guards.push_back(std::move(guard));
  shard_->journal.Note(*key, ops, &batch->notes);
  std::ranges::move(ops, std::back_inserter(batch->ops));
  shard_->key_index.OnWrite(*key, change, &batch->ops);
  // While the key is locked, no read puts it back.
  cache_.Forget(key->position);
  batch->objects.push_back(std::move(key));
}

void LocalStore::AddRemoval(KeyPtr key, KeyLocks::Guard guard, std::string_view stored, Batch* batch) {
  WriteOps ops = RemovalOps(*key, stored);
  Add(std::move(key), std::move(guard), std::move(ops), {HasValue(stored), false}, batch);
}

Async<Status> LocalStore::WriteBatch(Batch batch) {
  if (batch.ops.empty()) co_return Status{};
  shard_->journal.AddToTail(batch.notes, &batch.ops);
  const bool needs_space = !read_only_ || SpaceNeedOf(batch.ops) == SpaceNeed::kNewData;
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(batch.ops));
  shard_->journal.OnWritten(batch.notes, written ? nullptr : &written.error());
  OnBatchWritten(batch.objects, written ? Status{} : Fail(written.error()));
  written = OnWritten(std::move(written), needs_space);
  if (!written) co_return Fail(std::move(written.error()));
  for (Batch::Kept& kept : batch.kept) cache_.Store(kept.position, kept.state, std::move(kept.object));
  co_return Status{};
}

void LocalStore::OnBatchWritten(const std::vector<KeyPtr>& objects, const Status& written) {
  for (const KeyPtr& key : objects) {
    if (object_written_) object_written_(*key);
    if (!written) shard_->key_index.OnWriteFailed(key->partition);
  }
}

Async<std::vector<Removal>> LocalStore::RemoveAll(std::vector<ReadObject> objects,
                                                  std::function<bool(const PlacedKey&)> may) {
  std::vector<Removal> removed(objects.size());
  std::vector<size_t> alone, together;
  Batch batch;
  for (size_t i = 0; i < objects.size(); ++i) {
    const auto& [key, object] = objects[i];
    std::optional<KeyLocks::Guard> guard = locks_.TryAcquire(key->position);
    if (!guard || IsHeadOfRecords(object)) {
      alone.push_back(i);
    } else if (may(*key)) {
      // From now on only other nodes store versions that were created here.
      shard_->actors.RetireActorOf(key->partition);
      AddRemoval(key, *std::move(guard), object, &batch);
      together.push_back(i);
    }
  }
  std::set<PartitionId> partitions;
  for (const size_t i : together) partitions.insert(objects[i].key->partition);
  for (const PartitionId partition : partitions) shard_->journal.OnLosing(partition, &batch.ops);
  const Status written = co_await WriteBatch(std::move(batch));
  for (const size_t i : together) removed[i] = written ? Removal::kRemoved : Removal::kKept;
  for (const size_t i : alone) removed[i] = co_await RemoveExactly(objects[i].key, DigestOf(objects[i].object), may);
  co_return removed;
}

Async<Removal> LocalStore::RemoveExactly(KeyPtr key, Hash128 digest, std::function<bool(const PlacedKey&)> may) {
  const Result<KeyLocks::Guard> guard = co_await Lock(key);
  if (!guard) co_return Removal::kKept;
  Result<Bytes> stored = co_await Get(key);
  if (!stored || DigestOf(*stored) != digest || !may(*key)) co_return Removal::kKept;
  shard_->actors.RetireActorOf(key->partition);
  const Status removed = co_await RemoveLocked(key, *std::move(stored), Removed::kUnowned);
  co_return removed ? Removal::kRemoved : Removal::kKept;
}

// ---- The disk

Async<Status> LocalStore::SyncAll() { return shard_->env.storage->Sync(last_sequence_); }

bool LocalStore::read_only() const { return read_only_ || shard_->env.storage->refuses_writes(); }

Async<Status> LocalStore::CheckSpace() {
  if (!read_only()) co_return Status{};
  // A name needs space. This one is in no directory, and is never visible.
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kNames, "space", {}});
  ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kNames, "space", {}});
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(ops));
  written = OnWritten(std::move(written), /*needs_space=*/true);
  co_return written ? Status{} : Fail(written.error());
}

Result<WriteSequence> LocalStore::OnWritten(Result<WriteSequence> written, bool needs_space) {
  // kReadOnly makes the caller ask another node, as for a full disk.
  if (!written && shard_->env.storage->refuses_writes()) {
    return Fail(Errc::kReadOnly, "this node's storage has failed and takes no writes: " + written.error().message);
  }
  const bool full = written ? read_only_ && !needs_space : written.error().code == Errc::kReadOnly;
  if (full != read_only_) shard_->env.log.Warn("disk_full={} shard={}", full, shard_->env.link->self());
  read_only_ = full;
  if (written) last_sequence_ = std::max(last_sequence_, *written);
  return written;
}

}  // namespace dynamo

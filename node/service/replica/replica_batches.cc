// What Replica does with many keys at once. A batch takes only locks that are free, and never waits for one while it
// has others: two batches could wait for each other.
#include <algorithm>
#include <iterator>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/env/async/task_group.h"
#include "node/env/space_need.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/replica/replica.h"

namespace dynamo {
namespace {

// Client requests are served between two batches.
constexpr size_t kMergedAtOnce = 64;

}  // namespace

void Replica::Add(KeyPtr key, WriteOps ops, ValueChange change, Batch* batch) {
  std::move(ops.begin(), ops.end(), std::back_inserter(batch->ops));
  names_.OnWrite(*key, change, &batch->ops);
  // While the key is locked, no read puts it back.
  cache_.Forget(key->position);
  batch->objects.push_back(std::move(key));
}

Async<Status> Replica::WriteBatch(Batch batch) {
  if (batch.ops.empty()) co_return Status{};
  const bool needs_space = !read_only_ || SpaceNeedOf(batch.ops) == SpaceNeed::kMore;
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(batch.ops));
  OnBatchWritten(batch.objects, written.has_value());
  written = OnWritten(std::move(written), needs_space);
  if (!written) co_return Fail(std::move(written.error()));
  for (Batch::Kept& kept : batch.kept) cache_.Store(kept.position, kept.state, std::move(kept.object));
  co_return Status{};
}

void Replica::OnBatchWritten(const std::vector<KeyPtr>& objects, bool written) {
  for (const KeyPtr& key : objects) {
    if (object_written_) object_written_(*key);
    if (!written) names_.OnWriteFailed(key->partition);
  }
}

// ---- Merging

Async<Status> Replica::RaiseGenerations(const std::vector<SentObject>& objects) {
  std::map<PartitionId, ReapGeneration> generations;
  for (const SentObject& sent : objects) {
    if (sent.reap_generation <= generations_.Of(sent.key->partition)) continue;
    ReapGeneration& newest = generations[sent.key->partition];
    newest = std::max(newest, sent.reap_generation);
  }
  for (const auto& [partition, generation] : generations) {
    Status raised = co_await generations_.Raise(partition, generation);
    if (!raised) co_return raised;
  }
  co_return Status{};
}

Async<std::vector<Status>> Replica::MergeAll(std::vector<SentObject> objects, Caching caching) {
  const Status raised = co_await RaiseGenerations(objects);
  if (!raised) co_return std::vector<Status>(objects.size(), raised);
  std::vector<Status> results(objects.size());
  std::vector<size_t> alone;
  for (size_t first = 0; first < objects.size(); first += kMergedAtOnce) {
    const size_t end = std::min(first + kMergedAtOnce, objects.size());
    const size_t alone_before = alone.size();
    Batch batch;
    for (size_t i = first; i < end; ++i) {
      if (!AddMerged(&objects[i], caching, &batch)) alone.push_back(i);
    }
    const Status written = co_await WriteBatch(std::move(batch));
    if (written) continue;
    std::fill(results.begin() + static_cast<ptrdiff_t>(first), results.begin() + static_cast<ptrdiff_t>(end), written);
    alone.resize(alone_before);
  }
  std::vector<Async<Result<bool>>> merges;
  for (const size_t i : alone) {
    SentObject& sent = objects[i];
    merges.push_back(Merge(sent.key, std::move(sent.object), sent.reap_generation, /*sync=*/false));
  }
  const std::vector<Result<bool>> merged = co_await AwaitAll(shard_->env.scope, std::move(merges));
  for (size_t i = 0; i < alone.size(); ++i) {
    if (!merged[i]) results[alone[i]] = Fail(merged[i].error());
  }
  co_return results;
}

Replica::Bulk Replica::NewBulk() { return {.write = shard_->env.storage->NewBulkWrite(), .batch = {}, .alone = {}}; }

Async<Status> Replica::AddToBulk(Bulk* bulk, std::vector<SentObject> objects) {
  const Status raised = co_await RaiseGenerations(objects);
  if (!raised) co_return raised;
  for (size_t first = 0; first < objects.size(); first += kMergedAtOnce) {
    const size_t end = std::min(first + kMergedAtOnce, objects.size());
    for (size_t i = first; i < end; ++i) {
      bulk->oldest = std::min(bulk->oldest, objects[i].reap_generation);
      if (!AddMerged(&objects[i], Caching::kNone, &bulk->batch)) bulk->alone.push_back(std::move(objects[i]));
    }
    const Status added = co_await bulk->write->Add(std::exchange(bulk->batch.ops, {}));
    if (!added) co_return added;
  }
  co_return Status{};
}

// Other writes become visible in their order, so that none that was admitted before a reap generation follows it. This
// one may take long, so nothing is adopted until it has ended.
Async<Result<std::vector<Status>>> Replica::FinishBulk(Bulk bulk, std::function<bool()> may) {
  const std::vector<KeyPtr>& objects = bulk.batch.objects;
  if (!objects.empty()) {
    const PartitionId partition = objects.front()->partition;
    const Result<KeyLocks::Guard> still = co_await generations_.KeepStill(partition);
    if (!still) co_return Fail(still.error());
    const Status admitted = generations_.Admit(partition, bulk.oldest);
    if (!admitted) co_return Fail(admitted.error());
    if (!may()) co_return Fail(Errc::kNotOwner, "this node may no longer store the objects");
    const Status written = co_await bulk.write->Finish();
    OnBatchWritten(objects, written.has_value());
    if (!written) co_return Fail(written.error());
    bulk.batch = {};
  }
  co_return co_await MergeAll(std::move(bulk.alone));
}

bool Replica::AddMerged(SentObject* sent, Caching caching, Batch* batch) {
  const PlacedKey& key = *sent->key;
  if (IsCrdt(sent->object) || cuts_.Of(key.position, shard_->Now()) != nullptr) return false;
  std::optional<KeyLocks::Guard> guard = locks_.TryAcquire(key.position);
  if (!guard || !generations_.Admits(key.partition, sent->reap_generation)) return false;
  const Result<ObjectHeader> header = DecodeValueHeader(sent->object);
  if (!header) return false;
  bool had_value = false;
  if (const std::optional<CachedState> known = Cached(key.position)) {
    const Relation relation = RelationOf(known->header, *header);
    if (relation != Relation::kNewer) return relation == Relation::kContained;
    if (known->has_records) return false;
    had_value = known->header.has_value;
  } else {
    // Without an answer the disk has to be asked.
    const auto stored = shard_->env.storage->TryGet(ColumnFamily::kObjects, key.storage_key);
    if (!stored || !*stored) return false;
    if (**stored) return ***stored == sent->object;
  }
  // The key may have records that are not known here.
  if (redis::HeadOf(sent->object)) return false;
  Observe(header->timestamp);
  batch->writing.push_back(generations_.WritingObject(key.partition));
  if (caching == Caching::kKeep) {
    batch->kept.push_back(
        {key.position, CachedStateOf(*header, sent->object), std::make_shared<const Bytes>(sent->object)});
  }
  batch->guards.push_back(std::move(*guard));
  Add(sent->key, ObjectOps(key, std::move(sent->object)), {had_value, header->has_value}, batch);
  return true;
}

// ---- Removing

Async<std::vector<bool>> Replica::RemoveAll(std::vector<ReadObject> objects,
                                            std::function<bool(const PlacedKey&)> may) {
  std::vector<bool> removed(objects.size());
  std::vector<size_t> alone, together;
  Batch batch;
  for (size_t i = 0; i < objects.size(); ++i) {
    const auto& [key, object] = objects[i];
    std::optional<KeyLocks::Guard> guard = locks_.TryAcquire(key->position);
    if (!guard || IsHeadOfRecords(object)) {
      alone.push_back(i);
      continue;
    }
    if (!may(*key)) continue;
    // From now on only other nodes store versions that were created here.
    actors_.Invalidate(key->partition);
    WriteOps removal;
    AddRemoval(*key, object, &removal);
    batch.guards.push_back(std::move(*guard));
    Add(key, std::move(removal), {HasValue(object), false}, &batch);
    together.push_back(i);
  }
  const Status written = co_await WriteBatch(std::move(batch));
  for (const size_t i : together) removed[i] = written.has_value();
  for (const size_t i : alone) {
    const KeyPtr& key = objects[i].key;
    const auto one = co_await RemoveExactly(key, DigestOf(objects[i].object), [&] { return may(*key); });
    removed[i] = one && *one;
  }
  co_return removed;
}

// ---- Reaping

Async<Result<std::vector<bool>>> Replica::ReapAll(std::vector<StoredObject> objects) {
  std::vector<bool> reaped(objects.size());
  std::vector<size_t> alone;
  Batch batch;
  for (size_t i = 0; i < objects.size(); ++i) {
    const KeyPtr& key = objects[i].key;
    std::optional<KeyLocks::Guard> guard = locks_.TryAcquire(key->position);
    const std::optional<Result<Bytes>> stored = guard ? TryRead(*key) : std::nullopt;
    const bool known = stored && *stored;
    if (known && DigestOf(**stored) != objects[i].digest) continue;
    const Result<bool> whole = known ? BeginReap(*key, **stored) : false;
    if (!whole || !*whole) {
      alone.push_back(i);
      continue;
    }
    WriteOps removal;
    AddRemoval(*key, **stored, &removal);
    batch.guards.push_back(std::move(*guard));
    Add(key, std::move(removal), {HasValue(**stored), false}, &batch);
    reaped[i] = true;
  }
  shard_->metrics->tombstones_reaped.Add(batch.objects.size());
  const Status written = co_await WriteBatch(std::move(batch));
  if (!written) co_return Fail(written.error());
  std::vector<Async<Result<bool>>> others;
  others.reserve(alone.size());
  for (const size_t i : alone) others.push_back(Reap(objects[i].key, objects[i].digest));
  const std::vector<Result<bool>> results = co_await AwaitAll(shard_->env.scope, std::move(others));
  for (size_t i = 0; i < alone.size(); ++i) {
    if (!results[i]) co_return Fail(results[i].error());
    reaped[alone[i]] = *results[i];
  }
  co_return reaped;
}

// ---- Hints

Async<std::vector<bool>> Replica::DropHints(std::vector<DeliveredHint> hints) {
  std::vector<bool> dropped(hints.size());
  std::vector<size_t> alone, locked;
  std::vector<Bytes> entries;
  std::vector<KeyLocks::Guard> guards;
  for (size_t i = 0; i < hints.size(); ++i) {
    const DeliveredHint& hint = hints[i];
    // A key may have several hints. They follow each other.
    const bool has_lock = !locked.empty() && hints[locked.back()].key->position == hint.key->position;
    std::optional<KeyLocks::Guard> guard = has_lock ? std::nullopt : locks_.TryAcquire(hint.key->position);
    if (!guard && !has_lock) {
      alone.push_back(i);
      continue;
    }
    if (guard) guards.push_back(std::move(*guard));
    locked.push_back(i);
    entries.push_back(HintEntryKey(hint.key->storage_key, hint.owner, hint.digest));
  }
  std::vector<std::pair<size_t, HintChange>> changes;
  const auto remove = [&](size_t index, Result<std::optional<Bytes>> value) {
    const DeliveredHint& hint = hints[locked[index]];
    if (!value) return;
    dropped[locked[index]] = true;
    if (!*value) return;
    const std::vector<Hint> existing{{hint.key->storage_key, hint.owner, hint.digest, std::move(**value)}};
    changes.emplace_back(locked[index], hints_.Remove(hint.owner, hint.digest, existing));
  };
  const Status read = co_await ReadSorted(shard_->env.storage, ColumnFamily::kHints, std::move(entries),
                                          shard_->config->hint_batch_bytes, remove);
  Batch batch;
  for (auto& [i, change] : changes) {
    const PlacedKey& key = *hints[i].key;
    if (!KeepsActorAfterDelivery(shard_->IsOwner(shard_->self, key))) actors_.Invalidate(key.partition);
    std::move(change.ops.begin(), change.ops.end(), std::back_inserter(batch.ops));
  }
  const Status written = read ? co_await WriteBatch(std::move(batch)) : read;
  if (!written) co_return std::vector<bool>(hints.size());
  for (const auto& [i, change] : changes) HintsApplied(*hints[i].key, change);
  guards.clear();
  for (const size_t i : alone) {
    const DeliveredHint& hint = hints[i];
    const Status one = co_await DropHint(hint.key, hint.owner, hint.digest);
    dropped[i] = one.has_value();
  }
  co_return dropped;
}

}  // namespace dynamo

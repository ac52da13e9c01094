#include "node/service/replica/object_pruner.h"

#include <utility>

#include "node/core/reap/prune.h"
#include "node/env/async/task_group.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

ObjectPruner::ObjectPruner(LocalShard* shard) : shard_(shard), pruned_(shard->config->reap_interval) {}

Async<Result<std::vector<Removal>>> ObjectPruner::ReapAll(std::vector<StoredObject> objects) {
  std::vector<Removal> reaped(objects.size());
  std::vector<size_t> alone;
  LocalStore::Batch batch;
  for (size_t i = 0; i < objects.size(); ++i) {
    const KeyPtr& key = objects[i].key;
    std::optional<KeyLocks::Guard> guard = shard_->store.locks().TryAcquire(key->position);
    const std::optional<Result<Bytes>> stored = guard ? shard_->replica.TryRead(*key) : std::nullopt;
    const bool known = stored && *stored;
    if (known && DigestOf(**stored) != objects[i].digest) continue;
    if (!known || RetireIfDead(*key, **stored) != Removal::kRemoved) {
      alone.push_back(i);
      continue;
    }
    shard_->store.AddRemoval(key, *std::move(guard), **stored, &batch);
    reaped[i] = Removal::kRemoved;
  }
  shard_->metrics->tombstones_reaped.Add(batch.objects.size());
  const Status written = co_await shard_->store.WriteBatch(std::move(batch));
  if (!written) co_return Fail(written.error());
  std::vector<Async<Result<Removal>>> others;
  others.reserve(alone.size());
  for (const size_t i : alone) others.push_back(Reap(objects[i].key, objects[i].digest));
  const std::vector<Result<Removal>> results = co_await AwaitAll(shard_->env.scope, std::move(others));
  for (size_t i = 0; i < alone.size(); ++i) {
    if (!results[i]) co_return Fail(results[i].error());
    reaped[alone[i]] = *results[i];
  }
  co_return reaped;
}

Async<Result<Removal>> ObjectPruner::Reap(KeyPtr key, Hash128 digest) {
  Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  if (!guard) co_return Fail(std::move(guard.error()));
  Result<Bytes> stored = co_await shard_->store.Get(key);
  if (!stored) co_return Fail(stored.error());
  if (stored->empty() || DigestOf(*stored) != digest) co_return Removal::kKept;
  const Result<Removal> whole = RetireIfDead(*key, *stored);
  if (!whole) co_return Fail(whole.error());
  if (*whole == Removal::kRemoved) {
    const Status removed = co_await shard_->store.RemoveLocked(key, *std::move(stored), LocalStore::Removed::kReaped);
    if (!removed) co_return Fail(removed.error());
    shard_->metrics->tombstones_reaped.Add();
    co_return Removal::kRemoved;
  }
  if (MergeMethodOf(*stored) == MergeMethod::kByContent) co_return Removal::kKept;
  const Result<Object> object = DecodeObjectOrHead(*stored);
  if (!object) co_return Fail(object.error());
  const Status pruned = co_await PruneLocked(key, DeadEntriesOf(*object));
  if (!pruned) co_return Fail(pruned.error());
  co_return Removal::kRemoved;
}

Result<Removal> ObjectPruner::RetireIfDead(const PlacedKey& key, const Bytes& stored) {
  // The round has moved the hybrid clock past the expiry, so that an owner whose clock is behind removes the key, too.
  const auto dead = AsDeadValue(*shard_, key, stored, shard_->hybrid_clock.Latest());
  if (!dead) return Fail(dead.error());
  if (!*dead) return Removal::kKept;
  shard_->actors.OnReaped(key.partition, (*dead)->versions);
  shard_->actors.OnOperationsReaped(key.partition, (*dead)->operations, shard_->hybrid_clock.Latest());
  return Removal::kRemoved;
}

Async<Status> ObjectPruner::PruneVector(KeyPtr key, VersionVector entries) {
  Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  if (!guard) co_return Fail(std::move(guard.error()));
  co_return co_await PruneLocked(key, std::move(entries));
}

Async<Status> ObjectPruner::PruneLocked(KeyPtr key, VersionVector entries) {
  const auto stored = co_await shard_->store.WithRecords(key, co_await shard_->store.Get(key));
  if (!stored) co_return Fail(stored.error());
  if (stored->object.empty() || MergeMethodOf(stored->object) == MergeMethod::kByContent) co_return Status{};
  Result<Object> object = DecodeObject(stored->object);
  if (!object) co_return Fail(std::move(object.error()));
  shard_->actors.OnReaped(key->partition, entries);
  pruned_.Add(key->position, entries, shard_->Now());
  const size_t before = object->vclock.size();
  const Object remains = dynamo::PruneVector(std::move(*object), entries);
  if (remains.vclock.size() == before) co_return Status{};
  const ObjectHeader header = HeaderOf(remains);
  const auto written = co_await shard_->store.WriteObject(key, header, EncodeObject(remains),
                                                          /*had_value=*/header.has_value, stored->has_records);
  if (!written) co_return Fail(written.error());
  shard_->metrics->vclocks_cut.Add();
  co_return Status{};
}

bool ObjectPruner::WasPruned(const PlacedKey& key) const { return pruned_.Of(key.position, shard_->Now()) != nullptr; }

Object ObjectPruner::WithoutPrunedVclockEntries(const PlacedKey& key, Object object) const {
  const VersionVector* pruned = pruned_.Of(key.position, shard_->Now());
  if (pruned == nullptr) return object;
  return dynamo::PruneVector(std::move(object), *pruned);
}

}  // namespace dynamo

#include "node/service/replica/batched_merge.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/core/replication/local_state.h"
#include "node/env/async/task_group.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {
namespace {

// Client requests are served between two batches.
constexpr size_t kMergedAtOnce = 64;

Async<Status> RaiseGenerations(LocalShard* shard, const std::vector<SentObject>& objects) {
  std::map<PartitionId, ReapGeneration> generations;
  for (const SentObject& sent : objects) {
    if (sent.reap_generation <= shard->generations.Of(sent.key->partition)) continue;
    ReapGeneration& newest = generations[sent.key->partition];
    newest = std::max(newest, sent.reap_generation);
  }
  for (const auto& [partition, generation] : generations) {
    Status raised = co_await shard->generations.Raise(partition, generation);
    if (!raised) co_return raised;
  }
  co_return Status{};
}

// What this node stores under a locked key, perhaps without the digest. nullopt: Replica::Merge has to read it.
std::optional<ObjectSummary> TrySummary(LocalShard* shard, const PlacedKey& key) {
  if (std::optional<ObjectSummary> known = shard->store.Cached(key.position)) return known;
  const auto stored = shard->objects.TryGet(key.storage_key);
  if (!stored || !*stored) return std::nullopt;
  if (!**stored) return ObjectSummary();
  const Bytes& object = ***stored;
  Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header || header->merges_by_content) return std::nullopt;
  return ObjectSummary{*std::move(header), {}, static_cast<uint32_t>(object.size()), IsHeadOfRecords(object)};
}

// False: memory does not know enough, or a writer has the key.
bool AddMerged(LocalShard* shard, SentObject* sent, Caching caching, LocalStore::Batch* batch) {
  const PlacedKey& key = *sent->key;
  if (MergeMethodOf(sent->object) != MergeMethod::kByVersionVector || shard->pruner.WasPruned(key)) return false;
  std::optional<KeyLocks::Guard> guard = shard->store.locks().TryAcquire(key.position);
  if (!guard || !shard->generations.Admits(key.partition, sent->reap_generation)) return false;
  const Result<ObjectHeader> header = DecodeValueHeader(sent->object);
  if (!header) return false;
  const std::optional<ObjectSummary> known = TrySummary(shard, key);
  if (!known) return false;
  const Relation relation = known->bytes == 0 ? Relation::kNewer : RelationOf(known->header, *header);
  if (relation != Relation::kNewer) return relation == Relation::kContained;
  if (known->has_records) return false;
  // The key may have records that are not known here.
  if (BecomesPatchableHead(sent->object)) return false;
  shard->hybrid_clock.Observe(header->timestamp);
  batch->writing.push_back(shard->generations.WritingObject(key.partition));
  if (caching == Caching::kKeep) {
    batch->kept.push_back(
        {key.position, SummaryOfObject(*header, sent->object), std::make_shared<const Bytes>(sent->object)});
  }
  shard->store.Add(sent->key, *std::move(guard), shard->store.ObjectOps(key, std::move(sent->object)),
                   {known->header.has_value, header->has_value}, batch);
  return true;
}

}  // namespace

Async<std::vector<Status>> MergeInBatches(LocalShard* shard, std::vector<SentObject> objects, Caching caching) {
  const Status raised = co_await RaiseGenerations(shard, objects);
  if (!raised) co_return std::vector<Status>(objects.size(), raised);
  std::vector<Status> results(objects.size());
  std::vector<size_t> alone;
  for (size_t first = 0; first < objects.size(); first += kMergedAtOnce) {
    const size_t end = std::min(first + kMergedAtOnce, objects.size());
    const size_t alone_before = alone.size();
    LocalStore::Batch batch;
    for (size_t i = first; i < end; ++i) {
      if (!AddMerged(shard, &objects[i], caching, &batch)) alone.push_back(i);
    }
    const Status written = co_await shard->store.WriteBatch(std::move(batch));
    if (written) continue;
    std::fill(results.begin() + static_cast<ptrdiff_t>(first), results.begin() + static_cast<ptrdiff_t>(end), written);
    alone.resize(alone_before);
  }
  std::vector<Async<Status>> merges;
  for (const size_t i : alone) {
    SentObject& sent = objects[i];
    merges.push_back(shard->replica.Merge(sent.key, std::move(sent.object), sent.reap_generation, /*sync=*/false));
  }
  const std::vector<Status> merged = co_await AwaitAll(shard->env.scope, std::move(merges));
  for (size_t i = 0; i < alone.size(); ++i) results[alone[i]] = merged[i];
  co_return results;
}

BulkLoad::BulkLoad(LocalShard* shard) : shard_(shard), write_(shard->env.storage->NewBulkWrite()) {}

Async<Status> BulkLoad::Add(std::vector<SentObject> objects) {
  const Status raised = co_await RaiseGenerations(shard_, objects);
  if (!raised) co_return raised;
  for (size_t first = 0; first < objects.size(); first += kMergedAtOnce) {
    const size_t end = std::min(first + kMergedAtOnce, objects.size());
    for (size_t i = first; i < end; ++i) {
      oldest_ = std::min(oldest_, objects[i].reap_generation);
      if (!AddMerged(shard_, &objects[i], Caching::kNone, &batch_)) unbatched_objects_.push_back(std::move(objects[i]));
    }
    const Status added = co_await write_->Add(std::exchange(batch_.ops, {}));
    if (!added) co_return added;
  }
  co_return Status{};
}

// Other writes become visible in their order, so that none that was admitted before a reap generation follows it. This
// one may take long, so nothing is adopted until it has ended.
Async<Result<std::vector<Status>>> BulkLoad::Finish(std::function<bool()> may) {
  const std::vector<KeyPtr>& objects = batch_.objects;
  if (!objects.empty()) {
    const PartitionId partition = objects.front()->partition;
    const Result<KeyLocks::Guard> still = co_await shard_->generations.KeepStill(partition);
    if (!still) co_return Fail(still.error());
    const Status admitted = shard_->generations.Admit(partition, oldest_);
    if (!admitted) co_return Fail(admitted.error());
    StoredTypes types;
    for (const KeyPtr& key : objects) types.insert(key->key.type);
    Status written = co_await shard_->journal.End(partition, std::move(types));
    if (written && !may()) written = Fail(Errc::kNotOwner, "this node may no longer store the objects");
    if (written) written = co_await write_->Finish();
    shard_->journal.Begin(partition);
    shard_->store.OnBatchWritten(objects, written);
    if (!written) co_return Fail(written.error());
    batch_ = {};
  }
  co_return co_await MergeInBatches(shard_, std::move(unbatched_objects_));
}

}  // namespace dynamo

#include "node/service/antientropy/corrupt_keys.h"

#include <algorithm>
#include <utility>

#include "node/core/replication/local_state.h"
#include "node/core/values/encoded_value.h"
#include "node/service/replica/stubs/conversion.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {

CorruptKeys::CorruptKeys(LocalShard* shard, Throttle* throttle)
    : shard_(shard),
      throttle_(throttle),
      repairs_(shard->env.scope, kPartitionsMax),
      job_(shard->env, [this] { return Turn(); }) {}

void CorruptKeys::Add(const Bytes& storage_key) {
  if (keys_.size() < shard_->config->corrupt_keys_max && keys_.insert(storage_key).second) job_.Hurry();
}

Async<Result<Duration>> CorruptKeys::Turn() {
  constexpr Duration kTryAgainAfter = std::chrono::seconds(10);
  co_await RepairAll();
  co_return keys_.empty() ? Job::kUntilWoken : kTryAgainAfter;
}

Async<CorruptKeys::Checked> CorruptKeys::Check(PartitionId partition, std::function<bool()> wanted) {
  constexpr size_t kObjectsPerPage = 4096;
  const uint32_t partitions = shard_->topology().partitions;
  const uint64_t repaired_before = repaired_;
  ObjectScan scan(&shard_->objects, LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1),
                  ObjectScan::Shows::kObjects);
  Status read;
  while (read && !scan.at_end() && wanted()) {
    auto page = co_await scan.Next(kObjectsPerPage, shard_->config->background_page_bytes);
    if (!page) break;
    co_await throttle_->Spend(BytesOf(*page));
    for (size_t i = 0; read && i < page->size(); ++i) read = co_await CheckObject(std::move((*page)[i]));
    if (keys_.size() >= shard_->config->corrupt_keys_max / 2) co_await RepairAll();
  }
  if (scan.unreadable() > 0) {
    shard_->env.log.Error("leaf_not_readable partition={} leaf={} leaves={}", partition,
                          scan.unreadable_leaves().front(), scan.unreadable());
  }
  const auto is_here = [&](const Bytes& key) {
    return PartitionOf(PositionOfStorageKey(key), partitions) == partition;
  };
  if (std::ranges::any_of(keys_, is_here)) co_await RepairAll();
  co_return Checked{repaired_ - repaired_before, read && scan.at_end(), std::ranges::any_of(keys_, is_here),
                    scan.unreadable() > 0};
}

// The head of a large value, which is all that owners compare, may be intact without its records.
Async<Status> CorruptKeys::CheckObject(KeyValue stored) {
  Result<size_t> bytes = DecodeValueHeader(stored.value).map([](const auto&) { return size_t{0}; });
  if (bytes && IsHeadOfRecords(stored.value)) {
    Result<KeyPtr> key = PlaceStorageKey(stored.key, shard_->topology());
    if (key)
      bytes = (co_await ReadWithRecords(shard_->env.storage, *std::move(key))).map([](const Bytes& whole) {
        return whole.size();
      });
  }
  if (!bytes && bytes.error().code != Errc::kCorrupt) co_return Fail(std::move(bytes.error()));
  if (!bytes) Add(stored.key);
  if (bytes.value_or(0) > 0) co_await throttle_->Spend(*bytes);
  co_return Status{};
}

Async<> CorruptKeys::RepairAll() {
  const Result<KeyLocks::Guard> alone = co_await repairs_.Lock();
  // Keys that are added meanwhile wait for the next round.
  const std::vector<Bytes> keys(keys_.begin(), keys_.end());
  for (const Bytes& storage_key : keys) {
    const Result<KeyPtr> key = PlaceStorageKey(storage_key, shard_->topology());
    if (!key || co_await Repair(*key)) repaired_ += keys_.erase(storage_key);
  }
}

// Also for unowned objects, which can be cleaned up only if they are readable.
Async<bool> CorruptKeys::Repair(KeyPtr key) {
  const Result<Bytes> own = co_await shard_->replica.Read(key);
  if (own && (own->empty() || DecodeValueHeader(*own))) {
    // Unless it was written over since, only its stub is damaged.
    if (!shard_->key_index.writes_stubs() || !KeyIndex::GetsStub(key->storage_key, *own)) co_return true;
    co_return (co_await RewriteAsStubs(shard_, {key})).has_value();
  }
  if (repairing_) repairing_(*key);
  const bool last_copy = shard_->PreferenceListOf(*key).owners == std::vector{shard_->self};
  if (co_await shard_->replica.RepairRecords(key, last_copy)) co_return true;
  ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  std::optional<Bytes> joined = co_await JoinOfOthers(key, &reap_generation);
  if (!joined || joined->empty()) co_return false;
  const auto replaced = co_await shard_->replica.Replace(key, std::move(*joined), reap_generation);
  if (!replaced) co_return false;
  shard_->metrics->corrupt_repaired.Add();
  shard_->env.log.Info("corrupt_object_repaired key={} partition={}", ToString(key->key), key->partition);
  co_return true;
}

// nullopt: an owner did not answer. Owners whose copy is corrupt, or whose disk was declared lost, are skipped.
// `reap_generation` is lowered to the lowest of those that answered.
Async<std::optional<Bytes>> CorruptKeys::JoinOfOthers(KeyPtr key, ReapGeneration* reap_generation) {
  const std::vector<NodeId> owners = shard_->PreferenceListOf(*key).owners;
  Bytes joined;
  for (const NodeId owner : owners) {
    if (owner == shard_->self || shard_->topology().StatusOf(owner) == MembershipStatus::kRemoved) continue;
    const auto state =
        co_await shard_->peers.Call<peer::ReplicaState>(owner, ReplicaGetBody(*shard_, *key, /*digest_only=*/false),
                                                        shard_->ReplicaDeadline(shard_->config->stored_bytes_max()));
    if (!state && state.error().code == Errc::kCorrupt) continue;
    if (!state || !state->authoritative()) co_return std::nullopt;
    *reap_generation = std::min<ReapGeneration>(*reap_generation, state->reap_generation());
    Result<Bytes> join = JoinStates(joined, state->object());
    if (join) joined = std::move(*join);
  }
  co_return joined;
}

}  // namespace dynamo

#include "node/service/replica/hint_writer.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/service/base/sorted_reads.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

Async<Status> HintWriter::KeepHint(KeyPtr key, NodeId owner, Bytes object, ReapGeneration reap_generation, bool sync) {
  const Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(header.error());
  shard_->hybrid_clock.Observe(header->timestamp);
  auto admitted = co_await shard_->store.Admit(key, reap_generation, LocalStore::Writes::kHint);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  const Result<std::vector<Hint>> existing = co_await HintsToChange(key, owner, DigestOf(object), /*adds=*/true);
  if (!existing) co_return Fail(existing.error());
  Status kept = co_await Write(key, shard_->hints.Add(*key, owner, object, *existing));
  admitted->guard.Release();
  if (kept && sync) kept = co_await shard_->store.SyncAll();
  co_return kept;
}

Async<Status> HintWriter::KeepReference(KeyPtr key, NodeId owner) {
  // All writes of one message fail together, and may be more than can wait for a key.
  if (!references_waiting_.emplace(key->position, owner).second) co_return Status{};
  const Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  references_waiting_.erase({key->position, owner});
  if (!guard) co_return Fail(guard.error());
  const ReapGenerations::Writing writing = shard_->generations.WritingHint(key->partition);
  co_return co_await Write(key, shard_->hints.AddReference(*key, owner));
}

void HintWriter::LogHintNotKept(const PlacedKey& key, NodeId owner, const Error& error) {
  hint_failures_.Failed(
      shard_->env.log, shard_->Now(),
      fmt::format("owner={} key={} error={}", ToString(owner), ToString(key.key), ErrcName(error.code)));
}

Async<Status> HintWriter::DropHint(KeyPtr key, NodeId owner, Hash128 digest) {
  Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  if (!guard) co_return Fail(std::move(guard.error()));
  const Result<std::vector<Hint>> existing = co_await HintsToChange(key, owner, digest, /*adds=*/false);
  if (!existing) co_return Fail(existing.error());
  HintChange change = shard_->hints.Remove(owner, digest, *existing);
  if (change.ops.empty()) co_return Status{};
  if (!KeepsActorAfterDelivery(shard_->IsOwner(shard_->self, *key))) shard_->actors.RetireActorOf(key->partition);
  co_return co_await Write(key, std::move(change));
}

Async<std::vector<Removal>> HintWriter::DropHints(std::vector<DeliveredHint> hints) {
  std::vector<Removal> dropped(hints.size());
  std::vector<size_t> alone, locked;
  std::vector<Bytes> entries;
  std::vector<KeyLocks::Guard> guards;
  for (size_t i = 0; i < hints.size(); ++i) {
    const DeliveredHint& hint = hints[i];
    // A key may have several hints. They follow each other.
    const bool has_lock = !locked.empty() && hints[locked.back()].key->position == hint.key->position;
    std::optional<KeyLocks::Guard> guard =
        has_lock ? std::nullopt : shard_->store.locks().TryAcquire(hint.key->position);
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
    dropped[locked[index]] = Removal::kRemoved;
    if (!*value) return;
    const std::vector<Hint> existing{{hint.key->storage_key, hint.owner, hint.digest, std::move(**value)}};
    changes.emplace_back(locked[index], shard_->hints.Remove(hint.owner, hint.digest, existing));
  };
  const Status read = co_await ReadSorted(StoredIn(shard_->env.storage, ColumnFamily::kHints), std::move(entries),
                                          shard_->config->hint_batch_bytes, remove);
  LocalStore::Batch batch;
  for (auto& [i, change] : changes) {
    const PlacedKey& key = *hints[i].key;
    if (!KeepsActorAfterDelivery(shard_->IsOwner(shard_->self, key))) shard_->actors.RetireActorOf(key.partition);
    std::move(change.ops.begin(), change.ops.end(), std::back_inserter(batch.ops));
  }
  const Status written = read ? co_await shard_->store.WriteBatch(std::move(batch)) : read;
  if (!written) co_return std::vector<Removal>(hints.size());
  for (const auto& [i, change] : changes) OnWritten(*hints[i].key, change);
  guards.clear();
  for (const size_t i : alone) {
    const DeliveredHint& hint = hints[i];
    const Status one = co_await DropHint(hint.key, hint.owner, hint.digest);
    dropped[i] = one ? Removal::kRemoved : Removal::kKept;
  }
  co_return dropped;
}

Async<Result<Removal>> HintWriter::DropReference(KeyPtr key, NodeId owner, uint64_t renewal) {
  const Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  if (!guard) co_return Fail(guard.error());
  if (shard_->hints.RenewalOf(key->position, owner) != renewal) co_return Removal::kKept;
  const Result<std::vector<Hint>> existing = co_await shard_->hints.ReadOne(key->storage_key, owner, Hash128{});
  if (!existing) co_return Fail(existing.error());
  const Status removed = co_await Write(key, shard_->hints.Remove(owner, Hash128{}, *existing));
  co_return removed.map([] { return Removal::kRemoved; });
}

Async<Result<HintChange>> HintWriter::Prepare(KeyPtr key, NodeId owner, const NewState* state, bool as_object) {
  const bool refers = as_object && state->summary.has_records;
  const Hash128 digest = refers ? Hash128{} : DigestOf(*state->message);
  const auto existing = co_await HintsToChange(key, owner, digest, /*adds=*/true);
  if (!existing) co_return Fail(existing.error());
  if (!refers) co_return shard_->hints.Add(*key, owner, *state->message, *existing);
  Result<HintChange> change = shard_->hints.AddReference(*key, owner);
  if (!change) co_return change;
  // While there are hints from when it was small, no field is read alone.
  for (const Hint& hint : *existing) {
    const Result<ObjectHeader> header = DecodeValueHeader(hint.object);
    if (hint.owner != owner || !header || !Dominates(state->summary.header, *header)) continue;
    HintChange removal = shard_->hints.Remove(owner, hint.digest, *existing);
    std::ranges::move(removal.ops, std::back_inserter(change->ops));
    std::ranges::move(removal.deltas, std::back_inserter(change->deltas));
  }
  co_return change;
}

void HintWriter::OnWritten(const PlacedKey& key, const HintChange& change) {
  shard_->hints.Applied(key, change);
  if (hints_changed_) hints_changed_(shard_->hints.AnyMisplaced(key, change));
}

Async<Result<std::vector<Hint>>> HintWriter::HintsToChange(KeyPtr key, NodeId owner, Hash128 digest, bool adds) {
  if (!shard_->hints.Has(key->position)) co_return std::vector<Hint>{};
  const bool all = adds ? HintsSupersede(*shard_, key->key) : !MergesByContent(*shard_, key->key);
  Result<std::vector<Hint>> hints = all ? co_await shard_->hints.ReadAll(key->storage_key)
                                        : co_await shard_->hints.ReadOne(key->storage_key, owner, digest);
  if (!hints) shard_->store.OnReadFailed(*key, hints.error());
  co_return hints;
}

Async<Status> HintWriter::Write(KeyPtr key, Result<HintChange> change) {
  if (!change) co_return Fail(std::move(change.error()));
  if (change->ops.empty()) co_return Status{};
  const auto written = co_await shard_->store.Write(key, std::move(change->ops), /*change=*/std::nullopt);
  if (!written) co_return Fail(written.error());
  OnWritten(*key, *change);
  co_return Status{};
}

}  // namespace dynamo

#include "node/service/replica/replica.h"

#include <algorithm>
#include <utility>

#include "node/core/replication/local_state.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

Replica::Replica(LocalShard* shard)
    : shard_(shard),
      store_(&shard->store),
      whole_reads_(shard->env.scope, shard->config->key_waiters_max),
      header_reads_(shard->env.scope, shard->config->key_waiters_max) {}

// ---- Reads

bool Replica::ReadsHints(const PlacedKey& key) const {
  return shard_->hints.Has(key.position) && !MergesByContent(*shard_, key.key);
}

Async<Result<Bytes>> Replica::Read(KeyPtr key) {
  Result<Bytes> stored = co_await ReadForDigest(key);
  while (stored && IsHeadOfRecords(*stored)) {
    Result<Bytes> state = co_await ReadWithRecords(shard_->env.storage, key);
    if (state || state.error().code != Errc::kCorrupt) co_return state;
    // A writer may have made it one value again.
    Result<Bytes> now = co_await ReadForDigest(key);
    if (now && *now == *stored) {
      store_->OnReadFailed(*key, state.error());
      co_return state;
    }
    stored = std::move(now);
  }
  co_return stored;
}

Async<Result<Bytes>> Replica::ReadInTurn(KeyPtr key, bool digest_only, std::function<bool()> wanted) {
  // The size of hints is known only once they are read.
  if (!ReadsHints(*key) || !MayBePatched(key->key)) {
    Result<Bytes> stored = co_await ReadForDigest(key);
    if (digest_only || !stored || !IsHeadOfRecords(*stored)) co_return stored;
    if (!IsHeadOfHashOrSet(*stored) || DigestStateOf(*stored).bytes <= MemoryQuota::kSmallBytes)
      co_return co_await Read(key);
  }
  const Result<KeyLocks::Guard> turn = co_await whole_reads_.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  if (!wanted()) co_return Fail(Errc::kTimeout, "other reads of the key came first");
  if (digest_only) co_return co_await ReadForDigest(key);
  co_return co_await Read(key);
}

Async<Result<Bytes>> Replica::ReadForDigest(KeyPtr key) {
  const ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  // Hints first: one that is delivered to this node meanwhile is then found in the object.
  Result<std::vector<Hint>> hints = co_await ReadHints(key);
  if (!hints) co_return Fail(std::move(hints.error()));
  Result<Bytes> stored = co_await store_->Get(key);
  if (!stored || hints->empty()) co_return stored;
  const Result<LocalStore::StoredWhole> whole = co_await store_->WithRecords(key, std::move(stored));
  if (!whole) co_return Fail(whole.error());
  Result<Bytes> state = JoinHints(*key, whole->object, *hints);
  // Read repair cannot see from the joined state that the object alone is outdated.
  if (state && *state != whole->object && shard_->IsOwner(shard_->self, *key)) {
    shard_->env.scope->Spawn(RepairOwn(std::move(key), *state, reap_generation));
  }
  co_return state;
}

Async<> Replica::RepairOwn(KeyPtr key, Bytes joined, ReapGeneration reap_generation) {
  static_cast<void>(co_await Merge(std::move(key), std::move(joined), reap_generation, /*sync=*/false));
}

Result<Bytes> Replica::JoinHints(const PlacedKey& key, Bytes stored, const std::vector<Hint>& hints) {
  Result<Bytes> state = std::move(stored);
  for (size_t i = 0; state && i < hints.size(); ++i) state = JoinStates(*std::move(state), hints[i].object);
  if (!state) store_->OnReadFailed(key, state.error());
  return state;
}

Async<Result<std::vector<Hint>>> Replica::ReadHints(KeyPtr key) {
  if (!ReadsHints(*key)) co_return std::vector<Hint>{};
  Result<std::vector<Hint>> hints = co_await shard_->hints.ReadAll(key->storage_key);
  if (!hints) store_->OnReadFailed(*key, hints.error());
  co_return hints;
}

Async<std::optional<ObjectSummary>> Replica::ReadHeader(KeyPtr key) {
  if (std::optional<ObjectSummary> known = CachedHeader(*key)) co_return known;
  if (shard_->hints.Has(key->position) || MergesByContent(*shard_, key->key)) co_return std::nullopt;
  // The value may be large, and one read serves all that wait.
  const Result<KeyLocks::Guard> turn = co_await header_reads_.Acquire(key->position);
  if (!shard_->hints.Has(key->position)) {
    if (std::optional<ObjectSummary> known = store_->cache().Lookup(key->position)) co_return known;
  }
  // With the lock, what is read is still there afterwards, and the next read finds it in memory.
  const std::optional<KeyLocks::Guard> guard = store_->locks().TryAcquire(key->position);
  Result<Bytes> stored = co_await store_->Get(key);
  if (!stored || shard_->hints.Has(key->position)) co_return std::nullopt;
  Result<ObjectHeader> header = stored->empty() ? ObjectHeader{} : DecodeValueHeader(*stored);
  if (!header || header->merges_by_content) co_return std::nullopt;
  const ObjectSummary state = SummaryOfObject(std::move(*header), *stored);
  if (guard)
    store_->cache().Store(key->position, state,
                          stored->empty() ? nullptr : std::make_shared<const Bytes>(std::move(*stored)));
  co_return state;
}

// ---- Reads from memory

std::optional<Result<Bytes>> Replica::TryRead(const PlacedKey& key) {
  if (ReadsHints(key)) return std::nullopt;
  auto found = store_->TryGet(key);
  if (found && *found && IsHeadOfRecords(**found)) return std::nullopt;
  return found;
}

std::optional<Result<StateDigest>> Replica::TryDigest(const PlacedKey& key) {
  if (ReadsHints(key)) return std::nullopt;
  if (const std::optional<ObjectSummary> known = store_->Cached(key.position)) {
    return StateDigest{known->digest, known->bytes,
                       known->is_large_key() ? EncodeVector(known->header.vclock) : Bytes()};
  }
  auto found = store_->TryGet(key);
  if (!found) return std::nullopt;
  if (!*found) return Result<StateDigest>(Fail(std::move(found->error())));
  return DigestStateOf(**found);
}

std::optional<ObjectSummary> Replica::CachedHeader(const PlacedKey& key) const {
  return shard_->hints.Has(key.position) ? std::nullopt : store_->Cached(key.position);
}

// ---- Writes from other nodes

Async<Status> Replica::Merge(KeyPtr key, Bytes object, ReapGeneration reap_generation, bool sync) {
  Result<Headroom::Reservation> decoded;
  if (object.size() > MemoryQuota::kUncountedBytes &&
      (MergeMethodOf(object) == MergeMethod::kByContent || BecomesPatchableHead(object))) {
    constexpr size_t kMemoryOfAByteOfFields = 16;
    decoded =
        co_await AwaitHeadroom(shard_->env.scope, shard_->env.clock, shard_->config->headroom, Headroom::Rank::kMerges,
                               kMemoryOfAByteOfFields * object.size(), shard_->ReplicaDeadline(object.size()));
    if (!decoded) co_return Fail(std::move(decoded.error()));
  }
  auto admitted = co_await store_->Admit(key, reap_generation, LocalStore::Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  Status merged = co_await MergeLocked(std::move(key), std::move(object));
  admitted->guard.Release();
  // Even if nothing was written: the state may come from another write that is not synced yet.
  if (merged && sync) merged = co_await store_->SyncAll();
  co_return merged;
}

Async<Status> Replica::MergeLocked(KeyPtr key, Bytes object) {
  if (shard_->pruner.WasPruned(*key)) {
    Result<Object> incoming = DecodeObject(object);
    if (incoming) object = EncodeObject(shard_->pruner.WithoutPrunedVclockEntries(*key, std::move(*incoming)));
  }
  Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(std::move(header.error()));
  if (header->merges_by_content) co_return co_await MergeByContent(std::move(key), std::move(object));
  shard_->hybrid_clock.Observe(header->timestamp);
  std::optional<ObjectSummary> known = store_->Cached(key->position);
  Result<Bytes> on_disk;
  if (!known || RelationOf(known->header, *header) == Relation::kUnknown) on_disk = co_await store_->Get(key);
  // What supersedes a large value needs none of its records.
  if (on_disk && IsHeadOfHashOrSet(*on_disk)) {
    Result<ObjectHeader> of_head = DecodeValueHeader(*on_disk);
    if (of_head && RelationOf(*of_head, *header) == Relation::kNewer)
      known = SummaryOfObject(std::move(*of_head), *on_disk);
  }
  bool had_value = known && known->header.has_value, had_records = known && known->has_records;
  switch (known ? RelationOf(known->header, *header) : Relation::kUnknown) {
    case Relation::kNewer: break;
    case Relation::kContained: co_return Status{};
    case Relation::kUnknown: {
      const Result<LocalStore::StoredWhole> whole = co_await store_->WithRecords(key, std::move(on_disk));
      if (!whole) co_return Fail(whole.error());
      const Bytes* const stored = &whole->object;
      Result<Bytes> joined = JoinStates(*stored, object);
      if (joined && *joined != object) header = DecodeValueHeader(*joined);
      if (!joined || !header) {
        const Error error = joined ? header.error() : joined.error();
        store_->OnReadFailed(*key, error);
        co_return Fail(error);
      }
      had_value = HasValue(*stored);
      had_records = whole->has_records;
      if (*joined == *stored) co_return Status{};
      object = std::move(*joined);
      break;
    }
  }
  co_return co_await store_->WriteObject(key, std::move(*header), std::move(object), had_value, had_records);
}

Async<Status> Replica::MergeByContent(KeyPtr key, Bytes incoming) {
  Result<Bytes> stored = co_await store_->Get(key);
  if (!stored) co_return Fail(std::move(stored.error()));
  auto prepared = co_await PrepareMergeByContent(shard_->env.storage, key, *std::move(stored), std::move(incoming));
  if (!prepared) store_->OnReadFailed(*key, prepared.error());
  co_return co_await Write(std::move(key), std::move(prepared));
}

Async<Status> Replica::Write(KeyPtr key, Result<PreparedWrite> prepared) {
  if (!prepared) co_return Fail(std::move(prepared.error()));
  if (prepared->ops.empty()) co_return Status{};
  store_->cache().Forget(key->position);
  const auto written = co_await store_->Write(std::move(key), std::move(prepared->ops), prepared->change);
  co_return written ? Status{} : Fail(written.error());
}

Async<Result<Replica::Patched>> Replica::MergePatch(KeyPtr key, Bytes patch, ReapGeneration reap_generation,
                                                    bool sync) {
  Result<StoredPatch> decoded = DecodeStoredPatch(*key, patch);
  if (!decoded) co_return Fail(decoded.error());
  ObjectHeader header = HeaderOf(decoded->head);
  auto admitted = co_await store_->Admit(key, reap_generation, LocalStore::Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  // No patch applies to siblings, so their header is enough.
  const std::optional<ObjectSummary> cached = store_->cache().Lookup(key->position);
  const bool siblings = cached && cached->large_siblings;
  Result<Bytes> stored;
  if (!siblings) stored = co_await store_->Get(key);
  if (!stored) co_return Fail(stored.error());
  const Result<ObjectHeader> known = siblings ? cached->header : DecodeValueHeader(*stored);
  if (!known || !Dominates(*known, header)) {
    const bool has_base = IsHeadOfHashOrSet(*stored) && DigestOf(*stored) == decoded->before;
    const bool has_pruned_entries =
        shard_->pruner.WithoutPrunedVclockEntries(*key, std::move(decoded->head)).vclock.size() != header.vclock.size();
    if (!has_base || has_pruned_entries) co_return Patched::kNeedsWhole;
    const Result<bool> complete = co_await HasRecordsOf(shard_->env.storage, key, *std::move(stored));
    if (!complete) co_return Fail(complete.error());
    if (!*complete) co_return Patched::kNeedsWhole;
    HeadAndRecords& parts = decoded->parts;
    WriteOps ops = store_->ObjectOps(*key, *parts.stored);
    std::ranges::move(parts.records, std::back_inserter(ops));
    const auto written = co_await store_->Write(key, std::move(ops), ValuePresence{true, true});
    if (!written) co_return Fail(written.error());
    store_->cache().Store(key->position, SummaryOfObject(std::move(header), *parts.stored), parts.stored);
  }
  admitted->guard.Release();
  Status synced;
  if (sync) synced = co_await store_->SyncAll();
  co_return synced.map([] { return Patched::kStored; });
}

Async<Status> Replica::Replace(KeyPtr key, Bytes object, ReapGeneration reap_generation) {
  Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(std::move(header.error()));
  auto admitted = co_await store_->Admit(key, reap_generation, LocalStore::Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  const Result<Bytes> stored = co_await store_->Get(key);
  if (!stored && stored.error().code != Errc::kCorrupt) co_return Fail(stored.error());
  bool damaged = !stored || (!stored->empty() && !DecodeValueHeader(*stored));
  if (!damaged && IsHeadOfRecords(*stored)) {
    const auto records = co_await ReadWithRecords(shard_->env.storage, key);
    damaged = !records && records.error().code == Errc::kCorrupt;
  }
  // Versions that were created here may be lost with the object.
  if (damaged) shard_->actors.RetireActorOf(key->partition);
  Status written;
  if (!damaged) {
    written = co_await MergeLocked(key, std::move(object));
  } else if (header->merges_by_content) {
    auto prepared = co_await PrepareOverwrite(shard_->env.storage, key, std::move(object));
    written = co_await Write(key, std::move(prepared));
  } else {
    shard_->hybrid_clock.Observe(header->timestamp);
    written = co_await store_->WriteObject(key, *std::move(header), std::move(object), /*had_value=*/std::nullopt,
                                           /*had_records=*/true);
  }
  admitted->guard.Release();
  if (written) written = co_await store_->SyncAll();
  co_return written;
}

Async<Status> Replica::RepairRecords(KeyPtr key, bool last_copy) {
  const Result<KeyLocks::Guard> guard = co_await store_->Lock(key);
  if (!guard) co_return Fail(guard.error());
  const Result<Bytes> stored = co_await store_->Get(key);
  if (!stored) co_return Fail(stored.error());
  if (!IsHeadOfRecords(*stored)) co_return Fail(Errc::kNotFound, "the value has no records");
  Result<WriteOps> ops = co_await dynamo::RepairRecords(shard_->env.storage, key, *stored, last_copy);
  if (!ops) co_return Fail(ops.error());
  const ValuePresence change{HasValue(*stored), HasValue(ops->front().value)};
  co_return co_await Write(key, PreparedWrite{*std::move(ops), change});
}

// ---- The coordinator's critical section

Async<Result<Bytes>> Replica::ReadLocked(KeyPtr key, Bytes stored) {
  if (IsHeadOfHashOrSet(stored)) {
    Result<LocalStore::StoredWhole> whole = co_await store_->WithRecords(key, std::move(stored));
    if (!whole) co_return Fail(std::move(whole.error()));
    stored = std::move(whole->object);
  }
  if (!ReadsHints(*key)) co_return stored;
  const Result<std::vector<Hint>> hints = co_await ReadHints(key);
  co_return hints ? JoinHints(*key, std::move(stored), *hints) : Fail(hints.error());
}

Async<Result<WriteSequence>> Replica::WriteLocked(KeyPtr key, LocalWrite write, NewState state) {
  // Marks a hint as being written, so that a reap round meanwhile does not count this node as free of hints.
  std::optional<ReapGenerations::Writing> writing;
  if (!write.hints_for.empty()) writing.emplace(shard_->generations.WritingHint(key->partition));
  WriteOps ops;
  std::vector<HintChange> changes;
  if (write.as_owner) ops = std::move(state.ops);
  if (write.as_owner && state.records) {
    Result<WriteOps> records =
        co_await store_->records().Replace(key, *std::move(state.records), state.summary.large_siblings);
    if (!records) {
      shard_->actors.RetireActorOf(key->partition);
      co_return Fail(std::move(records.error()));
    }
    std::move(records->begin(), records->end(), std::back_inserter(ops));
  }
  for (const NodeId owner : write.hints_for) {
    Result<HintChange> change = co_await shard_->hint_writer.Prepare(key, owner, &state, write.as_owner);
    // An owner's hints for others are optional; a fallback's hint is its only copy.
    if (!change && write.as_owner) continue;
    if (!change) {
      shard_->actors.RetireActorOf(key->partition);
      co_return Fail(std::move(change.error()));
    }
    std::move(change->ops.begin(), change->ops.end(), std::back_inserter(ops));
    changes.push_back(std::move(*change));
  }
  const auto high_water =
      state.summary.header.timestamp == 0 ? std::nullopt : shard_->hybrid_clock.AddHighWaterMarkIfDue(&ops);
  std::optional<ValuePresence> value;
  if (write.as_owner) value = {state.replaces_value, state.summary.header.has_value};
  const auto written = co_await store_->Write(key, std::move(ops), value);
  if (!written) {
    shard_->actors.RetireActorOf(key->partition);
    co_return Fail(written.error());
  }
  if (high_water) shard_->hybrid_clock.OnMarkWritten(*high_water);
  if (write.as_owner) store_->cache().Store(key->position, state.summary, state.stored);
  for (const HintChange& change : changes) shard_->hint_writer.OnWritten(*key, change);
  co_return *written;
}

}  // namespace dynamo

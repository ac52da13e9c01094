#include "node/service/replica/replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/reap/prune.h"
#include "node/core/redis/key_name.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/env/space_need.h"
#include "node/env/synced_write.h"
#include "node/service/replica/expiry_notes.h"
#include "node/service/replica/headless_records.h"
#include "node/service/replica/shown_value.h"
#include "node/service/replica/stored_clock.h"

namespace dynamo {
namespace {

Bytes Encoded(const VersionVector& vector) {
  Bytes encoded;
  ByteWriter out(&encoded);
  vector.EncodeTo(out);
  return encoded;
}

// The size of a field is known only once it is read, and any one may have nearly all bytes of its key. So a read takes
// a fixed part of the room, or more if that is what its fields have on average.
size_t RoomToRead(const redis::FieldsNeeded& needed, const redis::FieldsSummary& all, size_t room_bytes) {
  constexpr size_t kReadsAtOnce = 4;
  const uint64_t fields = needed.names.size() + needed.random + (needed.page ? 1 : 0);
  if (fields == 0 || all.count == 0) return 0;
  const uint64_t usual = std::min(fields, all.count) * (all.bytes / all.count);
  return std::min<uint64_t>(all.bytes, std::max<uint64_t>(usual, room_bytes / kReadsAtOnce));
}

// Nothing is damaged, and a read of all fields would cost still more.
bool IsOfLoad(const Error& error) { return error.code == Errc::kTooLarge || error.code == Errc::kOverloaded; }

}  // namespace

Replica::Replica(ShardContext* shard)
    : shard_(shard),
      locks_(shard->env.scope, shard->config->key_waiters_max),
      comparisons_(shard->env.scope, /*waiters_max=*/0),
      fetches_(shard->env.scope, shard->config->key_waiters_max),
      whole_reads_(shard->env.scope, shard->config->key_waiters_max),
      header_reads_(shard->env.scope, shard->config->key_waiters_max),
      cache_(shard->config->vclock_cache_entries, shard->config->object_cache_bytes),
      hints_(shard),
      generations_(shard, &hints_),
      actors_(shard->env.random),
      cuts_(shard->config->reap_interval),
      names_(shard),
      places_(shard),
      field_reads_(shard->env.scope, shard->env.clock,
                   std::max(shard->config->object_cache_bytes, ValueRoom::kBytesMin)),
      fetch_room_(shard->env.scope, shard->env.clock, field_reads_.bytes_max()),
      discarded_(shard, &locks_) {}

Async<Status> Replica::Load() {
  const Result<uint64_t> mark = co_await LoadClockMark(shard_->env.storage);
  if (!mark) co_return Fail(mark.error());
  hybrid_clock_ = HybridClock(*mark, shard_->config->membership.clock_ahead_max);
  Status loaded = co_await hints_.Load();
  if (!loaded) co_return loaded;
  loaded = co_await names_.Load();
  if (!loaded) co_return loaded;
  loaded = co_await redis_format_.Load();
  if (!loaded) co_return loaded;
  co_return co_await generations_.Load();
}

// A new directory follows every loss of a table, and is resumed after a stop.
Async<> Replica::CompleteNames() {
  return names_.Run([this](PartitionId partition) { return DeleteHeadlessRecords(shard_, &locks_, partition); });
}

StateDigest DigestStateOf(const Bytes& stored) {
  StateDigest state{DigestOf(stored), stored.size(), {}};
  if (redis::IsHead(stored)) {
    const Result<Object> object = redis::DecodeHead(stored);
    const auto fields = object ? redis::SummaryOf(*object) : std::nullopt;
    state.bytes += fields ? fields->bytes : 0;
    if (object) state.seen = Encoded(object->vclock);
  } else if (redis::HasLargeSiblings(stored)) {
    if (const Result<ObjectHeader> header = DecodeValueHeader(stored)) state.seen = Encoded(header->vclock);
  }
  if (!IsCrdt(stored)) return state;
  const Result<CrdtHead> head = DecodeHead(stored);
  state.bytes += head ? head->bytes : 0;
  state.seen = SeenOf(stored);
  return state;
}

CachedState CachedStateOf(ObjectHeader header, const Bytes& stored) {
  const StateDigest state = DigestStateOf(stored);
  return {std::move(header), state.digest, static_cast<uint32_t>(state.bytes), redis::IsHead(stored),
          redis::HasLargeSiblings(stored)};
}

// ---- Reads

bool Replica::ReadsHints(const PlacedKey& key) const {
  if (!hints_.Has(key.position)) return false;
  const BucketType* type = shard_->TypeOf(key.key);
  return type == nullptr || !type->datatype;
}

std::optional<Result<Bytes>> Replica::TryRead(const PlacedKey& key) {
  auto found = TryStored(key);
  if (found && *found && IsHeadOfRecords(**found)) return std::nullopt;
  return found;
}

std::optional<ObjectCache::Found> Replica::InMemory(const PlacedKey& key) {
  if (hints_.Has(key.position)) return std::nullopt;
  auto found = cache_.Read(key.position);
  return found && found->object != nullptr && !redis::IsHead(*found->object) ? std::move(found) : std::nullopt;
}

Async<std::optional<CachedState>> Replica::ReadKnown(KeyPtr key) {
  if (std::optional<CachedState> known = Known(*key)) co_return known;
  const BucketType* type = shard_->TypeOf(key->key);
  if (hints_.Has(key->position) || (type != nullptr && type->datatype)) co_return std::nullopt;
  // The value may be large, and one read serves all that wait.
  const Result<KeyLocks::Guard> turn = co_await header_reads_.Acquire(key->position);
  if (!hints_.Has(key->position)) {
    if (std::optional<CachedState> known = cache_.Lookup(key->position)) co_return known;
  }
  // With the lock, what is read is still there afterwards, and the next read finds it in memory.
  const std::optional<KeyLocks::Guard> guard = locks_.TryAcquire(key->position);
  Result<Bytes> stored = co_await ReadStored(key);
  if (!stored || hints_.Has(key->position) || IsCrdt(*stored)) co_return std::nullopt;
  Result<ObjectHeader> header = stored->empty() ? ObjectHeader{} : DecodeValueHeader(*stored);
  if (!header) co_return std::nullopt;
  const CachedState state = CachedStateOf(std::move(*header), *stored);
  if (guard)
    cache_.Store(key->position, state, stored->empty() ? nullptr : std::make_shared<const Bytes>(std::move(*stored)));
  co_return state;
}

Async<Result<std::optional<Replica::SomeFields>>> Replica::ReadSomeFields(KeyPtr key, redis::FieldsNeeded needed,
                                                                          TimePoint deadline) {
  if (needed.page) {
    Status prepared = co_await PreparePage(key, &*needed.page, deadline);
    if (!prepared) co_return Fail(std::move(prepared.error()));
  }
  // Named fields wait for writers only after one has come between.
  for (bool locks = !needed.only_named();; locks = true) {
    Result<KeyLocks::Guard> guard;
    if (locks) guard = co_await locks_.Acquire(key->position);
    if (!guard) co_return Fail(std::move(guard.error()));
    if (locks && shard_->Now() >= deadline)
      co_return Fail(Errc::kTimeout, "timeout: the key was busy until the deadline");
    Result<Bytes> head = co_await ReadStored(key);
    if (!head || !redis::IsHead(*head)) co_return std::nullopt;
    auto fields = co_await ReadNeeded(key, *head, &needed, deadline);
    if (fields && *fields) co_return SomeFields{std::move(*head), std::move(**fields)};
    if (!fields && IsOfLoad(fields.error())) co_return Fail(std::move(fields.error()));
    if (!fields || locks) co_return std::nullopt;
  }
}

Async<Result<std::optional<redis::SomeFields>>> Replica::ReadNeeded(KeyPtr key, Bytes head,
                                                                    const redis::FieldsNeeded* needed,
                                                                    TimePoint deadline) {
  const Result<Object> object = redis::DecodeHead(head);
  if (!object) co_return Fail(object.error());
  const redis::FieldsSummary all = redis::SummaryOf(*object).value_or(redis::FieldsSummary());
  const Result<ValueRoom::Share> room =
      co_await field_reads_.Await(RoomToRead(*needed, all, field_reads_.bytes_max()), deadline);
  if (!room) co_return Fail(room.error());
  auto named = co_await ReadFields(&shard_->env, key, head, needed->names);
  if (!named) co_return Fail(std::move(named.error()));
  if (!*named) co_return std::nullopt;
  redis::SomeFields some{std::move(**named)};
  if (needed->only_named()) co_return some;
  const Result<bool> read = co_await places_.Read(key, all.count, needed, &some);
  if (!read) co_return Fail(read.error());
  co_return *read ? std::optional(std::move(some)) : std::nullopt;
}

std::optional<Result<Bytes>> Replica::TryStored(const PlacedKey& key) {
  if (ReadsHints(key)) return std::nullopt;
  if (const auto known = cache_.Read(key.position)) {
    return Result<Bytes>(known->object == nullptr ? Bytes() : *known->object);
  }
  auto found = shard_->env.storage->TryGet(ColumnFamily::kObjects, key.storage_key);
  if (!found) return std::nullopt;
  if (!*found) {
    ReadFailed(key, found->error());
    return Result<Bytes>(Fail(std::move(found->error())));
  }
  Bytes stored = std::move(**found).value_or(Bytes());
  // A writer in its critical section may have read before this, and write later.
  if (!locks_.IsHeld(key.position)) Remember(key, stored);
  return Result<Bytes>(std::move(stored));
}

std::optional<Result<StateDigest>> Replica::TryDigest(const PlacedKey& key) {
  if (!ReadsHints(key)) {
    if (const std::optional<CachedState> known = Cached(key.position)) {
      return StateDigest{known->digest, known->bytes, known->is_large_key() ? Encoded(known->header.vclock) : Bytes()};
    }
  }
  auto found = TryStored(key);
  if (!found) return std::nullopt;
  if (!*found) return Result<StateDigest>(Fail(std::move(found->error())));
  return DigestStateOf(**found);
}

Async<Result<Bytes>> Replica::Read(KeyPtr key) {
  Result<Bytes> stored = co_await ReadForDigest(key);
  while (stored && IsHeadOfRecords(*stored)) {
    Result<Bytes> state = co_await ReadWithRecords(shard_->env.storage, key);
    if (state || state.error().code != Errc::kCorrupt) co_return state;
    // A writer may have made it one value again.
    Result<Bytes> now = co_await ReadForDigest(key);
    if (now && *now == *stored) {
      ReadFailed(*key, state.error());
      co_return state;
    }
    stored = std::move(now);
  }
  co_return stored;
}

Async<Result<Bytes>> Replica::ReadInTurn(KeyPtr key, bool digest_only, std::function<bool()> wanted) {
  // The size of hints is known only once they are read.
  if (!ReadsHints(*key) || !redis::IsRedisKey(key->key)) {
    Result<Bytes> stored = co_await ReadForDigest(key);
    if (digest_only || !stored || !IsHeadOfRecords(*stored)) co_return stored;
    if (!redis::IsHead(*stored) || DigestStateOf(*stored).bytes <= ValueRoom::kSmallBytes) co_return co_await Read(key);
  }
  const Result<KeyLocks::Guard> turn = co_await whole_reads_.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  if (!wanted()) co_return Fail(Errc::kTimeout, "timeout: other reads of the key came first");
  co_return co_await (digest_only ? ReadForDigest(key) : Read(key));
}

Async<Result<Bytes>> Replica::ReadForDigest(KeyPtr key) {
  const ReapGeneration reap_generation = generations_.Of(key->partition);
  // Hints first: one that is delivered to this node meanwhile is then found in the replica.
  Result<std::vector<Hint>> hints = co_await ReadHints(key);
  if (!hints) co_return Fail(std::move(hints.error()));
  Result<Bytes> state = co_await ReadStored(key);
  if (!state || hints->empty()) co_return state;
  if (redis::IsHead(*state)) {
    Result<StoredWhole> whole = co_await ReadWhole(key);
    if (!whole) co_return Fail(std::move(whole.error()));
    state = std::move(whole->object);
  }
  const Bytes stored = *state;
  for (const Hint& hint : *hints) {
    state = JoinStates(std::move(*state), hint.object);
    if (state) continue;
    ReadFailed(*key, state.error());
    co_return state;
  }
  // Read repair cannot see from the joined state that the replica alone is outdated.
  if (*state != stored && shard_->IsOwner(shard_->self, *key)) {
    shard_->env.scope->Spawn(RepairOwn(this, std::move(key), *state, reap_generation));
  }
  co_return state;
}

Async<> Replica::RepairOwn(Replica* replica, KeyPtr key, Bytes joined, ReapGeneration reap_generation) {
  static_cast<void>(co_await replica->Merge(std::move(key), std::move(joined), reap_generation, /*sync=*/false));
}

Async<Result<std::vector<Hint>>> Replica::ReadHints(KeyPtr key) {
  if (!ReadsHints(*key)) co_return std::vector<Hint>{};
  Result<std::vector<Hint>> hints = co_await hints_.ReadAll(key->storage_key);
  if (!hints) ReadFailed(*key, hints.error());
  co_return hints;
}

Async<Result<std::vector<Hint>>> Replica::HintsToChange(KeyPtr key, NodeId owner, Hash128 digest, bool adds) {
  if (!hints_.Has(key->position)) co_return std::vector<Hint>{};
  const BucketType* type = shard_->TypeOf(key->key);
  const bool merges = type != nullptr && type->datatype;
  // A later operation on a counter replaces the hints of earlier ones, so there are few.
  const bool all = !merges || (adds && *type->datatype == CrdtType::kCounter);
  Result<std::vector<Hint>> hints =
      all ? co_await hints_.ReadAll(key->storage_key) : co_await hints_.ReadOne(key->storage_key, owner, digest);
  if (!hints) ReadFailed(*key, hints.error());
  co_return hints;
}

Async<Result<Bytes>> Replica::ReadStored(KeyPtr key) {
  Storage* storage = shard_->env.storage;
  auto found = storage->TryGet(ColumnFamily::kObjects, key->storage_key);
  if (!found) found = co_await storage->Get(ColumnFamily::kObjects, key->storage_key);
  if (*found) co_return std::move(**found).value_or(Bytes());
  ReadFailed(*key, found->error());
  co_return Fail(std::move(found->error()));
}

Async<Result<Replica::StoredWhole>> Replica::ReadWhole(KeyPtr key) {
  Result<Bytes> stored = co_await ReadStored(key);
  co_return co_await WithRecords(std::move(key), std::move(stored));
}

Async<Result<Replica::StoredWhole>> Replica::WithRecords(KeyPtr key, Result<Bytes> stored) {
  while (stored && redis::IsHead(*stored)) {
    Result<Bytes> whole = co_await ReadWithRecords(shard_->env.storage, key);
    if (whole) co_return StoredWhole{std::move(*whole), /*has_records=*/true};
    // Unless the key is locked, a writer may have made it one value.
    Result<Bytes> now = co_await ReadStored(key);
    if (now && *now == *stored) {
      ReadFailed(*key, whole.error());
      co_return Fail(std::move(whole.error()));
    }
    stored = std::move(now);
  }
  if (!stored) co_return Fail(std::move(stored.error()));
  co_return StoredWhole{std::move(*stored)};
}

// ---- Writes

Async<Result<Replica::Admission>> Replica::Admit(KeyPtr key, ReapGeneration reap_generation, Writes writes) {
  const Status raised = co_await generations_.Raise(key->partition, reap_generation);
  if (!raised) co_return Fail(raised.error());
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  auto writing =
      writes == Writes::kHint ? generations_.WritingHint(key->partition) : generations_.WritingObject(key->partition);
  if (Status admitted = generations_.Admit(key->partition, reap_generation); !admitted)
    co_return Fail(std::move(admitted.error()));
  co_return Admission{std::move(*guard), std::move(writing)};
}

Async<Result<bool>> Replica::Merge(KeyPtr key, Bytes object, ReapGeneration reap_generation, bool sync) {
  Result<Admission> admitted = co_await Admit(key, reap_generation, Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  co_return co_await MergeLocked(std::move(key), std::move(object), sync, std::move(admitted->guard));
}

Async<Result<bool>> Replica::MergeLocked(KeyPtr key, Bytes object, bool sync, KeyLocks::Guard guard) {
  if (IsCrdt(object)) co_return co_await MergeDataLocked(std::move(key), std::move(object), sync, std::move(guard));
  if (cuts_.Of(key->position, shard_->Now()) != nullptr) {
    Result<Object> incoming = DecodeObject(object);
    if (incoming) object = EncodeObject(WithoutCut(*key, std::move(*incoming)));
  }
  Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(std::move(header.error()));
  Observe(header->timestamp);
  std::optional<CachedState> known = Cached(key->position);
  Result<Bytes> on_disk;
  if (!known || RelationOf(known->header, *header) == Relation::kUnknown) on_disk = co_await ReadStored(key);
  // What supersedes a large hash or set needs none of its fields.
  if (on_disk && redis::IsHead(*on_disk)) {
    Result<ObjectHeader> of_head = DecodeValueHeader(*on_disk);
    if (of_head && RelationOf(*of_head, *header) == Relation::kNewer)
      known = CachedStateOf(std::move(*of_head), *on_disk);
  }
  bool had_value = known && known->header.has_value, had_records = known && known->has_records;
  bool write = true;
  switch (known ? RelationOf(known->header, *header) : Relation::kUnknown) {
    case Relation::kNewer: break;
    case Relation::kContained: write = false; break;
    case Relation::kUnknown: {
      const Result<StoredWhole> whole = co_await WithRecords(key, std::move(on_disk));
      if (!whole) co_return Fail(whole.error());
      const Bytes* const stored = &whole->object;
      Result<Bytes> joined = JoinStates(*stored, object);
      if (joined && *joined != object) header = DecodeValueHeader(*joined);
      if (!joined || !header) {
        const Error error = joined ? header.error() : joined.error();
        ReadFailed(*key, error);
        co_return Fail(error);
      }
      had_value = HasValue(*stored);
      had_records = whole->has_records;
      write = *joined != *stored;
      object = std::move(*joined);
      break;
    }
  }
  if (write) {
    const auto written = co_await WriteObject(key, std::move(*header), std::move(object), had_value, had_records);
    if (!written) co_return Fail(written.error());
  }
  guard.Release();
  co_return co_await SyncIfAsked(sync);
}

Async<Result<Replica::Patched>> Replica::MergePatch(KeyPtr key, Bytes patch, ReapGeneration reap_generation,
                                                    bool sync) {
  const Result<redis::Patch> decoded = redis::DecodePatch(patch);
  if (!decoded) co_return Fail(decoded.error());
  Result<ObjectHeader> header = DecodeValueHeader(decoded->head);
  if (!header) co_return Fail(std::move(header.error()));
  Result<Admission> admitted = co_await Admit(key, reap_generation, Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  // No patch applies to siblings, so their header is enough.
  const std::optional<CachedState> cached = cache_.Lookup(key->position);
  const bool siblings = cached && cached->large_siblings;
  Result<Bytes> stored;
  if (!siblings) stored = co_await ReadStored(key);
  if (!stored) co_return Fail(stored.error());
  const Result<ObjectHeader> known = siblings ? cached->header : DecodeValueHeader(*stored);
  if (!known || !Dominates(*known, *header)) {
    const bool has_base = redis::IsHead(*stored) && DigestOf(*stored) == decoded->before;
    const Result<Object> head = redis::DecodeHead(decoded->head);
    const bool has_cut_entries = !head || WithoutCut(*key, *head).vclock.size() != head->vclock.size();
    if (!has_base || has_cut_entries) co_return Patched{.needs_whole = true};
    const auto complete = co_await ReadFields(&shard_->env, key, *stored, /*names=*/{});
    if (!complete) co_return Fail(complete.error());
    if (!*complete) co_return Patched{.needs_whole = true};
    StoredParts parts = PartsOf(*key, *decoded);
    WriteOps ops = ObjectOps(*key, *parts.stored);
    std::move(parts.records.begin(), parts.records.end(), std::back_inserter(ops));
    const auto written = co_await Write(key, std::move(ops), ValueChange{true, true});
    if (!written) co_return Fail(written.error());
    cache_.Store(key->position, CachedStateOf(std::move(*header), *parts.stored), parts.stored);
  }
  admitted->guard.Release();
  const Result<bool> durable = co_await SyncIfAsked(sync);
  if (!durable) co_return Fail(durable.error());
  co_return Patched{.durable = *durable};
}

Async<Result<bool>> Replica::MergeDataLocked(KeyPtr key, Bytes incoming, bool sync, KeyLocks::Guard guard) {
  Result<Bytes> stored = co_await ReadStored(key);
  if (!stored) co_return Fail(std::move(stored.error()));
  const Result<CrdtPart> part = CrdtPartOf(incoming);
  if (!part) co_return Fail(part.error());
  Storage* storage = shard_->env.storage;
  std::optional<WriteOps> ops;
  ValueChange change;
  if (*part == CrdtPart::kOperation) {
    const Result<CrdtOperation> operation = DecodeOperation(incoming);
    if (!operation) co_return Fail(operation.error());
    // A repetition reads no elements: a slow owner would never get through the hints for a busy set.
    const Result<CrdtHead> head = DecodeHead(*stored);
    if (head && head->applied.Contains(operation->dots)) {
      guard.Release();
      co_return co_await SyncIfAsked(sync);
    }
    const auto before =
        co_await ReadStoredCrdt(storage, key, std::move(*stored), operation->type, ElementsToRead(*operation));
    if (!before) {
      ReadFailed(*key, before.error());
      co_return Fail(before.error());
    }
    CrdtState after = before->state;
    if (Apply(*operation, &after.head, &after.elements)) ops = ReplaceCrdt(*key, *before, after);
    change = {!before->state.head.absent(), !after.head.absent()};
  } else if (DigestOf(*stored) != DigestOf(incoming)) {
    const Result<CrdtState> state = DecodeState(incoming);
    if (!state) co_return Fail(state.error());
    const auto before = co_await ReadStoredCrdt(storage, key, std::move(*stored), state->head.type, std::nullopt);
    if (!before) {
      ReadFailed(*key, before.error());
      co_return Fail(before.error());
    }
    const CrdtState after = Join(before->state, *state);
    if (after.head != before->state.head) ops = ReplaceCrdt(*key, *before, after);
    change = {!before->state.head.absent(), !after.head.absent()};
  }
  if (ops) {
    cache_.Forget(key->position);
    const auto written = co_await Write(key, std::move(*ops), change);
    if (!written) co_return Fail(written.error());
  }
  guard.Release();
  co_return co_await SyncIfAsked(sync);
}

Async<Result<WriteSequence>> Replica::WriteObject(KeyPtr key, ObjectHeader header, Bytes object,
                                                  std::optional<bool> had_value, bool had_records) {
  StoredParts parts = PartsOf(*key, std::make_shared<const Bytes>(std::move(object)));
  WriteOps ops = ObjectOps(*key, *parts.stored);
  if (had_records || !parts.records.empty()) {
    const bool large_siblings = redis::HasLargeSiblings(*parts.stored);
    Result<WriteOps> records = co_await discarded_.Replace(key, std::move(parts.records), large_siblings);
    if (!records) co_return Fail(std::move(records.error()));
    std::move(records->begin(), records->end(), std::back_inserter(ops));
  }
  const auto written = co_await Write(key, std::move(ops), ValueChange{had_value, header.has_value});
  if (written) {
    cache_.Store(key->position, CachedStateOf(std::move(header), *parts.stored), parts.stored);
  }
  co_return written;
}

Async<Result<bool>> Replica::Replace(KeyPtr key, Bytes object, ReapGeneration reap_generation) {
  Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(std::move(header.error()));
  Result<Admission> admitted = co_await Admit(key, reap_generation, Writes::kObject);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  const Result<Bytes> stored = co_await ReadStored(key);
  if (!stored && stored.error().code != Errc::kCorrupt) co_return Fail(stored.error());
  bool damaged = !stored || (!stored->empty() && !DecodeValueHeader(*stored));
  if (!damaged && IsHeadOfRecords(*stored)) {
    const auto records = co_await ReadWithRecords(shard_->env.storage, key);
    damaged = !records && records.error().code == Errc::kCorrupt;
  }
  if (!damaged) {
    co_return co_await MergeLocked(std::move(key), std::move(object), /*sync=*/true, std::move(admitted->guard));
  }
  // Versions that were created here may be lost with it.
  actors_.Invalidate(key->partition);
  if (IsCrdt(object))
    co_return co_await ReplaceDataLocked(std::move(key), std::move(object), std::move(admitted->guard));
  Observe(header->timestamp);
  const auto written = co_await WriteObject(key, std::move(*header), std::move(object), /*had_value=*/std::nullopt,
                                            /*had_records=*/true);
  if (!written) co_return Fail(written.error());
  admitted->guard.Release();
  co_return co_await SyncIfAsked(/*sync=*/true);
}

Async<Result<bool>> Replica::ReplaceDataLocked(KeyPtr key, Bytes object, KeyLocks::Guard guard) {
  const Result<CrdtState> state = DecodeState(object);
  if (!state) co_return Fail(state.error());
  // In one batch with the new value, so that no read finds nothing.
  Result<WriteOps> ops = co_await RemoveRecords(shard_->env.storage, key->position);
  if (!ops) co_return Fail(ops.error());
  StoredCrdt nothing;
  nothing.state.head.type = state->head.type;
  for (WriteOp& op : ReplaceCrdt(*key, nothing, *state)) ops->push_back(std::move(op));
  cache_.Forget(key->position);
  const auto written = co_await Write(key, std::move(*ops), ValueChange{std::nullopt, !state->head.absent()});
  if (!written) co_return Fail(written.error());
  guard.Release();
  co_return co_await SyncIfAsked(/*sync=*/true);
}

Async<bool> Replica::RepairRecords(KeyPtr key, bool last_copy) {
  const Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return false;
  const Result<Bytes> stored = co_await ReadStored(key);
  if (!stored || !IsHeadOfRecords(*stored)) co_return false;
  Result<WriteOps> ops = co_await dynamo::RepairRecords(shard_->env.storage, key, *stored, last_copy);
  if (!ops) co_return false;
  const ValueChange change{HasValue(*stored), HasValue(ops->front().value)};
  cache_.Forget(key->position);
  const auto written = co_await Write(key, std::move(*ops), change);
  co_return written.has_value();
}

Async<Result<bool>> Replica::RemoveExactly(KeyPtr key, Hash128 digest, std::function<bool()> may) {
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  const Result<Bytes> stored = co_await ReadStored(key);
  if (!stored) co_return Fail(stored.error());
  if (DigestOf(*stored) != digest || !may()) co_return false;
  // From now on only other nodes store versions that were created here.
  actors_.Invalidate(key->partition);
  const Status removed = co_await RemoveLocked(key, *stored);
  if (!removed) co_return Fail(removed.error());
  co_return true;
}

Async<Status> Replica::RemoveLocked(KeyPtr key, Bytes stored) {
  cache_.Forget(key->position);
  Result<WriteOps> ops;
  if (redis::IsHead(stored)) {
    ops = co_await discarded_.Replace(key, /*records=*/{}, /*large_siblings=*/false);
  } else if (IsHeadOfRecords(stored)) {
    ops = co_await RemoveRecords(shard_->env.storage, key->position);
  }
  if (!ops) co_return Fail(ops.error());
  AddRemoval(*key, stored, &*ops);
  const ValueChange change{HasValue(stored), false};
  // Many large values that have expired may wait for one write.
  Bytes().swap(stored);
  const auto written = co_await Write(key, std::move(*ops), change);
  co_return written ? Status{} : Fail(written.error());
}

void Replica::SetClockBack(WallMicros now) {
  if (!hybrid_clock_.IsFarAheadOf(now) || !shard_->IsClockCompared() || !shard_->CheckClock()) return;
  const uint64_t before = hybrid_clock_.last();
  hybrid_clock_.SetBack(now);
  shard_->env.log.Warn("clock_set_back shard={} seconds={}", shard_->env.link->self(), (before - now) / 1'000'000);
}

Result<uint64_t> Replica::Timestamp(WallMicros now, uint64_t at_least) {
  if (at_least >= kCounterMax) return Fail(Errc::kUnavailable, "the stored timestamp of the key is invalid");
  if (Status right = shard_->CheckClock(); !right) return Fail(std::move(right.error()));
  SetClockBack(now);
  return hybrid_clock_.Next(now, at_least);
}

uint64_t Replica::OperationFloor(PartitionId partition) const {
  return std::max(LatestTime(), actors_.OperationFloorOf(partition));
}

uint64_t Replica::LatestTime() const { return std::max<uint64_t>(hybrid_clock_.last(), shard_->TrueTime()); }

bool Replica::Observe(uint64_t timestamp) {
  const WallMicros now = shard_->env.clock->WallNow();
  SetClockBack(now);
  return hybrid_clock_.Observe(timestamp, now);
}

Async<Status> Replica::ObserveClock(uint64_t timestamp) {
  if (!Observe(timestamp)) co_return Fail(Errc::kInvalidArgument, "the time is far ahead of this node's clock");
  const std::optional<uint64_t> mark = hybrid_clock_.MarkToWrite();
  if (!mark) co_return Status{};
  WriteOps ops;
  ops.push_back(ClockMarkOp(shard_->env.link->self(), *mark));
  const Status synced = co_await WriteAndSync(shard_->env.storage, std::move(ops));
  if (synced) hybrid_clock_.OnMarkWritten(*mark);
  co_return synced;
}

std::optional<CachedState> Replica::Cached(const Hash128& position) const {
  std::optional<CachedState> known = cache_.Lookup(position);
  (known ? shard_->metrics->cache_hits : shard_->metrics->cache_misses).Add();
  return known;
}

Async<Result<bool>> Replica::SyncIfAsked(bool sync) {
  if (!sync) co_return false;
  // The state may come from another write that is not synced yet: sync all.
  const Status synced = co_await Sync(last_sequence_);
  if (!synced) co_return Fail(synced.error());
  co_return true;
}

Async<Result<bool>> Replica::KeepHint(KeyPtr key, NodeId owner, Bytes object, ReapGeneration reap_generation,
                                      bool sync) {
  const Result<ObjectHeader> header = DecodeValueHeader(object);
  if (!header) co_return Fail(header.error());
  Observe(header->timestamp);
  Result<Admission> admitted = co_await Admit(key, reap_generation, Writes::kHint);
  if (!admitted) co_return Fail(std::move(admitted.error()));
  const Result<std::vector<Hint>> existing = co_await HintsToChange(key, owner, DigestOf(object), /*adds=*/true);
  if (!existing) co_return Fail(existing.error());
  Result<HintChange> change = hints_.Add(*key, owner, object, *existing);
  if (!change) co_return Fail(std::move(change.error()));
  if (!change->ops.empty()) {
    const auto written = co_await Write(key, std::move(change->ops), /*change=*/std::nullopt);
    if (!written) co_return Fail(written.error());
    HintsApplied(*key, *change);
  }
  admitted->guard.Release();
  co_return co_await SyncIfAsked(sync);
}

Async<Status> Replica::KeepReference(KeyPtr key, NodeId owner) {
  // All writes of one message fail together, and may be more than can wait for a key.
  if (!references_waiting_.emplace(key->position, owner).second) co_return Status{};
  const Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  references_waiting_.erase({key->position, owner});
  if (!guard) co_return Fail(guard.error());
  const ReapGenerations::Writing writing = generations_.WritingHint(key->partition);
  Result<HintChange> change = hints_.AddReference(*key, owner);
  if (!change) co_return Fail(std::move(change.error()));
  if (change->ops.empty()) co_return Status{};
  const auto written = co_await Write(key, std::move(change->ops), /*change=*/std::nullopt);
  if (!written) co_return Fail(written.error());
  HintsApplied(*key, *change);
  co_return Status{};
}

Async<Result<bool>> Replica::DropReference(KeyPtr key, NodeId owner, uint64_t renewal) {
  const Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(guard.error());
  if (hints_.RenewalOf(key->position, owner) != renewal) co_return false;
  const Result<std::vector<Hint>> existing = co_await hints_.ReadOne(key->storage_key, owner, Hash128{});
  if (!existing) co_return Fail(existing.error());
  HintChange change = hints_.Remove(owner, Hash128{}, *existing);
  if (change.ops.empty()) co_return true;
  const auto written = co_await Write(key, std::move(change.ops), /*change=*/std::nullopt);
  if (!written) co_return Fail(written.error());
  HintsApplied(*key, change);
  co_return true;
}

Async<Status> Replica::DropHint(KeyPtr key, NodeId owner, Hash128 digest) {
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  const Result<std::vector<Hint>> existing = co_await HintsToChange(key, owner, digest, /*adds=*/false);
  if (!existing) co_return Fail(existing.error());
  HintChange change = hints_.Remove(owner, digest, *existing);
  if (change.ops.empty()) co_return Status{};
  if (!KeepsActorAfterDelivery(shard_->IsOwner(shard_->self, *key))) actors_.Invalidate(key->partition);
  const auto written = co_await Write(key, std::move(change.ops), /*change=*/std::nullopt);
  if (!written) co_return Fail(written.error());
  HintsApplied(*key, change);
  co_return Status{};
}

// ---- Reaping

Async<Result<bool>> Replica::Reap(KeyPtr key, Hash128 digest) {
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  Result<Bytes> stored = co_await ReadStored(key);
  if (!stored) co_return Fail(stored.error());
  if (stored->empty() || DigestOf(*stored) != digest) co_return false;
  const Result<bool> whole = BeginReap(*key, *stored);
  if (!whole) co_return Fail(whole.error());
  if (*whole) {
    const Status removed = co_await RemoveLocked(key, *std::move(stored));
    if (!removed) co_return Fail(removed.error());
    shard_->metrics->tombstones_reaped.Add();
    co_return true;
  }
  if (IsCrdt(*stored)) co_return false;
  const Result<Object> object = redis::DecodeStored(*stored);
  if (!object) co_return Fail(object.error());
  const Status cut = co_await CutLocked(key, DeadEntriesOf(*object));
  if (!cut) co_return Fail(cut.error());
  co_return true;
}

Result<bool> Replica::BeginReap(const PlacedKey& key, const Bytes& stored) {
  if (IsCrdt(stored)) {
    const Result<CrdtHead> head = DecodeHead(stored);
    if (!head) return Fail(head.error());
    if (!head->absent()) return false;
    actors_.OnOperationsReaped(key.partition, head->applied);
    return true;
  }
  const Result<Object> object = redis::DecodeStored(stored);
  if (!object) return Fail(object.error());
  // The round has moved the hybrid clock past the expiry, so that an owner whose clock is behind removes the key, too.
  if (!AsShown(*shard_, key.key, *object).deleted() && !HasExpired(key, stored, LatestTime())) return false;
  actors_.OnReaped(key.partition, object->vclock);
  return true;
}

Async<Status> Replica::PruneVector(KeyPtr key, VersionVector entries) {
  Result<KeyLocks::Guard> guard = co_await locks_.Acquire(key->position);
  if (!guard) co_return Fail(std::move(guard.error()));
  co_return co_await CutLocked(key, std::move(entries));
}

Async<Status> Replica::CutLocked(KeyPtr key, VersionVector entries) {
  const Result<StoredWhole> stored = co_await ReadWhole(key);
  if (!stored) co_return Fail(stored.error());
  if (stored->object.empty() || IsCrdt(stored->object)) co_return Status{};
  Result<Object> object = DecodeObject(stored->object);
  if (!object) co_return Fail(std::move(object.error()));
  actors_.OnReaped(key->partition, entries);
  cuts_.Add(key->position, entries, shard_->Now());
  const size_t before = object->vclock.size();
  const Object remains = dynamo::PruneVector(std::move(*object), entries);
  if (remains.vclock.size() == before) co_return Status{};
  const ObjectHeader header = HeaderOf(remains);
  const auto written =
      co_await WriteObject(key, header, EncodeObject(remains), /*had_value=*/header.has_value, stored->has_records);
  if (!written) co_return Fail(written.error());
  shard_->metrics->vclocks_cut.Add();
  co_return Status{};
}

Object Replica::WithoutCut(const PlacedKey& key, Object object) const {
  const VersionVector* cut = cuts_.Of(key.position, shard_->Now());
  if (cut == nullptr) return object;
  return dynamo::PruneVector(std::move(object), *cut);
}

// ---- The coordinator's critical section

Async<Result<StoredCrdt>> Replica::ReadDataLocked(KeyPtr key, CrdtType type, std::optional<std::vector<Bytes>> only) {
  Result<Bytes> stored = co_await ReadStored(key);
  if (!stored) co_return Fail(std::move(stored.error()));
  auto data = co_await ReadStoredCrdt(shard_->env.storage, key, std::move(*stored), type, std::move(only));
  if (!data) ReadFailed(*key, data.error());
  co_return data;
}

Async<Result<Replica::LockedState>> Replica::ReadLocked(KeyPtr key, std::optional<redis::FieldsNeeded> only,
                                                        std::optional<WallMicros> now) {
  LockedState state;
  const std::optional<ObjectCache::Found> cached = cache_.Read(key->position);
  Result<Bytes> stored = cached && cached->object != nullptr ? *cached->object : co_await ReadStored(key);
  if (!stored) co_return Fail(std::move(stored.error()));
  state.replica_has_value = HasValue(*stored);
  state.has_records = redis::IsHead(*stored);
  if (state.has_records && now && HasExpired(*key, *stored, *now)) only.emplace();
  if (state.has_records && only && !ReadsHints(*key)) {
    auto fields = co_await ReadNeeded(key, *stored, &*only, shard_->Now() + shard_->config->request_timeout_max);
    if (!fields) {
      if (!IsOfLoad(fields.error())) ReadFailed(*key, fields.error());
      co_return Fail(std::move(fields.error()));
    }
    state.fields = std::move(*fields);
  }
  if (state.has_records && !state.fields) {
    Result<StoredWhole> whole = co_await ReadWhole(key);
    if (!whole) co_return Fail(std::move(whole.error()));
    *stored = std::move(whole->object);
  }
  state.joined = std::move(*stored);
  Result<std::vector<Hint>> hints = co_await ReadHints(key);
  if (!hints) co_return Fail(std::move(hints.error()));
  for (const Hint& hint : *hints) {
    Result<Bytes> joined = JoinStates(std::move(state.joined), hint.object);
    if (!joined) {
      ReadFailed(*key, joined.error());
      co_return Fail(std::move(joined.error()));
    }
    state.joined = std::move(*joined);
  }
  co_return state;
}

std::optional<CachedState> Replica::Known(const PlacedKey& key) const {
  return hints_.Has(key.position) ? std::nullopt : Cached(key.position);
}

Async<Result<HintChange>> Replica::HintFor(KeyPtr key, NodeId owner, const NewState* state, bool as_replica) {
  const bool refers = as_replica && state->replica.has_records;
  const Hash128 digest = refers ? Hash128{} : DigestOf(*state->message);
  const auto existing = co_await HintsToChange(key, owner, digest, /*adds=*/true);
  if (!existing) co_return Fail(existing.error());
  if (!refers) co_return hints_.Add(*key, owner, *state->message, *existing);
  Result<HintChange> change = hints_.AddReference(*key, owner);
  if (!change) co_return change;
  // While there are hints from when it was small, no field is read alone.
  for (const Hint& hint : *existing) {
    const Result<ObjectHeader> header = DecodeValueHeader(hint.object);
    if (hint.owner != owner || !header || !Dominates(state->replica.header, *header)) continue;
    HintChange removal = hints_.Remove(owner, hint.digest, *existing);
    std::ranges::move(removal.ops, std::back_inserter(change->ops));
    std::ranges::move(removal.deltas, std::back_inserter(change->deltas));
  }
  co_return change;
}

Async<Result<WriteSequence>> Replica::WriteLocked(KeyPtr key, LocalWrite write, NewState state) {
  // The object was read before: a reap generation that is adopted until the write is visible is not clean.
  std::optional<ReapGenerations::Writing> writing;
  if (!write.hints_for.empty()) writing.emplace(generations_.WritingHint(key->partition));
  WriteOps ops;
  std::vector<HintChange> changes;
  if (write.replica) ops = std::move(state.replica_ops);
  if (write.replica && state.records) {
    Result<WriteOps> records =
        co_await discarded_.Replace(key, *std::move(state.records), state.replica.large_siblings);
    if (!records) {
      actors_.Invalidate(key->partition);
      co_return Fail(std::move(records.error()));
    }
    std::move(records->begin(), records->end(), std::back_inserter(ops));
  }
  for (const NodeId owner : write.hints_for) {
    Result<HintChange> change = co_await HintFor(key, owner, &state, write.replica);
    // An owner's hints for others are optional; a fallback's hint is its only copy.
    if (!change && write.replica) continue;
    if (!change) {
      actors_.Invalidate(key->partition);
      co_return Fail(std::move(change.error()));
    }
    std::move(change->ops.begin(), change->ops.end(), std::back_inserter(ops));
    changes.push_back(std::move(*change));
  }
  const std::optional<uint64_t> mark = hybrid_clock_.MarkToWrite();
  const bool stamped = mark && state.replica.header.timestamp != 0;
  if (stamped) ops.push_back(ClockMarkOp(shard_->env.link->self(), *mark));
  std::optional<ValueChange> value;
  if (write.replica) value = {state.replaces_value, state.replica.header.has_value};
  const auto written = co_await Write(key, std::move(ops), value);
  if (!written) {
    actors_.Invalidate(key->partition);
    co_return Fail(written.error());
  }
  if (stamped) hybrid_clock_.OnMarkWritten(*mark);
  if (write.replica) cache_.Store(key->position, state.replica, state.stored);
  for (const HintChange& change : changes) HintsApplied(*key, change);
  co_return *written;
}

WriteOps Replica::ObjectOps(const PlacedKey& key, Bytes object) const {
  WriteOps ops;
  if (auto note = ExpiryNote(names_.prefix(), key, object, shard_->env.clock->WallNow()))
    ops.push_back(std::move(*note));
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, key.storage_key, std::move(object)});
  return ops;
}

void Replica::AddRemoval(const PlacedKey& key, std::string_view stored, WriteOps* ops) const {
  ops->push_back({WriteOp::Kind::kDelete, ColumnFamily::kObjects, key.storage_key, {}});
  // If the key lived long, its note is another one, and goes when it is due.
  if (const auto note = ExpiryNote(names_.prefix(), key, stored, shard_->env.clock->WallNow())) {
    ops->push_back({WriteOp::Kind::kDelete, note->family, note->key, {}});
  }
}

Async<Result<WriteSequence>> Replica::Write(KeyPtr key, WriteOps ops, std::optional<ValueChange> change) {
  if (change) names_.OnWrite(*key, *change, &ops);
  places_.OnWrite(*key, ops);
  // A write that a nearly full disk accepts does not show that there is space again.
  const bool needs_space = !read_only_ || SpaceNeedOf(ops) == SpaceNeed::kMore;
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(ops));
  if (change && object_written_) object_written_(*key);
  if (change && !written) names_.OnWriteFailed(key->partition);
  if (!written) cache_.Forget(key->position);
  co_return OnWritten(std::move(written), needs_space);
}

Async<Status> Replica::CheckSpace() {
  if (!read_only()) co_return Status{};
  // A name needs space. This one is in no directory, and is never visible.
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kNames, "space", {}});
  ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kNames, "space", {}});
  Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(ops));
  written = OnWritten(std::move(written), /*needs_space=*/true);
  co_return written ? Status{} : Fail(written.error());
}

Result<WriteSequence> Replica::OnWritten(Result<WriteSequence> written, bool needs_space) {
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

void Replica::Remember(const PlacedKey& key, const Bytes& object) {
  if (IsCrdt(object)) return;
  Result<ObjectHeader> header = object.empty() ? ObjectHeader{} : DecodeValueHeader(object);
  if (!header) return;
  cache_.Store(key.position, CachedStateOf(std::move(*header), object),
               object.empty() ? nullptr : std::make_shared<const Bytes>(object));
}

void Replica::HintsApplied(const PlacedKey& key, const HintChange& change) {
  hints_.Applied(key, change);
  if (hints_changed_) hints_changed_(hints_.AnyMisplaced(key, change));
}

void Replica::ReadFailed(const PlacedKey& key, const Error& error) {
  actors_.Invalidate(key.partition);
  cache_.Forget(key.position);
  if (error.code == Errc::kCorrupt) {
    shard_->metrics->corrupt.Add();
    if (corrupt_) corrupt_(key);
  }
  read_failures_.Failed(shard_->env.log, shard_->Now(),
                        fmt::format("key={} partition={} error={} message={}", ToString(key.key), key.partition,
                                    ErrcName(error.code), error.message));
}

void Replica::LogHintNotKept(const PlacedKey& key, NodeId owner, const Error& error) {
  hint_failures_.Failed(
      shard_->env.log, shard_->Now(),
      fmt::format("owner={} key={} error={}", ToString(owner), ToString(key.key), ErrcName(error.code)));
}

}  // namespace dynamo

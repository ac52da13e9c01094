#include "node/service/values/object/object_mutations.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/largest_value.h"
#include "node/core/redis/restored_key.h"
#include "node/core/replication/local_state.h"
#include "node/service/quorum/first_owner.h"
#include "node/service/quorum/quorum_errors.h"

namespace dynamo {
namespace {

size_t BytesOfValues(const Object& object) {
  size_t bytes = 0;
  for (const Sibling& sibling : object.siblings) bytes += sibling.content.value.size();
  return bytes;
}

// An object may exceed a limit already, because the limit was lowered or concurrent writes were joined. Only growth is
// rejected, so that clients can resolve the siblings.
Status CheckLimits(const ServiceConfig& config, const ObjectKey& key, const Object& before, const Object& after,
                   size_t bytes) {
  const size_t siblings = after.siblings.size();
  if (siblings <= 1) return {};
  const bool has_more_siblings = siblings > before.siblings.size();
  if (has_more_siblings && siblings > config.siblings_max) {
    return Fail(Errc::kTooManySiblings,
                fmt::format("{{too_many_siblings,{}}} read {} and write with its context to resolve them",
                            before.siblings.size(), ToString(key)));
  }
  if (bytes > config.object_bytes_max && (has_more_siblings || bytes > EncodeObject(before).size())) {
    return Fail(Errc::kTooLarge,
                fmt::format("{} would be {} bytes with its siblings; the limit is {}{}", ToString(key), bytes,
                            config.object_bytes_max, BudgetAdvice(bytes, config.object_bytes_of_setting)));
  }
  return {};
}

class RestoredObjectMutation final : public Mutation {
 public:
  RestoredObjectMutation(LocalShard* shard, KeyPtr key, ActorId actor, Object restored)
      : Mutation(shard, std::move(key), {.by_client = false}), actor_(actor), restored_(std::move(restored)) {}

  Async<Status> Read(TimePoint /*deadline*/) override {
    Result<ObjectBefore> read = co_await ReadObjectLocked(shard_, key_, co_await shard_->store.GetCached(key_));
    if (!read) co_return Fail(OnUnreadable(shard_, *key_, read.error()));
    before_ = *std::move(read);
    co_return Status{};
  }

  // What was written since the restore has looked stays beside the restored values, or wins.
  Result<NewVersion> Apply() override {
    ObjectBefore before = std::exchange(before_, {});
    if (Status grown = GrowRoom(BytesOfValues(restored_) + BytesOfValues(before.object)); !grown)
      return Fail(std::move(grown.error()));
    const Object after =
        shard_->pruner.WithoutPrunedVclockEntries(*key_, Join(std::move(restored_), std::move(before.object)));
    return VersionOf(*shard_, *key_, actor_, before, after);
  }

 private:
  ActorId actor_;
  Object restored_;
  ObjectBefore before_;
};

}  // namespace

Status CheckValueSize(const ServiceConfig& config, size_t bytes) {
  if (bytes <= config.object_bytes_max) return {};
  return Fail(Errc::kTooLarge,
              "the value is larger than object_bytes_max allows" + BudgetAdvice(bytes, config.object_bytes_of_setting));
}

ObjectBefore BeforeOfHeader(const ObjectSummary& header) {
  return {{header.header.vclock, header.header.timestamp, {}}, header.header.has_value, header.has_records};
}

Async<Result<ObjectBefore>> ReadObjectLocked(LocalShard* shard, KeyPtr key, Result<Bytes> stored) {
  if (!stored) co_return Fail(std::move(stored.error()));
  ObjectBefore before{{}, HasValue(*stored), IsHeadOfHashOrSet(*stored)};
  const Result<Bytes> joined = co_await shard->replica.ReadLocked(std::move(key), *std::move(stored));
  Result<Object> object = !joined ? Fail(joined.error()) : joined->empty() ? Object() : DecodeObjectOrHead(*joined);
  if (!object) co_return Fail(std::move(object.error()));
  before.object = *std::move(object);
  co_return before;
}

Error OnUnreadable(LocalShard* shard, const PlacedKey& key, const Error& why) {
  if (IsOutOfMemory(why)) return why;
  shard->actors.RetireActorOf(key.partition);
  return OwnStateUnreadable(why);
}

void SetHeadAndRecords(const LocalShard& shard, const PlacedKey& key, HeadAndRecords parts, ObjectHeader header,
                       NewState* state) {
  state->ops = shard.store.ObjectOps(key, *parts.stored);
  state->summary = SummaryOfObject(std::move(header), *parts.stored);
  state->stored = std::move(parts.stored);
  state->records = std::move(parts.records);
}

NewVersion VersionOf(const LocalShard& shard, const PlacedKey& key, ActorId actor, const ObjectBefore& before,
                     const Object& after) {
  NewVersion version;
  version.by_timestamp = after.vclock.empty();
  version.dot = {actor, version.by_timestamp ? after.timestamp : after.vclock.Get(actor)};
  version.state.message = std::make_shared<const Bytes>(EncodeObject(after));
  version.state.replaces_value = before.has_value;
  SetHeadAndRecords(shard, key, SplitForStorage(key, version.state.message), HeaderOf(after), &version.state);
  if (!before.has_records && version.state.records->empty()) version.state.records.reset();
  return version;
}

// Redis commands and listings look for a Redis key at its owners.
ObjectMutation::ObjectMutation(LocalShard* shard, const KeyPtr& key, ConflictRule conflicts, CausalContext seen,
                               bool conditional)
    : Mutation(shard, key,
               {.by_clock = conflicts.by_clock() || redis::IsRedisKey(key->key),
                .needs_owner = conditional || redis::IsRedisKey(key->key),
                .at_first_owner = conditional}),
      context(std::move(seen)),
      conflicts_(conflicts) {}

bool ObjectMutation::ReplacesAll(const ObjectHeader& known) const {
  // A put of a Redis key reads what it replaces: its stamp must be later, and it notes the sums that it has seen.
  if (redis::IsRedisKey(key_->key)) return false;
  if (conflicts_.overwrites_by_timestamp()) return SupersedesAll(known, ConflictPolicy::kLastWriterWins, context);
  // If only the latest sibling is shown, the write needs the times of all values.
  const bool may_show_latest = conflicts_.by_clock() && !conflicts_.siblings_on_conflict;
  return !may_show_latest && SupersedesAll(known, ConflictPolicy::kSiblings, context);
}

Async<Status> ObjectMutation::Read(TimePoint /*deadline*/) {
  const std::optional<ObjectSummary> known = shard_->replica.CachedHeader(*key_);
  if (known && ReplacesAll(known->header)) {
    before_ = BeforeOfHeader(*known);
    co_return Status{};
  }
  Result<ObjectBefore> read = co_await ReadObjectLocked(shard_, key_, co_await shard_->store.GetCached(key_));
  if (!read) co_return Fail(OnUnreadable(shard_, *key_, read.error()));
  before_ = *std::move(read);
  co_return Status{};
}

Status ObjectMutation::CheckStillCurrent() const {
  if (!checked) return {};
  if (Status running = CheckNotPausedSince(*shard_, checked->read_at); !running) return running;
  if (checked->holds_for_any_value && before_.has_value) return {};
  const Object& here = before_.object;
  if (checked->found.timestamp >= here.timestamp && checked->found.vclock.Dominates(here.vclock)) return {};
  return Fail(Errc::kUnavailable, "the key was written after its condition was checked");
}

Result<NewVersion> ObjectMutation::Apply() {
  const ObjectBefore state = std::exchange(before_, {});
  const Object& before = state.object;
  const PlacedKey& key = *key_;
  const size_t kept_bytes = conflicts_.allow_mult ? BytesOfValues(before) : 0;
  if (Status grown = GrowRoom(content.value.size() + kept_bytes); !grown) return Fail(std::move(grown.error()));
  const ActorId actor = shard_->actors.ActorOf(key.partition);
  // Clients get the context of a deleted key only if they ask for it. Without it each new value would keep the
  // tombstone as a sibling for good, and the tombstone would hide nothing: the values that it removed stay removed.
  if (!tombstone && context.empty() && before.deleted()) context = ContextOf(before);
  if (!tombstone && redis::IsRedisKey(key.key)) {
    if (Status stamped = StampPutOfRedisKey(actor, before); !stamped) return Fail(std::move(stamped.error()));
  }
  Write write{actor, tombstone, std::move(content),
              conflicts_.by_clock() ? shard_->CorrectedWallTime() : shard_->env.clock->WallNow(), 0};
  if (conflicts_.by_clock()) {
    Result<uint64_t> timestamp = shard_->hybrid_clock.Next(write.now_us, LatestTimestamp(before, context));
    if (!timestamp) return Fail(std::move(timestamp.error()));
    write.timestamp = *timestamp;
  }
  write.highest_reaped_counter = shard_->actors.HighestReapedCounterOf(key.partition);
  write.tombstone_has_content = redis::IsRedisKey(key.key);
  after = shard_->pruner.WithoutPrunedVclockEntries(key, ApplyWrite(before, context, std::move(write), conflicts_));
  NewVersion version = VersionOf(*shard_, key, actor, state, after);
  if (Status within = CheckLimits(*shard_->config, key.key, before, after, version.state.message->size()); !within)
    return Fail(std::move(within.error()));
  return version;
}

// A put that gets a new stamp replaces all of `before`, also what its context has not seen.
Status ObjectMutation::StampPutOfRedisKey(ActorId actor, const Object& before) {
  const Result<uint64_t> now = shard_->hybrid_clock.Next(shard_->CorrectedWallTime(), /*at_least=*/0);
  if (!now) return Fail(now.error());
  redis::RestoreNameOfMetadata(&content);
  if (std::ranges::none_of(content.user_metadata, redis::IsMetadataEntry)) {
    // It replaces all, as SET does: a stamp from the wall clock would lose against stamps that are ahead of that clock.
    if (redis::HasSums(before)) redis::StampCopy(before, {*now, actor}, &content);
  } else {
    const auto in_flight = static_cast<WallMicros>(shard_->config->request_timeout.count());
    const std::optional<WallMicros> time =
        redis::IsStringWrittenBack(content) ? *now : redis::TimeOfCopy(before, context.vclock, *now, in_flight);
    if (!time) return {};
    redis::StampCopy(before, {*time, actor}, &content);
  }
  context.vclock.Join(before.vclock);
  return {};
}

Result<RestoreDecision> DecideObjectRestore(LocalShard* shard, const KeyPtr& key, const Bytes& there, Bytes backed_up,
                                            const ConflictRule& conflicts, const RestoreTerms& terms) {
  Result<Object> wanted = DecodeObject(std::exchange(backed_up, {}));
  if (!wanted) return Fail(wanted.error());
  Result<Object> existing = there.empty() ? Object() : DecodeObject(there);
  if (!existing) return Fail(Errc::kUnavailable, existing.error().message);
  RestoredObject restored =
      redis::IsRedisKey(key->key) && conflicts == ConflictRule()
          ? redis::RestoreKey(*std::move(existing), *std::move(wanted), terms, shard->CorrectedWallTime())
          : RestoreObject(*std::move(existing), *std::move(wanted), conflicts, terms);
  Bytes first_write = there.empty() ? EncodeObject(restored.object) : Bytes();
  return RestoreDecision{restored.outcome,
                         std::make_shared<RestoredObjectMutation>(shard, key, terms.actor, std::move(restored.object)),
                         std::move(first_write)};
}

}  // namespace dynamo

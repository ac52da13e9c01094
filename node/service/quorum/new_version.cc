#include "node/service/quorum/new_version.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/large_key.h"
#include "node/core/redis/restored_key.h"
#include "node/core/replication/local_state.h"
#include "node/core/values/encoded_value.h"

namespace dynamo {
namespace {

// An object may exceed a limit already, because the limit was lowered or concurrent writes were joined. Only growth is
// rejected, so that clients can resolve the siblings.
Status CheckLimits(const ServiceConfig& config, const ObjectKey& key, const NewVersion& version, const Object& before) {
  const size_t siblings = std::get<Object>(version.state).siblings.size();
  if (siblings <= 1 || siblings <= before.siblings.size()) return {};
  if (siblings > config.siblings_max) {
    return Fail(Errc::kTooManySiblings,
                fmt::format("{{too_many_siblings,{}}} read {} and write with its context to resolve them",
                            before.siblings.size(), ToString(key)));
  }
  if (version.message->size() > config.object_bytes_max) {
    return Fail(Errc::kTooLarge, fmt::format("{} would be {} bytes with its siblings; the limit is {}", ToString(key),
                                             version.message->size(), config.object_bytes_max));
  }
  return {};
}

// The elements that a change names; nullopt: all are needed.
std::optional<std::vector<Bytes>> ElementsToRead(const WriteTask& plan) {
  if (const auto* restored = std::get_if<CrdtOperation>(&plan.value)) return dynamo::ElementsToRead(*restored);
  const auto& [change, seen, whole] = std::get<DatatypeWrite>(plan.value);
  if (whole || change.clear) return std::nullopt;
  std::vector<Bytes> elements = change.add;
  elements.insert(elements.end(), change.remove.begin(), change.remove.end());
  std::ranges::sort(elements);
  elements.erase(std::unique(elements.begin(), elements.end()), elements.end());
  return elements;
}

Async<Result<StateBefore>> ReadDatatypeBefore(DataPath parts, const WriteTask* plan) {
  const auto* restored = std::get_if<CrdtOperation>(&plan->value);
  const CrdtType type = restored != nullptr ? restored->type : std::get<DatatypeWrite>(plan->value).change.type;
  auto data = co_await parts.replica->ReadDataLocked(plan->key, type, ElementsToRead(*plan));
  if (!data) {
    co_return Fail(Errc::kUnavailable, "this node cannot read its own state of the key: " + data.error().message);
  }
  const bool has_value = !data->state.head.absent();
  co_return StateBefore{std::move(*data), has_value};
}

Result<CrdtOperation> OperationOf(DataPath parts, const WriteTask& plan, const CrdtState& before) {
  if (const auto* restored = std::get_if<CrdtOperation>(&plan.value)) return *restored;
  const auto& [change, seen, whole] = std::get<DatatypeWrite>(plan.value);
  const PartitionId partition = plan.key->partition;
  CrdtLimits limits;
  limits.bytes_max = parts.shard->config->object_bytes_max;
  return CreateOperation(before.head, before.elements, change, seen, parts.replica->actors().For(partition),
                         parts.replica->OperationFloor(partition), limits);
}

Result<std::shared_ptr<NewVersion>> CreateDatatypeVersion(DataPath parts, const WriteTask& plan,
                                                          const StoredCrdt& before) {
  const Result<CrdtOperation> operation = OperationOf(parts, plan, before.state);
  if (!operation) return Fail(operation.error());
  CrdtState after = before.state;
  Apply(*operation, &after.head, &after.elements);
  auto version = std::make_shared<NewVersion>();
  version->dot = {operation->dots.actor, operation->dots.last};
  version->message = std::make_shared<const Bytes>(EncodeOperation(*operation));
  version->replica_ops = ReplaceCrdt(*plan.key, before, after);
  version->replica.header.merges = true;
  version->replica.header.has_value = !after.head.absent();
  version->state = std::move(after);
  return version;
}

// Makes the replica contain what `version->message` has.
void StoreParts(const Replica& replica, const PlacedKey& key, StoredParts parts, ObjectHeader header,
                NewVersion* version) {
  version->replica_ops = replica.ObjectOps(key, *parts.stored);
  version->replica = CachedStateOf(std::move(header), *parts.stored);
  version->stored = std::move(parts.stored);
  version->records = std::move(parts.records);
}

std::shared_ptr<NewVersion> VersionOf(DataPath parts, const PlacedKey& key, ActorId actor, bool had_records,
                                      Object after) {
  auto version = std::make_shared<NewVersion>();
  version->by_timestamp = after.vclock.empty();
  version->dot = {actor, version->by_timestamp ? after.timestamp : after.vclock.Get(actor)};
  version->message = std::make_shared<const Bytes>(EncodeObject(after));
  StoreParts(*parts.replica, key, PartsOf(key, version->message), HeaderOf(after), version.get());
  if (!had_records && version->records->empty()) version->records.reset();
  version->state = std::move(after);
  return version;
}

// `after`: the head.
std::shared_ptr<NewVersion> PatchedVersionOf(DataPath parts, const PlacedKey& key, ActorId actor, const Object& before,
                                             std::vector<redis::RecordChange> changes, Object after) {
  auto version = std::make_shared<NewVersion>();
  version->dot = {actor, after.vclock.Get(actor)};
  const redis::Patch patch{DigestOf(redis::EncodeHead(before)), redis::EncodeHead(after), std::move(changes)};
  version->message = std::make_shared<const Bytes>(redis::EncodePatch(patch));
  StoreParts(*parts.replica, key, PartsOf(key, patch), HeaderOf(after), version.get());
  std::ranges::move(*version->records, std::back_inserter(version->replica_ops));
  version->records.reset();
  version->state = std::move(after);
  return version;
}

// A reply such as "the member is there" acknowledges the state, which an earlier write may have left on too few nodes.
// So that state is sent again, without a new dot.
Result<std::shared_ptr<NewVersion>> VersionOfUnchanged(DataPath parts, const PlacedKey& key, CommandsRun* run,
                                                       const StateBefore& state) {
  const Object& before = std::get<Object>(state.state);
  const std::optional<CachedState> known = parts.replica->Known(key);
  run->unchanged = before.siblings.empty() || run->commands.empty() || (known && known->digest == run->on_w_nodes);
  if (run->unchanged) return Fail(Errc::kConflict, "the commands have changed nothing");
  const ActorId writer = before.siblings.front().dot.actor;
  return state.fields ? PatchedVersionOf(parts, key, writer, before, {}, before)
                      : VersionOf(parts, key, writer, state.has_records, before);
}

Status GrowRoom(CommandsRun* run, size_t bytes) {
  if (run->room.Grow(bytes)) return {};
  run->room_needed = bytes;
  return Fail(Errc::kOverloaded, "overload: no room for the value");
}

size_t BytesOfFieldsRead(const StateBefore& state) {
  if (!state.fields) return 0;
  size_t bytes = 0;
  for (const auto& [name, field] : state.fields->fields) bytes += name.size() + field.value.size();
  return bytes;
}

// A write that only merges siblings or removes what has expired keeps the time of the key's last change. Otherwise a
// restore that has begun since would take it for the write of a client.
WallMicros TimeOfLastChange(const Object& before, WallMicros now) {
  WallMicros latest = 0;
  for (const Sibling& sibling : before.siblings) {
    const uint64_t expiry_ms = redis::MetadataOf(sibling).value_or(redis::KeyMetadata()).expiry.at_ms;
    latest = std::max({latest, sibling.last_modified_us, expiry_ms <= now / 1000 ? expiry_ms * 1000 : 0});
  }
  return std::min(latest, now);
}

Result<std::shared_ptr<NewVersion>> VersionOfCommands(DataPath parts, const PlacedKey& key, ActorId actor,
                                                      CommandsRun* run, const StateBefore& state) {
  const Object& before = std::get<Object>(state.state);
  // They stay in memory until the write has ended.
  if (Status room = GrowRoom(run, BytesOfFieldsRead(state)); !room) return Fail(std::move(room.error()));
  Replica& replica = *parts.replica;
  // A key that had expired when it was read is here without its fields, also if the clock was set back since.
  const WallMicros now = std::max(parts.shard->TrueTime(), run->read_at);
  redis::KeyState value =
      state.fields ? redis::KeyState(before, state.fields->fields, now) : redis::KeyState(before, now);
  const Result<uint64_t> time = replica.Timestamp(now, value.latest());
  if (!time) return Fail(time.error());
  const redis::MetadataFormat format = replica.redis_format().Current();
  value.BeginWrite({*time, actor}, format);

  redis::ExecContext terms{now, run->protocol, parts.shard->config->object_bytes_max, run->denied, &before};
  if (state.fields) terms.some = &*state.fields;
  terms.reap_generation = replica.WatchedGeneration(key.partition);
  terms.thread_time = parts.shard->env.clock->thread_time();
  terms.memory_bytes_max = parts.shard->config->step_memory_bytes_max;
  terms.reply_bytes_max = run->reply_bytes_max;
  Result<redis::Results> results = parts.shard->long_steps.Run(*parts.shard->env.clock, run->commands, terms, &value);
  if (!results) return Fail(std::move(results.error()));
  if (run->reply_bytes_max != 0 && results->bytes > run->reply_bytes_max) {
    run->withheld_bytes = results->bytes;
    return Fail(Errc::kOverloaded, "overload: no room for the replies");
  }
  run->results = std::move(*results);
  // A request without commands makes one sibling of several.
  const bool merges = run->commands.empty() && before.siblings.size() > 1;
  if (!value.changed() && !merges) return VersionOfUnchanged(parts, key, run, state);

  // Before the copy, which would be made for nothing.
  if (value.exists() && value.kind() == redis::Kind::kString) {
    if (Status room = GrowRoom(run, value.value().size()); !room) return Fail(std::move(room.error()));
  }
  // In the first format the time of a sibling is also a stamp.
  const bool only_tidies = value.latest() < *time && format != redis::MetadataFormat::kFirst;
  const WallMicros written_at = only_tidies ? TimeOfLastChange(before, now) : now;
  Write change{actor, !value.exists(), value.ToContent(written_at), written_at};
  // A script, a transaction or RESTORE can make many fields of few words.
  const size_t bytes = std::max(change.content.value.size(), redis::BytesForFields(value.fields().size()));
  if (Status room = GrowRoom(run, bytes); !room) return Fail(std::move(room.error()));
  change.floor = replica.actors().FloorOf(key.partition);
  change.tombstone_has_content = true;
  Object after = replica.WithoutCut(key, ApplyWrite(before, ContextOf(before), std::move(change)));
  if (value.is_part()) {
    return PatchedVersionOf(parts, key, actor, before, redis::ChangesBetween(state.fields->fields, value.fields()),
                            std::move(after));
  }
  // The value can be long. The write needs it only as it is encoded.
  std::exchange(value, redis::KeyState({}, now));
  auto version = VersionOf(parts, key, actor, state.has_records, std::move(after));
  std::get<Object>(version->state).siblings.clear();
  return version;
}

// Returns whether the put replaces all of `before`, also what its context has not seen.
Result<bool> StampPutOfRedisKey(DataPath parts, ActorId actor, const Object& before, const VersionVector& seen,
                                Content* content) {
  const Result<uint64_t> now = parts.replica->Timestamp(parts.shard->TrueTime(), /*at_least=*/0);
  if (!now) return Fail(now.error());
  redis::RestoreNameOfMetadata(content);
  const redis::MetadataFormat format = parts.replica->redis_format().Current();
  // It replaces all, as SET does: its stamp from the wall clock would lose against stamps that are ahead of that clock.
  if (std::ranges::none_of(content->user_metadata, redis::IsMetadataEntry)) {
    if (format != redis::MetadataFormat::kFirst && redis::HasSums(before))
      redis::StampCopy(before, {*now, actor}, format, content);
    return true;
  }
  const auto in_flight = static_cast<WallMicros>(parts.shard->config->request_timeout.count());
  const std::optional<WallMicros> time =
      redis::IsStringWrittenBack(*content) ? *now : redis::TimeOfCopy(before, seen, *now, in_flight);
  if (time) redis::StampCopy(before, {*time, actor}, format, content);
  return time.has_value();
}

}  // namespace

Async<Result<StateBefore>> ReadBefore(DataPath parts, const WriteTask* plan) {
  if (plan->of_datatype()) co_return co_await ReadDatatypeBefore(parts, plan);
  const KeyPtr key = plan->key;
  const auto* write = std::get_if<ObjectWrite>(&plan->value);
  const auto* run = std::get_if<CommandsWrite>(&plan->value);
  const std::optional<CachedState> known = parts.replica->Known(*key);
  // Even SET, or a put of a Redis key, reads what it replaces: its stamp must be later, and it notes the sums that it
  // has seen.
  const bool header_suffices =
      known && (run != nullptr ? known->header.never_written()
                               : write != nullptr && write->conflicts.is_default() && !redis::IsRedisKey(key->key) &&
                                     SupersedesAll(known->header, write->conflicts.policy, write->context));
  if (header_suffices) {
    Object header;
    header.vclock = known->header.vclock;
    header.timestamp = known->header.timestamp;
    co_return StateBefore{std::move(header), known->header.has_value, known->has_records};
  }
  std::optional<redis::FieldsNeeded> needed;
  std::optional<WallMicros> now;
  if (run != nullptr) {
    needed = redis::FieldsNeededBy((*run)->commands);
    now = (*run)->read_at = parts.shard->TrueTime();
  }
  Result<Replica::LockedState> state = co_await parts.replica->ReadLocked(key, std::move(needed), now);
  // A key that no owner has whole must not block its name.
  if (!state && state.error().code == Errc::kCorrupt && run != nullptr &&
      ((*run)->commands.empty() || redis::EndsValue((*run)->commands))) {
    Result<Bytes> head = co_await parts.replica->ReadStored(key);
    if (head && redis::IsHead(*head)) state = Replica::LockedState{*std::move(head), true, true, redis::SomeFields()};
  }
  if (state && state->joined.empty()) co_return StateBefore{};
  if (!state && state.error().code == Errc::kTooLarge) co_return Fail(std::move(state.error()));
  Result<Object> object = state ? redis::DecodeStored(state->joined) : Fail(std::move(state.error()));
  if (!object) {
    parts.replica->actors().Invalidate(key->partition);
    co_return Fail(Errc::kUnavailable, "this node cannot read its own state of the key: " + object.error().message);
  }
  co_return StateBefore{std::move(*object), state->replica_has_value, state->has_records, std::move(state->fields)};
}

Result<std::shared_ptr<NewVersion>> CreateVersion(DataPath parts, WriteTask* plan, const StateBefore& state) {
  if (plan->of_datatype()) return CreateDatatypeVersion(parts, *plan, std::get<StoredCrdt>(state.state));
  const Object& before = std::get<Object>(state.state);
  ShardContext& shard = *parts.shard;
  Replica& replica = *parts.replica;
  const PlacedKey& key = *plan->key;
  if (const auto* restored = std::get_if<RestoredWrite>(&plan->value)) {
    // What was written since the restore has looked stays beside the restored values, or wins.
    return VersionOf(parts, key, restored->actor, state.has_records,
                     replica.WithoutCut(key, Join(restored->object, before)));
  }
  const ActorId actor = replica.actors().For(key.partition);
  if (const auto* run = std::get_if<CommandsWrite>(&plan->value)) {
    return VersionOfCommands(parts, key, actor, run->get(), state);
  }

  auto& [conflicts, context, tombstone, content] = std::get<ObjectWrite>(plan->value);
  // Clients get the context of a deleted key only if they ask for it. Without it each new value would keep the
  // tombstone as a sibling for good, and the tombstone would hide nothing: the values that it removed stay removed.
  if (!tombstone && context.empty() && before.deleted()) context = ContextOf(before);
  if (!tombstone && redis::IsRedisKey(key.key)) {
    const Result<bool> replaces = StampPutOfRedisKey(parts, actor, before, context.vclock, &content);
    if (!replaces) return Fail(replaces.error());
    if (*replaces) context.vclock.Join(before.vclock);
  }
  Write write{actor, tombstone, std::move(content),
              conflicts.by_clock() ? shard.TrueTime() : shard.env.clock->WallNow(), 0};
  if (conflicts.by_clock()) {
    Result<uint64_t> timestamp = replica.Timestamp(write.now_us, LatestTimestamp(before, context));
    if (!timestamp) return Fail(std::move(timestamp.error()));
    write.timestamp = *timestamp;
  }
  write.floor = replica.actors().FloorOf(key.partition);
  write.tombstone_has_content = redis::IsRedisKey(key.key);
  Object after = replica.WithoutCut(key, ApplyWrite(before, context, std::move(write), conflicts));
  auto version = VersionOf(parts, key, actor, state.has_records, std::move(after));
  if (Status within = CheckLimits(*shard.config, key.key, *version, before); !within) {
    return Fail(std::move(within.error()));
  }
  return version;
}

bool IsPatchOfSmall(const NewVersion& version) {
  if (!redis::IsPatch(*version.message)) return false;
  const std::optional<redis::FieldsSummary> fields = redis::SummaryOf(std::get<Object>(version.state));
  return !fields || !redis::IsLarge(*fields);
}

Async<Status> MakeWhole(DataPath parts, KeyPtr key, NewVersion* version) {
  const Result<redis::Patch> patch = redis::DecodePatch(*version->message);
  if (!patch) co_return Fail(patch.error());
  const auto records = co_await ScanRecords(parts.shard->env.storage, key);
  Result<Bytes> whole = records ? WholeOf(*records, *key, *patch) : Fail(records.error());
  if (!whole) {
    parts.replica->actors().Invalidate(key->partition);
    co_return Fail(Errc::kUnavailable, "this node cannot read its own state of the key: " + whole.error().message);
  }
  version->message = std::make_shared<const Bytes>(*std::move(whole));
  StoreParts(*parts.replica, *key, PartsOf(*key, version->message), version->replica.header, version);
  co_return Status{};
}

}  // namespace dynamo

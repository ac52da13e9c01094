#include "node/service/values/redis/commands_mutation.h"

#include <algorithm>
#include <utility>

#include "node/core/redis/key_state.h"
#include "node/service/quorum/first_owner.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/records/field_records.h"
#include "node/service/values/redis/step_memory.h"

namespace dynamo {
namespace {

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

}  // namespace

RedisKeys::RedisKeys(LocalShard* local)
    : shard(local),
      fields(local),
      scripts(local->config->step_memory_bytes_max / 64 / local->env.link->count()),
      // A write that has waited for a whole hold still has time to run.
      holds(local->env.scope, local->env.clock, local->config->request_timeout * 4 / 5,
            local->config->key_waiters_max) {}

redis::ExecContext RedisKeys::ContextFor(const PlacedKey& key, const CommandsRequest& request, const Object& object,
                                         const redis::SomeFields* some, WallMicros now) {
  redis::ExecContext context{now, request.protocol, shard->config->object_bytes_max, request.denied, &object, some};
  context.reap_generation = shard->generations.Of(key.partition);
  context.thread_time = shard->env.clock->thread_time();
  context.scripts = &scripts;
  context.reply_bytes_max = request.reply_bytes_max;
  context.fields_max = shard->config->elements_max;
  return context;
}

Async<Status> CommandsMutation::Read(TimePoint deadline) {
  const std::optional<ObjectSummary> known = shard_->replica.CachedHeader(*key_);
  // Even SET reads what it replaces: its stamp must be later, and it notes the sums that it has seen.
  Result<Before> read = known && known->header.never_written() ? Before{BeforeOfHeader(*known)} : co_await ReadKey();
  // A key that no owner has whole must not block its name.
  if (!read && read.error().code == Errc::kCorrupt &&
      (request.commands.empty() || redis::EndsValue(request.commands))) {
    const Result<Bytes> stored = co_await shard_->store.Get(key_);
    if (Result<Object> head = stored.and_then(redis::DecodeHead))
      read = Before{{*std::move(head), true, true}, redis::SomeFields()};
  }
  if (!read) co_return Fail(OnUnreadable(shard_, *key_, read.error()));
  before_ = *std::move(read);
  if (keys_->MustRest(request.commands)) co_return co_await keys_->AwaitEndOfRest(&request.commands, deadline);
  co_return Status{};
}

Async<Result<CommandsMutation::Before>> CommandsMutation::ReadKey() {
  std::optional<redis::FieldsNeeded> needed = redis::FieldsNeededBy(request.commands);
  read_at_ = shard_->CorrectedWallTime();
  Result<Bytes> stored = co_await shard_->store.GetCached(key_);
  const bool large = stored && redis::IsHead(*stored);
  // No command needs the fields of a key that has expired.
  if (large && HasExpired(*key_, *stored, read_at_)) needed.emplace();
  if (large && needed && !shard_->replica.ReadsHints(*key_)) {
    auto fields =
        co_await keys_->fields.ReadNeeded(key_, *stored, &*needed, shard_->Now() + shard_->config->request_timeout_max);
    if (!fields) shard_->store.OnReadFailed(*key_, fields.error());
    Result<Object> head = fields ? redis::DecodeHead(*stored) : Fail(std::move(fields.error()));
    if (!head) co_return Fail(std::move(head.error()));
    if (*fields) co_return Before{{*std::move(head), HasValue(*stored), true}, *std::move(fields)};
  }
  Result<ObjectBefore> whole = co_await ReadObjectLocked(shard_, key_, std::move(stored));
  if (!whole) co_return Fail(std::move(whole.error()));
  co_return Before{*std::move(whole)};
}

Status CommandsMutation::CheckStillCurrent() const {
  if (compared_at) {
    if (Status running = CheckNotPausedSince(*shard_, *compared_at); !running) return running;
  }
  if (!keys_->holds.Admits(key_->position, request.commands))
    return Fail(Errc::kUnavailable, "the key is being renamed");
  return {};
}

Result<NewVersion> CommandsMutation::Apply() {
  Result<NewVersion> version = RunCommands(std::exchange(before_, {}));
  // A step that needs more room runs again.
  if (version || version.error().As<NeedsRoom>() == nullptr) keys_->holds.OnStep(key_->position, request.commands);
  return version;
}

Result<NewVersion> CommandsMutation::RunCommands(const Before& state) {
  const Object& before = state.object;
  const PlacedKey& key = *key_;
  const ActorId actor = shard_->actors.ActorOf(key.partition);
  // The fields stay in memory until the write has ended.
  if (Status grown = GrowRoom(state.fields ? BytesOf(*state.fields) : 0); !grown) return Fail(std::move(grown.error()));
  // A key that had expired when it was read is here without its fields, also if the clock was set back since.
  const WallMicros now = std::max(shard_->CorrectedWallTime(), read_at_);
  redis::KeyState value =
      state.fields ? redis::KeyState(before, state.fields->fields, now) : redis::KeyState(before, now);
  const Result<uint64_t> time = shard_->hybrid_clock.Next(now, value.latest());
  if (!time) return Fail(time.error());
  value.BeginWrite({*time, actor}, redis::MetadataFormat::kLives);
  if (shard_->sites().SharingOf(key.key.type) == nullptr) value.SetOfOneSite();

  redis::ExecContext context = keys_->ContextFor(key, request, before, state.fields ? &*state.fields : nullptr, now);
  context.memory_bytes_max = shard_->config->step_memory_bytes_max;
  const TimePoint began = shard_->Now();
  Result<redis::Results> ran = keys_->long_steps.Run(*shard_->env.clock, request.commands, context, &value);
  shard_->env.scope->trace().Add(Phase::kRun, shard_->Now() - began);
  if (!ran) return Fail(std::move(ran.error()));
  if (request.reply_bytes_max != 0 && ran->bytes > request.reply_bytes_max) {
    withheld_bytes = ran->bytes;
    return Fail(Errc::kOverloaded, "overload: no room for the replies");
  }
  results = std::move(*ran);
  // A request without commands makes one sibling of several.
  const bool merges = request.commands.empty() && before.siblings.size() > 1;
  // The key may have expired only by this site's clock. The reaper knows the clocks of the other sites.
  const bool leaves_expired = value.latest() < *time && !request.commands.empty() &&
                              !redis::EndsValue(request.commands) && shard_->sites().SharingOf(key.key.type) != nullptr;
  if ((!value.changed() && !merges) || leaves_expired) return VersionOfUnchanged(state);

  // Before the copy, which would be made for nothing.
  if (value.exists() && value.kind() == redis::Kind::kString) {
    if (Status grown = GrowRoom(value.value().size()); !grown) return Fail(std::move(grown.error()));
  }
  const bool only_tidies = value.latest() < *time;
  const WallMicros written_at = only_tidies ? TimeOfLastChange(before, now) : now;
  Write change{actor, !value.exists(), value.ToContent(written_at), written_at};
  // A script, a transaction or RESTORE can make many fields of few words.
  const size_t bytes = std::max(change.content.value.size(), redis::BytesForFields(value.fields().size()));
  if (Status grown = GrowRoom(bytes); !grown) return Fail(std::move(grown.error()));
  change.highest_reaped_counter = shard_->actors.HighestReapedCounterOf(key.partition);
  change.tombstone_has_content = true;
  const Object after =
      shard_->pruner.WithoutPrunedVclockEntries(key, ApplyWrite(before, ContextOf(before), std::move(change)));
  if (value.is_part())
    return PatchedVersionOf(actor, state, redis::ChangesBetween(state.fields->fields, value.fields()), after);
  // The value can be long. The write needs it only as it is encoded.
  std::exchange(value, redis::KeyState({}, now));
  return VersionOf(*shard_, key, actor, state, after);
}

// A reply such as "the member is there" acknowledges the state, which an earlier write may have left on too few nodes.
// So that state is sent again, without a new dot.
Result<NewVersion> CommandsMutation::VersionOfUnchanged(const Before& state) {
  const Object& before = state.object;
  const std::optional<ObjectSummary> known = shard_->replica.CachedHeader(*key_);
  unchanged = before.siblings.empty() || request.commands.empty() || (known && known->digest == on_w_nodes);
  if (unchanged) return Fail(Errc::kConflict, "the commands have changed nothing");
  const ActorId writer = before.siblings.front().dot.actor;
  return state.fields ? PatchedVersionOf(writer, state, {}, before) : VersionOf(*shard_, *key_, writer, state, before);
}

NewVersion CommandsMutation::PatchedVersionOf(ActorId actor, const Before& state,
                                              std::vector<redis::RecordChange> changes, const Object& head) const {
  NewVersion version;
  version.dot = {actor, head.vclock.Get(actor)};
  const redis::Patch patch{DigestOf(redis::EncodeHead(state.object)), redis::EncodeHead(head), std::move(changes)};
  version.state.message = std::make_shared<const Bytes>(redis::EncodePatch(patch));
  version.state.replaces_value = state.has_value;
  SetHeadAndRecords(*shard_, *key_, SplitForStorage(*key_, patch), HeaderOf(head), &version.state);
  std::ranges::move(*version.state.records, std::back_inserter(version.state.ops));
  version.state.records.reset();
  const std::optional<redis::FieldsSummary> fields = redis::SummaryOf(head);
  version.needs_whole_value = !fields || !redis::IsLarge(*fields);
  return version;
}

Async<Status> CommandsMutation::ReadWholeValue(NewVersion* version) {
  NewState& state = version->state;
  const Result<redis::Patch> patch = redis::DecodePatch(*state.message);
  if (!patch) co_return Fail(patch.error());
  const auto records = co_await ScanRecords(shard_->env.storage, key_);
  Result<Bytes> whole = records ? WholeOf(*records, *key_, *patch) : Fail(records.error());
  if (!whole) co_return Fail(OnUnreadable(shard_, *key_, whole.error()));
  state.message = std::make_shared<const Bytes>(*std::move(whole));
  SetHeadAndRecords(*shard_, *key_, SplitForStorage(*key_, state.message), state.summary.header, &state);
  co_return Status{};
}

}  // namespace dynamo

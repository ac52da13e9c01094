#include "node/service/values/redis/command_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/replication/error_details.h"
#include "node/service/quorum/first_owner.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/values/forward/forward_codec.h"
#include "node/service/values/redis/step_memory.h"

namespace dynamo {
namespace {

Status CheckRunsCommands(const ObjectKey& key, const BucketProperties& properties) {
  if (key.type == redis::kConsistentBucketType)
    return Fail(Errc::kInvalidArgument, fmt::format("the bucket type '{}' must have the policy consistent", key.type));
  if (properties.datatype || !properties.conflicts().follows_policy() ||
      properties.policy != ConflictPolicy::kSiblings) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("the bucket type '{}' must have the policy siblings and allow_mult, and so must its bucket {}{}",
                    key.type, PercentEncode(key.bucket), properties.datatype ? "; it must not have a datatype" : ""));
  }
  return {};
}

// Before anything is read or copied for them.
Status CheckWordsOf(const ShardContext& shard, const CommandsRequest& request) {
  return redis::CheckMemoryOfStep(request.commands, /*whole=*/{}, shard.config->step_memory_bytes_max);
}

CommandsReply ReplyOfResults(redis::Results results, int protocol, size_t copies) {
  return {.replies = std::move(results.replies),
          .copies = static_cast<uint32_t>(copies),
          .unknown = std::move(results.unknown),
          .protocol = protocol,
          .at_limit = results.at_limit,
          .value_bytes = results.value_bytes};
}

Async<Result<CommandsReply>> RefuseNamedKeys() {
  co_return Fail(
      {Errc::kInvalidArgument, "only a consistent database runs commands of several keys together", Effect::kNone});
}

Error CutOffFromOwners() {
  return {Errc::kUnavailable, "this node does not reach the other owners of the large key: ask one of them"};
}

// Empty if this node is no owner of the key, or has hints for it.
Async<ObjectSummary> OwnState(LocalShard* shard, KeyPtr key) {
  if (!shard->IsOwner(shard->self, *key)) co_return ObjectSummary{};
  std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(std::move(key));
  co_return std::move(own).value_or(ObjectSummary{});
}

// False for most reads, which then take a shorter way.
bool MayHaveLargeCopy(LocalShard* shard, const PlacedKey& key) {
  if (!shard->IsOwner(shard->self, key)) return false;
  const std::optional<ObjectSummary> own = shard->replica.CachedHeader(key);
  return !own || own->is_large_key();
}

}  // namespace

CommandRequests::CommandRequests(LocalShard* shard, Router* router, consistent::Groups* groups)
    : shard_(shard),
      router_(router),
      keys_(shard),
      consistent_(&keys_, groups),
      merges_(shard->env.scope, shard->config->key_waiters_max) {}

Async<Result<CommandsReply>> CommandRequests::ExecuteInNewType(KeyPtr key, CommandsRequest request, Origin origin) {
  co_await shard_->FetchTopologyIfTypeUnknown(key->key);
  if (!shard_->HasType(key->key.type)) co_return Fail(shard_->WhyNoType(key->key.type));
  co_return co_await Execute(std::move(key), std::move(request), origin);
}

Async<Result<CommandsReply>> CommandRequests::Execute(KeyPtr key, CommandsRequest request, Origin origin) {
  const bool reads = !request.commands.empty() && std::ranges::all_of(request.commands, redis::IsRead);
  if (shard_->serving) {
    const BucketType* type = shard_->topology().FindType(key->key.type);
    if (type == nullptr) return ExecuteInNewType(std::move(key), std::move(request), origin);
    if (type->consistent()) {
      return router_->RunCounted(reads ? Operation::kGet : Operation::kPut, key, origin,
                                 consistent_.Execute(key, std::move(request), origin.deadline));
    }
  }
  // The API has not yet known the type, and has expected a consistent one.
  if (!request.named_keys.empty() && shard_->serving) return RefuseNamedKeys();
  const bool relayed = origin.purpose == peer::ForwardCommands::RELAY;
  const bool has_broken_links = shard_->view() != nullptr && !shard_->view()->reached_by_others.empty();
  const Origin taken_as = relayed ? Origin{origin.deadline} : origin;
  if (reads && has_broken_links && !origin.forwarded)
    return router_->RunCounted(Operation::kGet, key, origin, ReadOrRelay(key, std::move(request), origin));
  if (reads)
    return router_->RunCounted(Operation::kGet, key, origin, ReadForCommands(key, std::move(request), taken_as));
  if ((!origin.forwarded || relayed) && has_broken_links) {
    return router_->RunCounted(Operation::kPut, key, origin, Relay(key, std::move(request), origin));
  }
  return router_->RunCounted(Operation::kPut, key, origin,
                             router_->Write<Result<CommandsReply>>(this, key, std::move(request), taken_as));
}

Async<Result<CommandsReply>> CommandRequests::Relay(KeyPtr key, CommandsRequest request, Origin origin) {
  std::vector<NodeId> intermediaries = IntermediariesOf(*key);
  std::optional<Error> refused_here;
  if (origin.forwarded) {
    if (!intermediaries.empty()) co_return Fail(Errc::kUnavailable, "this node does not reach the first owner either");
    origin = Origin{origin.deadline};
  } else if (intermediaries.empty() && IsCutOffFromOwners(*shard_, *key)) {
    if (!(co_await OwnState(shard_, key)).is_large_key()) {
      auto reply = co_await router_->Write<Result<CommandsReply>>(this, key, request, origin);
      if (reply || !MayTryAnother(reply.error())) co_return reply;
      refused_here = std::move(reply.error());
    }
    intermediaries = MembersBesideOwners(*shard_, *key);
  }
  for (const NodeId intermediary : intermediaries) {
    Result<peer::Response> response =
        co_await router_->Forward(intermediary, &request, origin.deadline, peer::ForwardCommands::RELAY);
    if (response) co_return DecodeForwardReply(request, std::move(*response));
    if (!MayTryAnother(response.error())) co_return Fail(OfForwardedWrite(response.error()));
  }
  if (refused_here) co_return Fail(*std::move(refused_here));
  co_return co_await router_->Write<Result<CommandsReply>>(this, std::move(key), std::move(request), origin);
}

Async<Result<CommandsReply>> CommandRequests::ReadOrRelay(KeyPtr key, CommandsRequest request, Origin origin) {
  Result<CommandsReply> here = co_await ReadForCommands(key, request, origin);
  if (here || here.error().code != Errc::kQuorumUnmet) co_return here;
  std::vector<NodeId> intermediaries = MembersBesideOwners(*shard_, *key);
  intermediaries.insert(intermediaries.begin(), AnotherOwnerOf(*shard_, *key));
  for (const NodeId node : intermediaries) {
    if (auto reply = co_await PassRead(node, request, /*key_bytes=*/0, origin.deadline, peer::ForwardCommands::RELAY))
      co_return *std::move(reply);
  }
  co_return here;
}

std::vector<NodeId> CommandRequests::IntermediariesOf(const PlacedKey& key) const {
  const ClusterView& view = *shard_->view();
  if (view.reached_by_others.empty() || shard_->TypeOf(key.key) == nullptr) return {};
  const NodeId runner = FirstOwnerInCluster(*shard_, shard_->PreferenceListOf(key));
  if (!view.reached_by_others.contains(runner)) return {};
  std::vector<NodeId> nodes;
  std::ranges::copy_if(shard_->PreferenceListOf(key).owners, std::back_inserter(nodes),
                       [this](NodeId owner) { return owner != shard_->self && shard_->TakesWrites(owner); });
  std::ranges::copy(MembersBesideOwners(*shard_, key), std::back_inserter(nodes));
  return nodes;
}

Async<Result<CommandsReply>> CommandRequests::ReadForCommands(KeyPtr key, CommandsRequest request, Origin origin) {
  const TimePoint deadline = origin.deadline;
  Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  if (Status may = CheckRunsCommands(key->key, *properties); !may) co_return Fail(std::move(may.error()));
  const size_t owners = shard_->PreferenceListOf(*key).owners.size();
  if (std::ranges::any_of(request.commands, redis::PrecedesWrite)) {
    const uint32_t w = Resolve({}, properties->w, static_cast<uint32_t>(owners));
    properties->r = QuorumValue::Number(ReadQuorumBeforeWrite(*shard_, *key, w, *properties));
  }
  if (Status fits = CheckWordsOf(*shard_, request); !fits) co_return Fail(std::move(fits.error()));
  if (origin.forwarded && IsCutOffFromOwners(*shard_, *key) && (co_await OwnState(shard_, key)).is_large_key())
    co_return Fail(CutOffFromOwners());
  const WallMicros now = shard_->CorrectedWallTime();
  std::optional<redis::FieldsNeeded> needed = redis::FieldsNeededBy(request.commands);
  const bool scans = needed && needed->page, begins_scan = scans && needed->page->cursor == 0;
  // Also a read of all fields, since only an owner knows beforehand how many there are.
  const bool may_pass = !origin.forwarded;
  // One node serves the pages of a scan, since another one would have to search for the cursor.
  if (may_pass && scans && (!begins_scan || (co_await OwnState(shard_, key)).is_large_key())) {
    if (auto reply = co_await PassRead(FirstOwnerOf(*key), request, /*key_bytes=*/0, deadline))
      co_return *std::move(reply);
  }
  if (MayHaveLargeCopy(shard_, *key)) {
    if (auto reply = co_await ReadLargeCopy(key, *properties, &request, std::move(needed), origin, now))
      co_return *std::move(reply);
  }
  Result<MemoryQuota::Share> room = co_await AwaitRoom(key, &request.commands, deadline);
  if (!room) co_return Fail(room.error());
  Result<ReadState> found = co_await ReadInRoom(key, *properties, /*unless_large=*/may_pass, &*room, deadline);
  if (found && found->large_at) {
    // That owner may wait for room of its own, which a read that it has passed to this node holds.
    *room = {};
    const size_t key_bytes = found->withheld_bytes;
    const NodeId other = AnotherOwnerOf(*shard_, *key, /*except=*/found->large_at);
    const auto purpose = other ? peer::ForwardCommands::READ_IF_CURRENT : peer::ForwardCommands::RUN;
    const NodeId first = begins_scan ? FirstOwnerOf(*key) : found->large_at;
    auto reply =
        co_await PassRead(first, request, key_bytes, deadline, begins_scan ? peer::ForwardCommands::RUN : purpose);
    for (const NodeId owner : std::vector(shard_->PreferenceListOf(*key).owners)) {
      if (!reply && owner != first && shard_->TakesWrites(owner))
        reply = co_await PassRead(owner, request, key_bytes, deadline);
    }
    if (reply) co_return *std::move(reply);
    const size_t memory = redis::MemoryToReadAtMost(key_bytes);
    if (memory > shard_->config->step_memory_bytes_max) {
      co_return Fail(Errc::kTimeout, "no owner of this large key has answered");
    }
    room = co_await shard_->memory.values.Await(memory, deadline);
    if (!room) co_return Fail(room.error());
    found = co_await ReadInRoom(key, *properties, /*unless_large=*/false, &*room, deadline);
  }
  // R was computed for another number of owners.
  if (!found && shard_->PreferenceListOf(*key).owners.size() != owners) {
    *room = {};
    co_return co_await ReadForCommands(std::move(key), std::move(request), origin);
  }
  if (!found) co_return Fail(found.error());
  // This owner lacks the key, so it cannot read a page of it.
  if (may_pass && scans && redis::HeadOf(found->joined)) {
    *room = {};
    if (auto reply = co_await PassRead(AnotherOwnerOf(*shard_, *key), request, /*key_bytes=*/0, deadline))
      co_return *std::move(reply);
  }
  if (keys_.MustRest(request.commands)) {
    if (Status turn = co_await keys_.AwaitEndOfRest(&request.commands, deadline); !turn) co_return Fail(turn.error());
  }
  const Result<Object> object = found->joined.empty() ? Object() : DecodeObject(std::exchange(found->joined, {}));
  if (!object) co_return Fail(object.error());
  co_return ReplyOfRead(*key, request, *object, /*some=*/nullptr, now);
}

Async<std::optional<Result<CommandsReply>>> CommandRequests::ReadLargeCopy(KeyPtr key, BucketProperties properties,
                                                                           const CommandsRequest* request,
                                                                           std::optional<redis::FieldsNeeded> needed,
                                                                           Origin origin, WallMicros now) {
  const TimePoint deadline = origin.deadline;
  const bool may_pass = !origin.forwarded;
  bool expired = false;
  if (!needed || needed->random != 0) expired = co_await HasExpiredFields(shard_, key, now);
  if (expired) needed.emplace();
  if (needed) {
    const bool others_can = may_pass || origin.purpose == peer::ForwardCommands::READ_IF_CURRENT;
    size_t bytes = RoomForFields(*needed);
    if (bytes > MemoryQuota::kUncountedBytes && !(co_await OwnState(shard_, key)).is_large_key()) bytes = 0;
    if (needed->page && bytes != 0) {
      if (Status found = co_await keys_.fields.PreparePage(key, &*needed->page, deadline); !found)
        co_return Fail(found.error());
    }
    Result<MemoryQuota::Share> held = co_await shard_->memory.fields.Await(bytes, deadline);
    if (!held) co_return Fail(held.error());
    auto read = co_await ReadMergedFields(key, properties, *needed, deadline,
                                          others_can ? IfLagging::kRefuse : IfLagging::kFetch);
    if (may_pass && !read && read.error().code == Errc::kUnavailable) {
      *held = {};
      auto reply = co_await PassRead(AnotherOwnerOf(*shard_, *key), *request, /*key_bytes=*/0, deadline);
      if (reply) co_return reply;
      held = co_await shard_->memory.fields.Await(bytes, deadline);
      if (!held) co_return Fail(held.error());
      read = co_await ReadMergedFields(key, properties, *std::move(needed), deadline, IfLagging::kFetch);
    }
    if (!read) co_return Fail(std::move(read.error()));
    std::optional<FieldReader::SomeFields>& some = *read;
    // Another owner may have renewed it.
    if (expired && some && !HasExpired(*key, some->head, now)) some.reset();
    const Result<Object> head = some ? redis::DecodeHead(some->head) : Fail(Errc::kNotFound, "");
    if (head && keys_.MustRest(request->commands)) {
      if (!held->Grow(BytesOf(some->fields)))
        co_return Fail(Errc::kOverloaded, "overload: too many large fields wait for their turn");
      if (Status turn = co_await keys_.AwaitEndOfRest(&request->commands, deadline); !turn)
        co_return Fail(turn.error());
    }
    if (head) co_return ReplyOfRead(*key, *request, *head, &some->fields, now);
  }
  // A node with a full disk cannot catch up with a large hash or set.
  if (may_pass && shard_->store.read_only()) {
    const std::optional<ObjectSummary> own = co_await shard_->replica.ReadHeader(key);
    if (own && own->is_large_key()) {
      auto reply = co_await PassRead(AnotherOwnerOf(*shard_, *key), *request, own->bytes, deadline);
      if (reply) co_return reply;
    }
  }
  co_return std::nullopt;
}

Async<Result<std::optional<FieldReader::SomeFields>>> CommandRequests::ReadMergedFields(
    KeyPtr key, BucketProperties properties, redis::FieldsNeeded needed, TimePoint deadline, IfLagging if_lagging) {
  for (bool first = true;; first = false) {
    const Status merged = co_await MergeLargeSiblings(key, deadline);
    if (!merged) co_return Fail(merged.error());
    auto read = co_await ReadSomeFields(key, properties, needed, deadline, if_lagging);
    // Catching up may have made siblings.
    if (!read || *read || !first || !(co_await OwnState(shard_, key)).large_siblings) co_return read;
  }
}

Async<Result<std::optional<FieldReader::SomeFields>>> CommandRequests::ReadSomeFields(
    KeyPtr key, BucketProperties properties, redis::FieldsNeeded needed, TimePoint deadline, IfLagging if_lagging) {
  if (!shard_->IsOwner(shard_->self, *key)) co_return std::nullopt;
  const std::optional<ObjectSummary> own = co_await shard_->replica.ReadHeader(key);
  if (!own || !own->is_large_key()) co_return std::nullopt;
  const auto refuses = [&] { return if_lagging == IfLagging::kRefuse && lagging_.Has(key->position, shard_->Now()); };
  if (refuses() || !co_await IsCurrent(shard_, key, properties, deadline)) {
    if (refuses()) co_return Fail(Errc::kUnavailable, "this node has missed changes of the key: ask another owner");
    lagging_.Add(key->position, shard_->Now());
    const Result<CaughtUp> caught_up = co_await CatchUpIfLarge(shard_, key, properties, deadline);
    const bool busy =
        !caught_up && (caught_up.error().code == Errc::kOverloaded || caught_up.error().code == Errc::kTimeout);
    if (busy) co_return Fail(caught_up.error());
    if (caught_up != CaughtUp::kMerged) co_return std::nullopt;
  }
  co_return co_await keys_.fields.Read(key, std::move(needed), deadline);
}

Async<Status> CommandRequests::MergeLargeSiblings(KeyPtr key, TimePoint deadline) {
  if (!(co_await OwnState(shard_, key)).large_siblings || shard_->store.read_only()) co_return Status{};
  const Result<KeyLocks::Guard> turn = co_await merges_.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  if (shard_->Now() < deadline && (co_await OwnState(shard_, key)).large_siblings) {
    CommandsRequest merge;
    merge.key = key->key;
    // If that fails, the read merges the siblings for itself.
    static_cast<void>(co_await Relay(key, std::move(merge), Origin{deadline}));
  }
  if (shard_->Now() < deadline) co_return Status{};
  co_return Fail(Errc::kTimeout, "the siblings of the key were not merged by the deadline");
}

Async<Result<ReadState>> CommandRequests::ReadInRoom(KeyPtr key, BucketProperties properties, bool unless_large,
                                                     MemoryQuota::Share* room, TimePoint deadline) {
  const bool knows_size = shard_->IsOwner(shard_->self, *key);
  MemoryQuota::Share first = knows_size ? MemoryQuota::Share() : shard_->memory.answers.TakeGuess();
  return WithRoom(
      &shard_->memory.values, room, deadline, [=, this, key = std::move(key), guess = std::move(first)]() mutable {
        // A value that grows a little meanwhile needs no second read.
        const ReadLimits limits{unless_large, std::max(guess.bytes(), room->bytes() + room->bytes() / 2)};
        return ReadWithin(shard_, key, properties, {}, deadline, limits, /*factor=*/1, std::exchange(guess, {}));
      });
}

Async<std::optional<Result<CommandsReply>>> CommandRequests::PassRead(NodeId owner, CommandsRequest request,
                                                                      size_t key_bytes, TimePoint deadline,
                                                                      peer::ForwardCommands::Purpose purpose) {
  if (!owner || owner == shard_->self) co_return std::nullopt;
  shard_->metrics->forwards.Add();
  // To read all fields here would take no less time.
  const bool whole = !redis::FieldsNeededBy(request.commands);
  const TimePoint until = whole ? deadline : shard_->Now() + (deadline - shard_->Now()) / 2;
  const bool others_follow = !whole && purpose == peer::ForwardCommands::READ_IF_CURRENT;
  const size_t room_of_client = request.reply_bytes_max;
  // The owner sends only a reply that this node has room for, so that replies do not pile up at either node.
  for (size_t expected = whole ? kDecodedFieldsFactor * key_bytes : 0;;) {
    Result<MemoryQuota::Share> room = expected == 0 ? shard_->memory.answers.TakeGuess() : MemoryQuota::Share();
    if (expected != 0) room = co_await shard_->memory.answers.Await(expected, until);
    if (!room) co_return Fail(std::move(room.error()));
    request.reply_bytes_max = room->bytes() + room->bytes() / 2;
    const TimePoint late = others_follow ? std::min(until, shard_->ReplicaDeadline(expected)) : until;
    Result<peer::Response> response =
        co_await shard_->peers.Ask(owner, EncodeForward(request, {.purpose = purpose}), late);
    if (!response) {
      // Reading all fields would add to the load, or meet the same limit.
      const Errc code = response.error().code;
      if (code == Errc::kOverloaded || code == Errc::kTooLarge) co_return Fail(std::move(response.error()));
      co_return std::nullopt;
    }
    Result<CommandsReply> reply = DecodeForwardReply(request, std::move(*response));
    if (!reply || reply->withheld_bytes == 0) co_return reply;
    if (room_of_client != 0 && reply->withheld_bytes > room_of_client) co_return reply;
    expected = reply->withheld_bytes;
  }
}

Result<CommandsReply> CommandRequests::ReplyOfRead(const PlacedKey& key, const CommandsRequest& request,
                                                   const Object& object, const redis::SomeFields* some,
                                                   WallMicros now) {
  redis::KeyState value = some == nullptr ? redis::KeyState(object, now) : redis::KeyState(object, some->fields, now);
  const redis::ExecContext context = keys_.ContextFor(key, request, object, some, now);
  const TimePoint began = shard_->Now();
  Result<redis::Results> results = keys_.long_steps.Run(*shard_->env.clock, request.commands, context, &value);
  shard_->env.scope->trace().Add(Phase::kRun, shard_->Now() - began);
  if (!results) return Fail(std::move(results.error()));
  if (request.reply_bytes_max != 0 && results->bytes > request.reply_bytes_max) {
    return CommandsReply{.replies = {}, .withheld_bytes = results->bytes};
  }
  return ReplyOfResults(*std::move(results), request.protocol, /*copies=*/0);
}

Async<Result<MemoryQuota::Share>> CommandRequests::AwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                                             TimePoint deadline) {
  const std::optional<size_t> known = KnownBytesOfStep(shard_, *key, *commands);
  return known ? AwaitRoomFor(commands, *known, deadline) : MeasureAndAwaitRoom(std::move(key), commands, deadline);
}

Async<Result<MemoryQuota::Share>> CommandRequests::MeasureAndAwaitRoom(KeyPtr key,
                                                                       const std::vector<redis::Command>* commands,
                                                                       TimePoint deadline) {
  const Result<size_t> bytes = co_await BytesOfStep(shard_, std::move(key), commands);
  if (!bytes) co_return Fail(bytes.error());
  co_return co_await AwaitRoomFor(commands, *bytes, deadline);
}

Async<Result<MemoryQuota::Share>> CommandRequests::AwaitRoomFor(const std::vector<redis::Command>* commands,
                                                                size_t bytes, TimePoint deadline) {
  const bool may_rest = bytes > MemoryQuota::kUncountedBytes && keys_.long_steps.MayBeLong(*commands);
  return may_rest ? AwaitRoomOfLongStep(bytes, deadline) : shard_->memory.values.Await(bytes, deadline);
}

Async<Result<MemoryQuota::Share>> CommandRequests::AwaitRoomOfLongStep(size_t bytes, TimePoint deadline) {
  Result<MemoryQuota::Share> part = co_await shard_->memory.long_steps.Await(bytes, deadline);
  if (!part) co_return part;
  Result<MemoryQuota::Share> room = co_await shard_->memory.values.Await(bytes, deadline);
  if (room) room->Keep(*std::move(part));
  co_return room;
}

bool CommandRequests::RunsCommandsOf(const PlacedKey& key) const {
  return FirstOwnerOf(key) == shard_->self && IntermediariesOf(key).empty();
}

NodeId CommandRequests::FirstOwnerOf(const PlacedKey& key) const {
  const PlanWithRole replicas =
      ChooseReplicas(*shard_, shard_->PreferenceListOf(key), /*sloppy=*/false, shard_->view()->refuse_writes);
  return FirstUsableOwner(*shard_, replicas.plan);
}

Result<WriteTask> CommandRequests::Prepare(const KeyPtr& key, const BucketProperties& properties,
                                           CommandsRequest* request, TimePoint deadline) {
  if (Status may = CheckRunsCommands(key->key, properties); !may) return Fail(std::move(may.error()));
  if (Status fits = CheckWordsOf(*shard_, *request); !fits) return Fail(std::move(fits.error()));
  Result<WriteTask> task = MakeWriteTask(*shard_, key, properties, request->options, deadline);
  if (!task) return task;
  task->mutation = std::make_shared<CommandsMutation>(&keys_, key, *request);
  return task;
}

Async<std::optional<Result<CommandsReply>>> CommandRequests::RunHere(WriteTask task, BucketProperties properties,
                                                                     CommandsRequest* /*request*/) {
  const auto run = std::static_pointer_cast<CommandsMutation>(task.mutation);
  if (keys_.holds.TakeRelease(task.key->position, run->request.commands))
    co_return CommandsReply{.replies = {redis::Reply::Ok()}};
  Result<KeyLocks::Guard> turn;
  if (keys_.holds.NeedsTurn(task.key->position, run->request.commands))
    turn = co_await keys_.holds.AwaitTurn(task.key->position, &run->request.commands, task.deadline);
  if (!turn) co_return Fail(std::move(turn.error()));
  // Here each change would send the whole key to a fallback, and make siblings.
  if (IsCutOffFromOwners(*shard_, *task.key) && !redis::EndsValue(run->request.commands) &&
      (co_await OwnState(shard_, task.key)).is_large_key())
    co_return Fail(CutOffFromOwners());
  Result<MemoryQuota::Share> room = co_await AwaitRoom(task.key, &run->request.commands, task.deadline);
  if (!room) co_return Fail(std::move(room.error()));
  run->room = std::move(*room);
  // What another owner has accepted while this node was away, the commands must see.
  if (!redis::ReplacesAll(run->request.commands)) {
    const TimePoint now = shard_->Now(), heard = HeardAfterPauseAt(*shard_);
    if (now < heard) co_await shard_->env.SleepUntil(std::min(heard, task.deadline));
    run->compared_at = now;
    const uint32_t r = ReadQuorumBeforeWrite(*shard_, *task.key, task.quorum.w, properties);
    properties.r = QuorumValue::Number(r);
    const std::optional<ObjectSummary> own = shard_->replica.CachedHeader(*task.key);
    const auto read = [&] {
      return ReadInRoom(task.key, properties, /*unless_large=*/false, &run->room, task.deadline);
    };
    const Result<CaughtUp> merged = co_await CatchUp(shard_, task.key, properties, task.deadline, read);
    // R was computed for another number of owners.
    if (!merged && shard_->PreferenceListOf(*task.key).owners.size() != task.quorum.n) co_return std::nullopt;
    // Nothing was written, and another owner may reach more replicas.
    // Another owner may also have the head of a damaged key, which is enough to delete it.
    if (!merged && (merged.error().code == Errc::kQuorumUnmet || merged.error().code == Errc::kCorrupt))
      co_return Fail(merged.error().WithCode(Errc::kUnavailable));
    if (!merged) co_return Fail(merged.error());
    // Other owners of a large hash or set may have less of it.
    if (*merged == CaughtUp::kWasCurrent && own && !own->is_large_key() && r >= task.quorum.w)
      run->on_w_nodes = own->digest;
  }
  const PutOperation::Outcome done =
      co_await PutOperation::Execute(shard_, task, [this, run = run.get(), deadline = task.deadline](size_t bytes) {
        return AwaitRoomFor(&run->request.commands, bytes, deadline);
      });
  if (done.replan) co_return std::nullopt;
  if (run->withheld_bytes != 0) co_return CommandsReply{.replies = {}, .withheld_bytes = run->withheld_bytes};
  if (!done.written && !run->unchanged) co_return Fail(done.written.error());
  co_return ReplyOfResults(std::move(run->results), run->request.protocol, done.participants.replicas.size());
}

}  // namespace dynamo

#include "node/service/quorum/coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/large_key.h"
#include "node/core/redis/restored_key.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/quorum/command_runner.h"
#include "node/service/quorum/condition.h"
#include "node/service/quorum/forward_codec.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/quorum/quorum_errors.h"
#include "node/service/quorum/reads.h"
#include "node/service/quorum/step_memory.h"
#include "node/service/replica/expiry_notes.h"

namespace dynamo {
namespace {

// Counts a request as in flight while it exists.
class InFlight {
 public:
  explicit InFlight(uint32_t* count) : count_(count) { ++*count_; }
  ~InFlight() { --*count_; }
  InFlight(const InFlight&) = delete;
  InFlight& operator=(const InFlight&) = delete;

 private:
  uint32_t* count_;
};

Status CheckHoldsObjects(const ObjectKey& key, const BucketProperties& properties) {
  if (!properties.datatype) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("the bucket type '{}' holds the data type {}, not objects: use datatypes/KEY over HTTP, "
                          "DtFetchReq and DtUpdateReq over Protocol Buffers, or dynamoctl counter and set",
                          key.type, CrdtTypeName(*properties.datatype)));
}

Status CheckHoldsDatatype(const ObjectKey& key, const BucketProperties& properties) {
  if (properties.datatype) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("the bucket type '{}' holds objects, not counters or sets", key.type));
}

Status CheckRunsCommands(const ShardContext& shard, const ObjectKey& key, const BucketProperties& properties) {
  if (properties.datatype || !properties.conflicts().is_default() || properties.policy != ConflictPolicy::kSiblings) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("the bucket type '{}' must have the policy siblings and allow_mult, and so must its bucket {}",
                    key.type, PercentEncode(key.bucket)));
  }
  // Older releases keep these objects as they are.
  return CheckMembersSupport(*shard.view(), kRedisVersion, "Redis commands", UnknownRelease::kIgnored);
}

CommandsReply ReplyOfResults(redis::Results results, int protocol, size_t copies) {
  return {.replies = std::move(results.replies),
          .copies = static_cast<uint32_t>(copies),
          .unknown = std::move(results.unknown),
          .protocol = protocol,
          .at_limit = results.at_limit};
}

Result<CommandsReply> ReplyOfRead(const DataPath& parts, PartitionId partition, const CommandsRequest& request,
                                  const Object& object, const redis::SomeFields* some, WallMicros now) {
  redis::KeyState key = some == nullptr ? redis::KeyState(object, now) : redis::KeyState(object, some->fields, now);
  redis::ExecContext terms{now, request.protocol, parts.shard->config->object_bytes_max, request.denied, &object, some};
  terms.reap_generation = parts.replica->WatchedGeneration(partition);
  terms.thread_time = parts.shard->env.clock->thread_time();
  terms.reply_bytes_max = request.reply_bytes_max;
  Result<redis::Results> results = parts.shard->long_steps.Run(*parts.shard->env.clock, request.commands, terms, &key);
  if (!results) return Fail(std::move(results.error()));
  if (request.reply_bytes_max != 0 && results->bytes > request.reply_bytes_max) {
    return CommandsReply{.replies = {}, .withheld_bytes = results->bytes};
  }
  return ReplyOfResults(*std::move(results), request.protocol, /*copies=*/0);
}

Error AboveLimitOfRead(size_t bytes, const ReadOptions& options) {
  return {Errc::kTooLarge, fmt::format("the object has {} bytes; this read takes {}", bytes, options.bytes_max)};
}

// Before anything is read or copied for them.
Status CheckWordsOf(const ShardContext& shard, const CommandsRequest& request) {
  return redis::CheckMemoryOfStep(request.commands, /*whole=*/{}, shard.config->step_memory_bytes_max);
}

// Values that come from the disk together are handled in a row, and the shard serves no other client meanwhile.
constexpr size_t kValueBytesOfAShardMax = 64u << 20;

// A command that writes must find the last write, also if reads ask fewer nodes: of the owners that are up it asks so
// many that one of W is among them.
uint32_t ReadQuorumOfCommands(ShardContext& shard, const PlacedKey& key, uint32_t w,
                              const BucketProperties& properties) {
  const std::vector<NodeId>& owners = shard.ListOf(key).owners;
  const auto n = static_cast<uint32_t>(owners.size());
  const auto up = std::ranges::count_if(owners, [&](NodeId node) { return shard.IsUp(node); });
  const uint32_t overlapping = n - std::min(w, n) + 1;
  return std::max(Resolve({}, properties.r, n), std::min(overlapping, static_cast<uint32_t>(up)));
}

Object ForClient(const DataPath& parts, const PlacedKey& key, const BucketProperties& properties, Object object) {
  return redis::IsRedisKey(key.key) ? redis::WithMergedSiblings(std::move(object), parts.shard->TrueTime(),
                                                                parts.replica->redis_format().Current())
                                    : AsRead(std::move(object), properties.allow_mult);
}

std::optional<CrdtValue> ShownValue(const CrdtState& state) {
  return state.head.absent() ? std::nullopt : std::optional(ValueOf(state));
}

// With these errors a write had no effect at that node: another one may coordinate it.
bool MayTryAnother(const Error& error) { return error.code == Errc::kUnavailable || error.code == Errc::kReadOnly; }

// A node that finds the write late has been held up, or its clock is ahead. So while the client waits, the write is
// sent again by that node's clock. `request` outlives the call.
template <class Request>
Async<Result<peer::Response>> ForwardWrite(DataPath parts, NodeId to, const Request* request, TimePoint deadline,
                                           peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN) {
  ShardContext& shard = *parts.shard;
  shard.metrics->forwards.Add();
  for (Forwarding attempt{.sent_at = shard.TrueTime(), .purpose = purpose};; attempt.by_receivers_clock = true) {
    attempt.request_id = shard.env.random->rng().Next();
    Result<peer::Response> response = co_await parts.peers->Ask(to, EncodeForward(*request, attempt), deadline);
    if (!response || !response->has_forward_late()) co_return response;
    attempt.sent_at = response->forward_late().now_us();
  }
}

bool IsOutOfReach(ShardContext& shard, const WriteTask& plan, const std::set<NodeId>& unavailable) {
  return OutOfReach(ChooseReplicas(shard, shard.ListOf(*plan.key), plan.sloppy, unavailable).plan, plan.quorum)
      .has_value();
}

Error CutOffFromOwners() {
  return {Errc::kUnavailable, "this node does not reach the other owners of the large key: ask one of them"};
}

// Empty if this node is no owner of the key, or has hints for it.
Async<CachedState> OwnState(DataPath parts, KeyPtr key) {
  if (!parts.shard->IsOwner(parts.shard->self, *key)) co_return CachedState{};
  std::optional<CachedState> own = co_await parts.replica->ReadKnown(std::move(key));
  co_return std::move(own).value_or(CachedState{});
}

// False for most reads, which then take a shorter way.
bool MayHaveLargeCopy(const DataPath& parts, const PlacedKey& key) {
  if (!parts.shard->IsOwner(parts.shard->self, key)) return false;
  const std::optional<CachedState> own = parts.replica->Known(key);
  return !own || own->is_large_key();
}

// Members of the first release with Redis commands take only forwarded writes, and run them.
bool MayPassOn(const DataPath& parts) {
  return parts.replica->redis_format().Current() != redis::MetadataFormat::kFirst;
}

// No node can coordinate the write.
Error NoCoordinator(const WriteTask& plan) {
  using Which = QuorumShortfall::Which;
  const QuorumShortfall none =
      plan.needs_owner() ? QuorumShortfall{Which::kPW, 1, 0} : QuorumShortfall{Which::kW, plan.quorum.w, 0};
  return QuorumUnmet(none, plan.key->key, Effect::kNone);
}

}  // namespace

Coordinator::Coordinator(DataPath parts)
    : parts_(parts),
      room_(parts.shard->env.scope, parts.shard->env.clock,
            std::clamp(parts.shard->config->object_cache_bytes, ValueRoom::kBytesMin, kValueBytesOfAShardMax)),
      part_of_long_steps_(parts.shard->env.scope, parts.shard->env.clock, room_.bytes_max() / 4),
      answer_room_(parts.shard->env.scope, parts.shard->env.clock, room_.bytes_max()),
      fields_room_(parts.shard->env.scope, parts.shard->env.clock, room_.bytes_max()),
      merges_(parts.shard->env.scope, parts.shard->config->key_waiters_max),
      // A write that has waited for a whole hold still has time to run.
      holds_(parts.shard->env.scope, parts.shard->env.clock, parts.shard->config->request_timeout * 4 / 5,
             parts.shard->config->key_waiters_max) {}

template <class Reply>
Async<Reply> Coordinator::Serve(Operation operation, KeyPtr key, Origin origin, Async<Reply> work) {
  ShardContext& shard = *parts_.shard;
  const InFlight request_in_flight(&in_flight_);
  if (!shard.serving) co_return Fail(shard.WhyNotServing());
  if (in_flight_ > shard.config->requests_in_flight_max) {
    shard.metrics->shed.Add();
    co_return Fail(Errc::kOverloaded, "overload: too many requests in flight; try again later");
  }
  const TimePoint began = shard.Now();
  if (shard.TypeOf(key->key) == nullptr) co_await shard.FindType(key->key);
  Reply reply = co_await std::move(work);
  // Only the node that the client asked counts a request.
  if (!origin.forwarded) shard.metrics->OnCoordinated(operation, reply ? nullptr : &reply.error(), shard.Now() - began);
  co_return reply;
}

Result<BucketProperties> Coordinator::PropertiesOf(const std::string& type, const std::string& bucket) const {
  const BucketType* found = parts_.shard->TypeOf({type, bucket, {}});
  if (found == nullptr) return Fail(Errc::kNotFound, "No bucket-type named '" + type + "'");
  return dynamo::PropertiesOf(*found, *buckets_, type, bucket);
}

// ---- Reads

Async<Result<GetReply>> Coordinator::Get(KeyPtr key, GetRequest request, Origin origin) {
  return Serve(Operation::kGet, key, origin, Read(key, request.options, origin));
}

Async<Result<GetReply>> Coordinator::Read(KeyPtr key, ReadOptions options, Origin origin) {
  const Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  Result<GetReply> reply = co_await ReadObject(key, *properties, options, origin.deadline);
  if (reply && !origin.forwarded) reply->object = ForClient(parts_, *key, *properties, std::move(reply->object));
  co_return reply;
}

Async<Result<GetReply>> Coordinator::ReadObject(KeyPtr key, BucketProperties properties, ReadOptions options,
                                                TimePoint deadline) {
  if (Status fits = CheckHoldsObjects(key->key, properties); !fits) co_return Fail(std::move(fits.error()));
  if (options.bytes_max != 0) {
    const std::optional<CachedState> own = co_await parts_.replica->ReadKnown(key);
    if (own && own->bytes > options.bytes_max) co_return Fail(AboveLimitOfRead(own->bytes, options));
  }
  const ReadLimits limits{.bytes_max = options.bytes_max};
  Result<ReadState> state = co_await ReadReplicas(parts_, key, properties, options, deadline, limits);
  if (!state) co_return Fail(std::move(state.error()));
  if (state->withheld_bytes != 0) co_return Fail(AboveLimitOfRead(state->withheld_bytes, options));
  GetReply reply;
  reply.participants = std::move(state->participants);
  if (state->joined.empty()) co_return reply;
  Result<Object> object = DecodeObject(state->joined);
  if (!object) co_return Fail(std::move(object.error()));
  Result<Bytes> context = parts_.shard->signer().Sign(ContextOf(*object), key->storage_key);
  if (!context) co_return Fail(std::move(context.error()));
  reply.object = std::move(*object);
  reply.context = *std::move(context);
  co_return reply;
}

Async<Result<FetchReply>> Coordinator::Fetch(KeyPtr key, FetchRequest request, Origin origin) {
  return Serve(Operation::kGet, key, origin, ReadValue(key, request.options, origin.deadline));
}

Async<Result<FetchReply>> Coordinator::ReadValue(KeyPtr key, ReadOptions options, TimePoint deadline) {
  const Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  if (Status fits = CheckHoldsDatatype(key->key, *properties); !fits) co_return Fail(std::move(fits.error()));
  Result<ReadState> found = co_await ReadReplicas(parts_, key, *properties, options, deadline);
  if (!found) co_return Fail(std::move(found.error()));
  FetchReply reply{*properties->datatype, std::nullopt, {}, std::move(found->participants)};
  if (found->joined.empty()) co_return reply;
  const Result<CrdtState> state = DecodeState(found->joined);
  if (!state) co_return Fail(state.error());
  reply.value = ShownValue(*state);
  // Contexts are for removing elements.
  if (reply.type == CrdtType::kCounter) co_return reply;
  // The value is shown even if its context is too large to be returned.
  Result<Bytes> context = parts_.shard->signer().SignSeen(state->head.applied, key->storage_key);
  if (context) reply.context = std::move(*context);
  co_return reply;
}

// ---- Writes

template <class Reply, class Request>
Async<Reply> Coordinator::Write(KeyPtr key, Request request, Origin origin) {
  ShardContext& shard = *parts_.shard;
  std::optional<std::set<NodeId>> unavailable;
  bool failed_here = false;
  std::optional<Error> no_space;  // Of a node that has refused the write for that reason.
  std::set<NodeId> full_disks;    // Those nodes.
  std::optional<Error> too_few;   // Of a node that has reached too few replicas to read the key.
  for (;;) {
    const Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
    if (!properties) co_return Fail(properties.error());
    const bool by_clock = redis::IsRedisKey(key->key) || properties->conflicts().by_clock();
    Result<WriteTask> plan = Plan(key, *properties, &request, origin.deadline);
    if (!plan) co_return Fail(std::move(plan.error()));
    if (!unavailable) unavailable = UnavailableForWrites(*plan, by_clock, origin);
    const NodeId next = CoordinatorOf(*plan, *unavailable, origin);
    if (next == shard.self) {
      plan->unavailable = *unavailable;
      if (plan->of_commands()) {
        // An owner that has no space to run commands still stores their result if that is a deletion.
        for (const NodeId node : full_disks) plan->unavailable.erase(node);
        plan->full_disks = full_disks;
      }
      if (no_space && IsOutOfReach(shard, *plan, plan->unavailable)) co_return Fail(*no_space);
      std::optional<Reply> reply = co_await Run(std::move(*plan), *properties, &request);
      if (!reply) continue;
      // Commands read before they write. If this node's copy is damaged or cannot catch up, another owner runs them.
      const bool unavailable_here = !*reply && MayTryAnother(reply->error());
      if (!std::is_same_v<Request, CommandsRequest> || !unavailable_here || origin.forwarded ||
          std::exchange(failed_here, true)) {
        co_return std::move(*reply);
      }
      if (reply->error().code == Errc::kReadOnly) no_space = reply->error();
      unavailable->insert(shard.self);
      continue;
    }
    // No other node is left: this node's own disk decides.
    if (!next && unavailable->erase(shard.self) > 0) continue;
    if (origin.forwarded) {
      co_return Fail(Errc::kUnavailable, "this node cannot coordinate requests for the key: ask another node");
    }
    if (!next) co_return Fail(no_space.value_or(too_few.value_or(NoCoordinator(*plan))));
    Result<peer::Response> response = co_await ForwardWrite(parts_, next, &request, origin.deadline);
    if (response) co_return DecodeForwardReply(request, std::move(*response));
    if (!MayTryAnother(response.error())) co_return Fail(OfForwardedWrite(response.error()));
    if (response.error().code == Errc::kReadOnly) {
      no_space = response.error();
      full_disks.insert(next);
    }
    if (ParseRiakTerm(response.error().message)) too_few = response.error();
    unavailable->insert(next);
  }
}

// Nodes whose storage has failed. A node that cannot write lets others coordinate. So does one whose clock is wrong, if
// the write needs it. For commands, RunnerOfCommands judges full disks and clocks, so that all nodes choose the same
// owner.
std::set<NodeId> Coordinator::UnavailableForWrites(const WriteTask& plan, bool by_clock, const Origin& origin) const {
  const ShardContext& shard = *parts_.shard;
  std::set<NodeId> unavailable = shard.view()->refuse_writes;
  const bool cannot = plan.of_commands() ? !shard.TakesWrites(shard.self)
                                         : MayLackSpaceHere(parts_, plan) || (by_clock && !shard.CheckClock());
  if (cannot && !origin.forwarded) unavailable.insert(shard.self);
  return unavailable;
}

NodeId Coordinator::CoordinatorOf(const WriteTask& plan, const std::set<NodeId>& unavailable,
                                  const Origin& origin) const {
  ShardContext& shard = *parts_.shard;
  const ChosenReplicas replicas = ChooseReplicas(shard, shard.ListOf(*plan.key), plan.sloppy, unavailable);
  // Two nodes may disagree on who is up: then the one that was asked goes on.
  const bool first_owner = plan.of_commands() && !origin.forwarded;
  if (first_owner) return RunnerOfCommands(shard, replicas.plan);
  if (MayCoordinate(replicas, plan.needs_owner())) return shard.self;
  std::vector<NodeId> owners, fallbacks;
  for (const ReplicaTarget& target : replicas.plan.targets) {
    (target.fallback_for ? fallbacks : owners).push_back(target.node);
  }
  const bool by_fallback = owners.empty() && !plan.needs_owner();
  return parts_.peers->latency().Fastest(by_fallback ? fallbacks : owners, shard.Now());
}

// ---- Puts

Async<Result<PutReply>> Coordinator::Put(KeyPtr key, PutRequest request, Origin origin) {
  auto reply = co_await Serve(Operation::kPut, key, origin, Write<Result<PutReply>>(key, std::move(request), origin));
  if (!reply || !reply->object || origin.forwarded) co_return reply;
  const Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
  if (properties) reply->object = ForClient(parts_, *key, *properties, *std::move(reply->object));
  co_return reply;
}

Result<WriteTask> Coordinator::PlanObject(const KeyPtr& key, const BucketProperties& properties,
                                          const WriteOptions& options, const Bytes& context, TimePoint deadline) const {
  if (Status fits = CheckHoldsObjects(key->key, properties); !fits) return Fail(std::move(fits.error()));
  Result<WriteTask> plan = MakeWriteTask(*parts_.shard, key, properties, options, deadline);
  if (!plan) return plan;
  Result<CausalContext> seen = parts_.shard->signer().Verify(context, key->storage_key);
  if (!seen) return Fail(std::move(seen.error()));
  plan->value = ObjectWrite{properties.conflicts(), std::move(*seen)};
  return plan;
}

Result<WriteTask> Coordinator::Plan(const KeyPtr& key, const BucketProperties& properties, PutRequest* request,
                                    TimePoint deadline) const {
  if (request->content.value.size() > parts_.shard->config->object_bytes_max) {
    return Fail(Errc::kTooLarge, "the value is larger than object_bytes_max allows");
  }
  return PlanObject(key, properties, request->options, request->context, deadline);
}

Async<std::optional<Result<PutReply>>> Coordinator::Run(WriteTask plan, BucketProperties properties,
                                                        PutRequest* request) {
  const KeyPtr key = plan.key;
  const Status holds = co_await CheckCondition(key, properties, request->condition, plan.deadline);
  if (!holds) co_return Fail(holds.error());
  std::get<ObjectWrite>(plan.value).content = std::move(request->content);
  PutOperation::Outcome done = co_await PutOperation::Execute(parts_, std::move(plan));
  if (done.replan) {
    request->content = std::move(std::get<ObjectWrite>(done.replan->value).content);
    co_return std::nullopt;
  }
  if (!done.written) co_return Fail(done.written.error());
  const Object& written = std::get<Object>((*done.written)->state);
  PutReply reply;
  // The write is acknowledged even if its context is too large to be returned.
  Result<Bytes> signed_context = parts_.shard->signer().Sign(ContextOf(written), key->storage_key);
  if (signed_context) reply.context = *std::move(signed_context);
  if (request->return_object) reply.object = written;
  reply.participants = std::move(done.participants);
  co_return reply;
}

// Reads first. This is not a transaction, as the interface says.
Async<Status> Coordinator::CheckCondition(KeyPtr key, BucketProperties properties, PutCondition condition,
                                          TimePoint deadline) {
  if (condition.kind == PutCondition::Kind::kNone) co_return Status{};
  Result<GetReply> now = co_await ReadObject(key, properties, {}, deadline);
  if (!now) co_return Fail(std::move(now.error()));
  const Object shown = ForClient(parts_, *key, properties, std::move(now->object));
  co_return CheckPutCondition(condition, shown, parts_.shard->signer(), key->storage_key);
}

// ---- Deletes

Async<Status> Coordinator::Delete(KeyPtr key, DeleteRequest request, Origin origin) {
  return Serve(Operation::kDelete, key, origin, Write<Status>(key, std::move(request), origin));
}

Result<WriteTask> Coordinator::Plan(const KeyPtr& key, const BucketProperties& properties, DeleteRequest* request,
                                    TimePoint deadline) const {
  if (request->read_options.r.is_default()) request->read_options.r = properties.rw;
  if (request->options.w.is_default()) request->options.w = properties.rw;
  return PlanObject(key, properties, request->options, request->context, deadline);
}

Async<std::optional<Status>> Coordinator::Run(WriteTask plan, BucketProperties properties, DeleteRequest* request) {
  ObjectWrite& removal = std::get<ObjectWrite>(plan.value);
  if (request->context.empty()) {
    // The deletion covers what a read finds, and no later writes.
    const Result<GetReply> found = co_await ReadObject(plan.key, properties, request->read_options, plan.deadline);
    if (!found) co_return Fail(found.error());
    if (found->object.never_written() || found->object.deleted()) co_return Status{};
    removal.context = ContextOf(found->object);
    if (redis::IsRedisKey(plan.key->key) && parts_.replica->redis_format().Current() != redis::MetadataFormat::kFirst)
      removal.content = redis::TombstoneOf(found->object);
  }
  removal.tombstone = true;
  const PutOperation::Outcome done = co_await PutOperation::Execute(parts_, std::move(plan));
  if (done.replan) co_return std::nullopt;
  co_return done.written ? Status{} : Fail(done.written.error());
}

// ---- Changes of counters and sets

Async<Result<UpdateReply>> Coordinator::Update(KeyPtr key, UpdateRequest request, Origin origin) {
  return Serve(Operation::kPut, key, origin, Write<Result<UpdateReply>>(key, std::move(request), origin));
}

Result<WriteTask> Coordinator::Plan(const KeyPtr& key, const BucketProperties& properties, UpdateRequest* request,
                                    TimePoint deadline) const {
  if (Status fits = CheckHoldsDatatype(key->key, properties); !fits) return Fail(std::move(fits.error()));
  if (request->change.type != *properties.datatype) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the bucket type '{}' holds the data type {}, not {}", key->key.type,
                            CrdtTypeName(*properties.datatype), CrdtTypeName(request->change.type)));
  }
  Result<WriteTask> plan = MakeWriteTask(*parts_.shard, key, properties, request->options, deadline);
  if (!plan) return plan;
  DatatypeWrite write{request->change, std::nullopt, request->return_value};
  if (!request->context.empty()) {
    Result<DotSet> seen = parts_.shard->signer().VerifySeen(request->context, key->storage_key);
    if (!seen) return Fail(std::move(seen.error()));
    write.seen = std::move(*seen);
  }
  plan->value = std::move(write);
  return plan;
}

Async<std::optional<Result<UpdateReply>>> Coordinator::Run(WriteTask plan, BucketProperties properties,
                                                           UpdateRequest* request) {
  const KeyPtr key = plan.key;
  const CrdtChange& change = request->change;
  // Without a context a removal covers what a read finds, as for objects. A value is returned as a read would show it,
  // but changes do not wait until one is possible.
  const bool removes_found = request->context.empty() && (change.clear || !change.remove.empty());
  if (removes_found || request->return_value) {
    const Result<CaughtUp> merged = co_await CatchUp(key, properties, plan.deadline);
    if (!merged && removes_found) co_return Fail(merged.error());
  }
  PutOperation::Outcome done = co_await PutOperation::Execute(parts_, plan);
  if (!done.written && done.written.error().code == Errc::kConflict) {
    const Result<CaughtUp> merged = co_await CatchUp(key, properties, plan.deadline);
    if (!merged) co_return Fail(merged.error());
    done = co_await PutOperation::Execute(parts_, std::move(plan));
  }
  if (done.replan) co_return std::nullopt;
  if (!done.written && done.written.error().code == Errc::kConflict) {
    co_return Fail(Errc::kBadContext, "causal context: too old; read the key again and use its new context");
  }
  if (!done.written) co_return Fail(done.written.error());
  const CrdtState& after = std::get<CrdtState>((*done.written)->state);
  UpdateReply reply;
  reply.participants = std::move(done.participants);
  if (request->return_value) reply.value = ShownValue(after);
  if (after.head.type == CrdtType::kCounter) co_return reply;
  // The write is acknowledged even if its context is too large to be returned.
  Result<Bytes> context = parts_.shard->signer().SignSeen(after.head.applied, key->storage_key);
  if (context) reply.context = std::move(*context);
  co_return reply;
}

// ---- Redis commands

Async<Result<CommandsReply>> Coordinator::Execute(KeyPtr key, CommandsRequest request, Origin origin) {
  const bool reads = !request.commands.empty() && std::ranges::all_of(request.commands, redis::IsRead);
  if (reads) return Serve(Operation::kGet, key, origin, ReadForCommands(key, std::move(request), origin));
  const ClusterViewPtr& view = parts_.shard->view();
  const bool relayed = origin.purpose == peer::ForwardCommands::RELAY;
  if ((!origin.forwarded || relayed) && view != nullptr && !view->reached_by_others.empty()) {
    return Serve(Operation::kPut, key, origin, Relay(key, std::move(request), origin));
  }
  const Origin taken_as = relayed ? Origin{origin.deadline} : origin;
  return Serve(Operation::kPut, key, origin, Write<Result<CommandsReply>>(key, std::move(request), taken_as));
}

Async<Result<CommandsReply>> Coordinator::Relay(KeyPtr key, CommandsRequest request, Origin origin) {
  ShardContext& shard = *parts_.shard;
  std::vector<NodeId> intermediaries = IntermediariesOf(*key);
  if (origin.forwarded) {
    if (!intermediaries.empty()) co_return Fail(Errc::kUnavailable, "this node does not reach the first owner either");
    origin = Origin{origin.deadline};
  } else if (intermediaries.empty() && MayPassOn(parts_) && IsCutOffFromOwners(*parts_.shard, *key) &&
             (co_await OwnState(parts_, key)).is_large_key()) {
    intermediaries = MembersBesideOwners(shard, *key);
  }
  for (const NodeId intermediary : intermediaries) {
    Result<peer::Response> response =
        co_await ForwardWrite(parts_, intermediary, &request, origin.deadline, peer::ForwardCommands::RELAY);
    if (response) co_return DecodeForwardReply(request, std::move(*response));
    if (!MayTryAnother(response.error())) co_return Fail(OfForwardedWrite(response.error()));
  }
  co_return co_await Write<Result<CommandsReply>>(std::move(key), std::move(request), origin);
}

std::vector<NodeId> Coordinator::IntermediariesOf(const PlacedKey& key) const {
  ShardContext& shard = *parts_.shard;
  const ClusterView& view = *shard.view();
  if (view.reached_by_others.empty() || shard.TypeOf(key.key) == nullptr || !MayPassOn(parts_)) return {};
  const auto may_run = [&](NodeId node) { return shard.TakesWrites(node) || view.reached_by_others.contains(node); };
  const NodeId runner = RunnerOfCommands(shard, PlanReplicas(shard.ListOf(key), /*sloppy=*/false, may_run));
  if (!view.reached_by_others.contains(runner)) return {};
  std::vector<NodeId> nodes;
  std::ranges::copy_if(shard.ListOf(key).owners, std::back_inserter(nodes),
                       [&shard](NodeId owner) { return owner != shard.self && shard.TakesWrites(owner); });
  std::ranges::copy(MembersBesideOwners(shard, key), std::back_inserter(nodes));
  return nodes;
}

Async<Result<CommandsReply>> Coordinator::ReadForCommands(KeyPtr key, CommandsRequest request, Origin origin) {
  const TimePoint deadline = origin.deadline;
  const ShardContext& shard = *parts_.shard;
  Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  if (Status may = CheckRunsCommands(shard, key->key, *properties); !may) co_return Fail(std::move(may.error()));
  const size_t owners = parts_.shard->ListOf(*key).owners.size();
  if (std::ranges::any_of(request.commands, redis::PrecedesWrite)) {
    const uint32_t w = Resolve({}, properties->w, static_cast<uint32_t>(owners));
    properties->r = QuorumValue::Number(ReadQuorumOfCommands(*parts_.shard, *key, w, *properties));
  }
  if (Status fits = CheckWordsOf(shard, request); !fits) co_return Fail(std::move(fits.error()));
  if (origin.forwarded && IsCutOffFromOwners(*parts_.shard, *key) && (co_await OwnState(parts_, key)).is_large_key())
    co_return Fail(CutOffFromOwners());
  const WallMicros now = shard.TrueTime();
  std::optional<redis::FieldsNeeded> needed = redis::FieldsNeededBy(request.commands);
  const bool scans = needed && needed->page, begins_scan = scans && needed->page->cursor == 0;
  // Also a read of all fields, since only an owner knows beforehand how many there are.
  const bool may_pass = !origin.forwarded;
  // One node serves the pages of a scan, since another one would have to search for the cursor.
  if (may_pass && scans && (!begins_scan || (co_await OwnState(parts_, key)).is_large_key())) {
    if (auto reply = co_await PassRead(FirstOwnerOf(*key), request, /*key_bytes=*/0, deadline))
      co_return *std::move(reply);
  }
  if (MayHaveLargeCopy(parts_, *key)) {
    if (auto reply = co_await ReadLargeCopy(key, *properties, &request, std::move(needed), origin, now))
      co_return *std::move(reply);
  }
  Result<ValueRoom::Share> room = co_await AwaitRoom(key, &request.commands, deadline);
  if (!room) co_return Fail(room.error());
  Result<ReadState> found = co_await ReadInRoom(key, *properties, /*unless_large=*/may_pass, &*room, deadline);
  if (found && found->large_at) {
    // That owner may wait for room of its own, which a read that it has passed to this node holds.
    *room = {};
    const size_t key_bytes = found->withheld_bytes;
    const NodeId other = AnotherOwnerOf(*parts_.shard, *key, /*except=*/found->large_at);
    const auto purpose = other ? peer::ForwardCommands::READ_IF_CURRENT : peer::ForwardCommands::RUN;
    const NodeId first = begins_scan ? FirstOwnerOf(*key) : found->large_at;
    auto reply =
        co_await PassRead(first, request, key_bytes, deadline, begins_scan ? peer::ForwardCommands::RUN : purpose);
    for (const NodeId owner : std::vector(parts_.shard->ListOf(*key).owners)) {
      if (!reply && owner != first && shard.TakesWrites(owner))
        reply = co_await PassRead(owner, request, key_bytes, deadline);
    }
    if (reply) co_return *std::move(reply);
    const size_t memory = redis::MemoryToReadAtMost(key_bytes);
    if (memory > shard.config->step_memory_bytes_max && MayPassOn(parts_)) {
      co_return Fail(Errc::kTimeout, "timeout: no owner of this large key has answered");
    }
    room = co_await room_.Await(memory, deadline);
    if (!room) co_return Fail(room.error());
    found = co_await ReadInRoom(key, *properties, /*unless_large=*/false, &*room, deadline);
  }
  // R was computed for another number of owners.
  if (!found && parts_.shard->ListOf(*key).owners.size() != owners) {
    *room = {};
    co_return co_await ReadForCommands(std::move(key), std::move(request), origin);
  }
  if (!found) co_return Fail(found.error());
  // This owner lacks the key, so it cannot read a page of it.
  if (may_pass && scans && redis::HeadOf(found->joined)) {
    *room = {};
    if (auto reply = co_await PassRead(AnotherOwnerOf(*parts_.shard, *key), request, /*key_bytes=*/0, deadline))
      co_return *std::move(reply);
  }
  if (shard.MustRest(request.commands)) {
    if (Status turn = co_await shard.AwaitEndOfRest(&request.commands, deadline); !turn) co_return Fail(turn.error());
  }
  const Result<Object> object = found->joined.empty() ? Object() : DecodeObject(found->joined);
  if (!object) co_return Fail(object.error());
  co_return ReplyOfRead(parts_, key->partition, request, *object, /*some=*/nullptr, now);
}

Async<std::optional<Result<CommandsReply>>> Coordinator::ReadLargeCopy(KeyPtr key, BucketProperties properties,
                                                                       const CommandsRequest* request,
                                                                       std::optional<redis::FieldsNeeded> needed,
                                                                       Origin origin, WallMicros now) {
  const ShardContext& shard = *parts_.shard;
  const TimePoint deadline = origin.deadline;
  const bool may_pass = !origin.forwarded;
  bool expired = false;
  if (!needed || needed->random != 0) expired = co_await HasExpiredFields(parts_, key, now);
  if (expired) needed.emplace();
  if (needed) {
    const bool others_can = may_pass || origin.purpose == peer::ForwardCommands::READ_IF_CURRENT;
    size_t bytes = RoomForFields(*needed);
    if (bytes > ValueRoom::kUncountedBytes && !(co_await OwnState(parts_, key)).is_large_key()) bytes = 0;
    if (needed->page && bytes != 0) {
      if (Status found = co_await parts_.replica->PreparePage(key, &*needed->page, deadline); !found)
        co_return Fail(found.error());
    }
    Result<ValueRoom::Share> held = co_await fields_room_.Await(bytes, deadline);
    if (!held) co_return Fail(held.error());
    auto read = co_await ReadMergedFields(key, properties, *needed, deadline,
                                          others_can ? IfLagging::kRefuse : IfLagging::kFetch);
    if (may_pass && !read && read.error().code == Errc::kUnavailable) {
      *held = {};
      auto reply = co_await PassRead(AnotherOwnerOf(*parts_.shard, *key), *request, /*key_bytes=*/0, deadline);
      if (reply) co_return reply;
      held = co_await fields_room_.Await(bytes, deadline);
      if (!held) co_return Fail(held.error());
      read = co_await ReadMergedFields(key, properties, *std::move(needed), deadline, IfLagging::kFetch);
    }
    if (!read) co_return Fail(std::move(read.error()));
    std::optional<Replica::SomeFields>& some = *read;
    // Another owner may have renewed it.
    if (expired && some && !HasExpired(*key, some->head, now)) some.reset();
    const Result<Object> head = some ? redis::DecodeHead(some->head) : Fail(Errc::kNotFound, "");
    if (head && shard.MustRest(request->commands)) {
      size_t in_memory = 0;
      for (const auto& [name, field] : some->fields.fields) in_memory += name.size() + field.value.size();
      if (!held->Grow(in_memory))
        co_return Fail(Errc::kOverloaded, "overload: too many large fields wait for their turn");
      if (Status turn = co_await shard.AwaitEndOfRest(&request->commands, deadline); !turn)
        co_return Fail(turn.error());
    }
    if (head) co_return ReplyOfRead(parts_, key->partition, *request, *head, &some->fields, now);
  }
  // A node with a full disk cannot catch up with a large hash or set.
  if (may_pass && parts_.replica->read_only()) {
    const std::optional<CachedState> own = co_await parts_.replica->ReadKnown(key);
    if (own && own->is_large_key()) {
      auto reply = co_await PassRead(AnotherOwnerOf(*parts_.shard, *key), *request, own->bytes, deadline);
      if (reply) co_return reply;
    }
  }
  co_return std::nullopt;
}

Async<Result<std::optional<Replica::SomeFields>>> Coordinator::ReadMergedFields(KeyPtr key, BucketProperties properties,
                                                                                redis::FieldsNeeded needed,
                                                                                TimePoint deadline,
                                                                                IfLagging if_lagging) {
  for (bool first = true;; first = false) {
    const Status merged = co_await MergeLargeSiblings(key, deadline);
    if (!merged) co_return Fail(merged.error());
    auto read = co_await ReadSomeFields(parts_, key, properties, needed, deadline, if_lagging);
    // Catching up may have made siblings.
    if (!read || *read || !first || !(co_await OwnState(parts_, key)).large_siblings) co_return read;
  }
}

Async<Status> Coordinator::MergeLargeSiblings(KeyPtr key, TimePoint deadline) {
  if (!(co_await OwnState(parts_, key)).large_siblings || !MayPassOn(parts_) || parts_.replica->read_only())
    co_return Status{};
  const Result<KeyLocks::Guard> turn = co_await merges_.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  if (parts_.shard->Now() < deadline && (co_await OwnState(parts_, key)).large_siblings) {
    CommandsRequest merge;
    merge.key = key->key;
    // If that fails, the read merges the siblings for itself.
    static_cast<void>(co_await Relay(key, std::move(merge), Origin{deadline}));
  }
  if (parts_.shard->Now() < deadline) co_return Status{};
  co_return Fail(Errc::kTimeout, "timeout: the siblings of the key were not merged by the deadline");
}

Async<Result<ReadState>> Coordinator::ReadInRoom(KeyPtr key, BucketProperties properties, bool unless_large,
                                                 ValueRoom::Share* room, TimePoint deadline) {
  const bool knows_size = parts_.shard->IsOwner(parts_.shard->self, *key);
  ValueRoom::Share guess = knows_size ? ValueRoom::Share() : answer_room_.TakeGuess();
  for (;;) {
    // A value that grows a little meanwhile needs no second read.
    const ReadLimits limits{unless_large, std::max(guess.bytes(), room->bytes() + room->bytes() / 2)};
    Result<ReadState> found = co_await ReadReplicas(parts_, key, properties, {}, deadline, limits);
    if (!found || found->large_at || found->withheld_bytes == 0) co_return found;
    guess = {};
    *room = {};
    Result<ValueRoom::Share> larger = co_await room_.Await(found->withheld_bytes, deadline);
    if (!larger) co_return Fail(std::move(larger.error()));
    *room = std::move(*larger);
  }
}

Async<std::optional<Result<CommandsReply>>> Coordinator::PassRead(NodeId owner, CommandsRequest request,
                                                                  size_t key_bytes, TimePoint deadline,
                                                                  peer::ForwardCommands::Purpose purpose) {
  ShardContext& shard = *parts_.shard;
  if (!owner || owner == shard.self || !MayPassOn(parts_)) co_return std::nullopt;
  shard.metrics->forwards.Add();
  // To read all fields here would take no less time.
  const bool whole = !redis::FieldsNeededBy(request.commands);
  const TimePoint until = whole ? deadline : shard.Now() + (deadline - shard.Now()) / 2;
  const size_t room_of_client = request.reply_bytes_max;
  // The owner sends only a reply that this node has room for, so that replies do not pile up at either node.
  for (size_t expected = whole ? kDecodedFieldsFactor * key_bytes : 0;;) {
    Result<ValueRoom::Share> room = expected == 0 ? answer_room_.TakeGuess() : ValueRoom::Share();
    if (expected != 0) room = co_await answer_room_.Await(expected, until);
    if (!room) co_return Fail(std::move(room.error()));
    request.reply_bytes_max = room->bytes() + room->bytes() / 2;
    Result<peer::Response> response =
        co_await parts_.peers->Ask(owner, EncodeForward(request, {.purpose = purpose}), until);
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

Async<Result<ValueRoom::Share>> Coordinator::AwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                                       TimePoint deadline) {
  const std::optional<size_t> known = KnownBytesOfStep(parts_, *key, *commands);
  return known ? AwaitRoomFor(commands, *known, deadline) : MeasureAndAwaitRoom(std::move(key), commands, deadline);
}

Async<Result<ValueRoom::Share>> Coordinator::MeasureAndAwaitRoom(KeyPtr key,
                                                                 const std::vector<redis::Command>* commands,
                                                                 TimePoint deadline) {
  const Result<size_t> bytes = co_await BytesOfStep(parts_, std::move(key), commands);
  if (!bytes) co_return Fail(bytes.error());
  co_return co_await AwaitRoomFor(commands, *bytes, deadline);
}

Async<Result<ValueRoom::Share>> Coordinator::AwaitRoomFor(const std::vector<redis::Command>* commands, size_t bytes,
                                                          TimePoint deadline) {
  const bool may_rest = bytes > ValueRoom::kUncountedBytes && parts_.shard->long_steps.MayBeLong(*commands);
  return may_rest ? AwaitRoomOfLongStep(bytes, deadline) : room_.Await(bytes, deadline);
}

Async<Result<ValueRoom::Share>> Coordinator::AwaitRoomOfLongStep(size_t bytes, TimePoint deadline) {
  Result<ValueRoom::Share> part = co_await part_of_long_steps_.Await(bytes, deadline);
  if (!part) co_return part;
  Result<ValueRoom::Share> room = co_await room_.Await(bytes, deadline);
  if (room) room->Keep(*std::move(part));
  co_return room;
}

bool Coordinator::RunsCommandsOf(const PlacedKey& key) const {
  return FirstOwnerOf(key) == parts_.shard->self && IntermediariesOf(key).empty();
}

NodeId Coordinator::FirstOwnerOf(const PlacedKey& key) const {
  ShardContext& shard = *parts_.shard;
  const ChosenReplicas replicas =
      ChooseReplicas(shard, shard.ListOf(key), /*sloppy=*/false, shard.view()->refuse_writes);
  return RunnerOfCommands(shard, replicas.plan);
}

Result<WriteTask> Coordinator::Plan(const KeyPtr& key, const BucketProperties& properties, CommandsRequest* request,
                                    TimePoint deadline) const {
  if (Status may = CheckRunsCommands(*parts_.shard, key->key, properties); !may) return Fail(std::move(may.error()));
  if (Status fits = CheckWordsOf(*parts_.shard, *request); !fits) return Fail(std::move(fits.error()));
  Result<WriteTask> plan = MakeWriteTask(*parts_.shard, key, properties, request->options, deadline);
  if (!plan) return plan;
  plan->value =
      std::make_shared<CommandsRun>(request->commands, request->protocol, request->denied, request->reply_bytes_max);
  return plan;
}

Async<std::optional<Result<CommandsReply>>> Coordinator::Run(WriteTask plan, BucketProperties properties,
                                                             CommandsRequest* /*request*/) {
  const CommandsWrite run = std::get<CommandsWrite>(plan.value);
  if (holds_.TakeRelease(plan.key->position, run->commands)) co_return CommandsReply{.replies = {redis::Reply::Ok()}};
  run->holds = &holds_;
  Result<KeyLocks::Guard> turn;
  if (holds_.NeedsTurn(plan.key->position, run->commands))
    turn = co_await holds_.AwaitTurn(plan.key->position, &run->commands, plan.deadline);
  if (!turn) co_return Fail(std::move(turn.error()));
  // Here each change would send the whole key to a fallback, and make siblings.
  if (IsCutOffFromOwners(*parts_.shard, *plan.key) && !redis::EndsValue(run->commands) &&
      (co_await OwnState(parts_, plan.key)).is_large_key())
    co_return Fail(CutOffFromOwners());
  Result<ValueRoom::Share> room = co_await AwaitRoom(plan.key, &run->commands, plan.deadline);
  if (!room) co_return Fail(std::move(room.error()));
  run->room = std::move(*room);
  // What another owner has accepted while this node was away, the commands must see.
  if (!redis::ReplacesAll(run->commands)) {
    ShardContext& shard = *parts_.shard;
    // Until another owner has heard that this node goes on, it runs the key's commands, too.
    const TimePoint now = shard.Now(), heard = shard.pauses.LastEnd(now) + PauseWatch::kUntilHeard;
    if (now < heard) co_await SleepUntil(*shard.env.scope, *shard.env.clock, std::min(heard, plan.deadline));
    run->compared_at = now;
    const uint32_t r = ReadQuorumOfCommands(shard, *plan.key, plan.quorum.w, properties);
    properties.r = QuorumValue::Number(r);
    const std::optional<CachedState> own = parts_.replica->Known(*plan.key);
    const Result<CaughtUp> merged = co_await CatchUp(plan.key, properties, plan.deadline, &run->room);
    // R was computed for another number of owners.
    if (!merged && shard.ListOf(*plan.key).owners.size() != plan.quorum.n) co_return std::nullopt;
    // Nothing was written, and another owner may reach more replicas.
    // Another owner may also have the head of a damaged key, which is enough to delete it.
    if (!merged && (merged.error().code == Errc::kQuorumUnmet || merged.error().code == Errc::kCorrupt))
      co_return Fail(Errc::kUnavailable, merged.error().message);
    if (!merged) co_return Fail(merged.error());
    // Other owners of a large hash or set may have less of it.
    if (*merged == CaughtUp::kWasCurrent && own && !own->is_large_key() && r >= plan.quorum.w)
      run->on_w_nodes = own->digest;
  }
  PutOperation::Outcome done = co_await PutOperation::Execute(parts_, plan);
  while (run->room_needed != 0) {
    run->room = {};
    room = co_await AwaitRoomFor(&run->commands, std::exchange(run->room_needed, 0), plan.deadline);
    if (!room) co_return Fail(std::move(room.error()));
    run->room = std::move(*room);
    done = co_await PutOperation::Execute(parts_, plan);
  }
  if (done.replan) co_return std::nullopt;
  if (run->withheld_bytes != 0) co_return CommandsReply{.replies = {}, .withheld_bytes = run->withheld_bytes};
  if (!done.written && !run->unchanged) co_return Fail(done.written.error());
  co_return ReplyOfResults(std::move(run->results), run->protocol, done.participants.replicas.size());
}

Async<Result<Coordinator::CaughtUp>> Coordinator::CatchUp(KeyPtr key, BucketProperties properties, TimePoint deadline,
                                                          ValueRoom::Share* room) {
  if (co_await IsCurrent(parts_, key, properties, deadline)) co_return CaughtUp::kWasCurrent;
  const Result<bool> large = co_await CatchUpIfLarge(parts_, key, properties, deadline);
  if (!large) co_return Fail(large.error());
  if (*large) co_return CaughtUp::kMerged;
  for (;;) {
    const ReapGeneration reap_generation = parts_.replica->generations().Of(key->partition);
    Async<Result<ReadState>> read = room == nullptr
                                        ? ReadReplicas(parts_, key, properties, {}, deadline)
                                        : ReadInRoom(key, properties, /*unless_large=*/false, room, deadline);
    Result<ReadState> found = co_await std::move(read);
    if (!found) co_return Fail(std::move(found.error()));
    // A node that no longer owns the key does not coordinate the update either.
    if (found->joined.empty() || !parts_.shard->IsOwner(parts_.shard->self, *key)) co_return CaughtUp::kMerged;
    const auto merged = co_await parts_.replica->Merge(key, std::move(found->joined), reap_generation, /*sync=*/false);
    if (merged) co_return CaughtUp::kMerged;
    if (merged.error().code == Errc::kCorrupt) {
      co_return Fail(Errc::kUnavailable, "this node cannot read its own state of the key: " + merged.error().message);
    }
    // Tombstones were removed since the read, which may have found one: read again.
    if (merged.error().code != Errc::kConflict) co_return Fail(merged.error());
    // A read from memory with R=1 does not suspend: without this wait the shard would never do anything else.
    const Status raised = co_await parts_.replica->generations().FinishRaising(key->partition);
    if (!raised) co_return Fail(raised.error());
  }
}

}  // namespace dynamo

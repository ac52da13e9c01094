#include "node/service/values/object/object_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/redis/key_state.h"
#include "node/core/redis/restored_key.h"
#include "node/service/quorum/first_owner.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/quorum/reads.h"
#include "node/service/values/forward/forward_codec.h"
#include "node/service/values/object/condition.h"
#include "node/service/values/object/object_mutations.h"

namespace dynamo {
namespace {

Status CheckHoldsObjects(const ObjectKey& key, const BucketProperties& properties) {
  if (!properties.datatype) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("the bucket type '{}' holds the data type {}, not objects: use datatypes/KEY over HTTP, "
                          "DtFetchReq and DtUpdateReq over Protocol Buffers, or dynamoctl counter and set",
                          key.type, CrdtTypeName(*properties.datatype)));
}

bool HoldsForAnyValue(const PutCondition& condition) {
  return condition.kind == PutCondition::Kind::kMatchesTag && condition.value == "*";
}

PutCondition ConditionOf(const DeleteRequest& request) {
  if (request.unmodified.empty()) return {};
  return {PutCondition::Kind::kUnmodified, request.unmodified};
}

ConflictRule RuleOfWrite(const ConflictRule& rule, bool follows_read) {
  return follows_read ? rule.WithContext() : rule;
}

}  // namespace

Async<Result<GetReply>> ObjectRequests::Get(KeyPtr key, GetRequest request, Origin origin) {
  return router_->RunCounted(Operation::kGet, key, origin, Read(key, request.options, origin.deadline));
}

Async<Result<GetReply>> ObjectRequests::Read(KeyPtr key, ReadOptions options, TimePoint deadline) {
  const Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  auto reading = properties->policy == ConflictPolicy::kConsistent ? consistent_.Get(key, options, deadline)
                                                                   : ReadObject(key, *properties, options, deadline);
  Result<GetReply> reply = co_await std::move(reading);
  if (reply) reply->object = ForClient(*key, *properties, std::move(reply->object));
  co_return reply;
}

Async<Result<GetReply>> ObjectRequests::ReadObject(KeyPtr key, BucketProperties properties, ReadOptions options,
                                                   TimePoint deadline) {
  if (Status fits = CheckHoldsObjects(key->key, properties); !fits) co_return Fail(std::move(fits.error()));
  MemoryQuota::Share share;
  Result<ReadState> state = co_await ReadInRoom(shard_, key, properties, options, deadline, &share);
  if (!state) co_return Fail(std::move(state.error()));
  GetReply reply;
  reply.participants = std::move(state->participants);
  if (state->joined.empty() && !properties.siblings_on_conflict) co_return reply;
  // With the context of an absent key, a client's first value overwrites none that the read has missed.
  Result<Object> object = state->joined.empty() ? Object() : DecodeObject(state->joined);
  if (!object) co_return Fail(std::move(object.error()));
  Result<Bytes> context = shard_->SignerOf(key->key).Sign(ContextOf(*object), key->storage_key);
  if (!context) co_return Fail(std::move(context.error()));
  reply.object = std::move(*object);
  reply.context = *std::move(context);
  co_return reply;
}

Object ObjectRequests::ForClient(const PlacedKey& key, const BucketProperties& properties, Object object) const {
  return redis::IsRedisKey(key.key) ? redis::WithMergedSiblings(std::move(object), shard_->CorrectedWallTime())
                                    : AsRead(std::move(object), properties.conflicts());
}

template <class Reply, class Request>
Async<Reply> ObjectRequests::Change(KeyPtr key, Request request, Origin origin) {
  const BucketType* type = shard_->topology().FindType(key->key.type);
  if (type != nullptr && type->consistent())
    co_return co_await consistent_.Change(key, std::move(request), origin.deadline);
  co_return co_await router_->Write<Reply>(this, key, std::move(request), origin);
}

// ---- Puts

Async<Result<PutReply>> ObjectRequests::Put(KeyPtr key, PutRequest request, Origin origin) {
  auto reply = co_await router_->RunCounted(Operation::kPut, key, origin,
                                            Change<Result<PutReply>>(key, std::move(request), origin));
  if (!reply || !reply->object || origin.forwarded) co_return reply;
  const Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (properties) reply->object = ForClient(*key, *properties, *std::move(reply->object));
  co_return reply;
}

Result<WriteTask> ObjectRequests::PrepareObject(const KeyPtr& key, const BucketProperties& properties,
                                                const WriteOptions& options, const Bytes& context,
                                                const PutCondition& condition, TimePoint deadline) const {
  if (Status fits = CheckHoldsObjects(key->key, properties); !fits) return Fail(std::move(fits.error()));
  Result<WriteTask> task = MakeWriteTask(*shard_, key, properties, options, deadline);
  if (!task) return task;
  Result<CausalContext> seen = shard_->SignerOf(key->key).Verify(context, key->storage_key);
  if (!seen) return Fail(std::move(seen.error()));
  const bool conditional = condition.kind != PutCondition::Kind::kNone;
  const bool follows_read = !context.empty() || (conditional && !HoldsForAnyValue(condition));
  const ConflictRule rule = RuleOfWrite(properties.conflicts(), follows_read);
  task->mutation = std::make_shared<ObjectMutation>(shard_, key, rule, std::move(*seen), conditional);
  return task;
}

Result<WriteTask> ObjectRequests::Prepare(const KeyPtr& key, const BucketProperties& properties, PutRequest* request,
                                          TimePoint deadline) const {
  if (Status fits = CheckValueSize(*shard_->config, request->content.value.size()); !fits)
    return Fail(std::move(fits.error()));
  return PrepareObject(key, properties, request->options, request->context, request->condition, deadline);
}

Async<std::optional<Result<PutReply>>> ObjectRequests::RunHere(WriteTask task, BucketProperties properties,
                                                               PutRequest* request) {
  const KeyPtr key = task.key;
  const auto put = std::static_pointer_cast<ObjectMutation>(task.mutation);
  if (request->condition.kind == PutCondition::Kind::kNone) {
    put->content = std::move(request->content);
  } else {
    const Status holds = co_await CheckCondition(&task, properties, request->condition);
    if (!holds) co_return Fail(holds.error());
    put->content = request->content;  // If the write fails here, the request goes to the next owner.
  }
  PutOperation::Outcome done = co_await PutOperation::Execute(shard_, std::move(task));
  if (done.replan) {
    request->content = std::move(put->content);
    co_return std::nullopt;
  }
  if (!done.written) co_return Fail(done.written.error());
  const Object& written = put->after;
  PutReply reply;
  // The write is acknowledged even if its context is too large to be returned.
  Result<Bytes> signed_context = shard_->SignerOf(key->key).Sign(ContextOf(written), key->storage_key);
  if (signed_context) reply.context = *std::move(signed_context);
  if (request->return_object) reply.object = written;
  reply.participants = std::move(done.participants);
  co_return reply;
}

Async<Status> ObjectRequests::CheckCondition(const WriteTask* task, BucketProperties properties,
                                             PutCondition condition) {
  const KeyPtr& key = task->key;
  shard_->pauses.Begin();
  // While this process was stalled, another owner took the key's writes. It needs time to hear that this one is back.
  const TimePoint now = shard_->Now(), heard = HeardAfterPauseAt(*shard_);
  if (now < heard) co_await shard_->env.SleepUntil(std::min(heard, task->deadline));
  const TimePoint read_at = shard_->Now();
  properties.r = QuorumValue::Number(ReadQuorumBeforeWrite(*shard_, *key, task->quorum.w, properties));
  Result<GetReply> read = co_await ReadObject(key, properties, {}, task->deadline);
  if (!read) co_return Fail(std::move(read.error()));
  const CausalContext found = ContextOf(read->object);
  const Object shown = ForClient(*key, properties, std::move(read->object));
  if (Status holds = CheckPutCondition(condition, shown, shard_->SignerOf(key->key), key->storage_key); !holds)
    co_return holds;

  auto& write = static_cast<ObjectMutation&>(*task->mutation);
  write.checked = {found, read_at, HoldsForAnyValue(condition)};
  // Under allow_mult, only the client's context says what a write replaces.
  if (properties.allow_mult) co_return Status{};
  write.context.vclock.Join(found.vclock);
  write.context.timestamp = std::max(write.context.timestamp, found.timestamp);
  co_return Status{};
}

// ---- Deletes

Async<Status> ObjectRequests::Delete(KeyPtr key, DeleteRequest request, Origin origin) {
  return router_->RunCounted(Operation::kDelete, key, origin, Change<Status>(key, std::move(request), origin));
}

Result<WriteTask> ObjectRequests::Prepare(const KeyPtr& key, const BucketProperties& properties, DeleteRequest* request,
                                          TimePoint deadline) const {
  if (request->read_options.r.is_default()) request->read_options.r = properties.rw;
  if (request->options.w.is_default()) request->options.w = properties.rw;
  return PrepareObject(key, properties, request->options, request->context, ConditionOf(*request), deadline);
}

Async<std::optional<Status>> ObjectRequests::RunHere(WriteTask task, BucketProperties properties,
                                                     DeleteRequest* request) {
  auto& removal = static_cast<ObjectMutation&>(*task.mutation);
  if (!request->unmodified.empty()) {
    if (Status holds = co_await CheckCondition(&task, properties, ConditionOf(*request)); !holds) co_return holds;
  }
  if (request->context.empty()) {
    // The deletion covers what a read finds, and no later writes.
    const Result<GetReply> found = co_await ReadObject(task.key, properties, request->read_options, task.deadline);
    if (!found) co_return Fail(found.error());
    if (found->object.never_written() || found->object.deleted()) co_return Status{};
    removal.context = ContextOf(found->object);
    if (redis::IsRedisKey(task.key->key)) removal.content = redis::TombstoneOf(found->object);
  }
  removal.tombstone = true;
  const PutOperation::Outcome done = co_await PutOperation::Execute(shard_, std::move(task));
  if (done.replan) co_return std::nullopt;
  co_return done.written;
}

}  // namespace dynamo

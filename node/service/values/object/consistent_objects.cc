#include "node/service/values/object/consistent_objects.h"

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <utility>

#include "node/core/consistent/restored_value.h"
#include "node/core/consistent/stored_redis_key.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/restored_key.h"
#include "node/core/replication/error_details.h"
#include "node/core/version/content_codec.h"
#include "node/protocol/error_text.h"
#include "node/service/consistent/admission.h"
#include "node/service/values/object/condition.h"
#include "node/service/values/object/object_mutations.h"
#include "node/service/values/object/redis_objects.h"

namespace dynamo {
namespace {

// The first byte of the arguments, which go on with the context. A put adds its condition and content, and a get the
// size of the largest object that the sender has room for.
enum class ObjectVerb : uint8_t { kGet = 1, kPut = 2, kDelete = 3 };
// Begins the reply that has only the size of an object. No encoded object begins so.
constexpr char kWithheldObject = 0;

consistent::Call CallFor(const PlacedKey& key, consistent::ProcedureId procedure, Bytes arguments,
                         peer::GroupCall::Mode mode = peer::GroupCall::CHANGE) {
  return {{key.key.type, key.partition}, {{key.key.bucket, key.key.key}}, procedure, std::move(arguments), mode};
}

Bytes WithheldObject(size_t bytes) {
  Bytes withheld(1, kWithheldObject);
  ByteWriter(&withheld).Varint(bytes);
  return withheld;
}

Bytes ReplyToGet(const Object& found, uint64_t bytes_max) {
  Bytes encoded = found.never_written() ? Bytes() : EncodeObject(found);
  if (encoded.size() > bytes_max) return WithheldObject(encoded.size());
  return encoded;
}

std::optional<Bytes> WithholdBySize(std::string_view arguments, size_t bytes) {
  ByteReader in(arguments);
  if (static_cast<ObjectVerb>(in.U8()) != ObjectVerb::kGet) return std::nullopt;
  in.String();
  if (bytes <= in.Varint()) return std::nullopt;
  return WithheldObject(bytes);
}

Bytes ArgumentsOf(ObjectVerb verb, std::string_view context) {
  Bytes arguments;
  ByteWriter out(&arguments);
  out.U8(static_cast<uint8_t>(verb));
  out.String(context);
  return arguments;
}

Status CheckHasVersionOf(std::string_view context, const Object& found, const ContextSigner& signer,
                         std::string_view storage_key) {
  if (context.empty()) return {};
  const Result<CausalContext> read = signer.Verify(context, storage_key);
  if (!read) return Fail(read.error());
  if (*read == ContextOf(found)) return {};
  return Fail(ConditionError(FailedCondition::kModified, "the key was written since it was read"));
}

// The procedure. Its reply is an encoded object, or empty.
consistent::Reply RunObjectCall(const LocalShard* shard, const std::string& type, std::string_view arguments,
                                consistent::View* view) {
  ByteReader in(arguments);
  const auto verb = static_cast<ObjectVerb>(in.U8());
  const std::string_view context = in.String();
  PutCondition condition;
  Content content;
  if (verb == ObjectVerb::kPut) {
    condition = {static_cast<PutCondition::Kind>(in.U8()), Bytes(in.String())};
    content = ReadContent(in);
  }
  const uint64_t bytes_max = verb == ObjectVerb::kGet ? in.Varint() : 0;
  if (!in.at_end() || verb < ObjectVerb::kGet || verb > ObjectVerb::kDelete || view->names().size() != 1)
    return Fail(Errc::kInvalidArgument, "the request for an object is malformed");

  const Object& found = view->Get(0);
  const consistent::KeyName& name = view->names().front();
  if (verb == ObjectVerb::kGet && redis::IsRedisKey({type, name.bucket, {}}) && redis::DirectoryOf(found)) {
    const std::optional<Object> whole = consistent::StoredRedisKey(view, 0, shard->topology().partitions).ReadWhole();
    return whole ? ReplyToGet(*whole, bytes_max) : Bytes(kObjectIsBusy);
  }
  if (verb == ObjectVerb::kGet) return ReplyToGet(found, bytes_max);
  const Bytes storage_key = StorageKeyOf({type, name.bucket, name.key}, shard->topology().ring_seed);
  Status holds = CheckPutCondition(condition, found, shard->signer(), storage_key);
  if (holds) holds = CheckHasVersionOf(context, found, shard->signer(), storage_key);
  if (!holds) return Fail(holds.error().code, FullText(holds.error()));
  if (verb == ObjectVerb::kDelete) {
    view->Delete(0);
    return Bytes();
  }
  view->Put(0, std::move(content));
  // The reply is stored in the receipt, and the sender has the content.
  return EncodeObject(consistent::ObjectOfChange(view->Get(0).timestamp, {{}, false, view->now(), {}}));
}

// The procedure of restores. Its reply is the RestoreOutcome.
consistent::Reply RunRestoreCall(const std::string& type, std::string_view arguments, consistent::View* view) {
  ByteReader in(arguments);
  RestoreTerms terms;
  terms.wall_us = in.U64();
  terms.replace = in.U8() != 0;
  terms.same_cluster = in.U8() != 0;
  const Result<Object> backed_up = DecodeObject(in.String());
  if (!backed_up) return Fail(backed_up.error());
  if (!in.at_end() || view->names().size() != 1) return Fail(Errc::kInvalidArgument, "the restore is malformed");
  const bool is_redis_key = redis::IsRedisKey({type, view->names().front().bucket, {}});
  return consistent::RestoreValue(*backed_up, terms, is_redis_key, view).map([](RestoreOutcome outcome) {
    return Bytes(1, static_cast<char>(outcome));
  });
}

}  // namespace

ConsistentObjects::ConsistentObjects(LocalShard* shard, consistent::Groups* groups) : shard_(shard), groups_(groups) {
  using consistent::GroupId, consistent::Objects, consistent::ProcedureId, consistent::View;
  const auto run_object_call = [shard](const std::string& type, std::string_view arguments, View* view) {
    return RunOnObject(*shard, type, view, [&](View* same) { return RunObjectCall(shard, type, arguments, same); });
  };
  const auto run_restore_call = [shard](const std::string& type, std::string_view arguments, View* view) {
    return RunOnObject(*shard, type, view, [&](View* same) { return RunRestoreCall(type, arguments, same); });
  };
  const auto further_keys = [shard](const GroupId& group, const peer::GroupCall& call, const Objects& objects) {
    const bool reads =
        call.procedure() == std::to_underlying(ProcedureId::kObject) && call.mode() != peer::GroupCall::CHANGE;
    return FurtherKeysOfObject(*shard, group, call, objects, reads ? ObjectUse::kRead : ObjectUse::kReplace);
  };
  groups->AddProcedure(ProcedureId::kObject, run_object_call, WithholdBySize);
  groups->AddProcedure(ProcedureId::kRestore, run_restore_call);
  groups->AddFurtherKeys(ProcedureId::kObject, further_keys);
  groups->AddFurtherKeys(ProcedureId::kRestore, further_keys);
}

Async<consistent::Reply> ConsistentObjects::Run(consistent::Call call) const {
  if (!redis::HasDatabases(call.group.type)) return groups_->Run(std::move(call));
  return RunOnRedisKey(std::move(call));
}

Async<consistent::Reply> ConsistentObjects::RunOnRedisKey(consistent::Call call) const {
  if (call.mode == peer::GroupCall::STALE_READ) {
    consistent::Reply stale = co_await groups_->Run(call);
    if (stale != kObjectIsBusy) co_return stale;
    // Only the leader has parts that belong together.
    call.mode = peer::GroupCall::READ;
  }
  consistent::Reply reply = co_await consistent::RunWhenAdmitted(&shard_->env, groups_, &call, kObjectIsBusy);
  if (reply != kObjectIsBusy) co_return reply;
  co_return Fail({Errc::kOverloaded, "overload: transactions hold the key; try again later", Effect::kNone});
}

Result<GetReply> ConsistentObjects::ReplyOf(const PlacedKey& key, const consistent::Reply& encoded) const {
  if (!encoded) {
    const Error& error = encoded.error();
    return Fail(error.code == Errc::kConflict ? ErrorOfText(error.code, error.message) : error);
  }
  GetReply reply;
  reply.participants.coordinator = shard_->self;
  if (encoded->empty()) return reply;
  Result<Object> object = DecodeObject(*encoded);
  if (!object) return Fail(std::move(object.error()));
  Result<Bytes> context = shard_->signer().Sign(ContextOf(*object), key.storage_key);
  if (!context) return Fail(std::move(context.error()));
  reply.object = *std::move(object);
  reply.context = *std::move(context);
  return reply;
}

Async<Result<GetReply>> ConsistentObjects::Get(KeyPtr key, ReadOptions options, TimePoint deadline) {
  MemoryQuota::Share room;
  // A value that grows a little meanwhile needs no further read.
  co_return co_await WithRoom(&shard_->memory.answers, &room, deadline,
                              [&] { return GetWithin(key, options, room.bytes() + room.bytes() / 2, deadline); });
}

Async<Result<GetReply>> ConsistentObjects::GetWithin(KeyPtr key, ReadOptions options, size_t bytes_max,
                                                     TimePoint deadline) {
  const bool asks_for_one = options.r == QuorumValue::One() || options.r == QuorumValue::Number(1);
  const bool stale = asks_for_one && Resolve(options.pr, QuorumValue::One(), shard_->NOf(key->key)) <= 1;
  const auto mode = stale ? peer::GroupCall::STALE_READ : peer::GroupCall::READ;
  Bytes arguments = ArgumentsOf(ObjectVerb::kGet, {});
  ByteWriter(&arguments).Varint(bytes_max);
  const consistent::Reply read =
      co_await Run(Until(deadline, CallFor(*key, consistent::ProcedureId::kObject, std::move(arguments), mode)));
  if (!read || !read->starts_with(kWithheldObject)) co_return ReplyOf(*key, read);
  const size_t bytes = ByteReader(std::string_view(*read).substr(1)).Varint();
  if (options.bytes_max != 0 && bytes > options.bytes_max)
    co_return Fail(Errc::kTooLarge, fmt::format("the object has {} bytes", bytes));
  co_return Fail(NeedsRoomError(bytes));
}

Async<Result<PutReply>> ConsistentObjects::Change(KeyPtr key, PutRequest request, TimePoint deadline) {
  if (Status fits = CheckValueSize(*shard_->config, request.content.value.size()); !fits)
    co_return Fail(std::move(fits.error()));
  if (request.content.value.size() > consistent::kValueBytesMax && !redis::IsRedisKey(key->key)) {
    co_return Fail(Errc::kTooLarge, fmt::format("the value has {} bytes; the limit of a consistent bucket type is {}",
                                                request.content.value.size(), consistent::kValueBytesMax));
  }
  if (redis::IsRedisKey(key->key)) redis::RestoreNameOfMetadata(&request.content);
  Bytes arguments = ArgumentsOf(ObjectVerb::kPut, request.context);
  ByteWriter out(&arguments);
  out.U8(static_cast<uint8_t>(request.condition.kind));
  out.String(request.condition.value);
  WriteContent(request.content, out);
  // Many large writes may wait for a silent leader.
  if (!request.return_object) Bytes().swap(request.content.value);
  consistent::Call call = CallFor(*key, consistent::ProcedureId::kObject, std::move(arguments));
  Result<GetReply> written = ReplyOf(*key, co_await Run(Until(deadline, std::move(call))));
  if (!written) co_return Fail(std::move(written.error()));
  PutReply reply{std::move(written->context), std::nullopt, std::move(written->participants)};
  if (request.return_object && !written->object.siblings.empty()) {
    written->object.siblings.front().content = std::move(request.content);
    reply.object = std::move(written->object);
  }
  co_return reply;
}

Async<Status> ConsistentObjects::Change(KeyPtr key, DeleteRequest request, TimePoint deadline) {
  consistent::Call call =
      CallFor(*key, consistent::ProcedureId::kObject, ArgumentsOf(ObjectVerb::kDelete, request.context));
  const Result<GetReply> deleted = ReplyOf(*key, co_await Run(Until(deadline, std::move(call))));
  co_return deleted ? Status{} : Fail(deleted.error());
}

Async<Result<RestoreOutcome>> ConsistentObjects::Restore(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                                         TimePoint deadline) const {
  Bytes arguments;
  ByteWriter out(&arguments);
  out.U64(terms.wall_us);
  out.U8(terms.replace ? 1 : 0);
  out.U8(terms.same_cluster ? 1 : 0);
  out.String(backed_up);
  consistent::Call call = CallFor(*key, consistent::ProcedureId::kRestore, std::move(arguments),
                                  dry_run ? peer::GroupCall::READ : peer::GroupCall::CHANGE);
  const consistent::Reply outcome = co_await Run(Until(deadline, std::move(call)));
  if (!outcome) co_return Fail(outcome.error());
  co_return static_cast<RestoreOutcome>(ByteReader(*outcome).U8());
}

}  // namespace dynamo

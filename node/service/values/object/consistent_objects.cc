#include "node/service/values/object/consistent_objects.h"

#include <functional>
#include <optional>
#include <utility>

#include "node/core/redis/key_name.h"
#include "node/core/redis/restored_key.h"
#include "node/core/replication/error_details.h"
#include "node/core/version/content_codec.h"
#include "node/protocol/error_text.h"
#include "node/service/values/object/condition.h"

namespace dynamo {
namespace {

// The first byte of the arguments. A put and a delete go on with the context; a put with its condition and content.
enum class ObjectVerb : uint8_t { kGet = 1, kPut = 2, kDelete = 3 };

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
  if (!in.at_end() || verb < ObjectVerb::kGet || verb > ObjectVerb::kDelete || view->names().size() != 1)
    return Fail(Errc::kInvalidArgument, "the request for an object is malformed");

  const Object& found = view->Get(0);
  if (verb == ObjectVerb::kGet) return found.never_written() ? Bytes() : EncodeObject(found);
  const consistent::KeyName& name = view->names().front();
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

}  // namespace

ConsistentObjects::ConsistentObjects(LocalShard* shard, consistent::Groups* groups) : shard_(shard), groups_(groups) {
  groups->AddProcedure(consistent::ProcedureId::kObject, std::bind_front(RunObjectCall, shard));
}

Async<Result<GetReply>> ConsistentObjects::Run(KeyPtr key, Bytes arguments, peer::GroupCall::Mode mode,
                                               TimePoint deadline) {
  consistent::Call call{{key->key.type, key->partition},
                        {{key->key.bucket, key->key.key}},
                        consistent::ProcedureId::kObject,
                        std::move(arguments),
                        mode};
  const consistent::Reply encoded = co_await groups_->Run(std::move(call), deadline);
  if (!encoded) {
    const Error& error = encoded.error();
    co_return Fail(error.code == Errc::kConflict ? ErrorOfText(error.code, error.message) : error);
  }
  GetReply reply;
  reply.participants.coordinator = shard_->self;
  if (encoded->empty()) co_return reply;
  Result<Object> object = DecodeObject(*encoded);
  if (!object) co_return Fail(std::move(object.error()));
  Result<Bytes> context = shard_->signer().Sign(ContextOf(*object), key->storage_key);
  if (!context) co_return Fail(std::move(context.error()));
  reply.object = *std::move(object);
  reply.context = *std::move(context);
  co_return reply;
}

Async<Result<GetReply>> ConsistentObjects::Get(KeyPtr key, ReadOptions options, TimePoint deadline) {
  const bool stale = options.r == QuorumValue::One() || options.r == QuorumValue::Number(1);
  return Run(std::move(key), ArgumentsOf(ObjectVerb::kGet, {}),
             stale ? peer::GroupCall::STALE_READ : peer::GroupCall::READ, deadline);
}

Async<Result<PutReply>> ConsistentObjects::Change(KeyPtr key, PutRequest request, TimePoint deadline) {
  if (request.content.value.size() > shard_->config->object_bytes_max)
    co_return Fail(Errc::kTooLarge, "the value is larger than object_bytes_max allows");
  if (redis::IsRedisKey(key->key)) redis::RestoreNameOfMetadata(&request.content);
  Bytes arguments = ArgumentsOf(ObjectVerb::kPut, request.context);
  ByteWriter out(&arguments);
  out.U8(static_cast<uint8_t>(request.condition.kind));
  out.String(request.condition.value);
  WriteContent(request.content, out);
  Result<GetReply> written = co_await Run(std::move(key), std::move(arguments), peer::GroupCall::CHANGE, deadline);
  if (!written) co_return Fail(std::move(written.error()));
  PutReply reply{std::move(written->context), std::nullopt, std::move(written->participants)};
  if (request.return_object && !written->object.siblings.empty()) {
    written->object.siblings.front().content = std::move(request.content);
    reply.object = std::move(written->object);
  }
  co_return reply;
}

Async<Status> ConsistentObjects::Change(KeyPtr key, DeleteRequest request, TimePoint deadline) {
  const auto deleted = co_await Run(std::move(key), ArgumentsOf(ObjectVerb::kDelete, request.context),
                                    peer::GroupCall::CHANGE, deadline);
  co_return deleted ? Status{} : Fail(deleted.error());
}

}  // namespace dynamo

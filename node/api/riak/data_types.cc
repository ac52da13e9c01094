#include "node/api/riak/data_types.h"

#include <fmt/format.h>

#include <utility>

#include "node/api/riak/riak_values.h"
#include "node/env/handler/crdt_handler.h"

namespace dynamo {

Async<Result<CrdtType>> FindDataType(RequestHandler* handler, ObjectKey key, std::optional<CrdtType> operation) {
  const Result<BucketProperties> properties = co_await handler->GetProperties(key.type, key.bucket);
  if (!properties && properties.error().code == Errc::kNotFound && key.type == kCountersType) {
    co_return Fail(Errc::kInvalidArgument,
                   "Counters need the bucket type 'counters': dynamoctl type create counters --datatype counter");
  }
  if (!properties) co_return Fail(properties.error());
  if (properties->datatype && operation.value_or(*properties->datatype) != *properties->datatype) {
    co_return Fail(Errc::kInvalidArgument, fmt::format("Operation type is `{}` but bucket type is `{}`.",
                                                       CrdtTypeName(*operation), CrdtTypeName(*properties->datatype)));
  }
  if (properties->datatype) co_return *properties->datatype;
  co_return Fail(Errc::kInvalidArgument,
                 fmt::format("Bucket datatype 'undefined' is not a supported type. The bucket type '{}' holds objects; "
                             "create another: dynamoctl type create NAME --datatype {}",
                             key.type, operation ? CrdtTypeName(*operation) : "TYPE, for example counter or set"));
}

Async<Status> DeleteAny(const ApiEnv* env, DeleteRequest request) {
  const ObjectKey& key = request.key;
  const Result<BucketProperties> properties = co_await env->handler->GetProperties(key.type, key.bucket);
  if (!properties || !properties->datatype) co_return co_await env->handler->Delete(std::move(request));
  UpdateRequest update;
  update.key = std::move(request.key);
  update.change.type = *properties->datatype;
  update.change.clear = true;
  update.context = std::move(request.context);
  update.options = request.options;
  const Result<UpdateReply> reply = co_await env->data->Update(std::move(update));
  if (!reply) co_return Fail(reply.error());
  co_return Status{};
}

}  // namespace dynamo

// Counters and sets over Protocol Buffers.
#include <fmt/format.h>

#include <iterator>
#include <utility>
#include <vector>

#include "node/api/riak/data_types.h"
#include "node/api/riak/pb/pb_api.h"
#include "node/api/riak/pb/pb_options.h"
#include "node/api/riak/riak_values.h"
#include "node/env/handler/crdt_handler.h"

namespace dynamo {
namespace {

using Elements = google::protobuf::RepeatedPtrField<std::string>;

// As in Riak, requests for the default type concern the counters of Riak 1.4.
std::string CountersIfDefault(std::string type) { return type == "default" ? std::string(kCountersType) : type; }

Bytes EncodeDataError(const Error& error, const ObjectKey& key) {
  if (error.code != Errc::kNotFound) return EncodePbError(RiakErrorText(error));
  return EncodePbError(fmt::format("Error no bucket type `<<\"{}\">>`", key.type));
}

std::vector<Bytes> TakeElements(Elements* elements) {
  return {std::make_move_iterator(elements->begin()), std::make_move_iterator(elements->end())};
}

void ElementsToPb(std::vector<Bytes> elements, Elements* out) {
  out->Reserve(static_cast<int>(elements.size()));
  for (Bytes& element : elements) *out->Add() = std::move(element);
}

// Sets the value of a riak::DtValue or riak::DtUpdateResp.
template <class Message>
void ValueToPb(CrdtValue value, Message* out) {
  switch (value.type) {
    case CrdtType::kCounter: out->set_counter_value(value.counter); break;
    case CrdtType::kSet: ElementsToPb(std::move(value.elements), out->mutable_set_value()); break;
    case CrdtType::kGrowOnlySet: ElementsToPb(std::move(value.elements), out->mutable_gset_value()); break;
  }
}

riak::DtFetchResp::DataType TypeToPb(CrdtType type) {
  switch (type) {
    case CrdtType::kCounter: return riak::DtFetchResp::COUNTER;
    case CrdtType::kSet: return riak::DtFetchResp::SET;
    case CrdtType::kGrowOnlySet: break;
  }
  return riak::DtFetchResp::GSET;
}

Result<CrdtChange> ChangeFromPb(riak::DtOp operation) {
  CrdtChange change;
  if (operation.has_counter_op()) {
    change.increment = operation.counter_op().increment();
  } else if (operation.has_set_op()) {
    change.type = CrdtType::kSet;
    change.add = TakeElements(operation.mutable_set_op()->mutable_adds());
    change.remove = TakeElements(operation.mutable_set_op()->mutable_removes());
  } else if (operation.has_gset_op()) {
    change.type = CrdtType::kGrowOnlySet;
    change.add = TakeElements(operation.mutable_gset_op()->mutable_adds());
  } else if (operation.has_map_op() || operation.has_hll_op()) {
    return Fail(Errc::kUnsupported, fmt::format("The data type `{}` is not supported by this server",
                                                operation.has_map_op() ? "map" : "hll"));
  } else {
    return Fail(Errc::kInvalidArgument, "DtUpdateReq has no operation");
  }
  return change;
}

}  // namespace

Async<std::optional<Bytes>> PbSession::RefuseData(ObjectKey key, Permission permission,
                                                  std::optional<CrdtType> operation) {
  if (auto valid = ValidateKey(key, env_.limits); !valid) co_return EncodeDataError(valid.error(), key);
  if (auto refusal = Refuse(permission, {key.type, key.bucket})) co_return refusal;
  const auto type = co_await FindDataType(env_.handler, key, operation);
  if (!type) co_return EncodeDataError(type.error(), key);
  co_return std::nullopt;
}

Async<Bytes> PbSession::FetchData(riak::DtFetchReq request) {
  const ObjectKey key{CountersIfDefault(TypeOf(request.has_type(), request.type())), request.bucket(), request.key()};
  if (auto refusal = co_await RefuseData(key, Permission::kGet, std::nullopt)) co_return std::move(*refusal);
  FetchRequest fetch{key, ReadOptionsOf(request)};
  Result<FetchReply> reply = co_await env_.data->Fetch(std::move(fetch));
  if (!reply) co_return EncodeDataError(reply.error(), key);
  riak::DtFetchResp answer;
  answer.set_type(TypeToPb(reply->type));
  // Without a value, the client reports that there is none.
  if (reply->value) ValueToPb(std::move(*reply->value), answer.mutable_value());
  if (HasContext(reply->type) && request.include_context() && !reply->context.empty()) {
    answer.set_context(reply->context);
  }
  co_return EncodePbFrame(PbCode::kDtFetchResp, answer);
}

Async<Bytes> PbSession::UpdateData(riak::DtUpdateReq request) {
  const bool generate = !request.has_key();
  const ObjectKey key{CountersIfDefault(TypeOf(request.has_type(), request.type())), request.bucket(),
                      generate ? GenerateObjectKey(*env_.random) : request.key()};
  auto change = ChangeFromPb(std::move(*request.mutable_op()));
  if (!change) co_return EncodeDataError(change.error(), key);
  const CrdtType type = change->type;
  if (auto refusal = co_await RefuseData(key, Permission::kPut, type)) co_return std::move(*refusal);
  UpdateRequest update{key, std::move(*change), request.context(), WriteOptionsOf(request), request.return_body()};
  Result<UpdateReply> reply = co_await env_.data->Update(std::move(update));
  if (!reply) co_return EncodeDataError(reply.error(), key);
  riak::DtUpdateResp answer;
  if (generate) answer.set_key(key.key);
  if (request.return_body()) {
    // An emptied set has no value.
    ValueToPb(std::move(reply->value).value_or(CrdtValue{type, 0, {}}), &answer);
    if (HasContext(type) && request.include_context()) answer.set_context(reply->context);
  }
  co_return EncodePbFrame(PbCode::kDtUpdateResp, answer);
}

Async<Bytes> PbSession::GetCounter(riak::CounterGetReq request) {
  const ObjectKey key{std::string(kCountersType), request.bucket(), request.key()};
  if (auto refusal = co_await RefuseData(key, Permission::kGet, CrdtType::kCounter)) co_return std::move(*refusal);
  FetchRequest fetch{key, ReadOptionsOf(request)};
  const Result<FetchReply> reply = co_await env_.data->Fetch(std::move(fetch));
  if (!reply) co_return EncodeDataError(reply.error(), key);
  riak::CounterResp answer;
  if (reply->value) answer.set_value(reply->value->counter);
  co_return EncodePbFrame(PbCode::kCounterGetResp, answer);
}

Async<Bytes> PbSession::UpdateCounter(riak::CounterUpdateReq request) {
  const ObjectKey key{std::string(kCountersType), request.bucket(), request.key()};
  if (!request.has_amount()) co_return EncodePbError("RpbCounterUpdateReq has no amount");
  if (auto refusal = co_await RefuseData(key, Permission::kPut, CrdtType::kCounter)) co_return std::move(*refusal);
  CrdtChange change;
  change.increment = request.amount();
  UpdateRequest update{key, std::move(change), Bytes(), WriteOptionsOf(request), request.returnvalue()};
  const Result<UpdateReply> reply = co_await env_.data->Update(std::move(update));
  if (!reply) co_return EncodeDataError(reply.error(), key);
  riak::CounterResp answer;
  if (reply->value) answer.set_value(reply->value->counter);
  co_return EncodePbFrame(PbCode::kCounterUpdateResp, answer);
}

}  // namespace dynamo

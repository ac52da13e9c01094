#include "node/api/riak/http/http_datatypes.h"

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "node/api/riak/data_types.h"
#include "node/api/riak/http/datatype_json.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/http/http_conditions.h"
#include "node/api/riak/http/http_object_responses.h"
#include "node/api/riak/riak_values.h"
#include "node/env/handler/crdt_handler.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;

bool IsRead(verb method) { return method == verb::get || method == verb::head; }

HttpResponse ValueResponse(const CrdtValue& value, std::string_view context) {
  std::string json = DataToJson(value, context);
  // As in Riak, this is an error. Other bytes in their place would name elements that the set does not have.
  if (FindInvalidUtf8(json) != std::string::npos) {
    return TextResponse(HttpStatus::internal_server_error,
                        "the set has an element that is not UTF-8, as JSON requires; read it over Protocol Buffers");
  }
  return JsonResponse(HttpStatus::ok, std::move(json));
}

// The body is exactly the number, without a newline.
HttpResponse NumberResponse(int64_t number) {
  HttpResponse response = TextResponse(HttpStatus::ok, "");
  response.body() = std::to_string(number);
  return response;
}

// As in Riak, the counters of the default type have a resource of their own.
HttpResponse RedirectToCounters(const ObjectKey& key) {
  HttpResponse response =
      TextResponse(HttpStatus::moved_permanently, "Counters in the default bucket-type should use the legacy URL");
  AddHeader(response, "Location", "/buckets/" + PercentEncode(key.bucket) + "/counters/" + PercentEncode(key.key));
  return response;
}

// Whether the response to an update has the new value. Riak calls the parameter `returnbody`, and `returnvalue` for
// counters of Riak 1.4; some clients call it `return_body`.
Result<bool> ReturnsValue(const HttpRoute& route) {
  for (const char* name : {"returnbody", "returnvalue", "return_body"}) {
    const auto flag = FlagFrom(route, name);
    if (!flag) return Fail(flag.error());
    if (*flag) return **flag;
  }
  return false;
}

// Checks what both resources require before the bucket type is known.
std::optional<HttpResponse> Refuse(const ApiEnv& env, const HttpRoute& route, const HttpRequest& request) {
  if (auto valid = ValidateKey(route.key, env.limits); !valid) return ErrorResponse(valid.error());
  if (auto known = CheckOptions(route); !known) return ErrorResponse(known.error());
  const auto conditions = ConditionsFrom(request);
  if (!conditions) return ErrorResponse(conditions.error());
  if (IsRead(request.method()) || !conditions->any()) return std::nullopt;
  return ErrorResponse({Errc::kUnsupported, "conditions are not supported for updates of counters and sets"});
}

Async<Result<FetchReply>> Fetch(const ApiEnv* env, HttpRoute route) {
  const auto options = ReadOptionsFrom(route);
  if (!options) co_return Fail(options.error());
  FetchRequest request{std::move(route.key), *options};
  co_return co_await env->data->Fetch(std::move(request));
}

Result<UpdateRequest> UpdateFrom(const HttpRoute& route, DataUpdate update) {
  const auto options = WriteOptionsFrom(route);
  if (!options) return Fail(options.error());
  const auto return_value = ReturnsValue(route);
  if (!return_value) return Fail(return_value.error());
  return UpdateRequest{route.key, std::move(update.change), std::move(update.context), *options, *return_value};
}

Async<HttpResponse> FetchJson(const ApiEnv* env, HttpRoute route) {
  const auto with_context = FlagFrom(route, "include_context");
  if (!with_context) co_return ErrorResponse(with_context.error());
  const auto reply = co_await Fetch(env, std::move(route));
  if (!reply) co_return ErrorResponse(reply.error());
  const bool context = HasContext(reply->type) && with_context->value_or(true);
  HttpResponse response = reply->value ? ValueResponse(*reply->value, context ? reply->context : Bytes())
                                       : JsonResponse(HttpStatus::not_found, DataNotFoundJson(reply->type));
  SetParticipants(reply->participants, &response);
  co_return response;
}

Async<HttpResponse> UpdateJson(const ApiEnv* env, HttpRoute route, CrdtType type, Bytes body) {
  const auto with_context = FlagFrom(route, "include_context");
  if (!with_context) co_return ErrorResponse(with_context.error());
  auto change = DataUpdateFromJson(body, type);
  if (!change) co_return ErrorResponse(change.error());
  auto update = UpdateFrom(route, std::move(*change));
  if (!update) co_return ErrorResponse(update.error());
  const bool return_value = update->return_value;
  const auto reply = co_await env->data->Update(std::move(*update));
  if (!reply) co_return ErrorResponse(reply.error());
  const bool new_key = route.kind == HttpRoute::Kind::kDataTypes;
  HttpResponse response(new_key ? HttpStatus::created : HttpStatus::no_content, kHttp11);
  if (return_value) {
    const bool context = HasContext(type) && with_context->value_or(true);
    // An emptied set has no value.
    response = ValueResponse(reply->value.value_or(CrdtValue{type, 0, {}}), context ? reply->context : Bytes());
    if (new_key && response.result() == HttpStatus::ok) response.result(HttpStatus::created);
  }
  // Riak names the object here, not the data type, and clients take the key from it.
  if (new_key) AddHeader(response, "Location", PathOf(route));
  SetParticipants(reply->participants, &response);
  co_return response;
}

// Parses "5", "-5" or "+5". nullopt: anything else.
std::optional<int64_t> IntegerFrom(std::string_view text) {
  text = TrimAscii(text);
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace

Async<HttpResponse> AnswerDataType(const ApiEnv* env, HttpRoute route, HttpRequest request) {
  const bool new_key = route.kind == HttpRoute::Kind::kDataTypes;
  const bool read = IsRead(request.method());
  if (request.method() != verb::post && (new_key || !read)) co_return NotAllowed(new_key ? "POST" : "GET, HEAD, POST");
  if (new_key) route.key.key = GenerateObjectKey(*env->random);
  if (auto refusal = Refuse(*env, route, request)) co_return std::move(*refusal);
  if (route.key.type == "default" && !new_key) co_return RedirectToCounters(route.key);
  const auto type = co_await FindDataType(env->handler, route.key);
  if (!type) co_return ErrorResponse(type.error());
  if (read) co_return co_await FetchJson(env, std::move(route));
  co_return co_await UpdateJson(env, std::move(route), *type, std::move(request.body()));
}

Async<HttpResponse> AnswerCounter(const ApiEnv* env, HttpRoute route, HttpRequest request) {
  const bool read = IsRead(request.method());
  if (!read && request.method() != verb::post) co_return NotAllowed("GET, HEAD, POST");
  if (auto refusal = Refuse(*env, route, request)) co_return std::move(*refusal);
  const auto type = co_await FindDataType(env->handler, route.key, CrdtType::kCounter);
  if (!type) co_return ErrorResponse(type.error());
  if (read) {
    const auto reply = co_await Fetch(env, std::move(route));
    if (!reply) co_return ErrorResponse(reply.error());
    if (!reply->value) co_return TextResponse(HttpStatus::not_found, "not found");
    co_return NumberResponse(reply->value->counter);
  }
  const auto increment = IntegerFrom(request.body());
  if (!increment) co_return ErrorResponse({Errc::kInvalidArgument, "the body must be a 64-bit integer"});
  DataUpdate change;
  change.change.increment = *increment;
  auto update = UpdateFrom(route, std::move(change));
  if (!update) co_return ErrorResponse(update.error());
  const bool return_value = update->return_value;
  const auto reply = co_await env->data->Update(std::move(*update));
  if (!reply) co_return ErrorResponse(reply.error());
  if (return_value && reply->value) co_return NumberResponse(reply->value->counter);
  co_return HttpResponse(HttpStatus::no_content, kHttp11);
}

}  // namespace dynamo

#include "node/api/riak/http/http_api.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/md5.h"
#include "common/base/text.h"
#include "node/api/net/body_budget.h"
#include "node/api/riak/bucket_properties.h"
#include "node/api/riak/data_types.h"
#include "node/api/riak/http/http_auth.h"
#include "node/api/riak/http/http_content.h"
#include "node/api/riak/http/http_datatypes.h"
#include "node/api/riak/http/http_listing.h"
#include "node/api/riak/http/http_object_responses.h"
#include "node/api/riak/http/http_properties.h"
#include "node/api/riak/http/http_redis.h"
#include "node/api/riak/http/http_stats.h"
#include "node/api/riak/riak_values.h"
#include "node/core/replication/error_details.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;
using beast_http::verb;

constexpr size_t kPropertiesBytesMax = 64u << 10;

HttpResponse Resources() {
  // Clients look up these names to find the resources.
  return JsonResponse(HttpStatus::ok,
                      R"({"riak_kv_wm_buckets":"/buckets","riak_kv_wm_object":"/riak","riak_kv_wm_keylist":"/buckets",)"
                      R"("riak_kv_wm_crdt":"/types","riak_kv_wm_counter":"/buckets",)"
                      R"("riak_kv_wm_props":"/buckets","riak_kv_wm_bucket_type":"/types","riak_kv_wm_ping":"/ping",)"
                      R"("riak_kv_wm_stats":"/stats","riak_kv_wm_preflist":"/buckets"})");
}

// The body is exactly "OK", without a newline, since clients compare it.
// An import judges by the node's time which keys have expired. A proxy may replace the header Date.
HttpResponse Ping(const ApiEnv& env) {
  HttpResponse response = TextResponse(HttpStatus::ok, "OK");
  if (env.redis != nullptr) {
    for (const char* name : {"Date", "X-Dynamo-Date"}) response.set(name, HttpDate(env.redis->CorrectedWallTime()));
  }
  response.body() = "OK";
  return response;
}

// Some load balancers use OPTIONS as a health check.
HttpResponse NoRead(verb method) {
  constexpr char kAllow[] = "GET, HEAD, OPTIONS";
  if (method != verb::options) return NotAllowed(kAllow);
  HttpResponse response(HttpStatus::ok, kHttp11);
  response.set(beast_http::field::allow, kAllow);
  return response;
}

HttpResponse NotOffered(std::string_view feature) {
  return ErrorResponse({Errc::kUnsupported, fmt::format("this version does not support {}", feature)});
}

// Rejects a body that does not match its Content-MD5.
Status CheckDigest(const HttpRequest& request) {
  const auto header = request.find(beast_http::field::content_md5);
  if (header == request.end()) return {};
  const std::string digest = Md5Of(request.body());
  if (digest.empty()) return Fail(Errc::kUnsupported, "Content-MD5 cannot be checked: this system forbids MD5");
  if (TrimAscii(header->value()) == Base64Encode(digest)) return {};
  return Fail(Errc::kInvalidArgument, "Content-MD5 header does not match request body.");
}

// The vtag parameter, without the quotes that an ETag header has.
std::optional<std::string_view> VtagOf(const HttpRoute& route) {
  const auto vtag = route.Parameter("vtag");
  return vtag ? std::optional(Unquoted(*vtag)) : std::nullopt;
}

Result<Bytes> TokenFrom(const HttpRequest& request, std::string_view name) {
  auto token = Base64Decode(TrimAscii(request[name]));
  if (!token) return Fail(Errc::kBadContext, fmt::format("{} is not base64", name));
  return std::move(*token);
}

HttpResponse PreconditionFailed(const Error& error) {
  HttpResponse response = ErrorResponse(error);
  response.result(HttpStatus::precondition_failed);
  return response;
}

Error ConditionFails() {
  return ConditionError(FailedCondition::kModified, "the object does not satisfy the conditions of the request");
}

// The coordinator can check one condition, unless that is a date or a list of tags that must not match.
bool NeedsARead(const HttpConditions& conditions, std::string_view unmodified) {
  const int asked = !conditions.match.empty() + !conditions.none_match.empty() + !unmodified.empty();
  return asked > 1 || conditions.unmodified_since || (!conditions.none_match.empty() && conditions.none_match != "*");
}

constexpr int kChecksOfConditionsMax = 32;

Error KeyKeepsChanging() {
  return {Errc::kOverloaded, "overload: other clients keep writing the key; try again later", Effect::kNone};
}

}  // namespace

Async<std::optional<HttpResponse>> HttpApi::Authorize(std::shared_ptr<Connection> connection, const HttpRequest& head,
                                                      HttpPort port) {
  if (auto refusal = RefuseAwsClient(head); refusal && port != HttpPort::kAdmin) co_return refusal;
  if (IsCrossSite(head, env_.secure_referer_check)) {
    co_return TextResponse(HttpStatus::forbidden,
                           "Forbidden: the request comes from a page of another site (see Origin and Referer)");
  }
  user_ = nullptr;
  client_ = &connection->stream();
  if (port == HttpPort::kAdmin && env_.auth == nullptr) co_return std::nullopt;
  if (port == HttpPort::kClient && IsAnonymous(env_, connection->stream(), head)) {
    if (auto refusal = host_check_.Refuse(connection->stream(), head, env_.allowed_hosts)) co_return refusal;
    connection->OnServed(env_.auth == nullptr ? Login::kNotAsked : Login::kAnonymous);
    co_return std::nullopt;
  }
  if (auto refusal = co_await RefuseHttp(&env_, connection.get(), &head, port)) co_return refusal;
  user_ = UserOfLogin(*env_.auth, *connection->http_login());
  connection->OnServed(Login::kUser);
  co_return std::nullopt;
}

Async<HttpAnswer> HttpApi::AnswerOn(std::shared_ptr<Connection> connection, HttpRequest request) {
  HttpAnswer answer = co_await Answer(std::move(request));
  if (env_.handler->Leaving()) connection->EndSoon();
  co_return answer;
}

Async<HttpAnswer> HttpApi::Answer(HttpRequest request) {
  if (auto intact = CheckDigest(request); !intact) co_return ErrorResponse(intact.error());
  HttpRoute route = ParseTarget(request.target());
  const verb method = request.method();
  const bool read = method == verb::get || method == verb::head;
  using Kind = HttpRoute::Kind;
  if (route.kind != Kind::kResources && route.kind != Kind::kPing && route.kind != Kind::kStats) {
    if (Status admitted = metered_.Admit(user_.get(), {.writes = !read}); !admitted)
      co_return ErrorResponse(admitted.error());
  }
  switch (route.kind) {
    case Kind::kResources: co_return read ? Resources() : NoRead(method);
    case Kind::kPing: co_return read ? Ping(env_) : NoRead(method);
    case Kind::kStats: co_return read ? Stats() : NoRead(method);
    case Kind::kObject:
    case Kind::kPreferenceList: co_return co_await AnswerObject(std::move(route), std::move(request));
    case Kind::kKeys:
      if (method == verb::post) co_return co_await Put(std::move(route), std::move(request), /*new_key=*/true);
      // "/keys/" names the empty key, for which AnswerObject has an error.
      if (!read) co_return co_await AnswerObject(std::move(route), std::move(request));
      co_return co_await AnswerListing(&env_, std::move(route), method == verb::head);
    case Kind::kBuckets:
      if (!read) co_return NoRead(method);
      co_return co_await AnswerListing(&env_, std::move(route), method == verb::head);
    case Kind::kBucket:
      if (method == verb::post) co_return co_await Put(std::move(route), std::move(request), /*new_key=*/true);
      [[fallthrough]];
    case Kind::kProperties:
    case Kind::kTypeProperties: co_return co_await Properties(std::move(route), std::move(request));
    case Kind::kDataType:
    case Kind::kDataTypes: co_return co_await AnswerDataType(&env_, std::move(route), std::move(request));
    case Kind::kCounter: co_return co_await AnswerCounter(&env_, std::move(route), std::move(request));
    case Kind::kRedisKey:
      if (!read) co_return co_await ChangeRedisKey(&env_, std::move(route), std::move(request));
      co_return co_await AnswerRedisKey(&env_, std::move(route));
    case Kind::kRedisKeys:
      if (!read) co_return NoRead(method);
      co_return co_await AnswerRedisKeys(&env_, std::move(route));
    case Kind::kNotOffered: co_return NotOffered(route.feature);
    case Kind::kUnknown: break;
  }
  co_return TextResponse(HttpStatus::not_found, "no such resource; GET / lists all resources");
}

Async<HttpResponse> HttpApi::AnswerObject(HttpRoute route, HttpRequest request) {
  if (auto valid = ValidateKey(route.key, env_.limits); !valid) {
    if (valid.error().code == Errc::kTooLarge) co_return TextResponse(HttpStatus::uri_too_long, valid.error().message);
    co_return ErrorResponse(valid.error());
  }
  if (route.kind == HttpRoute::Kind::kPreferenceList) {
    const bool read = request.method() == verb::get || request.method() == verb::head;
    co_return read ? co_await PreferenceList(std::move(route.key)) : NotAllowed("GET, HEAD");
  }
  switch (request.method()) {
    case verb::get:
    case verb::head: co_return co_await Get(std::move(route), std::move(request));
    case verb::put:
    case verb::post: co_return co_await Put(std::move(route), std::move(request), /*new_key=*/false);
    case verb::delete_: co_return co_await Delete(std::move(route), std::move(request));
    default: co_return NotAllowed("GET, HEAD, PUT, POST, DELETE");
  }
}

Async<HttpResponse> HttpApi::Get(HttpRoute route, HttpRequest request) {
  if (auto known = CheckOptions(route); !known) co_return ErrorResponse(known.error());
  auto options = ReadOptionsFrom(route);
  if (!options) co_return ErrorResponse(options.error());
  const auto conditions = ConditionsFrom(request);
  if (!conditions) co_return ErrorResponse(conditions.error());
  auto reply = co_await env_.handler->Get({route.key, *options});
  if (!reply) co_return ErrorResponse(reply.error());
  const auto vtag = VtagOf(route);
  const auto now = ValidatorsOf(reply->object, vtag);
  const Precondition holds = now ? Check(*conditions, now) : Precondition::kHolds;
  HttpResponse response;
  if (reply->object.never_written() || reply->object.deleted()) {
    response = NotFoundResponse(*reply);
  } else if (holds == Precondition::kFails) {
    response = PreconditionFailed(ConditionFails());
  } else if (holds == Precondition::kUnchanged) {
    response = NotModifiedResponse(*now, reply->context);
  } else {
    const std::string_view accept = request[beast_http::field::accept];
    response = ObjectResponse({reply->object, reply->context, route.key, vtag, accept});
  }
  SetParticipants(reply->participants, &response);
  co_return response;
}

// After a read, the write depends on the version that was read.
Async<Result<PutCondition>> HttpApi::ConditionOf(ObjectKey key, HttpConditions conditions, Bytes unmodified) {
  using Kind = PutCondition::Kind;
  if (!NeedsARead(conditions, unmodified)) {
    if (!unmodified.empty()) co_return PutCondition{Kind::kUnmodified, std::move(unmodified)};
    if (conditions.none_match == "*") co_return PutCondition{Kind::kAbsent, {}};
    std::erase(conditions.match, '"');
    co_return conditions.match.empty() ? PutCondition{} : PutCondition{Kind::kMatchesTag, std::move(conditions.match)};
  }
  auto found = co_await env_.handler->Get({std::move(key), {}});
  if (!found) co_return Fail(std::move(found.error()));
  const auto now = ValidatorsOf(found->object);
  if (Check(conditions, now) != Precondition::kHolds) co_return Fail(ConditionFails());
  if (!unmodified.empty()) co_return PutCondition{Kind::kUnmodified, std::move(unmodified)};
  if (!now) co_return PutCondition{Kind::kAbsent, {}};
  co_return PutCondition{Kind::kUnmodified, std::move(found->context)};
}

Async<Result<PutReply>> HttpApi::PutIf(PutRequest put, HttpConditions conditions, Bytes unmodified) {
  const bool checks_again = NeedsARead(conditions, unmodified) && unmodified.empty() && put.context.empty() &&
                            env_.redis->IsConsistent(put.key.type);
  for (int checks = 0; checks < kChecksOfConditionsMax; ++checks) {
    auto condition = co_await ConditionOf(put.key, conditions, unmodified);
    if (!condition) co_return Fail(std::move(condition.error()));
    put.condition = std::move(*condition);
    if (!checks_again) co_return co_await env_.handler->Put(std::move(put));
    auto reply = co_await env_.handler->Put(put);
    if (reply || reply.error().As<FailedCondition>() == nullptr) co_return reply;
  }
  co_return Fail(KeyKeepsChanging());
}

Async<Status> HttpApi::DeleteIf(DeleteRequest erase, HttpConditions conditions) {
  const bool has_context = !erase.context.empty();
  const bool consistent = env_.redis->IsConsistent(erase.key.type);
  // A stale read would judge the conditions by an old value.
  if (consistent) erase.read_options.r = {};
  for (int checks = 0; checks < kChecksOfConditionsMax; ++checks) {
    const auto found = co_await env_.handler->Get({erase.key, erase.read_options});
    if (!found) co_return Fail(found.error());
    const auto now = ValidatorsOf(found->object);
    if (Check(conditions, now) != Precondition::kHolds) co_return Fail(ConditionFails());
    if (!now) co_return Status{};
    // Deletes only the version that was checked. In a consistent type the context is that condition.
    if (!has_context) erase.context = found->context;
    erase.unmodified = found->context;
    Status done = co_await DeleteAny(&env_, erase);
    if (done || (has_context && consistent) || done.error().As<FailedCondition>() == nullptr) co_return done;
  }
  co_return Fail(KeyKeepsChanging());
}

Async<HttpResponse> HttpApi::Put(HttpRoute route, HttpRequest request, bool new_key) {
  PutRequest put;
  if (new_key) route.key.key = GenerateObjectKey(*env_.random);
  if (auto valid = ValidateKey(route.key, env_.limits); !valid) co_return ErrorResponse(valid.error());
  put.key = route.key;
  if (auto known = CheckOptions(route); !known) co_return ErrorResponse(known.error());
  auto options = WriteOptionsFrom(route);
  if (!options) co_return ErrorResponse(options.error());
  put.options = *options;
  const auto return_body = FlagFrom(route, "returnbody");
  if (!return_body) co_return ErrorResponse(return_body.error());
  put.return_object = return_body->value_or(false);
  auto context = TokenFrom(request, "X-Riak-Vclock");
  if (!context) co_return ErrorResponse(context.error());
  put.context = std::move(*context);
  const auto conditions = ConditionsFrom(request);
  if (!conditions) co_return ErrorResponse(conditions.error());
  auto unmodified = TokenFrom(request, "X-Riak-If-Not-Modified");
  if (!unmodified) co_return ErrorResponse(unmodified.error());
  // Send the list of sibling tags only for `Accept: text/plain`.
  const bool tags = request[beast_http::field::accept].find("text/plain") != std::string_view::npos;
  auto content = ContentFromHttp(std::move(request));
  if (!content) co_return ErrorResponse(content.error());
  put.content = std::move(*content);
  // A short header can make megabytes of entries for Riak's secondary indexes.
  size_t index_bytes = 0;
  for (const auto& entry : put.content.indexes) index_bytes += sizeof entry + entry.first.size() + entry.second.size();
  BodyReservation indexes(env_.limits.request_memory);
  if (!indexes.Add(index_bytes)) co_return ErrorResponse({Errc::kOverloaded, kTooManyBodies});

  // Failed conditions are 412, except that X-Riak-If-Not-Modified alone gets 409.
  const auto refusal = [by_http = conditions->any() || unmodified->empty()](const Error& error) {
    return error.As<FailedCondition>() != nullptr && by_http ? PreconditionFailed(error) : ErrorResponse(error);
  };
  const auto reply = co_await PutIf(std::move(put), *conditions, std::move(*unmodified));
  if (!reply) co_return refusal(reply.error());
  HttpResponse response(new_key ? HttpStatus::created : HttpStatus::no_content, kHttp11);
  if (reply->object) {
    response = ObjectResponse(
        {*reply->object, reply->context, route.key, std::nullopt, tags ? "text/plain" : "multipart/mixed"});
    if (new_key && response.result() == HttpStatus::ok) response.result(HttpStatus::created);
  }
  // A response without the object has no context, since that would cover siblings that the client has not read.
  if (new_key) AddHeader(response, "Location", PathOf(route));
  SetParticipants(reply->participants, &response);
  co_return response;
}

Async<HttpResponse> HttpApi::Delete(HttpRoute route, HttpRequest request) {
  if (auto known = CheckOptions(route); !known) co_return ErrorResponse(known.error());
  const auto conditions = ConditionsFrom(request);
  if (!conditions) co_return ErrorResponse(conditions.error());
  if (!request["X-Riak-If-Not-Modified"].empty()) {
    co_return NotOffered("X-Riak-If-Not-Modified of a delete; send X-Riak-Vclock");
  }
  DeleteRequest erase;
  erase.key = route.key;
  auto read_options = ReadOptionsFrom(route);
  if (!read_options) co_return ErrorResponse(read_options.error());
  auto options = WriteOptionsFrom(route);
  if (!options) co_return ErrorResponse(options.error());
  auto context = TokenFrom(request, "X-Riak-Vclock");
  if (!context) co_return ErrorResponse(context.error());
  // `rw` is the old name for both quorums of a delete.
  if (const auto rw = route.Parameter("rw")) {
    const auto quorum = QuorumFromText("rw", *rw);
    if (!quorum) co_return ErrorResponse(quorum.error());
    if (read_options->r.is_default()) read_options->r = *quorum;
    if (options->w.is_default()) options->w = *quorum;
  }
  erase.read_options = *read_options;
  erase.options = *options;
  erase.context = std::move(*context);
  auto deletion = conditions->any() ? DeleteIf(std::move(erase), *conditions) : DeleteAny(&env_, std::move(erase));
  const Status done = co_await std::move(deletion);
  if (!done && done.error().As<FailedCondition>() != nullptr) co_return PreconditionFailed(done.error());
  if (!done) co_return ErrorResponse(done.error());
  co_return HttpResponse(HttpStatus::no_content, kHttp11);
}

Async<HttpResponse> HttpApi::Properties(HttpRoute route, HttpRequest request) {
  const bool of_type = route.kind == HttpRoute::Kind::kTypeProperties;
  const auto today = co_await env_.handler->GetProperties(route.key.type, route.key.bucket);
  if (!today) co_return ErrorResponse(today.error());
  BucketPropertiesChange change;
  switch (request.method()) {
    case verb::get:
    case verb::head: co_return JsonResponse(HttpStatus::ok, PropertiesToJson(*today, route.key));
    case verb::put: {
      // Parsed JSON can take 24 times as much memory as its text.
      if (request.body().size() > kPropertiesBytesMax) {
        co_return ErrorResponse({Errc::kTooLarge, "bucket properties are too large"});
      }
      auto wanted = PropertiesFromJson(request.body(), *today, route.key);
      if (!wanted) co_return ErrorResponse(wanted.error());
      change = *wanted;
      break;
    }
    case verb::delete_:
      if (of_type) co_return NotAllowed("GET, HEAD, PUT");
      change.reset = true;
      break;
    default: co_return NotAllowed(of_type ? "GET, HEAD, PUT" : "GET, HEAD, PUT, DELETE");
  }
  const std::string address = client_ != nullptr ? client_->ClientAddress() : "";
  const AuditedChange audited =
      AuditPropertiesChange(env_, {"http", address, user_ != nullptr ? std::string_view(user_->name) : ""}, route.key);
  const Status done = of_type ? co_await env_.handler->SetTypeProperties(route.key.type, change)
                              : co_await env_.handler->SetProperties(route.key.type, route.key.bucket, change);
  audited.End(AuditOutcomeOf(done));
  if (!done) co_return ErrorResponse(done.error());
  co_return HttpResponse(HttpStatus::no_content, kHttp11);
}

Async<HttpResponse> HttpApi::PreferenceList(ObjectKey key) {
  const auto nodes = co_await env_.handler->GetPreferenceList(std::move(key));
  if (!nodes) co_return ErrorResponse(nodes.error());
  co_return JsonResponse(HttpStatus::ok, PreferenceListToJson(*nodes));
}

HttpResponse HttpApi::Stats() const { return JsonResponse(HttpStatus::ok, StatsToJson(env_)); }

}  // namespace dynamo

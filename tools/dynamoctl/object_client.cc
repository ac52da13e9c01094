#include "tools/dynamoctl/object_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/parse_options.hpp>
#include <boost/json/serialize.hpp>
#include <initializer_list>
#include <optional>
#include <utility>

#include "common/base/http_date.h"
#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/listing_parser.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// Without a type in the path for the default one, as Riak 1.4 expects. An empty bucket: the path of the type.
std::string PathOf(const std::string& type, const std::string& bucket) {
  std::string path = type == "default" ? "" : "/types/" + PercentEncode(type);
  if (!bucket.empty()) path += "/buckets/" + PercentEncode(bucket);
  return path;
}

std::string WithQuery(std::string path, const ObjectClient::Query& query) {
  char separator = '?';
  for (const auto& [key, value] : query) {
    path += fmt::format("{}{}={}", separator, PercentEncode(key), PercentEncode(value));
    separator = '&';
  }
  return path;
}

// `resource`: "keys" or "datatypes".
std::string PathOf(const ObjectName& name, std::string_view resource, const ObjectClient::Query& query = {}) {
  return WithQuery(fmt::format("{}/{}/{}", PathOf(name.type, name.bucket), resource, PercentEncode(name.key)), query);
}

// Riak has no resource for the default type without its name.
std::string PropertiesPath(const std::string& type, const std::string& bucket) {
  return (bucket.empty() ? "/types/" + PercentEncode(type) : PathOf(type, bucket)) + "/props";
}

std::string_view TrimNewline(std::string_view text) {
  while (text.ends_with('\n')) text.remove_suffix(1);
  return text;
}

http::Headers WithContext(const std::string& context) {
  http::Headers headers;
  if (!context.empty()) headers.emplace_back("X-Riak-Vclock", context);
  return headers;
}

bool IsOfDynamodbApi(const http::Answer& reply) {
  return reply.header("Content-Type").starts_with("application/x-amz-json");
}

tl::unexpected<Error> NoHttpPort() {
  return Fail(
      Errc::kInvalidArgument,
      "the address is that of a DynamoDB port, not of an HTTP port such as 8098; the source of a table's import "
      "is dynamodb://HOST[:PORT]/TABLE");
}

// Passes a reply on if its status is one of `good`.
Result<http::Answer> Check(Result<http::Answer> reply, std::initializer_list<int> good) {
  if (!reply || std::ranges::find(good, reply->status) != good.end()) return reply;
  if (IsOfDynamodbApi(*reply)) return NoHttpPort();
  std::string message(TrimNewline(reply->body));
  if (message.empty()) message = fmt::format("the node responded with HTTP status {}", reply->status);
  // Nodes answer errors in plain text.
  if (message.starts_with('<')) message = fmt::format("a proxy responded with HTTP status {}", reply->status);
  return Fail(admin::CodeOf(reply->status), std::move(message));
}

// nginx answers 400 to %00 in a path, and Apache 404 to that and to %2F.
bool IsRefusalOfAProxy(const http::Answer& reply) {
  return (reply.status == 400 || reply.status == 404) && reply.header("Content-Type").starts_with("text/html");
}

// The node decodes the parameter, and then the parts of the path. Only '/', '%' and '+' in a name need to be encoded
// twice; for all bytes that would take long names past the limits of proxies.
std::string AsParameter(std::string_view path) {
  std::string parameter;
  for (size_t at = 0; at < path.size(); ++at) {
    const std::string_view next = path.substr(at, 3);
    parameter += path[at];
    if (next == "%2F" || next == "%25" || next == "%2B") parameter += "25";
  }
  return parameter;
}

Status WithoutReply(const Result<http::Answer>& reply) {
  if (!reply) return Fail(reply.error());
  return {};
}

// nullopt: not a JSON object.
std::optional<json::object> ObjectIn(std::string_view text, const json::parse_options& options = {}) {
  boost::system::error_code error;
  json::value parsed = json::parse(text, error, {}, options);
  if (error || !parsed.is_object()) return std::nullopt;
  return std::move(parsed.get_object());
}

// The name is in the query, since a proxy may decode and normalize a path.
std::string RedisKeyTarget(const std::string& database, const std::string& name, ObjectClient::Query query) {
  query["name"] = name;
  return WithQuery(fmt::format("/redis/{}/keys", PercentEncode(database)), query);
}

}  // namespace

Result<ObjectName> ParseObjectName(std::string_view text) {
  const size_t first = text.find('/');
  const size_t second = first == std::string_view::npos ? first : text.find('/', first + 1);
  ObjectName name;
  if (second != std::string_view::npos) {
    name.type = text.substr(0, first);
    name.bucket = text.substr(first + 1, second - first - 1);
    name.key = text.substr(second + 1);
  }
  if (name.type.empty() || name.bucket.empty() || name.key.empty()) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("'{}' is not an object name: expected TYPE/BUCKET/KEY, for example siblings/carts/ann", text));
  }
  return name;
}

bool KeepsConflicts(const json::object& properties) { return properties.contains("siblings_on_conflict"); }

Status CheckSiteState(const Result<json::object>& properties, const std::string& type, bool writes) {
  if (!properties && IsTransient(properties.error().code)) return Fail(properties.error());
  const json::value* state = properties ? properties->if_contains("site_state") : nullptr;
  if (state == nullptr || !state->is_string() || (*state == "drained" && !writes)) return {};
  return Fail(Errc::kConflict, *state == "seeding"
                                   ? fmt::format("this site may still lack the other sites' data of bucket type {}: "
                                                 "wait with dynamoctl site status --wait",
                                                 type)
                                   : fmt::format("this site is {}: use another site of bucket type {}",
                                                 std::string_view(state->get_string()), type));
}

bool IsConsistent(const json::object& properties) {
  const json::value* consistent = properties.if_contains("consistent");
  return consistent != nullptr && *consistent == true;
}

Result<http::Answer> ObjectClient::Send(const http::Request& request, const admin::HttpClient::OnPiece& on_piece) {
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  const bool unusual = path.find("%00") != std::string::npos || path.find("%2F") != std::string::npos;
  const bool consistent = path.starts_with(fmt::format("/types/{}/", redis::kConsistentBucketType));
  const std::string of_redis =
      fmt::format("/types/{}/", consistent ? redis::kConsistentBucketType : redis::kBucketType);
  const bool may_go_in_query = unusual && path.starts_with(of_redis);
  if (!may_go_in_query || !proxy_refuses_paths_) {
    auto reply = http_.Send(request, on_piece);
    if (!unusual || !reply || !IsRefusalOfAProxy(*reply)) return reply;
  }
  if (may_go_in_query) {
    proxy_refuses_paths_ = true;
    http::Request in_query = request;
    in_query.target = "/redis/stored?path=" + AsParameter(path.substr(of_redis.size()));
    if (consistent) in_query.target += fmt::format("&type={}", redis::kConsistentBucketType);
    if (path.size() < request.target.size()) in_query.target += '&' + request.target.substr(path.size() + 1);
    return http_.Send(in_query, on_piece);
  }
  return Fail(Errc::kUnsupported, "a proxy has refused a request whose path has %00 or %2F; use the address of a node");
}

Status ObjectClient::Ping() {
  const auto reply = Check(Send({"GET", "/ping", {}, ""}), {200});
  // Servers of the DynamoDB API take a GET for a health check.
  if (reply && (IsOfDynamodbApi(*reply) || reply->body.starts_with("healthy: "))) return NoHttpPort();
  return WithoutReply(reply);
}

bool ObjectClient::IsOfAnotherCluster(std::string_view name, std::string_view id) {
  const auto reply = Check(Send({"GET", "/stats", {}, ""}), {200});
  if (!reply) return false;
  auto stats = ObjectIn(reply->body, {});
  if (!stats) return false;
  const json::value& own_id = (*stats)["dynamo_node_id"];
  if (own_id.is_string() && stats->contains("nodename") && stats->at("nodename") == json::value(name))
    return own_id != json::value(id);
  // Behind a load balancer the two ports can be those of different members.
  const json::array* members = (*stats)["ring_members"].if_array();
  return members != nullptr && !members->empty() && std::ranges::count(*members, json::value(name)) == 0;
}

Result<Duration> ObjectClient::ClockAhead() {
  constexpr WallMicros kPrecisionOfADate = 1'000'000;
  const WallMicros before = WallTimeHere();
  const auto reply = Check(Send({"GET", "/ping", {}, ""}), {200});
  if (!reply) return Fail(reply.error());
  const WallMicros after = WallTimeHere();
  const std::optional<WallMicros> date = ParseHttpDate(reply->header("X-Dynamo-Date"));
  if (!date || (*date <= after && *date + kPrecisionOfADate >= before)) return Duration(0);
  return Duration(static_cast<int64_t>(*date + kPrecisionOfADate / 2) - static_cast<int64_t>(after));
}

Result<Found> ObjectClient::Get(const ObjectName& name, const Query& query) {
  // A node sends even a single value as a part, whose metadata may exceed libcurl's limit for headers. Riak does not.
  constexpr char kAccepted[] = "multipart/mixed;always, multipart/mixed, */*";
  auto reply = Check(Send({"GET", PathOf(name, "keys", query), {{"Accept", kAccepted}}, ""}), {200, 300, 404});
  if (!reply) return Fail(reply.error());
  if (reply->status == 404 && TrimNewline(reply->body) != "not found") {
    return Fail(Errc::kNotFound, std::string(TrimNewline(reply->body)));
  }
  Found found;
  found.context = reply->header("X-Riak-Vclock");
  found.deleted = reply->status == 404 && !reply->header("X-Riak-Deleted").empty();
  found.coordinator = reply->header("X-Dynamo-Coordinator");
  const Sender sender = found.coordinator.empty() ? Sender::kRiak : Sender::kStore;
  if (reply->status == 200) {
    auto value = ValueFrom(reply->headers, std::move(reply->body), sender);
    if (!value) return Fail(value.error());
    found.values.push_back(std::move(*value));
  } else if (reply->status == 300) {
    auto values = ParseMultipart(reply->body, BoundaryOf(reply->header("Content-Type")), sender);
    if (!values) return Fail(values.error());
    found.values = std::move(*values);
  }
  return found;
}

Result<Found> ObjectClient::GetLatest(const ObjectName& name) {
  auto found = Get(name, {{"r", "quorum"}});
  if (!found || found->deleted || !found->values.empty()) return found;
  // Most owners may have been down when it was written.
  return Get(name, {{"r", "quorum"}, {"notfound_ok", "false"}});
}

Status ObjectClient::Put(const ObjectName& name, const Value& value, const std::string& context, const Query& query) {
  http::Headers headers = HeadersOf(value);
  if (!context.empty()) headers.emplace_back("X-Riak-Vclock", context);
  return WithoutReply(Check(Send({"PUT", PathOf(name, "keys", query), std::move(headers), value.data}), {200, 204}));
}

Status ObjectClient::Replace(const ObjectName& name, const Value& value, const std::string& context,
                             const Query& query) {
  http::Headers headers = HeadersOf(value);
  if (!context.empty()) headers.emplace_back("X-Riak-Vclock", context);
  auto reply = Send({"PUT", PathOf(name, "keys", query), std::move(headers), value.data});
  // Only a consistent type takes a context for a condition, and there a write without one replaces any value.
  if (reply && reply->status == 412) return Put(name, value, "", query);
  return WithoutReply(Check(std::move(reply), {200, 204}));
}

Status ObjectClient::Create(const ObjectName& name, const Value& value) {
  http::Headers headers = HeadersOf(value);
  headers.emplace_back("If-None-Match", "*");
  return WithoutReply(Check(Send({"PUT", PathOf(name, "keys"), std::move(headers), value.data}), {200, 204}));
}

Status ObjectClient::AddSibling(const ObjectName& name, const Value& value, const std::string& context) {
  http::Headers headers = HeadersOf(value);
  headers.emplace_back("X-Riak-If-Not-Modified", context);
  return WithoutReply(Check(Send({"PUT", PathOf(name, "keys"), std::move(headers), value.data}), {200, 204}));
}

Status ObjectClient::Delete(const ObjectName& name, const std::string& context, const Query& query) {
  if (context.empty()) {
    const auto deleted = ChangeRedisKey(RedisChange::kDelete, name, {}, query);
    if (deleted) return {};
    if (deleted.error().code != Errc::kUnsupported) return Fail(deleted.error());
  }
  return WithoutReply(Check(Send({"DELETE", PathOf(name, "keys", query), WithContext(context), ""}), {204}));
}

Result<FoundRedisKey> ObjectClient::GetRedisKey(const ObjectName& given, const Query& query) {
  const auto reply = Check(Send({"GET", RedisKeyTarget(given.bucket, given.key, query), {}, ""}), {200, 404});
  if (!reply) return Fail(reply.error());
  FoundRedisKey found;
  found.context = reply->header("X-Riak-Vclock");
  found.coordinator = reply->header("X-Dynamo-Coordinator");
  if (reply->status == 404) {
    const std::string_view reason = TrimNewline(reply->body);
    if (reason == "not found") return found;
    return Fail(Errc::kNotFound, std::string(reason));
  }
  auto key = ObjectIn(reply->body);
  if (!key) return Fail(Errc::kCorrupt, "malformed response from the node: expected a Redis key");
  found.key = std::move(*key);
  return found;
}

Result<bool> ObjectClient::ChangeRedisKey(RedisChange change, const ObjectName& name, const Value& value,
                                          const Query& query, const std::string& context) {
  const ObjectKey given = redis::GivenName({name.type, name.bucket, name.key});
  if (!redis::DatabaseNamed(given.type, given.bucket)) return Fail(Errc::kUnsupported, "it is not a Redis key");
  const std::string target = RedisKeyTarget(given.bucket, given.key, query);
  const bool adds = change == RedisChange::kAdd || change == RedisChange::kAddMissing;
  const char* method = change == RedisChange::kDelete ? "DELETE" : adds ? "POST" : "PUT";
  http::Headers headers = change == RedisChange::kDelete ? http::Headers() : HeadersOf(value);
  if (change == RedisChange::kCreate || change == RedisChange::kAddMissing) headers.emplace_back("If-None-Match", "*");
  if (!context.empty()) headers.emplace_back("X-Riak-If-Not-Modified", context);
  auto reply = Send({method, target, std::move(headers), value.data});
  if (!reply) return Fail(reply.error());
  // A hash or set can grow beyond what one command may write. As an object it has no such limit.
  // A page of HTML is a proxy's refusal, which an object would meet as well.
  if (reply->status == 413 && !reply->header("Content-Type").starts_with("text/html"))
    return Fail(Errc::kUnsupported, "the value is too large for a Redis command");
  const auto done = Check(std::move(reply), {201, 204});
  if (!done) return Fail(done.error());
  return done->status == 201;
}

Result<FoundData> ObjectClient::GetData(const ObjectName& name, const Query& query) {
  const auto reply = Check(Send({"GET", PathOf(name, "datatypes", query), {}, ""}), {200, 404});
  if (!reply) return Fail(reply.error());
  const auto found = ObjectIn(reply->body);
  if (reply->status == 404) {
    if (found) return FoundData{};
    return Fail(Errc::kNotFound, std::string(TrimNewline(reply->body)));
  }
  const json::value* value = found ? found->if_contains("value") : nullptr;
  if (value == nullptr) return Fail(Errc::kCorrupt, "malformed response from the node: no value");
  const json::value* context = found->if_contains("context");
  const bool has_context = context != nullptr && context->is_string();
  return FoundData{*value, has_context ? std::string(context->get_string()) : ""};
}

Result<FoundData> ObjectClient::GetLatestData(const ObjectName& name) {
  auto found = GetData(name, {{"r", "quorum"}});
  if (!found || !found->value.is_null()) return found;
  return GetData(name, {{"r", "quorum"}, {"notfound_ok", "false"}});
}

Status ObjectClient::ChangeData(const ObjectName& name, const json::object& change) {
  const http::Headers headers{{"Content-Type", "application/json"}};
  return WithoutReply(Check(Send({"POST", PathOf(name, "datatypes"), headers, json::serialize(change)}), {200, 204}));
}

Result<json::object> ObjectClient::GetProperties(const std::string& type, const std::string& bucket) {
  const auto reply = Check(Send({"GET", PropertiesPath(type, bucket), {}, ""}), {200});
  if (!reply) return Fail(reply.error());
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // The name of the bucket can be any bytes.
  const auto found = ObjectIn(reply->body, options);
  const json::value* properties = found ? found->if_contains("props") : nullptr;
  if (properties == nullptr || !properties->is_object()) {
    return Fail(Errc::kCorrupt, "malformed response from the node: no bucket properties");
  }
  return properties->get_object();
}

Status ObjectClient::SetProperties(const std::string& type, const std::string& bucket, const json::object& properties) {
  const http::Headers headers{{"Content-Type", "application/json"}};
  const std::string body = json::serialize(json::object{{"props", properties}});
  return WithoutReply(Check(Send({"PUT", PropertiesPath(type, bucket), headers, body}), {204}));
}

Result<ObjectClient::Listed> ObjectClient::List(const std::string& type, const std::string& bucket,
                                                const OnName& on_name) {
  std::string target = PathOf(type, bucket) + (bucket.empty() ? "/buckets?buckets=stream" : "/keys?keys=stream");
  // Riak ends a listing after a minute, or what it is told.
  target += "&timeout=86400000";
  // Without the parameter, a node cannot list names that are not UTF-8. Riak ignores it; other servers may reject it.
  Result<Listed> listed = ListFrom(target + "&percent_encoded_names=true", on_name);
  if (!listed && listed.error().code == Errc::kInvalidArgument) listed = ListFrom(target, on_name);
  return listed;
}

Result<ObjectClient::Listed> ObjectClient::ListFrom(const std::string& target, const OnName& on_name) {
  ListingParser parser(on_name);
  const auto reply = Check(Send({"GET", target, {}, ""}, [&](std::string_view piece) { parser.Add(piece); }), {200});
  // The reason of a broken stream is in its last document.
  if (Status parsed = parser.Finish(reply.has_value()); !parsed) return Fail(std::move(parsed.error()));
  if (!reply) return Fail(reply.error());
  return parser.no_majority() ? Listed::kPerhapsInPart : Listed::kByMajorities;
}

}  // namespace dynamo::ctl

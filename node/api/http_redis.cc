#include "node/api/http_redis.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/api/http_api.h"
#include "node/api/http_content.h"
#include "node/api/http_objects.h"
#include "node/api/riak_values.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/glob.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"

namespace dynamo {
namespace {

namespace json = boost::json;
using boost::beast::http::verb;

// A search ends its page once it has so many names, or has read so many pages of the listing.
constexpr size_t kMatchesWanted = 100;
constexpr int kPagesSearchedMax = 20;
// Matching takes time in proportion to the pattern's length.
constexpr size_t kMatchBytesMax = 256;

Status CheckParameters(const HttpRoute& route, std::initializer_list<std::string_view> known) {
  for (const auto& [name, value] : route.query) {
    if (std::ranges::find(known, name) != known.end()) continue;
    return Fail(Errc::kInvalidArgument, fmt::format("unknown query parameter '{}'", name));
  }
  return {};
}

Result<size_t> FieldLimitFrom(const HttpRoute& route) {
  const auto text = route.Parameter("limit");
  if (!text) return std::numeric_limits<size_t>::max();
  size_t limit = 0;
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), limit);
  if (error == std::errc() && end == text->data() + text->size()) return limit;
  return Fail(Errc::kInvalidArgument, "the query parameter limit must be a number");
}

json::value TextOrBase64(const std::string& bytes) {
  // JSON writes a control character as six bytes, and SETRANGE makes millions of them.
  constexpr ptrdiff_t kControlsMax = 64 << 10;
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\n' && c != '\r' && c != '\t'; };
  if (FindInvalidUtf8(bytes) == std::string::npos && std::ranges::count_if(bytes, is_control) <= kControlsMax)
    return json::string(bytes);
  return json::object{{"base64", Base64Encode(bytes)}};
}

json::object RedisKeyToJson(const redis::KeyState& key, WallMicros now, size_t limit) {
  json::object out;
  if (key.kind() == redis::Kind::kString) {
    out["kind"] = "string";
    out["value"] = TextOrBase64(key.value());
  } else {
    const bool hash = key.kind() == redis::Kind::kHash;
    json::array items;
    for (const auto& [name, field] : key.fields()) {
      if (items.size() == limit) break;
      if (hash) {
        items.push_back(json::object{{"name", TextOrBase64(name)}, {"value", TextOrBase64(field.value)}});
      } else {
        items.push_back(TextOrBase64(name));
      }
    }
    out["kind"] = hash ? "hash" : "set";
    out["count"] = key.fields().size();
    out[hash ? "fields" : "members"] = std::move(items);
  }
  if (key.expires_at() != 0) {
    out["expiresAtMs"] = key.expires_at();
    out["ttlMs"] = key.expires_at() - std::min<uint64_t>(key.expires_at(), now / 1000);
  }
  return out;
}

Status CheckRedisName(const ObjectKey& stored, const ApiLimits& limits) {
  const ObjectKey given = redis::GivenName(stored);
  return given.key.empty() ? Status{} : ValidateKey(given, limits);
}

struct RedisConditions {
  bool only_new = false;         // If-None-Match: *.
  std::optional<Bytes> context;  // X-Riak-If-Not-Modified.
};

// Ignoring another condition could overwrite what the client wants to keep.
Result<RedisConditions> RedisConditionsFrom(const HttpRequest& request) {
  auto conditions = ConditionsFrom(request);
  if (!conditions) return Fail(conditions.error());
  RedisConditions out;
  out.only_new = request.method() != verb::delete_ && conditions->none_match == "*";
  if (out.only_new) conditions->none_match.clear();
  if (conditions->any() || !request["X-Riak-Vclock"].empty()) {
    return Fail(Errc::kInvalidArgument,
                "a key of Redis takes no X-Riak-Vclock, and no conditions but X-Riak-If-Not-Modified, and "
                "If-None-Match: * of PUT and POST");
  }
  const std::string_view context = request["X-Riak-If-Not-Modified"];
  if (context.empty()) return out;
  out.context = Base64Decode(context);
  if (!out.context) return Fail(Errc::kBadContext, "X-Riak-If-Not-Modified is not base64");
  return out;
}

// The command that ends a step unless the key is still the one that was read with `context`. nullopt: it is not.
Async<Result<std::optional<redis::Command>>> GuardOfRedisKey(const ApiEnv* env, ObjectKey key, Bytes context) {
  CommandsRequest watch;
  watch.key = key;
  watch.commands.push_back({Bytes(redis::kVersionCommand), ""});
  const auto before = co_await env->redis->Execute(watch);
  if (!before) co_return Fail(before.error());
  GetRequest get;
  get.key = std::move(key);
  const auto read = co_await env->handler->Get(std::move(get));
  if (!read) co_return Fail(read.error());
  if (read->context != context) co_return std::nullopt;
  redis::KeyState state(read->object, /*now=*/0);
  if (!state.exists()) co_return std::nullopt;
  redis::Terms terms;
  terms.object = &read->object;
  const auto shown = redis::Run(watch.commands, terms, &state);
  if (!shown) co_return Fail(shown.error());
  // The first read may have seen a write on its way that the second has missed, so the version is that of the second.
  // But that one shows siblings as one value, and their version is longer.
  const Bytes &of_all = before->replies.front().text(), &of_one = shown->replies.front().text();
  redis::Command guard{Bytes(redis::kUnchangedCommand), "", of_all.size() > of_one.size() ? of_all : of_one};
  co_return std::optional(std::move(guard));
}

// With its expiry, also if that has passed: the node that runs the command decides.
Result<redis::KeyState> RedisKeyFromHttp(HttpRequest request) {
  auto content = ContentFromHttp(std::move(request));
  if (!content) return Fail(content.error());
  Object object;
  object.siblings.emplace_back().content = *std::move(content);
  redis::KeyState key(object, /*now=*/0);
  if (!key.exists()) return Fail(Errc::kInvalidArgument, "the body holds no value of a Redis key");
  return key;
}

Result<redis::Command> CommandThatWrites(redis::KeyState* key, bool replace) {
  redis::Command command;
  if (key->kind() == redis::Kind::kString && key->expires_at() == 0) {
    command = {"set", ""};
    command.push_back(key->TakeValue());
    if (!replace) command.emplace_back("nx");
    return command;
  }
  Result<redis::Results> dumped = redis::Run({{"dump", ""}}, {}, key);
  if (!dumped) return Fail(dumped.error());
  command = {"restore", "", std::to_string(key->expires_at())};
  command.push_back(std::move(dumped->replies.front()).TakeText());
  command.emplace_back("absttl");
  if (replace) command.emplace_back("replace");
  return command;
}

void AddCommandsThatAdd(const redis::KeyState& key, bool only_new, std::vector<redis::Command>* commands) {
  const bool hash = key.kind() == redis::Kind::kHash;
  if (hash && only_new) {
    for (const auto& [name, field] : key.fields()) commands->push_back({"hsetnx", "", name, field.value});
    return;
  }
  redis::Command command{hash ? "hset" : "sadd", ""};
  for (const auto& [name, field] : key.fields()) {
    command.push_back(name);
    if (hash) command.push_back(field.value);
  }
  commands->push_back(std::move(command));
}

Result<std::vector<redis::Command>> RedisCommandsFromHttp(HttpRequest request, bool only_new) {
  const verb method = request.method();
  if (method == verb::delete_) return std::vector<redis::Command>{redis::Command{"del", ""}};
  auto key = RedisKeyFromHttp(std::move(request));
  if (!key) return Fail(key.error());
  const bool adds = method == verb::post;
  if (adds && key->kind() == redis::Kind::kString)
    return Fail(Errc::kInvalidArgument, "POST adds to a hash or set; write a string with PUT");
  auto write = CommandThatWrites(&*key, /*replace=*/!adds && !only_new);
  if (!write) return Fail(write.error());
  std::vector<redis::Command> commands;
  commands.push_back(*std::move(write));
  if (adds) AddCommandsThatAdd(*key, only_new, &commands);
  return commands;
}

HttpResponse ResponseToRedisError(const Error& error) {
  // The conflict is with the release of a member, not with the key.
  return ErrorResponse(error.code == Errc::kConflict ? Error{Errc::kUnsupported, error.message} : error);
}

HttpResponse RedisKeyModified() {
  return TextResponse(HttpStatus::precondition_failed, "modified: the key was written since it was read");
}

HttpResponse ResponseToRedisReplies(const std::vector<redis::Reply>& replies) {
  const redis::Reply& last = replies.back();
  if (last.kind() == redis::ReplyKind::kNull || last.text().starts_with("BUSYKEY"))
    return TextResponse(HttpStatus::precondition_failed, "the key exists");
  if (last.is_error()) {
    const bool other_kind = last.text().starts_with("WRONGTYPE");
    return ErrorResponse({other_kind ? Errc::kConflict : Errc::kInvalidArgument, last.text()});
  }
  const bool created = replies.size() > 1 && !replies.front().is_error();
  return {created ? HttpStatus::created : HttpStatus::no_content, kHttp11};
}

}  // namespace

Async<HttpResponse> AnswerRedisKey(const ApiEnv* env, HttpRoute route) {
  if (auto known = CheckParameters(route, {"limit", "r", "pr", "timeout"}); !known) {
    co_return ErrorResponse(known.error());
  }
  if (auto valid = CheckRedisName(route.key, env->limits); !valid) co_return ErrorResponse(valid.error());
  const auto limit = FieldLimitFrom(route);
  if (!limit) co_return ErrorResponse(limit.error());
  const auto options = ReadOptionsFrom(route);
  if (!options) co_return ErrorResponse(options.error());
  const auto reply = co_await env->handler->Get({route.key, *options});
  if (!reply) co_return ErrorResponse(reply.error());
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  const auto now = static_cast<WallMicros>(std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count());
  const redis::KeyState key(reply->object, now);
  HttpResponse response = key.exists() ? JsonResponse(HttpStatus::ok, json::serialize(RedisKeyToJson(key, now, *limit)))
                                       : TextResponse(HttpStatus::not_found, "not found");
  if (!reply->context.empty()) AddHeader(response, "X-Riak-Vclock", Base64Encode(reply->context));
  SetParticipants(reply->participants, &response);
  co_return response;
}

Async<HttpResponse> ChangeRedisKey(const ApiEnv* env, HttpRoute route, HttpRequest request) {
  const verb method = request.method();
  if (method != verb::put && method != verb::post && method != verb::delete_)
    co_return NotAllowed("GET, HEAD, PUT, POST, DELETE");
  if (auto known = CheckParameters(route, {"w", "dw", "pw", "timeout"}); !known) co_return ErrorResponse(known.error());
  if (auto valid = CheckRedisName(route.key, env->limits); !valid) co_return ErrorResponse(valid.error());
  const auto options = WriteOptionsFrom(route);
  if (!options) co_return ErrorResponse(options.error());
  const auto conditions = RedisConditionsFrom(request);
  if (!conditions) co_return ErrorResponse(conditions.error());
  const std::optional<Bytes>& context = conditions->context;
  auto commands = RedisCommandsFromHttp(std::move(request), conditions->only_new);
  if (!commands) co_return ErrorResponse(commands.error());
  CommandsRequest run;
  run.key = std::move(route.key);
  run.commands = *std::move(commands);
  run.options = *options;
  if (context) {
    const auto guard = co_await GuardOfRedisKey(env, run.key, *context);
    if (!guard) co_return ResponseToRedisError(guard.error());
    const std::optional<redis::Command>& unchanged = *guard;
    if (!unchanged) co_return RedisKeyModified();
    run.commands.insert(run.commands.begin(), *unchanged);
  }
  auto reply = co_await env->redis->Execute(std::move(run));
  if (!reply) co_return ResponseToRedisError(reply.error());
  if (context) {
    if (reply->replies.front() != redis::Reply::Ok()) co_return RedisKeyModified();
    reply->replies.erase(reply->replies.begin());
  }
  co_return ResponseToRedisReplies(reply->replies);
}

Async<HttpResponse> AnswerRedisKeys(const ApiEnv* env, HttpRoute route) {
  if (auto known = CheckParameters(route, {"after", "match"}); !known) co_return ErrorResponse(known.error());
  const std::string pattern(route.Parameter("match").value_or("*"));
  if (pattern.size() > kMatchBytesMax) {
    co_return ErrorResponse({Errc::kInvalidArgument,
                             fmt::format("the pattern has {} bytes; the limit is {}", pattern.size(), kMatchBytesMax)});
  }
  ListRequest request{route.key.type, route.key.bucket, std::string(route.Parameter("after").value_or("")),
                      std::nullopt};
  json::array names;
  bool more = true;
  for (int pages = 0; more && pages < kPagesSearchedMax && names.size() < kMatchesWanted; ++pages) {
    const auto page = co_await env->listings->List(request);
    if (!page) co_return ErrorResponse(page.error());
    for (const std::string& stored : page->names) {
      const std::string_view name = redis::KeyIn(stored);
      if (redis::MatchesGlob(pattern, name)) names.emplace_back(PercentEncode(name));
    }
    more = page->more;
    request.after = page->through;
  }
  json::object body;
  body["keys"] = std::move(names);
  if (more) body["next"] = PercentEncode(request.after);
  co_return JsonResponse(HttpStatus::ok, json::serialize(body));
}

}  // namespace dynamo

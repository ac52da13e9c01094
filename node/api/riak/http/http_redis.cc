#include "node/api/riak/http/http_redis.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/api/net/body_budget.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/http/http_content.h"
#include "node/api/riak/http/http_object_responses.h"
#include "node/api/riak/riak_values.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/glob.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/version/claimed_context.h"

namespace dynamo {
namespace {

namespace json = boost::json;
using boost::beast::http::verb;

// A search ends its page once it has so many names, or has read so many pages of the listing.
constexpr size_t kMatchesWanted = 100;
constexpr int kPagesSearchedMax = 20;
// Matching takes time in proportion to the pattern's length.
constexpr size_t kMatchBytesMax = 256;
// Up to this limit a hash or set is shown by one page of a scan.
constexpr size_t kScannedFieldsMax = 1000;
// And of a string so many bytes.
constexpr int64_t kPageStringBytes = 256 << 10;
// A read of an object has a context and quorums, but takes no room of the memory budget.
constexpr size_t kBytesReadAsAnObjectMax = 128u << 10;
// With stamps and siblings.
constexpr size_t kObjectOfASmallKeyBytesMax = 4 * kBytesReadAsAnObjectMax;
constexpr Duration kWaitBesideAQuorum{1'000'000};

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

// What commands show of a key.
struct ShownRedisKey {
  bool exists() const { return kind != "none"; }
  bool is_string() const { return kind == "string"; }
  int64_t words_of_an_element() const { return kind == "hash" ? 2 : 1; }
  bool is_small() const {
    const bool whole = is_string() || content.number() == count * words_of_an_element();
    return whole && content.bytes() <= kBytesReadAsAnObjectMax;
  }

  std::string kind;                       // As TYPE names it.
  int64_t expires_at_ms = 0, ttl_ms = 0;  // Negative: it does not expire.
  int64_t count = 0;                      // Of all fields, or of the string's bytes.
  redis::Reply content;                   // The string, or the names and values of some fields.
};

std::vector<redis::Command> CommandsThatShow(std::string_view kind, size_t limit) {
  std::vector<redis::Command> commands{{"type", ""}, {"pexpiretime", ""}, {"pttl", ""}};
  const bool string = kind == "string", hash = kind == "hash";
  commands.push_back({string ? "strlen" : hash ? "hlen" : "scard", ""});
  if (limit > kScannedFieldsMax) {
    commands.push_back({string ? "get" : hash ? "hgetall" : "smembers", ""});
  } else if (string) {
    commands.push_back({"getrange", "", "0", std::to_string(kPageStringBytes - 1)});
  } else {
    commands.push_back({hash ? "hscan" : "sscan", "", "0", "count", std::to_string(std::max<size_t>(limit, 1))});
  }
  return commands;
}

// `replies`: to CommandsThatShow. Of a key of another kind than they were made for, only the kind is known.
ShownRedisKey ShownBy(std::vector<redis::Reply> replies, size_t limit) {
  redis::Reply& last = replies.back();
  const bool is_page = last.view().has_items() && limit <= kScannedFieldsMax;
  return {replies[0].text(), replies[1].number(), replies[2].number(), replies[3].number(),
          is_page ? redis::Reply(last.items().back()) : std::move(last)};
}

// Commands take room for what they read, and refuse what has none.
Async<Result<ShownRedisKey>> ShowByCommands(const ApiEnv* env, ObjectKey key, size_t limit,
                                            std::optional<Duration> timeout) {
  constexpr int kKindsTriedMax = 8;
  CommandsRequest request;
  request.key = std::move(key);
  request.options.timeout = timeout;
  std::string kind = "string";
  for (int tried = 0; tried < kKindsTriedMax; ++tried) {
    request.commands = CommandsThatShow(kind, limit);
    auto reply = co_await env->redis->Execute(request);
    if (!reply) co_return Fail(reply.error());
    ShownRedisKey shown = ShownBy(std::move(reply->replies), limit);
    if (shown.exists() && shown.kind != kind) {
      kind = shown.kind;
      continue;
    }
    if (shown.content.is_error()) co_return Fail(Errc::kTooLarge, shown.content.text());
    co_return shown;
  }
  co_return Fail(Errc::kUnavailable, "clients keep changing the kind of the key; try again");
}

// `now` only gives the time to live: a read returns no value that has expired.
Result<ShownRedisKey> ShowObject(const Object& object, size_t limit, WallMicros now) {
  redis::KeyState key(object, /*now=*/0);
  redis::ExecContext context;
  context.now = key.expires_at() != 0 && key.expires_at() <= now / 1000 ? key.expires_at() * 1000 - 1 : now;
  context.value_bytes_max = std::numeric_limits<uint32_t>::max();
  const char* kind = key.kind() == redis::Kind::kString ? "string" : key.kind() == redis::Kind::kHash ? "hash" : "set";
  auto results = redis::Run(CommandsThatShow(kind, limit), context, &key);
  if (!results) return Fail(results.error());
  return ShownBy(std::move(results->replies), limit);
}

// The beginning of a text may end within a character, and is text all the same.
std::string_view WithoutCutCharacter(std::string_view bytes) {
  constexpr size_t kCharacterBytesMax = 4;
  const size_t invalid = FindInvalidUtf8(bytes);
  return invalid < bytes.size() && bytes.size() - invalid < kCharacterBytesMax ? bytes.substr(0, invalid) : bytes;
}

// JSON writes a control character as six bytes, and SETRANGE makes millions of them. So a response has only
// `controls_left` more of these in its texts.
std::string TextOrBase64(std::string_view bytes, ptrdiff_t* controls_left) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\n' && c != '\r' && c != '\t'; };
  const ptrdiff_t controls = std::ranges::count_if(bytes, is_control);
  if (controls > *controls_left || FindInvalidUtf8(bytes) != std::string::npos)
    return fmt::format(R"({{"base64":"{}"}})", Base64Encode(bytes));
  *controls_left -= controls;
  return json::serialize(json::string_view(bytes));
}

// Without a tree of values, which would take many times the memory of the text.
std::string RedisKeyToJson(const ShownRedisKey& key, size_t limit) {
  ptrdiff_t controls_left = 64 << 10;
  std::string out = fmt::format(R"({{"kind":"{}",)", key.kind);
  if (key.is_string()) {
    const bool is_part = std::ssize(key.content.text()) < key.count;
    if (is_part) out += fmt::format(R"("bytes":{},)", key.count);
    out += R"("value":)";
    out += TextOrBase64(is_part ? WithoutCutCharacter(key.content.text()) : key.content.text(), &controls_left);
  } else {
    const bool hash = key.kind == "hash";
    out += fmt::format(R"("count":{},"{}":[)", key.count, hash ? "fields" : "members");
    redis::ReplyView left = key.content.view();
    for (size_t shown = 0; shown < limit && left.number >= key.words_of_an_element(); ++shown) {
      if (shown > 0) out += ',';
      const std::string name = TextOrBase64(left.TakeItem().text, &controls_left);
      out += hash ? fmt::format(R"({{"name":{},"value":{}}})", name, TextOrBase64(left.TakeItem().text, &controls_left))
                  : name;
    }
    out += ']';
  }
  if (key.expires_at_ms > 0) out += fmt::format(R"(,"expiresAtMs":{},"ttlMs":{})", key.expires_at_ms, key.ttl_ms);
  out += '}';
  return out;
}

// The server counts a response once it is complete. To encode a large one for nothing would hold up the shard.
bool HasRoomForJson(const ApiEnv& env, const ShownRedisKey& key) {
  if (key.content.bytes() <= kBytesReadAsAnObjectMax) return true;
  constexpr size_t kBytesAroundAnItem = 10;
  const size_t items = key.is_string() ? 1 : static_cast<size_t>(key.content.number());
  // An escape doubles a byte.
  return BodyReservation(env.limits.response_memory)
      .TakeForResponse(2 * key.content.bytes() + kBytesAroundAnItem * items);
}

HttpResponse ResponseWithRedisKey(const ApiEnv& env, const ShownRedisKey& key, size_t limit) {
  if (!key.exists()) return TextResponse(HttpStatus::not_found, "not found");
  if (!HasRoomForJson(env, key)) return ErrorResponse({Errc::kOverloaded, kTooManyBodies});
  return JsonResponse(HttpStatus::ok, RedisKeyToJson(key, limit));
}

HttpResponse TooLargeForAQuorum() {
  return ErrorResponse({Errc::kInvalidArgument,
                        "r and pr apply only to a key that is read whole and has at most 128 KiB; "
                        "this one is read with the properties of its database"});
}

// The object may be too large although commands have shown a small key or none: it has expired, or was just written.
Async<HttpResponse> AnswerRedisObject(const ApiEnv* env, GetRequest request, size_t limit, bool has_quorum,
                                      Result<ShownRedisKey> by_commands) {
  const bool only_way = !by_commands && by_commands.error().code != Errc::kTimeout;
  if (!only_way) request.options.bytes_max = kObjectOfASmallKeyBytesMax;
  const auto reply = co_await env->handler->Get(std::move(request));
  if (!reply && reply.error().code == Errc::kTooLarge && !only_way) {
    if (!by_commands) co_return ErrorResponse(by_commands.error());
    co_return has_quorum ? TooLargeForAQuorum() : ResponseWithRedisKey(*env, *by_commands, limit);
  }
  if (!reply) co_return ErrorResponse(reply.error());
  const auto shown = ShowObject(reply->object, limit, env->redis->CorrectedWallTime());
  if (!shown) co_return ErrorResponse(shown.error());
  HttpResponse response = ResponseWithRedisKey(*env, *shown, limit);
  if (!reply->context.empty()) AddHeader(response, "X-Riak-Vclock", Base64Encode(reply->context));
  SetParticipants(reply->participants, &response);
  co_return response;
}

Status CheckRedisName(const ObjectKey& stored, const ApiLimits& limits) {
  const ObjectKey given = redis::GivenName(stored);
  return given.key.empty() ? Status{} : ValidateKey(given, limits);
}

struct RedisConditions {
  bool only_new = false;              // If-None-Match: *.
  std::optional<CausalContext> seen;  // X-Riak-If-Not-Modified.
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
  const std::optional<Bytes> token = Base64Decode(context);
  if (!token) return Fail(Errc::kBadContext, "X-Riak-If-Not-Modified is not base64");
  auto seen = VersionsClaimedBy(*token);
  if (!seen) return Fail(seen.error());
  out.seen = *std::move(seen);
  return out;
}

// Whether the key has a value, and no write but these. `version`: the reply to kVersionCommand, which is a flag and the
// dot of each sibling.
bool HasOnlyWritesOf(const CausalContext& seen, std::string_view version) {
  ByteReader in(version);
  bool known = in.U8() == 1;
  while (known && in.ok() && !in.at_end()) {
    const Dot dot{{in.U64()}, in.U64()};
    // The key of a consistent type is a register, whose dot has its timestamp.
    known = seen.vclock.Covers(dot) || dot.counter == seen.timestamp;
  }
  return known && in.ok();
}

// The command that ends a step unless the key is still the one that was read. nullopt: it is not.
Async<Result<std::optional<redis::Command>>> GuardOfRedisKey(const ApiEnv* env, ObjectKey key, CausalContext seen) {
  CommandsRequest watch;
  watch.key = std::move(key);
  watch.commands.push_back({Bytes(redis::kVersionCommand), ""});
  const auto reply = co_await env->redis->Execute(std::move(watch));
  if (!reply) co_return Fail(reply.error());
  const Bytes& version = reply->replies.front().text();
  if (!HasOnlyWritesOf(seen, version)) co_return std::nullopt;
  redis::Command guard{Bytes(redis::kUnchangedCommand), "", version};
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
  const bool has_quorum = route.Parameter("r") || route.Parameter("pr");
  std::optional<Duration> timeout = options->timeout;
  // Commands may wait for replicas that the request does not need.
  if (has_quorum) timeout = std::min(kWaitBesideAQuorum, timeout.value_or(Duration::max()) / 2);
  auto shown = co_await ShowByCommands(env, route.key, *limit, timeout);
  if (!shown) {
    // A member has no commands, or the request may need fewer replicas than they do.
    const Errc code = shown.error().code;
    const bool lacks_replicas = code == Errc::kQuorumUnmet || code == Errc::kTimeout;
    if (code != Errc::kConflict && !(lacks_replicas && has_quorum)) co_return ErrorResponse(shown.error());
  } else if (!shown->exists()) {
    if (!has_quorum) co_return ResponseWithRedisKey(*env, *shown, *limit);
  } else if (!shown->is_small()) {
    if (!has_quorum) co_return ResponseWithRedisKey(*env, *shown, *limit);
    co_return TooLargeForAQuorum();
  }
  GetRequest request{std::move(route.key), *options};
  co_return co_await AnswerRedisObject(env, std::move(request), *limit, has_quorum, std::move(shown));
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
  const std::optional<CausalContext>& seen = conditions->seen;
  auto commands = RedisCommandsFromHttp(std::move(request), conditions->only_new);
  if (!commands) co_return ErrorResponse(commands.error());
  CommandsRequest run;
  run.key = std::move(route.key);
  run.commands = *std::move(commands);
  run.options = *options;
  if (seen) {
    const auto guard = co_await GuardOfRedisKey(env, run.key, *seen);
    if (!guard) co_return ErrorResponse(guard.error());
    const std::optional<redis::Command>& unchanged = *guard;
    if (!unchanged) co_return RedisKeyModified();
    run.commands.insert(run.commands.begin(), *unchanged);
  }
  auto reply = co_await env->redis->Execute(std::move(run));
  if (!reply) co_return ErrorResponse(reply.error());
  if (seen) {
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
  bool more = true, no_majority = false;
  for (int pages = 0; more && pages < kPagesSearchedMax && names.size() < kMatchesWanted; ++pages) {
    const auto page = co_await env->listings->List(request);
    if (!page) co_return ErrorResponse(page.error());
    redis::GlobMatcher matcher(pattern);
    for (const std::string& stored : page->names) {
      const std::string_view name = redis::KeyIn(stored);
      if (redis::HasPositionOfItsKey(stored) && matcher.Matches(name)) names.emplace_back(PercentEncode(name));
      if (matcher.gave_up()) co_return ErrorResponse(redis::GlobMatcher::TooManySteps());
    }
    more = page->more;
    no_majority |= page->no_majority;
    request.after = page->through;
  }
  json::object body;
  body["keys"] = std::move(names);
  if (more) body["next"] = PercentEncode(request.after);
  if (no_majority) body["no_majority"] = true;
  co_return JsonResponse(HttpStatus::ok, json::serialize(body));
}

}  // namespace dynamo

#include "node/api/redis/redis_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>

#include "common/base/check.h"
#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/api/redis/redis_atomic_step.h"
#include "node/api/redis/redis_batch.h"
#include "node/api/redis/redis_held_parts.h"
#include "node/api/redis/redis_subcommands.h"
#include "node/core/redis/call.h"
#include "node/core/redis/key_name.h"

namespace dynamo {
namespace {

using redis::SessionCommand;

std::optional<redis::Reply> CheckWords(const RedisClient& client, RedisRequest* request) {
  const redis::CommandType* type = request->type;
  if (type == nullptr || !type->Has(redis::CommandType::kBeforeAuth)) {
    if (!client.authenticated()) return redis::Reply::Error("NOAUTH Authentication required.");
    client.OnServed();
  }
  if (type == nullptr) {
    client.shard->metrics.OnUnsupported(request->words[0]);
    return redis::UnknownCommand(request->words[0]);
  }
  if (!type->Takes(request->words.size())) return redis::ArityError(type->name);
  if (auto refusal = CheckRedisSubcommand(*type, request->words, &client.shard->metrics)) return refusal;
  auto keys = redis::KeysOf(*type, request->words);
  request->fails_alone = std::holds_alternative<redis::Reply>(keys);
  if (request->fails_alone) return std::move(std::get<redis::Reply>(keys));
  request->keys = std::move(std::get<std::vector<size_t>>(keys));
  if (request->keys.size() > 1 && type->Has(redis::CommandType::kOneKeyHere) &&
      !client.IsConsistent(request->database)) {
    const std::string_view what = type->of_session() ? "a script" : type->name;
    return redis::Reply::Error(fmt::format("ERR {} can have one key at most here, see docs/redis.md", what));
  }
  for (const size_t at : request->keys) {
    if (const Status fits = client.keys.CheckName(request->words[at]); !fits) return RedisErrorOf(fits.error());
  }
  return std::nullopt;
}

bool MayWrite(const RedisRequest& request) {
  return !request.reply && (request.type->writes() || request.type->Is(SessionCommand::kCopy));
}

bool MayChange(const RedisRequest& request, const RedisKeyspace::Key& key) {
  if (request.reply) return false;
  if (request.type->Is(SessionCommand::kFlushAll)) return true;
  if (request.type->Is(SessionCommand::kCopy)) {
    const auto options = redis_command::OptionsOfCopy(request.words, request.database);
    const auto* copy = std::get_if<redis_command::CopyOptions>(&options);
    return copy != nullptr && copy->to_database == key.database && request.words[2] == key.name;
  }
  const auto is_key = [&](size_t at) { return request.words[at] == key.name; };
  return request.type->writes() && request.database == key.database &&
         (request.type->Is(SessionCommand::kFlushDb) || std::ranges::any_of(request.keys, is_key));
}

// From the first barrier on, commands are not in the step that checks the watched key.
std::optional<redis::Reply> RefuseUnguarded(const std::vector<RedisRequest>& requests, const WatchedKey& watched,
                                            bool (*is_barrier)(const RedisRequest&)) {
  const auto barrier = std::ranges::find_if(requests, is_barrier);
  const auto may_change_one = [&watched](const RedisRequest& later) {
    const auto may_change = [&later](const auto& other) { return MayChange(later, other.first); };
    return MayChange(later, watched.key) || std::ranges::any_of(watched.others, may_change);
  };
  if (std::none_of(barrier, requests.end(), may_change_one)) return std::nullopt;
  return redis::Reply::Error(
      fmt::format("EXECABORT Transaction discarded: WATCH cannot guard its key from '{}' on, see docs/redis.md",
                  barrier->type->name));
}

// What the SCRIPT commands of a transaction will have done by the time a script has its turn.
struct ScriptsAhead {
  bool has_commands = false;                        // Without any, the order of storing texts does not matter.
  std::map<std::string, const Bytes*> loaded = {};  // Texts by their SHA-1.
  bool flushed = false;

  void Note(const redis::Command& words) {
    if (SameWord(words[1], "flush") && redis_command::HasOnlyModeOfFlush(words, 2)) *this = {has_commands, {}, true};
    if (!SameWord(words[1], "load") || words.size() != 3) return;
    if (const std::optional<std::string> sha = RedisScripts::ShaOf(words[2])) loaded[*sha] = &words[2];
  }
};

Async<redis::Reply> FindScript(RedisClient* client, const ScriptsAhead* ahead, std::string sha) {
  const auto found = ahead->loaded.find(ToLower(sha));
  if (found != ahead->loaded.end()) co_return redis::Reply::Bulk(*found->second);
  if (ahead->flushed) co_return RedisScripts::NoScript();
  co_return co_await client->shard->scripts.Find(client->env, std::move(sha));
}

Async<> RememberScript(RedisClient* client, int database, Bytes text) {
  return client->shard->scripts.OnEval(client->env, std::move(text),
                                       (client->DeniedIn(database) & redis::kMayPut) == 0);
}

// Makes EVAL and EVALSHA the command that runs the text. Returns the error reply.
Async<std::optional<redis::Reply>> ResolveScript(RedisClient* client, ScriptsAhead* ahead, RedisRequest* request) {
  redis::Command& words = request->words;
  if (request->type->Has(redis::CommandType::kBySha)) {
    redis::Reply text = co_await FindScript(client, ahead, words[1]);
    if (text.is_error()) co_return text;
    if (Status room = client->replies.Take(text.bytes()); !room) {
      if (room.error().code == Errc::kTooLarge) {
        room.error().message = "the texts of the scripts count as replies, and " + room.error().message;
      }
      co_return RedisErrorOf(room.error());
    }
    words[1] = std::move(text).TakeText();
  } else if (!ahead->has_commands) {
    co_await RememberScript(client, request->database, words[1]);
  } else if (const std::optional<std::string> sha = RedisScripts::ShaOf(words[1])) {
    ahead->loaded[*sha] = &request->script_to_remember.emplace(words[1]);
  }
  if (request->keys.size() > 1) co_return std::nullopt;
  // From EVAL TEXT COUNT [KEY] ARGUMENTS to NAME KEY TEXT ARGUMENTS.
  const bool has_key = !request->keys.empty();
  words[0] = !has_key                  ? redis::kKeylessScriptCommand
             : request->type->writes() ? redis::kScriptCommand
                                       : redis::kReadOnlyScriptCommand;
  words[2] = std::exchange(words[1], has_key ? std::move(words[3]) : "");
  if (has_key) {
    words.erase(words.begin() + 3);
    request->keys = {1};
  }
  co_return std::nullopt;
}

// Before anything runs, so that a script is in the step of its key. Returns the reply to the whole transaction.
Async<std::optional<redis::Reply>> ResolveScripts(RedisClient* client, std::vector<RedisRequest>* requests,
                                                  RedisTimeAllowance* time) {
  const auto is_script_command = [](const RedisRequest& one) {
    return !one.reply && one.type->Is(SessionCommand::kScript);
  };
  ScriptsAhead ahead{std::ranges::any_of(*requests, is_script_command)};
  for (RedisRequest& request : *requests) {
    if (request.reply) continue;
    if (request.type->Is(SessionCommand::kScript)) {
      ahead.Note(request.words);
      co_await client->env->scope->Yield();
    }
    if (!request.type->Is(SessionCommand::kEval)) continue;
    request.reply =
        time->Admits(client->env->clock->Now()) ? std::nullopt : std::optional(RedisTimeAllowance::Refusal());
    if (!request.reply) request.reply = co_await ResolveScript(client, &ahead, &request);
    if (request.reply && !request.reply->text().starts_with("NOSCRIPT")) co_return request.reply;
    // Neither compiling nor running a script need suspend.
    co_await client->env->scope->Yield();
  }
  co_return std::nullopt;
}

// Each key of a command is a step of its own, and takes far more memory than its name. Requests of one key are counted
// while they wait.
size_t MemoryOfKeys(const std::vector<RedisRequest>& requests) {
  constexpr size_t kOfAKey = 400, kOfAKeyWithValue = 800, kCopiesPerName = 2;
  size_t bytes = 0;
  for (const RedisRequest& request : requests) {
    if (!RunsOnKeys(request) || request.keys.size() == 1) continue;
    bytes +=
        request.keys.size() * (request.type->keys == redis::CommandType::Keys::kPairs ? kOfAKeyWithValue : kOfAKey);
    for (const size_t at : request.keys) bytes += kCopiesPerName * request.words[at].size();
  }
  return bytes;
}

redis::Reply NoMemoryForKeys(size_t bytes, size_t bytes_max) {
  return RedisErrorOf(
      bytes <= bytes_max
          ? Error{Errc::kOverloaded, kTooManyBodies}
          : Error{Errc::kTooLarge, fmt::format("the keys need more memory than the limit of {} bytes, which follows "
                                               "from memory-budget-bytes, and none has changed: name fewer at a time",
                                               bytes_max)});
}

// Gives the reply to all requests.
redis::Reply RefuseAll(redis::Reply refusal, std::vector<RedisRequest>* requests) {
  for (RedisRequest& request : *requests) request.reply = refusal;
  return refusal;
}

Async<redis::Reply> RunWithoutKey(RedisClient* client, redis::Command words) {
  // Load balancers ask with PING.
  if (Status member = client->env->redis->CheckNotRemoved(); !member) co_return RedisErrorOf(member.error());
  Clock* clock = client->env->clock;
  LongSteps& long_steps = client->env->redis->long_steps();
  std::vector<redis::Command> commands;
  commands.push_back(std::move(words));
  const Status turn =
      co_await long_steps.Await(client->env->scope, clock, &commands, clock->Now() + LongSteps::kWaitMax);
  if (!turn) co_return RedisErrorOf(turn.error());
  redis::ExecContext context{client->env->redis->CorrectedWallTime(), client->protocol,
                             client->env->limits.object_bytes_max};
  context.thread_time = clock->thread_time();
  redis::KeyState none({}, context.now);
  Result<redis::Results> results = long_steps.Run(*clock, commands, context, &none);
  if (!results) co_return RedisErrorOf(results.error());
  for (const std::string& name : results->unknown) client->shard->metrics.OnUnsupported(name);
  co_return std::move(results->replies.front());
}

Async<redis::Reply> RunInSession(RedisClient* client, const redis::CommandType* type, redis::Command words,
                                 KeyCounting counting) {
  namespace command = redis_command;
  if (!type->of_session()) co_return co_await RunWithoutKey(client, std::move(words));
  switch (std::get<SessionCommand>(type->run)) {
    case SessionCommand::kAuth: co_return co_await command::Auth(client, std::move(words));
    case SessionCommand::kClient: co_return command::Client(client, words);
    case SessionCommand::kCluster: co_return command::Cluster(*client, words);
    case SessionCommand::kCommand: co_return command::ListCommands(words, client->with_cluster());
    case SessionCommand::kConfig: co_return command::Config(*client, words);
    case SessionCommand::kCopy: co_return co_await command::Copy(client, std::move(words));
    case SessionCommand::kDbSize: co_return co_await command::DbSize(client);
    case SessionCommand::kEval:
      co_await client->env->scope->Yield();
      co_return co_await RunWithoutKey(client, std::move(words));
    case SessionCommand::kFlushAll:
      co_return co_await command::Flush(client, std::move(words), client->keys.Databases());
    case SessionCommand::kFlushDb:
      co_return co_await command::Flush(client, std::move(words), std::vector(1, client->database));
    case SessionCommand::kHello: co_return co_await command::Hello(client, std::move(words));
    case SessionCommand::kInfo: co_return co_await command::Info(client, std::move(words), counting);
    case SessionCommand::kKeys: co_return co_await command::Keys(client, std::move(words));
    case SessionCommand::kRandomKey: co_return co_await command::RandomKey(client);
    case SessionCommand::kRename: co_return co_await command::Rename(client, std::move(words));
    case SessionCommand::kScan: co_return co_await command::Scan(client, std::move(words));
    case SessionCommand::kScript: co_return co_await command::Script(client, std::move(words));
    case SessionCommand::kSelect: co_return command::Select(client, words);
    case SessionCommand::kSlowLog: co_return command::SlowLog(*client, words);
    case SessionCommand::kWait: co_return command::Wait(*client, words);
    case SessionCommand::kWatch: co_return co_await command::Watch(client, std::move(words));
    case SessionCommand::kQuit: client->ended = true; break;
    case SessionCommand::kRouting: break;
    case SessionCommand::kUnwatch: client->Unwatch(); break;
    case SessionCommand::kDiscard:
    case SessionCommand::kExec:
    case SessionCommand::kMulti:
    case SessionCommand::kReset: DYNAMO_CHECK(false);
  }
  co_return redis::Reply::Ok();
}

// Of a barrier: whether it has an error that it would not have in Redis.
bool HasFailed(const redis::Reply& reply) {
  namespace command = redis_command;
  const auto is = [&reply](const redis::Reply& error) { return reply == error; };
  return reply.is_error() && !is(redis::NoSuchKey()) && !is(redis::SameKeys()) && !is(command::NoSuchDatabase()) &&
         !is(redis::InvalidCursor()) && !is(redis::SyntaxError()) && !is(redis::NotAnInteger());
}

// The reply, or an error if there is no memory for it.
redis::Reply Budgeted(RedisClient* client, redis::Reply reply) {
  constexpr size_t kLongReplyBytes = 256;
  if (reply.bytes() > kLongReplyBytes &&
      client->replies.bytes() + reply.bytes() > BodyReservation::kUncountedBytesMax) {
    if (auto refusal = client->RefuseSharedMemory()) return *std::move(refusal);
  }
  const Status room = reply.bytes() > kLongReplyBytes ? client->replies.Take(reply.bytes()) : Status();
  return room ? std::move(reply) : RedisErrorOf(room.error());
}

Async<> RunAlone(RedisClient* client, RedisRequest* request) {
  request->reply =
      Budgeted(client, co_await RunInSession(client, request->type, std::move(request->words), request->key_counting));
  // A transaction can have many of them.
  co_await client->env->scope->Yield();
}

// The arguments and the result are those of RunRedisRequests and RedisBatch::Run.
Async<std::optional<redis::Reply>> RunPart(RedisClient* client, std::span<RedisRequest> requests,
                                           std::optional<WatchedKey> watched, RedisTimeAllowance* time, bool* failed) {
  auto next = requests.begin();
  do {
    const auto barrier = std::find_if(next, requests.end(), IsBarrier);
    RedisBatch batch(client);
    for (auto at = next; at != barrier; ++at) {
      if (RunsOnKeys(*at)) batch.Add(&*at);
      for (; batch.has_keys_to_add(); batch.AddMoreKeys()) co_await client->env->scope->Yield();
    }
    if (batch.has_several_keys() && !*failed) {
      auto refusal = co_await batch.TryKeysBeforehand(watched ? &*watched : nullptr, time);
      if (refusal && watched) co_return refusal;
    }
    if (watched) {
      auto refusal = co_await batch.RunUnlessChanged(*std::exchange(watched, std::nullopt));
      if (refusal) co_return refusal;
    }
    co_await batch.Run(time, failed);
    for (const auto end = barrier == requests.end() ? barrier : barrier + 1; next != end; ++next) {
      if (!next->reply && !time->Admits(client->env->clock->Now())) next->reply = RedisTimeAllowance::Refusal();
      if (next->script_to_remember && time->Admits(client->env->clock->Now())) {
        co_await RememberScript(client, next->database, *std::move(next->script_to_remember));
        co_await client->env->scope->Yield();
      }
      if (*failed && next == barrier && MayWrite(*next)) next->reply = redis::NotRun();
      if (!next->reply) co_await RunAlone(client, &*next);
      *failed |= next == barrier && HasFailed(*next->reply);
    }
  } while (next != requests.end());
  co_return std::nullopt;
}

// As RunPart, in a consistent database: all commands between two listings or flushes are one step.
Async<std::optional<redis::Reply>> RunInAtomicSteps(RedisClient* client, std::span<RedisRequest> requests,
                                                    const WatchedKey* watched, RedisTimeAllowance* time) {
  bool failed = false;
  auto begin = requests.begin();
  do {
    const auto barrier = std::find_if(begin, requests.end(), EndsAtomicStep);
    if (!failed && (begin == requests.begin() || time->Admits(client->env->clock->Now()))) {
      RedisAtomicStep step(client, {begin, barrier}, std::exchange(watched, nullptr));
      std::optional<redis::Reply> refusal = co_await step.Run();
      if (refusal && begin == requests.begin()) co_return refusal;
      failed = refusal.has_value();
    }
    // Key by key, these would not be atomic.
    for (RedisRequest& left : std::span(begin, barrier)) {
      if (!left.reply && !left.keys.empty()) left.reply = failed ? redis::NotRun() : RedisTimeAllowance::Refusal();
    }
    const auto end = barrier == requests.end() ? barrier : barrier + 1;
    co_await RunPart(client, {begin, end}, /*watched=*/std::nullopt, time, &failed);
    begin = end;
  } while (begin != requests.end());
  co_return std::nullopt;
}

}  // namespace

RedisRequest CheckRedisRequest(const RedisClient& client, redis::Command words, int database) {
  const redis::CommandType* type = redis::TypeOf(words[0], client.with_cluster());
  RedisRequest request{type, std::move(words), database};
  request.reply = CheckWords(client, &request);
  if (!request.reply) request.reply = RefuseRedisRequest(client, request);
  return request;
}

std::optional<redis::Reply> RefuseRedisRequest(const RedisClient& client, const RedisRequest& request) {
  if (client.is_anonymous()) return std::nullopt;
  const redis::CommandType& type = *request.type;
  redis::Rights needed = redis::RightsNeededBy(type, request.words);
  if (type.Is(SessionCommand::kScript) && SameWord(request.words[1], "load")) needed |= redis::kMayPut;
  if (type.Is(SessionCommand::kScript) && SameWord(request.words[1], "flush")) needed |= redis::kMayDelete;
  // Either permission lets a user run scripts.
  if (type.Is(SessionCommand::kScript) && SameWord(request.words[1], "exists") &&
      (client.DeniedIn(request.database) & redis::kMayPut) != 0) {
    needed |= redis::kMayGet;
  }
  std::optional<redis::Reply> refusal = client.Refuse(needed, request.database);
  if (type.Is(SessionCommand::kFlushAll)) {
    for (const int other : client.keys.Databases()) {
      if (!refusal) refusal = client.Refuse(needed, other);
    }
  }
  // The map costs time and memory, and is of no use without access to a key.
  if (type.Is(SessionCommand::kCluster) && !SameWord(request.words[1], "keyslot") && client.RefuseSharedMemory())
    return redis::Reply::Error("NOPERM a user without grants may not read the slot map");
  if (refusal || !type.Is(SessionCommand::kCopy)) return refusal;
  const auto options = redis_command::OptionsOfCopy(request.words, request.database);
  const auto* copy = std::get_if<redis_command::CopyOptions>(&options);
  return copy == nullptr ? std::nullopt : client.Refuse(redis::kMayPut, copy->to_database);
}

bool IsBarrier(const RedisRequest& request) {
  return !request.reply && request.type->of_session() && request.type->rights != 0 &&
         !request.type->Is(SessionCommand::kEval);
}

bool RunsOnKeys(const RedisRequest& request) { return !request.reply && !request.keys.empty() && !IsBarrier(request); }

Async<std::optional<redis::Reply>> RunRedisRequests(RedisClient* client, std::vector<RedisRequest>* requests,
                                                    std::optional<WatchedKey> watched) {
  const WatchedKey* const guarded = watched ? &*watched : nullptr;
  const RedisAtomicity atomicity = AtomicityOf(*client, *requests, guarded);
  if (atomicity.refusal) co_return RefuseAll(*atomicity.refusal, requests);
  if (watched) {
    if (auto refusal = RefuseUnguarded(*requests, *watched, atomicity.applies ? EndsAtomicStep : IsBarrier))
      co_return refusal;
  }
  BodyBudget* const budget = client->env->limits.redis_key_memory;
  BodyReservation room(budget);
  if (const size_t bytes = MemoryOfKeys(*requests); budget != nullptr && bytes > BodyReservation::kUncountedBytesMax) {
    const bool fits = co_await room.Await(client->env->scope->executor(), bytes);
    if (!fits) co_return RefuseAll(NoMemoryForKeys(bytes, budget->bytes_max()), requests);
  }
  RedisTimeAllowance time(client->env->clock->Now(), &client->peer.has_gone);
  if (auto refusal = co_await ResolveScripts(client, requests, &time)) co_return refusal;
  if (atomicity.applies) co_return co_await RunInAtomicSteps(client, *requests, guarded, &time);
  bool failed = false;
  size_t begin = 0;
  for (HeldPart& part : HeldPartsOf(*requests, watched)) {
    const std::span some = std::span(*requests).subspan(begin, part.end - begin);
    begin = part.end;
    const bool holds = !part.keys.empty() && !failed && time.Admits(client->env->clock->Now());
    Status taken;
    if (holds) taken = co_await client->holds.Take(std::move(part.keys));
    if (!taken && watched) co_return RedisErrorOf(taken.error());
    if (!taken) std::ranges::find_if(some, MayWrite)->reply = RedisErrorOfRead(taken.error());
    failed |= !taken;
    auto refusal = co_await RunPart(client, some, std::exchange(watched, std::nullopt), &time, &failed);
    if (holds) co_await client->holds.Release();
    if (refusal) co_return refusal;
  }
  co_return std::nullopt;
}

}  // namespace dynamo

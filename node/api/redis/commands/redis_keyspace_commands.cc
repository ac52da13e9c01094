// Commands that go through the keys of a database.
#include <fmt/format.h>

#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/core/redis/call.h"
#include "node/core/redis/glob.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

struct ScanOptions {
  std::string pattern = "*";
  std::optional<std::string> type;
};

std::variant<ScanOptions, Reply> OptionsOfScan(const redis::Command& command) {
  ScanOptions options;
  for (size_t at = 2; at < command.size(); at += 2) {
    if (at + 1 == command.size()) return redis::SyntaxError();
    const auto count = redis::ParseInteger(command[at + 1]);
    if (SameWord(command[at], "match")) {
      options.pattern = command[at + 1];
    } else if (SameWord(command[at], "type")) {
      options.type = command[at + 1];
    } else if (SameWord(command[at], "count") && !count) {
      return redis::NotAnInteger();
    } else if (!SameWord(command[at], "count") || *count < 1) {
      return redis::SyntaxError();
    }
  }
  return options;
}

Async<Result<RedisKeyspace::Names>> NamesFrom(RedisClient* client, uint64_t cursor) {
  auto page = co_await client->keys.NamesFrom(client->database, cursor);
  if (page && page->no_majority) client->listed_in_part = true;
  co_return page;
}

// Clients that give up send the command again. One that has only closed its sending side gets the reply to a short one.
bool IsAbandoned(const RedisClient& client, TimePoint began) {
  constexpr std::chrono::seconds kWithoutClient{5};
  return client.env->clock->Now() - began > kWithoutClient && client.peer.has_gone();
}

Reply Abandoned() { return Reply::Error("ERR the listing has ended, since the client has closed the connection"); }

// Matching takes the product of both lengths.
Async<Result<RedisKeyspace::Names>> NamesMatching(RedisClient* client, uint64_t cursor, std::string pattern) {
  const size_t most = 2 * client->env->limits.key_bytes_max;
  if (pattern.size() > most) {
    co_return Fail(Errc::kInvalidArgument,
                   fmt::format("a pattern has {} bytes; the limit is {}", pattern.size(), most));
  }
  auto page = co_await NamesFrom(client, cursor);
  if (!page) co_return page;
  constexpr int64_t kStepsAtOnce = 10'000'000;
  int64_t turn_ends = kStepsAtOnce;
  redis::GlobMatcher matcher(pattern);
  for (std::string& name : std::exchange(page->names, {})) {
    if (matcher.Matches(name)) page->names.push_back(std::move(name));
    if (matcher.gave_up()) co_return Fail(redis::GlobMatcher::TooManySteps());
    if (matcher.steps() < turn_ends) continue;
    turn_ends = matcher.steps() + kStepsAtOnce;
    co_await client->env->scope->Yield();
  }
  co_return page;
}

}  // namespace

Async<Reply> Scan(RedisClient* client, redis::Command command) {
  const auto cursor = redis::ParseCursor(command[1]);
  if (!cursor || *cursor < 0) co_return redis::InvalidCursor();
  auto options = OptionsOfScan(command);
  if (auto* error = std::get_if<Reply>(&options)) co_return std::move(*error);
  const auto& [pattern, type] = std::get<ScanOptions>(options);
  const auto page = co_await NamesMatching(client, static_cast<uint64_t>(*cursor), pattern);
  if (!page) co_return RedisErrorOfRead(page.error());
  Result<std::vector<Reply>> types;
  if (type) types = co_await client->keys.TypesOf(client->database, page->names);
  if (!types) co_return RedisErrorOfRead(types.error());
  Reply names = Reply::Array();
  for (size_t i = 0; i < page->names.size(); ++i) {
    if (!type || SameWord((*types)[i].text(), *type)) names.AddBulk(page->names[i]);
  }
  co_return std::move(Reply::Array().AddBulk(std::to_string(page->next)).Add(names));
}

Async<Reply> Keys(RedisClient* client, redis::Command command) {
  Reply names = Reply::Array();
  RedisReplyBudget so_far(client->env->limits.response_memory);
  const TimePoint began = client->env->clock->Now();
  uint64_t cursor = 0;
  do {
    if (IsAbandoned(*client, began)) co_return Abandoned();
    const auto page = co_await NamesMatching(client, cursor, command[1]);
    if (!page) co_return RedisErrorOfRead(page.error());
    for (const std::string& name : page->names) names.AddBulk(name);
    if (const Status room = so_far.Take(names.bytes() - so_far.bytes()); !room) co_return RedisErrorOf(room.error());
    cursor = page->next;
  } while (cursor != 0);
  co_return names;
}

Async<Reply> DbSize(RedisClient* client) {
  const TimePoint began = client->env->clock->Now();
  uint64_t cursor = 0, count = 0;
  do {
    if (IsAbandoned(*client, began)) co_return Abandoned();
    const auto page = co_await NamesFrom(client, cursor);
    if (!page) co_return RedisErrorOfRead(page.error());
    count += page->names.size();
    cursor = page->next;
  } while (cursor != 0);
  co_return Reply::Count(count);
}

// From a random place to the end, and then from the beginning. A page can be empty, if its keys have expired.
Async<Reply> RandomKey(RedisClient* client) {
  uint64_t cursor = client->env->random->rng().Next() >> 16;
  for (int ends = 0; ends < 2; ends += cursor == 0 ? 1 : 0) {
    const auto page = co_await NamesFrom(client, cursor);
    if (!page) co_return RedisErrorOfRead(page.error());
    // Keys with the same hash tag are neighbours, so the first name would always be the same.
    if (const size_t count = page->names.size(); count != 0)
      co_return Reply::Bulk(page->names[client->env->random->rng().Next() % count]);
    cursor = page->next;
  }
  co_return Reply::Null();
}

bool HasOnlyModeOfFlush(const redis::Command& command, size_t at) {
  if (command.size() != at + 1) return command.size() == at;
  return SameWord(command[at], "async") || SameWord(command[at], "sync");
}

Async<Reply> Flush(RedisClient* client, redis::Command command, std::vector<int> databases) {
  if (!HasOnlyModeOfFlush(command, 1)) co_return redis::SyntaxError();
  for (const int database : databases) {
    if (const Status open = co_await client->keys.CheckSiteTakesWrites(database); !open)
      co_return RedisErrorOf(open.error());
  }
  // The flush runs to its end. But a client that gives up sends the command again, and this one must not delete what
  // the client writes after the reply to that one.
  client->close.Begin();
  if (client->close.HasGivenUp())
    co_return Reply::Error("ERR the client has closed the connection before the flush began");
  RedisKeyspace::Waiting waiting{[client] { return client->close.HasGivenUp(); },
                                 client->env->redis->CorrectedWallTime()};
  Status all;
  for (const int database : databases) {
    const AuditedChange audited = client->AuditChange("FLUSHDB", AuditField("database", std::to_string(database)));
    const Status done = co_await client->keys.Clear(database, &waiting);
    audited.End(done ? kAuditOk : kAuditUnknown);
    if (done) continue;
    const bool goes_on = done.error().code == Errc::kQuorumUnmet;
    if (all || !goes_on) all = done;
    if (!goes_on) break;
  }
  co_return all ? Reply::Ok() : AfterPartialEffect(RedisErrorOf(all.error()), "some of the keys may be deleted");
}

}  // namespace dynamo::redis_command

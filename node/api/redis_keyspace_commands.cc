// Commands that move a value to another key, or go through the keys of a database.
#include <fmt/format.h>

#include "common/base/text.h"
#include "node/api/redis_commands.h"
#include "node/core/redis/call.h"
#include "node/core/redis/glob.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

constexpr int kExactRenameTries = 3;

// A key as one read finds it.
struct Snapshot {
  std::optional<Bytes> dump;  // nullopt: it has no value.
  int64_t expires_at = 0;
  Bytes version, mark;
  bool is_set = false;
};

enum class Source : uint8_t { kStays, kGoes };

Async<Result<Snapshot>> SnapshotOf(RedisClient* client, RedisKeyspace::Key key, Source source = Source::kStays) {
  // The dump comes last, since it may take all the work of a step.
  std::vector<redis::Command> reads{{"pexpiretime", ""},
                                    {std::string(redis::kVersionCommand), ""},
                                    {std::string(redis::kMarkCommand), ""},
                                    {"type", ""},
                                    {"dump", ""}};
  if (source == Source::kGoes) reads.push_back({"del", ""});
  auto read = co_await client->keys.Run(std::move(key), std::move(reads));
  if (!read) co_return Fail(read.error());
  std::vector<Reply>& replies = read->replies;
  Snapshot snapshot{std::nullopt, std::max<int64_t>(0, replies[0].number()), replies[1].text(), replies[2].text()};
  snapshot.is_set = replies[3].text() == "set";
  if (replies[4].kind() == redis::ReplyKind::kBulk) snapshot.dump = std::move(replies[4]).TakeText();
  co_return snapshot;
}

// The dump stays in memory while its write waits, so it counts as a reply in `room`, which is new. If there is no room,
// the dump is dropped, and read again once there is.
Async<Result<Snapshot>> CountedSnapshotOf(RedisClient* client, RedisKeyspace::Key key, BodyReservation* room) {
  const auto bytes_of = [](const Result<Snapshot>& read) { return read && read->dump ? read->dump->size() : 0; };
  size_t bytes = 0;
  {
    Result<Snapshot> first = co_await SnapshotOf(client, key);
    bytes = bytes_of(first);
    if (room->TakeForResponse(bytes)) co_return first;
  }
  if (co_await room->Await(client->env->scope->executor(), bytes)) {
    Result<Snapshot> second = co_await SnapshotOf(client, std::move(key));
    // Others may have added to the value meanwhile.
    if (bytes_of(second) <= 2 * bytes) co_return second;
  }
  co_return Fail(Errc::kOverloaded, kTooManyBodies);
}

// Replies 1, or 0 if there is a target that is not to be replaced.
Async<Reply> WriteCopy(RedisClient* client, RedisKeyspace::Key to, Snapshot* source, bool replace) {
  redis::Command restore{"restore", "", std::to_string(source->expires_at), "", "absttl"};
  restore[3] = *std::move(source->dump);
  if (replace) restore.emplace_back("replace");
  std::vector<redis::Command> commands;
  commands.push_back(std::move(restore));
  Result<CommandsReply> written = co_await client->keys.Run(std::move(to), std::move(commands));
  if (!written) co_return RedisErrorOf(written.error());
  client->OnWrite(written->copies);
  Reply done = std::move(written->replies.front());
  if (done.is_error() && !done.text().starts_with("BUSYKEY")) co_return done;
  co_return Reply::Flag(!done.is_error());
}

// Replies OK, or null if the key has changed since.
Async<Reply> RemoveSource(RedisClient* client, RedisKeyspace::Key key, Bytes version) {
  const auto done = co_await client->keys.Run(key, {{std::string(redis::kUnchangedCommand), "", version}, {"del", ""}});
  co_return done ? done->replies.front() : RedisErrorOf(done.error());
}

// Deletes the source whatever it has by now, and writes that to the target. In between only this node has the changes
// since the last copy.
Async<Reply> MoveBusySource(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to) {
  constexpr std::string_view kLost = "the value was copied, but the source's last changes may be lost";
  const Result<Snapshot> taken = co_await SnapshotOf(client, std::move(from), Source::kGoes);
  if (!taken) co_return AfterPartialEffect(RedisErrorOf(taken.error()), kLost);
  for (int tries = 1; taken->dump; ++tries) {
    Snapshot copy = *taken;
    const Reply written = co_await WriteCopy(client, to, &copy, /*replace=*/true);
    if (!written.is_error()) break;
    if (tries == kExactRenameTries) co_return AfterPartialEffect(written, kLost);
  }
  co_return Reply::Ok();
}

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

std::variant<CopyOptions, Reply> OptionsOfCopy(const redis::Command& command, int database) {
  CopyOptions options{database};
  for (size_t at = 3; at < command.size(); ++at) {
    if (SameWord(command[at], "replace")) {
      options.replace = true;
      continue;
    }
    if (!SameWord(command[at], "db") || ++at == command.size()) return redis::SyntaxError();
    auto named = DatabaseNamed(command[at]);
    if (auto* error = std::get_if<Reply>(&named)) return std::move(*error);
    options.to_database = std::get<int>(named);
  }
  return options;
}

Async<Reply> Copy(RedisClient* client, redis::Command command) {
  auto options = OptionsOfCopy(command, client->database);
  if (auto* error = std::get_if<Reply>(&options)) co_return std::move(*error);
  const auto [to_database, replace] = std::get<CopyOptions>(options);
  const RedisKeyspace::Key from{client->database, command[1]}, to{to_database, command[2]};
  if (from == to) co_return Reply::Error("ERR source and destination objects are the same");
  BodyReservation room(client->env->limits.answers);
  Result<Snapshot> source = co_await CountedSnapshotOf(client, from, &room);
  if (!source) co_return RedisErrorOfRead(source.error());
  if (!source->dump) co_return Reply::Flag(false);
  co_return co_await WriteCopy(client, to, &*source, replace);
}

// The source is deleted if it is still what the target has. Otherwise it is copied again, a few times.
//
// Of a set that changes all the time, the members that were copied are removed, and later ones stay, as if they had
// followed the command. A field or string that was changed since contains what was copied, so it has to move as a
// whole. So has a set with an expiry, since only the writers of later members know whether these are to expire.
// RENAMENX must not write its target twice, since others may have written it in between.
Async<Reply> Rename(RedisClient* client, redis::Command command) {
  constexpr std::string_view kBothThere = "the value was copied, but both keys are there";
  const bool replace = SameWord(command[0], "rename");
  const Reply done = replace ? Reply::Ok() : Reply::Flag(true);
  const RedisKeyspace::Key from{client->database, command[1]}, to{client->database, command[2]};
  for (int tries = 1;; ++tries) {
    const auto failure = [&](const Reply& error) { return tries == 1 ? error : AfterPartialEffect(error, kBothThere); };
    BodyReservation room(client->env->limits.answers);
    Result<Snapshot> source = co_await CountedSnapshotOf(client, from, &room);
    if (!source) co_return failure(RedisErrorOfRead(source.error()));
    if (!source->dump) co_return tries == 1 ? Reply::Error("ERR no such key") : done;
    if (from == to) co_return replace ? done : Reply::Flag(false);
    const Reply copied = co_await WriteCopy(client, to, &*source, replace);
    if (copied.is_error()) co_return failure(copied);
    if (copied.number() == 0) co_return copied;
    const Reply removed = co_await RemoveSource(client, from, source->version);
    if (removed.is_error()) co_return AfterPartialEffect(removed, kBothThere);
    if (removed == Reply::Ok()) co_return done;
    if (replace && tries < kExactRenameTries) continue;
    if (replace && (!source->is_set || source->expires_at != 0)) co_return co_await MoveBusySource(client, from, to);
    const Reply rest = co_await client->keys.RunOne(from, {std::string(redis::kRemoveMarkedCommand), "", source->mark});
    co_return rest.is_error() ? AfterPartialEffect(rest, kBothThere) : done;
  }
}

Async<Reply> Scan(RedisClient* client, redis::Command command) {
  const auto cursor = redis::ParseCursor(command[1]);
  if (!cursor || *cursor < 0) co_return Reply::Error("ERR invalid cursor");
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
  RedisReplyBudget so_far(client->env->limits.answers);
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
    if (!page->names.empty()) co_return Reply::Bulk(page->names.front());
    cursor = page->next;
  }
  co_return Reply::Null();
}

bool HasOnlyModeOfFlush(const redis::Command& command, size_t at) {
  if (command.size() != at + 1) return command.size() == at;
  return SameWord(command[at], "async") || SameWord(command[at], "sync");
}

Async<Reply> Flush(RedisClient* client, redis::Command command, int first, int last) {
  if (!HasOnlyModeOfFlush(command, 1)) co_return redis::SyntaxError();
  Status all;
  for (int database = first; database <= last; ++database) {
    const Status done = co_await client->keys.Clear(database);
    if (done) continue;
    const bool goes_on = done.error().code == Errc::kQuorumUnmet;
    if (all || !goes_on) all = done;
    if (!goes_on) break;
  }
  co_return all ? Reply::Ok() : AfterPartialEffect(RedisErrorOf(all.error()), "some of the keys may be deleted");
}

}  // namespace dynamo::redis_command

// Commands that take a value to another key, which other nodes may own.
#include <algorithm>

#include "common/base/text.h"
#include "node/api/redis_commands.h"
#include "node/core/redis/call.h"
#include "node/core/redis/dump.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

constexpr int kExactRenameTries = 3;
constexpr std::string_view kBothThere = "the value was copied, but both keys are there";

// A key as one read finds it.
struct Snapshot : redis::DumpedKey {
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
  Snapshot snapshot{{std::nullopt, std::max<int64_t>(0, replies[0].number())}, replies[1].text(), replies[2].text()};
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
Async<Reply> WriteCopy(RedisClient* client, RedisKeyspace::Key to, redis::DumpedKey source, bool replace) {
  redis::Command restore{"restore", "", std::to_string(source.expires_at), "", "absttl"};
  restore[3] = std::move(source.dump).value_or(Bytes());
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

// Writes what has changed at the source since `copied`. Replies 1, or 0 if clients have changed the same field or
// string at the target. Then nothing is written, unless the source is gone. The snapshots outlive the call.
Async<Reply> WriteChanges(RedisClient* client, RedisKeyspace::Key to, const Snapshot* copied, const Snapshot* now,
                          Source source) {
  for (int tries = 1; tries <= kExactRenameTries; ++tries) {
    Result<Snapshot> target = co_await SnapshotOf(client, to);
    if (!target) co_return RedisErrorOf(target.error());
    redis::ChangesForCopy changes = redis::ChangesSince(*copied, *now, *target);
    target->dump.reset();
    if (changes.commands.empty() || (changes.conflict && source == Source::kStays))
      co_return Reply::Flag(!changes.conflict);
    if (changes.replaces)
      changes.commands.insert(changes.commands.begin(), {std::string(redis::kUnchangedCommand), "", target->version});
    Result<CommandsReply> written = co_await client->keys.Run(to, std::move(changes.commands));
    if (!written) co_return RedisErrorOf(written.error());
    client->OnWrite(written->copies);
    const auto refused = std::ranges::find_if(written->replies, &Reply::is_error);
    if (refused != written->replies.end()) co_return *refused;
    if (written->replies.front() != Reply::Null()) co_return Reply::Flag(!changes.conflict);
  }
  co_return Reply::Flag(false);
}

// Removes from the source what was copied. What was written since stays, as if it had followed the command.
Async<Reply> RemoveCopied(RedisClient* client, RedisKeyspace::Key from, Bytes mark) {
  const Reply rest = co_await client->keys.RunOne(from, {std::string(redis::kRemoveMarkedCommand), "", mark});
  co_return rest.is_error() ? AfterPartialEffect(rest, kBothThere) : rest;
}

// As RemoveCopied. The members that clients have removed from the source since the copy leave the target, too.
// `copied` outlives the call.
Async<Reply> RemoveCopiedMembers(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to,
                                 const Snapshot* copied) {
  const auto last =
      co_await client->keys.Run(from, {{"dump", ""}, {std::string(redis::kRemoveMarkedCommand), "", copied->mark}});
  if (!last && last.error().code == Errc::kTooLarge) co_return co_await RemoveCopied(client, from, copied->mark);
  const Reply rest = last ? last->replies.back() : RedisErrorOf(last.error());
  if (rest.is_error()) co_return AfterPartialEffect(rest, kBothThere);
  std::optional<redis::Command> removals = redis::RemovalsSince(*copied->dump, last->replies.front().text());
  if (!removals) co_return rest;
  const Reply removed = co_await client->keys.RunOne(to, *std::move(removals));
  if (!removed.is_error() || removed.text().starts_with("WRONGTYPE")) co_return rest;
  co_return AfterPartialEffect(removed, "the set was moved, but with members that clients have removed meanwhile");
}

// Deletes the source whatever it has by now, and writes its changes to the target. In between only this node has them.
// `copied` outlives the call.
Async<Reply> MoveBusySource(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to,
                            const Snapshot* copied) {
  constexpr std::string_view kLost = "the value was copied, but the source's last changes may be lost";
  const Result<Snapshot> taken = co_await SnapshotOf(client, std::move(from), Source::kGoes);
  if (!taken) co_return AfterPartialEffect(RedisErrorOf(taken.error()), kLost);
  for (int tries = 1; taken->dump; ++tries) {
    const Reply written = co_await WriteChanges(client, to, copied, &*taken, Source::kGoes);
    if (!written.is_error()) break;
    if (tries == kExactRenameTries) co_return AfterPartialEffect(written, kLost);
  }
  co_return Reply::Ok();
}

// The source is deleted if it is still what was copied. Otherwise the target gets its changes, a few times. The target
// is not replaced again, since clients may have written it.
//
// Later members of a set can stay at the source. A field or string that was changed may contain what was copied, as
// after HINCRBY, so it has to move. So has a set with an expiry, since only the writers of later members know whether
// these are to expire.
Async<Reply> EndSource(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to, Snapshot copied) {
  for (int tries = 1;; ++tries) {
    const Reply removed = co_await RemoveSource(client, from, copied.version);
    if (removed.is_error()) co_return AfterPartialEffect(removed, kBothThere);
    if (removed == Reply::Ok()) co_return removed;
    if (copied.is_set && copied.expires_at == 0) co_return co_await RemoveCopiedMembers(client, from, to, &copied);
    if (tries == kExactRenameTries) co_return co_await MoveBusySource(client, from, to, &copied);
    Result<Snapshot> now = co_await SnapshotOf(client, from);
    if (!now) co_return AfterPartialEffect(RedisErrorOfRead(now.error()), kBothThere);
    if (!now->dump) co_return Reply::Ok();
    const Reply written = co_await WriteChanges(client, to, &copied, &*now, Source::kStays);
    if (written.is_error()) co_return AfterPartialEffect(written, kBothThere);
    if (written.number() == 0) co_return co_await RemoveCopied(client, from, copied.mark);
    copied = *std::move(now);
  }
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
  co_return co_await WriteCopy(client, to, *std::move(source), replace);
}

Async<Reply> Rename(RedisClient* client, redis::Command command) {
  const bool replace = SameWord(command[0], "rename");
  const Reply done = replace ? Reply::Ok() : Reply::Flag(true);
  const RedisKeyspace::Key from{client->database, command[1]}, to{client->database, command[2]};
  BodyReservation room(client->env->limits.answers);
  Result<Snapshot> source = co_await CountedSnapshotOf(client, from, &room);
  if (!source) co_return RedisErrorOfRead(source.error());
  if (!source->dump) co_return Reply::Error("ERR no such key");
  if (from == to) co_return replace ? done : Reply::Flag(false);
  const Reply copied = co_await WriteCopy(client, to, *source, replace);
  if (copied.is_error() || copied.number() == 0) co_return copied;
  const Reply ended = co_await EndSource(client, from, to, *std::move(source));
  co_return ended.is_error() ? ended : done;
}

}  // namespace dynamo::redis_command

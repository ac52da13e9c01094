// Commands that take a value to another key, which other nodes may own.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/core/redis/call.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

// A key as one read finds it.
struct Snapshot {
  std::optional<Bytes> dump;  // nullopt: it has no value.
  int64_t expires_at = 0;
  Bytes version, mark;
};

Async<Result<Snapshot>> SnapshotOf(RedisClient* client, RedisKeyspace::Key key) {
  // The dump comes last, since it may take all the work of a step.
  std::vector<redis::Command> reads{{"pexpiretime", ""},
                                    {std::string(redis::kVersionCommand), ""},
                                    {std::string(redis::kMarkCommand), ""},
                                    {"dump", ""}};
  auto read = co_await client->holds.Run(std::move(key), std::move(reads));
  if (!read) co_return Fail(read.error());
  std::vector<Reply>& replies = read->replies;
  Snapshot snapshot{std::nullopt, std::max<int64_t>(0, replies[0].number()), replies[1].text(), replies[2].text()};
  if (replies[3].kind() == redis::ReplyKind::kBulk) snapshot.dump = std::move(replies[3]).TakeText();
  co_return snapshot;
}

// A dump stays in memory while its write waits, so it counts as a reply in `room`. If there is no room, the dump is
// dropped, and read again once there is.
Async<Result<Snapshot>> CountedSnapshotOf(RedisClient* client, RedisKeyspace::Key key, BodyReservation* room) {
  const auto bytes_of = [](const Result<Snapshot>& read) { return read && read->dump ? read->dump->size() : 0; };
  Result<Snapshot> read = co_await SnapshotOf(client, key);
  const size_t bytes = bytes_of(read);
  if (room->TakeForResponse(bytes) || !read) co_return read;
  read->dump.reset();
  // The replies of its own transaction do not leave while this waits.
  const size_t own = client->replies.bytes(), limit = client->env->limits.response_memory->bytes_max();
  if (own > BodyReservation::kUncountedBytesMax && own + bytes > limit) {
    co_return Fail(Errc::kTooLarge, fmt::format("the value and the earlier replies would exceed the limit of {} bytes, "
                                                "which follows from memory-budget-bytes: ask for less",
                                                limit));
  }
  // Other writers need not wait meanwhile, unless they would come between the writes of a transaction.
  RedisHolds::Keys released;
  if (!client->holds.used()) released = co_await client->holds.Release();
  if (!co_await room->Await(client->env->scope->executor(), bytes)) co_return Fail(Errc::kOverloaded, kTooManyBodies);
  if (!released.empty()) {
    if (const Status taken = co_await client->holds.Take(std::move(released)); !taken) co_return Fail(taken.error());
  }
  read = co_await SnapshotOf(client, key);
  // Others may have added to the value.
  if (bytes_of(read) > 2 * bytes) co_return Fail(Errc::kOverloaded, kTooManyBodies);
  co_return read;
}

// The first reply, or the error reply.
Async<Reply> WriteStep(RedisClient* client, RedisKeyspace::Key key, std::vector<redis::Command> commands) {
  Result<CommandsReply> written = co_await client->holds.Run(std::move(key), std::move(commands));
  if (!written) co_return RedisErrorOf(written.error());
  client->OnWrite(written->copies);
  co_return std::move(written->replies.front());
}

// Takes the dump. Replies 1, or 0 if there is a target that is not to be replaced.
Async<Reply> WriteCopy(RedisClient* client, RedisKeyspace::Key to, Snapshot* source, bool replace) {
  std::vector<redis::Command> restore{{"restore", "", std::to_string(source->expires_at), "", "absttl"}};
  restore[0][3] = std::move(source->dump).value_or(Bytes());
  if (replace) restore[0].emplace_back("replace");
  Reply done = co_await WriteStep(client, std::move(to), std::move(restore));
  if (done.is_error() && !done.text().starts_with("BUSYKEY")) co_return done;
  co_return Reply::Flag(!done.is_error());
}

// Of two different keys; the client holds the source. Replies as WriteCopy.
Async<Reply> MoveKey(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to, bool replace) {
  BodyReservation room(client->env->limits.response_memory);
  Result<Snapshot> source = co_await CountedSnapshotOf(client, from, &room);
  if (!source) co_return RedisErrorOfRead(source.error());
  if (!source->dump) co_return redis::NoSuchKey();
  const Reply copied = co_await WriteCopy(client, to, &*source, replace);
  if (copied != Reply::Flag(true)) co_return copied;
  Reply done =
      co_await WriteStep(client, from, {{std::string(redis::kUnchangedCommand), "", source->version}, {"del", ""}});
  // If the source has changed in spite of the hold, what was written since stays, as if it had followed the command.
  if (done == Reply::Null())
    done = co_await WriteStep(client, from, {{std::string(redis::kRemoveMarkedCommand), "", source->mark}});
  co_return done.is_error() ? AfterPartialEffect(done, "the value was copied, but both keys are there") : copied;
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
  if (from == to) co_return redis::SameKeys();
  BodyReservation room(client->env->limits.response_memory);
  Result<Snapshot> source = co_await CountedSnapshotOf(client, from, &room);
  if (!source) co_return RedisErrorOfRead(source.error());
  if (!source->dump) co_return Reply::Flag(false);
  co_return co_await WriteCopy(client, to, &*source, replace);
}

Async<Reply> Rename(RedisClient* client, redis::Command command) {
  const bool replace = SameWord(command[0], "rename");
  const RedisKeyspace::Key from{client->database, command[1]}, to{client->database, command[2]};
  Reply moved;
  if (from == to) {
    const Reply exists = co_await client->keys.RunOne(from, {"exists", ""});
    moved = exists.is_error() ? exists : exists.number() == 0 ? redis::NoSuchKey() : Reply::Flag(false);
  } else {
    moved = co_await MoveKey(client, from, to, replace);
  }
  co_return replace && !moved.is_error() ? Reply::Ok() : moved;
}

}  // namespace dynamo::redis_command

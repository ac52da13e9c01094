// Commands that take a value to another key, which other nodes may own.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "node/api/redis_commands.h"
#include "node/core/redis/call.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

Reply NoSuchKey() { return Reply::Error("ERR no such key"); }

// A key as one read finds it.
struct Snapshot {
  std::optional<Bytes> dump;  // nullopt: it has no value.
  int64_t expires_at = 0;
  Bytes version, mark;
};

enum class Source : uint8_t { kStays, kGoes };

Async<Result<Snapshot>> SnapshotOf(RedisClient* client, RedisKeyspace::Key key, Source source = Source::kStays) {
  // The dump comes last, since it may take all the work of a step.
  std::vector<redis::Command> reads{{"pexpiretime", ""},
                                    {std::string(redis::kVersionCommand), ""},
                                    {std::string(redis::kMarkCommand), ""},
                                    {"dump", ""}};
  if (source == Source::kGoes) reads.push_back({"del", ""});
  auto read = co_await client->keys.Run(std::move(key), std::move(reads));
  if (!read) co_return Fail(read.error());
  std::vector<Reply>& replies = read->replies;
  Snapshot snapshot{std::nullopt, std::max<int64_t>(0, replies[0].number()), replies[1].text(), replies[2].text()};
  if (replies[3].kind() == redis::ReplyKind::kBulk) snapshot.dump = std::move(replies[3]).TakeText();
  co_return snapshot;
}

// A dump stays in memory while its write waits, so it counts as a reply in `room`. If there is no room, the dump is
// dropped, and read again once there is. `awaited`: what `room` has got for that; others may have added to the value.
bool HasRoom(size_t bytes, size_t awaited, BodyReservation* room) {
  return awaited == 0 ? room->TakeForResponse(bytes) : bytes <= 2 * awaited;
}

Async<Result<Snapshot>> CountedSnapshotOf(RedisClient* client, RedisKeyspace::Key key, BodyReservation* room) {
  for (size_t awaited = 0;;) {
    Result<Snapshot> read = co_await SnapshotOf(client, key);
    const size_t bytes = read && read->dump ? read->dump->size() : 0;
    if (HasRoom(bytes, awaited, room)) co_return read;
    if (read) read->dump.reset();
    if (std::exchange(awaited, bytes) != 0 || !co_await room->Await(client->env->scope->executor(), bytes))
      co_return Fail(Errc::kOverloaded, kTooManyBodies);
  }
}

// Takes the dump. Replies 1, or 0 if there is a target that is not to be replaced. `last`: ends the step.
Async<Reply> WriteCopy(RedisClient* client, RedisKeyspace::Key to, Snapshot* source, bool replace,
                       std::optional<redis::Command> last = std::nullopt) {
  redis::Command restore{"restore", "", std::to_string(source->expires_at), "", "absttl"};
  restore[3] = std::move(source->dump).value_or(Bytes());
  if (replace) restore.emplace_back("replace");
  std::vector<redis::Command> commands;
  commands.push_back(std::move(restore));
  if (last) commands.push_back(*std::move(last));
  Result<CommandsReply> written = co_await client->keys.Run(std::move(to), std::move(commands));
  if (!written) co_return RedisErrorOf(written.error());
  client->OnWrite(written->copies);
  Reply done = std::move(written->replies.front());
  if (done.is_error() && !done.text().starts_with("BUSYKEY")) co_return done;
  co_return Reply::Flag(!done.is_error());
}

// One RENAME or RENAMENX of two different keys. Other writes of the source wait from before it is read until it is
// deleted (service/coordinator/key_holds.h). Keys are held in the order of their names, so that two of these commands
// do not wait for each other. The write of the target is one step, so the target needs a hold only if it comes first.
class Renaming {
 public:
  Renaming(RedisClient* client, RedisKeyspace::Key from, RedisKeyspace::Key to, bool replace)
      : client_(client),
        from_(std::move(from)),
        to_(std::move(to)),
        replace_(replace),
        token_(std::to_string(client->env->random->rng().Next())),
        room_(client->env->limits.answers) {}

  // Replies 1, or 0 if there is a target that is not to be replaced.
  Async<Reply> Run() {
    Reply reply = co_await Move();
    if (needed_bytes_ != 0) {
      // No key is held while the command waits for room.
      co_await ReleaseKeys();
      if (co_await room_.Await(client_->env->scope->executor(), needed_bytes_)) reply = co_await Move();
    }
    if (client_->kept_hold && std::exchange(holds_source_, false)) client_->kept_hold->release = Release();
    co_await ReleaseKeys();
    co_return reply;
  }

 private:
  redis::Command Holding() const { return {std::string(redis::kHoldCommand), "", token_}; }
  redis::Command Release() const { return {std::string(redis::kReleaseCommand), "", token_}; }

  // A hold ends by itself, too.
  Async<> ReleaseKeys() {
    if (std::exchange(holds_source_, false)) co_await client_->keys.RunOne(from_, Release());
    if (std::exchange(holds_target_, false)) co_await client_->keys.RunOne(to_, Release());
  }

  // The first reply of a step that ends with Holding() or Release(). After a step that fails the key may be held,
  // unless the hold has ended with the timeout.
  Async<Reply> RunStep(RedisKeyspace::Key key, std::vector<redis::Command> step, bool* holds) {
    const bool releases = step.back() == Release();
    const auto done = co_await client_->keys.Run(std::move(key), std::move(step));
    *holds = done ? !releases : done.error().code != Errc::kTimeout;
    co_return done ? done->replies.front() : RedisErrorOf(done.error());
  }

  // Replies whether the key exists.
  Async<Reply> Hold(RedisKeyspace::Key key, bool* holds) {
    return RunStep(std::move(key), {{"exists", ""}, Holding()}, holds);
  }

  Async<Reply> Move() {
    if (to_.name < from_.name) {
      if (const Reply held = co_await Hold(to_, &holds_target_); held.is_error()) co_return held;
    }
    const Reply exists = co_await Hold(from_, &holds_source_);
    if (exists.is_error()) co_return exists;
    if (exists.number() == 0) co_return NoSuchKey();
    Result<Snapshot> source = co_await SnapshotOf(client_, from_);
    if (!source) co_return RedisErrorOfRead(source.error());
    if (!source->dump) co_return NoSuchKey();
    if (const size_t bytes = source->dump->size(); !HasRoom(bytes, needed_bytes_, &room_)) {
      needed_bytes_ = bytes;
      co_return RedisErrorOf({Errc::kOverloaded, kTooManyBodies});
    }
    const Reply copied =
        co_await WriteCopy(client_, to_, &*source, replace_, holds_target_ ? std::optional(Release()) : std::nullopt);
    if (copied.is_error()) co_return copied;
    holds_target_ = false;
    if (copied.number() == 0) co_return copied;
    const Reply removed = co_await RemoveSource(std::move(source->version), std::move(source->mark));
    co_return removed.is_error() ? removed : copied;
  }

  // If the source has changed in spite of the hold, what was written since stays, as if it had followed the command.
  Async<Reply> RemoveSource(Bytes version, Bytes mark) {
    const redis::Command last = client_->kept_hold ? Holding() : Release();
    Reply done = co_await RunStep(from_, {{std::string(redis::kUnchangedCommand), "", version}, {"del", ""}, last},
                                  &holds_source_);
    if (done == Reply::Null())
      done = co_await RunStep(from_, {{std::string(redis::kRemoveMarkedCommand), "", mark}, Release()}, &holds_source_);
    if (done.text().starts_with("ERR unknown command")) co_return co_await MoveFromFirstRelease();
    co_return done.is_error() ? AfterPartialEffect(done, "the value was copied, but both keys are there") : done;
  }

  // The first release with Redis commands has neither holds nor marks. The source is deleted whatever it has by now,
  // and that is written to the target.
  Async<Reply> MoveFromFirstRelease() {
    Result<Snapshot> taken = co_await SnapshotOf(client_, from_, Source::kGoes);
    Reply done = taken ? Reply::Ok() : RedisErrorOf(taken.error());
    if (taken && taken->dump) done = co_await WriteCopy(client_, to_, &*taken, /*replace=*/true);
    if (!done.is_error()) co_return done;
    co_return AfterPartialEffect(done, "the value was copied, but the source's last changes may be lost");
  }

  RedisClient* client_;
  RedisKeyspace::Key from_, to_;
  bool replace_;
  Bytes token_;
  BodyReservation room_;
  size_t needed_bytes_ = 0;  // Of a dump that had no room.
  bool holds_source_ = false, holds_target_ = false;
};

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

Async<Reply> Rename(RedisClient* client, redis::Command command) {
  const bool replace = SameWord(command[0], "rename");
  const RedisKeyspace::Key from{client->database, command[1]}, to{client->database, command[2]};
  Reply moved;
  if (from == to) {
    const Reply exists = co_await client->keys.RunOne(from, {"exists", ""});
    moved = exists.is_error() ? exists : exists.number() == 0 ? NoSuchKey() : Reply::Flag(false);
  } else {
    Renaming renaming(client, from, to, replace);
    moved = co_await renaming.Run();
  }
  co_return replace && !moved.is_error() ? Reply::Ok() : moved;
}

}  // namespace dynamo::redis_command

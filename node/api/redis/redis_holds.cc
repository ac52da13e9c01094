#include "node/api/redis/redis_holds.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "node/env/async/task_group.h"

namespace dynamo {

Async<Status> RedisHolds::Take(Keys keys) {
  constexpr std::chrono::seconds kWaitMax{10};
  const TimePoint deadline = env_->clock->Now() + kWaitMax;
  token_ = std::to_string(env_->random->rng().Next());
  used_ = false;
  for (const RedisKeyspace::Key& key : keys) {
    Result<CommandsReply> taken =
        Fail(Errc::kOverloaded, "the keys of RENAME or COPY were not all held within the limit of 10 s");
    if (env_->clock->Now() < deadline) {
      // A step that fails may have begun the hold.
      held_.insert(key);
      taken = co_await RunHolding(key, {}, /*protocol=*/2, /*denied=*/0, /*reply_bytes_max=*/0);
    }
    if (taken) continue;
    co_await Release();
    co_return Fail(taken.error());
  }
  co_return Status{};
}

Async<RedisHolds::Keys> RedisHolds::Release() {
  Keys keys = std::exchange(held_, {});
  std::vector<Async<redis::Reply>> releases;
  for (const RedisKeyspace::Key& key : keys)
    releases.push_back(keyspace_.RunOne(key, {std::string(redis::kReleaseCommand), "", token_}));
  // A hold ends by itself, too.
  if (!releases.empty()) co_await AwaitAll(env_->scope, std::move(releases));
  co_return keys;
}

Async<Result<CommandsReply>> RedisHolds::Run(RedisKeyspace::Key key, std::vector<redis::Command> commands, int protocol,
                                             redis::Rights denied, size_t reply_bytes_max) {
  const bool held = held_.contains(key), writes = held && !std::ranges::all_of(commands, redis::IsRead);
  used_ |= writes || (held && commands.front().front() == redis::kUnchangedCommand);
  if (!writes) return keyspace_.Run(std::move(key), std::move(commands), protocol, denied, reply_bytes_max);
  return RunHolding(std::move(key), std::move(commands), protocol, denied, reply_bytes_max);
}

Async<Result<CommandsReply>> RedisHolds::RunHolding(RedisKeyspace::Key key, std::vector<redis::Command> commands,
                                                    int protocol, redis::Rights denied, size_t reply_bytes_max) {
  commands.push_back({std::string(redis::kHoldCommand), "", token_});
  Result<CommandsReply> done = co_await keyspace_.Run(key, std::move(commands), protocol, denied, reply_bytes_max);
  if (done && !done->replies.empty()) done->replies.pop_back();
  // A hold is shorter than the timeout, and its release would wait as long.
  if (!done && done.error().code == Errc::kTimeout) held_.erase(key);
  co_return done;
}

}  // namespace dynamo

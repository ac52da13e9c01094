#include "node/api/redis_key_counts.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "node/api/redis_keyspace.h"
#include "node/env/task_group.h"

namespace dynamo {

Async<Result<RedisKeyCounts::Counts>> RedisKeyCounts::Get(const ApiEnv* env) {
  if (env->clock->Now() < good_until_) co_return counts_;
  if (waiting_) {
    Event done(*env->scope);
    waiting_->push_back(&done);
    co_await done.Wait();
  } else {
    waiting_.emplace();
    counted_ = co_await Count(env);
    const std::vector<Event*> others = *std::exchange(waiting_, std::nullopt);
    for (Event* done : others) done->Set();
  }
  if (!counted_) co_return Fail(counted_.error());
  co_return counts_;
}

Async<Status> RedisKeyCounts::Count(const ApiEnv* env) {
  constexpr int kRestPerCounting = 20;
  constexpr Duration kRestMax = std::chrono::seconds(10);
  const TimePoint began = env->clock->Now();
  const RedisKeyspace keys(env);
  std::vector<Async<Result<RedisKeyspace::Names>>> calls;
  calls.reserve(redis::kDatabases);
  for (int database = 0; database < redis::kDatabases; ++database) calls.push_back(keys.NamesFrom(database, 0));
  const auto pages = co_await AwaitAll(env->scope, std::move(calls));
  for (const auto& page : pages) {
    if (!page) co_return Fail(page.error());
  }
  no_majority_ = false;
  for (size_t database = 0; database < pages.size(); ++database) {
    const auto& [names, next, no_majority] = *pages[database];
    no_majority_ |= no_majority;
    const double part = next == 0 ? 1 : std::ldexp(static_cast<double>(next), -8 * int{kPositionInKeyBytes});
    counts_[database] = static_cast<uint64_t>(static_cast<double>(names.size()) / part);
  }
  const TimePoint now = env->clock->Now();
  good_until_ = now + std::min<Duration>(kRestMax, kRestPerCounting * (now - began));
  co_return Status{};
}

}  // namespace dynamo

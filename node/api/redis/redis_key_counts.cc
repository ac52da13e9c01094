#include "node/api/redis/redis_key_counts.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "node/api/redis/redis_keyspace.h"
#include "node/core/redis/key_name.h"
#include "node/env/async/task_group.h"

namespace dynamo {
namespace {

// Of the keys before a place in the ring.
struct KeySample {
  uint64_t keys = 0;
  uint64_t next = 0;  // As in RedisKeyspace::Names.
  bool no_majority = false;
};

// Pages have few names if values are large, or if keys have expired and are not removed yet.
Async<Result<KeySample>> SampleOf(const ApiEnv* env, int database) {
  constexpr uint64_t kEnoughKeys = 300;
  const TimePoint deadline = env->clock->Now() + std::chrono::milliseconds(250);
  const RedisKeyspace keys(env);
  KeySample sample;
  do {
    const auto page = co_await keys.NamesFrom(database, sample.next);
    if (!page) co_return Fail(page.error());
    sample = {sample.keys + page->names.size(), page->next, sample.no_majority || page->no_majority};
  } while (sample.next != 0 && sample.keys < kEnoughKeys && env->clock->Now() < deadline);
  co_return sample;
}

}  // namespace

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
  std::vector<Async<Result<KeySample>>> calls;
  std::vector<int> databases = RedisKeyspace(env).Databases();
  // INFO creates no bucket type, since monitors send it.
  if (!env->redis->HasType(redis::kBucketType) && !env->handler->RingMembers().empty())
    std::erase_if(databases, [](int database) { return database < redis::kFirstConsistentDatabase; });
  calls.reserve(databases.size());
  for (const int database : databases) calls.push_back(SampleOf(env, database));
  const auto samples = co_await AwaitAll(env->scope, std::move(calls));
  for (const auto& sample : samples) {
    if (!sample) co_return Fail(sample.error());
  }
  no_majority_ = false;
  for (size_t i = 0; i < samples.size(); ++i) {
    const auto& [keys, next, no_majority] = *samples[i];
    no_majority_ |= no_majority;
    const double part = next == 0 ? 1 : std::ldexp(static_cast<double>(next), -8 * int{kPositionInKeyBytes});
    // A database that was not read to its end does not count as empty.
    counts_[databases[i]] =
        std::max<uint64_t>(static_cast<uint64_t>(static_cast<double>(keys) / part), next == 0 ? 0 : 1);
  }
  const TimePoint now = env->clock->Now();
  good_until_ = now + std::min<Duration>(kRestMax, kRestPerCounting * (now - began));
  co_return Status{};
}

}  // namespace dynamo

// The rooms in which the work of one shard waits for the memory of its values.
#pragma once

#include <algorithm>

#include "common/base/memory_share.h"
#include "node/env/shard_env.h"
#include "node/service/base/memory_quota.h"
#include "node/service/base/service_config.h"

namespace dynamo {

// The rooms are in the order of their ranks. The holder of a share waits only for later rooms, here or at another node,
// so that no two holders wait for each other.
class ShardMemory {
 public:
  using Rank = Headroom::Rank;

  ShardMemory(const ShardEnv& env, const ServiceConfig& config)
      : room_bytes(std::clamp(config.object_cache_bytes, MemoryQuota::kBytesMin, MemoryQuota::kBytesMax)),
        background(env.scope, env.clock, MemoryQuota::kBytesMin / 2, config.headroom, Rank::kRequests),
        answers(env.scope, env.clock, room_bytes, config.headroom, Rank::kRequests),
        fields(env.scope, env.clock, room_bytes, config.headroom, Rank::kRequests),
        long_steps(env.scope, env.clock, room_bytes / 4),
        values(env.scope, env.clock, room_bytes, config.headroom, Rank::kValues),
        steps(env.scope, env.clock, room_bytes, config.headroom, Rank::kValues),
        fetches(env.scope, env.clock, room_bytes),
        disk(env.scope, env.clock, room_bytes),
        env_(&env),
        headroom_(config.headroom) {}

  // For memory that is in no room. kOverloaded: the node did not have it by the deadline. kTooLarge: it never has.
  Async<Result<Headroom::Reservation>> AwaitHeadroom(Rank rank, size_t bytes, TimePoint deadline) const {
    if (Status fits = headroom_.CheckEverFits(bytes); !fits) co_return Fail(std::move(fits.error()));
    co_return co_await dynamo::AwaitHeadroom(env_->scope, env_->clock, headroom_, rank, bytes, deadline);
  }

  const size_t room_bytes;
  MemoryQuota background;  // Writes on their way to global indexes and streams.
  MemoryQuota answers;     // Calls to a leader or another owner, what these answer, and the pages of listings.
  MemoryQuota fields;      // Some fields of a large hash or set, until their commands have run.
  MemoryQuota long_steps;  // The part of `values` for steps that can wait for the end of a rest (LongSteps).
  MemoryQuota values;      // Objects, sets and Redis keys that this shard reads or writes.
  MemoryQuota steps;       // The same of consistent types, so that a partition without a majority delays no other type.
  // These two have no reservations: the transport, the storage and Replica::Merge ask for them.
  MemoryQuota fetches;  // Large keys with which this shard catches up.
  MemoryQuota disk;     // Fields, votes and listed objects, only while the disk works.

  // The objects that finished reads keep for late replicas, and those that wait for a repair.
  MemoryShare kept_for_answers{MemoryQuota::kBytesMin}, kept_for_repairs{MemoryQuota::kBytesMin};

 private:
  const ShardEnv* env_;
  Headroom headroom_;
};

}  // namespace dynamo

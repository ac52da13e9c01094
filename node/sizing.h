// Defaults that depend on the host: number of shards, memory for caches and buffers.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/config.h"

namespace dynamo {

uint32_t ShardCount(const NodeConfig& config);

// Memory that all caches and buffers are sized for.
uint64_t MemoryBudget(const NodeConfig& config);
// Limit for all large request bodies together, and the same again for responses.
size_t MemoryForBodies(const NodeConfig& config);
// Limit for the Redis commands of one key that run together, and for the keys of all commands that have many.
size_t MemoryForRedisSteps(const NodeConfig& config);
// Entries of the object cache of each shard, and the memory for whole objects in it.
size_t VclockCacheEntries(const NodeConfig& config, size_t shards);
size_t ObjectCacheBytes(const NodeConfig& config, size_t shards);

}  // namespace dynamo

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
// For TLS handshakes, long headers and requests of up to 64 KiB: Connection::AwaitMemory.
size_t MemoryForTransfers(const NodeConfig& config);
size_t MemoryForAdminTransfers(const NodeConfig& config);
size_t HeaderFieldsMax(const NodeConfig& config);
// The connections of all client APIs together, and those of the admin port.
size_t ClientConnectionsMax(const NodeConfig& config, bool tls);
size_t AdminConnectionsMax(const NodeConfig& config, bool tls);
// The unfinished handshakes of each shard at the peer port, and as many at the site port.
size_t HandshakesMax(const NodeConfig& config, size_t shards);
// For the long messages that are arriving at the peer port, and the same again at the site port.
size_t MemoryForArrivingFrames(const NodeConfig& config);
// For the calls that one shard has queued for one node, and the same again for its answers.
size_t MemoryForAQueue(const NodeConfig& config);
// Entries of the object cache of each shard, and the memory for whole objects in it.
size_t VclockCacheEntries(const NodeConfig& config, size_t shards);
size_t ObjectCacheBytes(const NodeConfig& config, size_t shards);

}  // namespace dynamo

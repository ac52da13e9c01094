// How much memory the Redis commands of one key need, as far as this node's own copy tells before they run.
#pragma once

#include <optional>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/some_fields.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// For MemoryQuota. nullopt: this node is an owner, and only BytesOfStep can tell.
std::optional<size_t> KnownBytesOfStep(LocalShard* shard, const PlacedKey& key,
                                       const std::vector<redis::Command>& commands);
// The same at an owner, from its disk. kTooLarge: the commands read all fields of a key that is too large for that.
// `commands` outlives the call.
Async<Result<size_t>> BytesOfStep(LocalShard* shard, KeyPtr key, const std::vector<redis::Command>* commands);

// For a read of these fields, whose sizes are not known beforehand.
size_t RoomForFields(const redis::FieldsNeeded& needed);

// Of fields that were read.
size_t BytesOf(const redis::SomeFields& some);

// Whether this node's copy is a large hash or set that has expired, so that no command needs its fields.
Async<bool> HasExpiredFields(LocalShard* shard, KeyPtr key, WallMicros now);

}  // namespace dynamo

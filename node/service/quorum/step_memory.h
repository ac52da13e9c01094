// How much memory the Redis commands of one key need, as far as this node's own copy tells before they run.
#pragma once

#include <optional>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/service/replica/data_path.h"

namespace dynamo {

// Fields take more memory than their names and values.
inline constexpr size_t kDecodedFieldsFactor = 4;

// For ValueRoom. nullopt: this node is an owner, and only BytesOfStep can tell.
std::optional<size_t> KnownBytesOfStep(const DataPath& parts, const PlacedKey& key,
                                       const std::vector<redis::Command>& commands);
// The same at an owner, from its disk. kTooLarge: the commands read all fields of a key that is too large for that.
// `commands` outlives the call.
Async<Result<size_t>> BytesOfStep(DataPath parts, KeyPtr key, const std::vector<redis::Command>* commands);

// For a read of these fields, whose sizes are not known beforehand.
size_t RoomForFields(const redis::FieldsNeeded& needed);

// Whether this node's copy is a large hash or set that has expired, so that no command needs its fields.
Async<bool> HasExpiredFields(DataPath parts, KeyPtr key, WallMicros now);

}  // namespace dynamo

// Reads a value whose parts are objects of their own (core/consistent/stored_redis_key.h).
#pragma once

#include <string_view>

#include "node/core/version/object_key.h"
#include "node/env/storage.h"

namespace dynamo {

// `stored`: what `objects` has under the key.
bool IsDivided(const ObjectKey& key, std::string_view stored);

// The whole value as one object. `snapshot` shows the key's partition between two steps, and outlives the call.
// kCorrupt: a part is damaged.
Async<Result<Bytes>> ReadDivided(StorageScanner* snapshot, ObjectKey key, Bytes stored, uint32_t partitions,
                                 uint64_t ring_seed);

}  // namespace dynamo

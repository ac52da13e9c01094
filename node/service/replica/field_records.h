// How hashes and sets of the Redis API are stored: as objects, but a large one in parts (core/redis/large_key.h), with
// its head in `objects`, and in `elements` the same keys as the elements of a large set (crdt_records.h).
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "node/core/redis/large_key.h"
#include "node/env/shard_env.h"
#include "node/env/storage.h"
#include "node/env/transport.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

struct StoredParts {
  SharedBytes stored;  // In `objects`: the object, or its head.
  WriteOps records;    // Put the records of a large hash or set, sorted. The key may have others.
};
StoredParts PartsOf(const PlacedKey& key, SharedBytes object);
// Changes only these records of a large hash or set.
StoredParts PartsOf(const PlacedKey& key, const redis::Patch& patch);

// The operations that leave exactly the records of `parts`, whatever records the key has. The caller holds its lock.
Async<Result<WriteOps>> ReplaceRecords(Storage* storage, KeyPtr key, WriteOps records);

// The whole object. kCorrupt: the records are not those of their head.
Result<Bytes> WholeOf(const std::vector<KeyValue>& records, const PlacedKey& key);
// The same once it is changed.
Result<Bytes> WholeOf(const std::vector<KeyValue>& records, const PlacedKey& key, const redis::Patch& patch);
// See RepairRecords.
Result<WriteOps> RepairFields(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored,
                              bool last_copy);

// Those of the fields that exist. `head`: what `objects` has. nullopt: it has changed since, or some records may be
// lost.
Async<Result<std::optional<redis::Fields>>> ReadFields(const ShardEnv* env, KeyPtr key, Bytes head,
                                                       std::vector<Bytes> names);

}  // namespace dynamo

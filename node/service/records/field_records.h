// How hashes and sets of the Redis API are stored: as objects, but a large one as records (records.h, and
// core/redis/hash_and_set_parts.h for their format).
#pragma once

#include <optional>
#include <vector>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/env/shard_env.h"
#include "node/service/records/records.h"

namespace dynamo {

// Changes only these records of a large hash or set.
HeadAndRecords SplitForStorage(const PlacedKey& key, const redis::Patch& patch);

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

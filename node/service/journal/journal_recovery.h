// What a start does for the journals, before any shard uses them. The last start may have had other shards.
#pragma once

#include <cstdint>
#include <map>

#include "node/core/antientropy/journal_format.h"
#include "node/env/shard_env.h"

namespace dynamo {

// In ColumnFamily::kMeta: the last start that kept journals, and their life.
inline constexpr char kJournalEpochKey[] = "journals";

// Moves the tails of the last start into chunks (rule J2). A new life begins instead, in which no journal or cursor of
// the old one counts, if the last start kept no journals, if this one has dropped tables, or if a tail is damaged
// (rules J4 and J6). Returns the life: the number of its first start.
Async<Result<uint64_t>> RecoverJournals(ShardEnv env, uint64_t boot);

// Of all lives. One that is malformed counts as a state of another life.
Async<Result<std::map<PartitionId, JournalState>>> LoadJournalStates(Storage* storage);

}  // namespace dynamo

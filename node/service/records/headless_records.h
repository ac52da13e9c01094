// A dropped table of `objects` takes the heads of large sets and hashes with it, but not their records
// (records.h). Nothing reads these any more, and no deletion of the key finds them.
#pragma once

#include "node/env/async/key_locks.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Whether `objects` has a head of records at the position, or something that cannot be read.
Async<Result<bool>> MayHaveHead(Storage* storage, Hash128 position);

// Deletes the partition's records that have no head in `objects`, at two seeks for each large set or hash. Where
// either is damaged, the records stay: a repair replaces them, or the next start drops the table. `locks`: those of the
// shard's writers. Can be repeated after an error.
Async<Status> DeleteHeadlessRecords(ShardContext* shard, KeyLocks* locks, PartitionId partition);

}  // namespace dynamo

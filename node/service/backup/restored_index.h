// Restores the objects that one index of a backup lists, or one file of changes: reads their blocks, and sends them to
// owners of the keys in this cluster, whose ring may differ from that of the backup.
#pragma once

#include <functional>

#include "node/protocol/backup.pb.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Writes objects as an owner of their keys; see RestoreServer.
using RestoreAsOwner = std::function<Async<Result<peer::RestoreCounts>>(peer::RestoreObjects)>;

// On shard 0. Works for some seconds; then `next_block` says where to go on. Damaged blocks are counted as failed.
// kNotFound, kCorrupt: the index cannot be read. After any other error the same can be tried again, here or at another
// member. `as_owner`: for keys of this node.
Async<Result<peer::RestoreCounts>> RestoreIndex(LocalShard* shard, peer::RestorePart part, RestoreAsOwner as_owner);

// The objects of one small bucket. kCorrupt: a block of the index is damaged.
Async<Result<std::vector<peer::BackupRecord>>> ReadBucketOfIndex(LocalShard* shard, std::string url, std::string index,
                                                                 Bytes bucket);

void AddCounts(const peer::RestoreCounts& some, peer::RestoreCounts* all);

}  // namespace dynamo

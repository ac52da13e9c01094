// Asks whether another owner's copy of a range counts. See node/service/replica/lost_objects.h.
#pragma once

#include "node/service/antientropy/comparisons.h"

namespace dynamo {

// Fails unless the owner has lost no objects of the range.
Async<Status> CheckIsIntact(LocalShard* shard, ReplicaRange range, NodeId owner);

}  // namespace dynamo

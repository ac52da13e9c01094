// The slot map for the clients of Redis Cluster, as this node sees the cluster.
#pragma once

#include "common/base/result.h"
#include "node/core/redis/slot_map.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Names this node, which must have MembershipConfig::redis_address, and the members that are up and have announced
// theirs. kUnavailable: this node is no member, does not serve, or reaches fewer than half of the members.
Result<redis::SlotMap> CurrentSlotMap(ShardContext& shard);

}  // namespace dynamo

// Updates replicas that a read found outdated. Dynamo section 5.
#pragma once

#include <vector>

#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Sends the joined object to each outdated replica, as a hint to fallbacks. The read does not wait for it; a failed
// repair is left to the next read, hint or anti-entropy.
void RepairReplicas(LocalShard* shard, const KeyPtr& key, const ObjectAtGeneration& joined,
                    std::vector<ReplicaTarget> behind);

}  // namespace dynamo

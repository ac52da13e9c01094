// Reads and writes what membership stores on the node's volume, in the column family kMeta.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/topology/topology.h"
#include "node/env/async/async.h"
#include "node/env/shard_env.h"

namespace dynamo {

using TopologyPtr = std::shared_ptr<const Topology>;

inline constexpr const char* kPeersKey = "peers";

// The volume has no topology, no objects and no hints.
Async<Result<bool>> IsEmptyVolume(ShardEnv env);

// nullptr: none is stored. kCorrupt, kStorage: it cannot be read.
Async<Result<TopologyPtr>> LoadTopology(ShardEnv env);
Async<Status> StoreTopology(ShardEnv env, TopologyPtr topology);

// The addresses only help to start when no seed answers. So they are not synced, and an unreadable list is
// treated as empty.
Async<std::vector<std::string>> LoadPeerAddresses(ShardEnv env);
Async<Status> StorePeerAddresses(ShardEnv env, std::vector<std::string> addresses);

}  // namespace dynamo

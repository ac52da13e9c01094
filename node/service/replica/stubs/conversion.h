// Makes a store keep one copy of the objects that release 0.3.0 has stored twice (docs/dev/storage.md).
#pragma once

#include <vector>

#include "node/service/base/placed_key.h"

namespace dynamo {

class LocalShard;

// Waits until the upgrade is final, begins the stubs, and converts the shard's partitions. Ends with the shard's scope.
Async<> ConvertToStubs(LocalShard* shard);

// Writes the stubs and copies of these objects anew. The keys ascend, and the store has stubs. kUnavailable: a key was
// locked, and is left out.
Async<Status> RewriteAsStubs(LocalShard* shard, std::vector<KeyPtr> keys);

}  // namespace dynamo

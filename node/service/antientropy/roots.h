// Hashes a whole partition, so that an administrator can compare its owners (`GET /roots`).
#pragma once

#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/service/antientropy/slice.h"

namespace dynamo {

// One root for each N that makes this node an owner, from one scan. A damaged object or block gives a root that no
// other owner has. kTimeout: the scan has not ended by the deadline; others: of the storage.
Async<Result<std::vector<TreeRoot>>> ReadRoots(SliceReader reader, PartitionId partition, TimePoint deadline);

}  // namespace dynamo

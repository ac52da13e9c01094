// Finds the endpoint of each partition's first owner, for clients that know the ring. Dynamo section 6.4.
#pragma once

#include <cstdint>
#include <vector>

#include "common/admin/client.h"
#include "common/base/result.h"

namespace dynamo::bench {

// For each partition, the index of its first owner among the endpoints.
using Ring = std::vector<uint16_t>;

// `nodes` has the admin API of each endpoint, and is not empty. Errors are those of admin::Client, and
// kInvalidArgument: an owner is not among the nodes (the message names it).
Result<Ring> ReadRing(std::vector<admin::Client> nodes);

// The requests that the nodes have passed on to other nodes since they started. Errors are those of admin::Client.
Result<double> CountForwards(std::vector<admin::Client> nodes);

}  // namespace dynamo::bench

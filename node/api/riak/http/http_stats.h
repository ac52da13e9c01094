// The statistics of this node in the JSON format of Riak's HTTP API.
#pragma once

#include <string>

#include "node/api/api_env.h"

namespace dynamo {

// Riak's statistics that have the same meaning here, then all counters and gauges of this node.
std::string StatsToJson(const ApiEnv& env);

}  // namespace dynamo

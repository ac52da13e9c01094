// Runs one seed with several sites (faulty_sites.h), which come and go.
#pragma once

#include "tests/sim/cluster/run.h"

namespace dynamo::sim {

// Of the reduction only `sites` and `tables` count. The sites share bucket types, or a global table.
RunResult RunSites(uint64_t seed, const RunOptions& options);
RunResult RunReplicas(uint64_t seed, const RunOptions& options);

}  // namespace dynamo::sim

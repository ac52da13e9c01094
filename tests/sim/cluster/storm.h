// A storm: half a minute of one partition of a consistent bucket type, whose owners suffer several faults a second.
// Paxos fails only if a few faults meet within milliseconds, which they seldom do in the runs of run.h.
#pragma once

#include "tests/sim/cluster/run.h"

namespace dynamo::sim {

// Of the reduction only `storm` and `tables` count.
RunResult RunStorm(uint64_t seed, const RunOptions& options);

}  // namespace dynamo::sim

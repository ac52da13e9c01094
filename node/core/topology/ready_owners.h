// How many owners each partition would have left if further nodes stopped. An operator checks this before it restarts
// nodes or deletes a volume.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "node/core/topology/topology.h"

namespace dynamo {

// Counts owners only: neither fallbacks nor future owners.
struct PartitionSafety {
  PartitionId partition = 0;
  uint32_t n_val = 0;          // The current N of the bucket types concerned.
  uint32_t owners = 0;         // min(N, members).
  uint32_t ready = 0;          // Ready owners now.
  uint32_t ready_without = 0;  // Ready owners without the nodes.

  friend bool operator==(const PartitionSafety&, const PartitionSafety&) = default;
};

// Returns an entry for each N in use and each partition, the weakest first, without those that keep all owners.
// `ready`: nodes that serve requests. `without` may be empty.
std::vector<PartitionSafety> SafetyOf(const Topology& topology, const std::set<NodeId>& ready,
                                      const std::set<NodeId>& without);

}  // namespace dynamo

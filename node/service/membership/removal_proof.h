// Proves to a node that it was removed from its cluster. The node may have been down while all members that it knows
// were replaced, so the proof is signed with the secret for causal contexts, which both sides have.
#pragma once

#include <string_view>

#include "common/base/bytes.h"
#include "node/core/topology/topology.h"

namespace dynamo {

// Signs that the node is not a member of `topology`.
Bytes ProveRemoval(const Topology& topology, NodeId removed);
// `known` is the topology that the removed node has. Also false if all keys were replaced since.
bool IsRemovalProved(const Topology& known, NodeId removed, const TopologyVersion& by, std::string_view proof);

}  // namespace dynamo

// The values of N in use. Objects of types with another N have other owners.
#pragma once

#include <cstdint>
#include <set>

#include "node/core/topology/topology.h"

namespace dynamo {

// The N by which the objects of a type are placed. With a partition it identifies a Merkle tree, a transfer and a
// proof. While N changes, it encodes both values in one number, to distinguish the type from those whose N stays: 30005
// is a change from 3 to 5. All functions that return preference lists for an N expect this value.
uint32_t PlacedBy(const BucketType& type);
// The N before and after the change in progress. Both are equal for a plain N.
uint32_t NBefore(uint32_t placed_by);
uint32_t NAfter(uint32_t placed_by);
// The current N of a partition.
uint32_t NAt(const Topology& topology, uint32_t partition, uint32_t placed_by);

// The values of PlacedBy for all bucket types.
std::set<uint32_t> NsInUse(const Topology& topology);

}  // namespace dynamo

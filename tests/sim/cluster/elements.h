// What the disks have besides objects: the elements of sets (node/service/records/crdt_records.h), and names
// (node/service/replica/key_index_and_stubs.h).
#pragma once

#include <string>
#include <vector>

#include "tests/sim/cluster/cluster.h"

namespace dynamo::sim {

// The number of disks that have the element on stable storage, in the set or in a hint.
int DisksWith(SimCluster& cluster, const ObjectKey& key, const Bytes& element);

// After all faults: elements that are not those of their set, or belong to none; one line each.
std::vector<std::string> CheckElements(SimCluster& cluster);
// Names that are not those of the objects with a value.
std::vector<std::string> CheckNames(SimCluster& cluster);

}  // namespace dynamo::sim

// Clusters that reap every few seconds, and what is left of deleted keys.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {

// Five nodes, N=3.
SimClusterConfig ReapingOften(std::string_view planted = kNoBug);

// Half of the keys use last-writer-wins.
std::vector<ObjectKey> SomeKeys(int count);
std::vector<ObjectKey> PutAndDelete(TestCluster& cluster, int count);

// No disk has an object or a hint for any of the keys.
bool AllGone(TestCluster& cluster, const std::vector<ObjectKey>& keys);
bool AwaitGone(TestCluster& cluster, const std::vector<ObjectKey>& keys);
// The keys with a value on a disk, or for a client of any running node.
std::vector<std::string> CameBack(TestCluster& cluster, const std::vector<ObjectKey>& keys);

// Calls back when a disk stores a reap generation or removes an object.
void OnReapingStep(TestCluster& cluster, const std::function<void(size_t node)>& listener);

}  // namespace dynamo::sim

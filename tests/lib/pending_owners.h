// The owners of one partition after the change in progress, computed without the cache of PreferenceLists.
#pragma once

#include <vector>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"

namespace dynamo {

inline PreferenceList WalkTarget(const Topology& topology, PartitionId partition, uint32_t n_val) {
  return WalkRing(*AfterChange(topology), partition, NAfter(n_val));
}

inline std::vector<NodeId> PendingOwners(const Topology& topology, PartitionId partition, uint32_t n_val) {
  std::vector<NodeId> pending = WalkTarget(topology, partition, n_val).owners;
  const PreferenceList now = WalkRing(topology, partition, n_val);
  std::erase_if(pending, [&now](NodeId node) { return now.Owns(node); });
  return pending;
}

}  // namespace dynamo

#include "node/core/topology/ready_owners.h"

#include <algorithm>
#include <memory>
#include <tuple>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"

namespace dynamo {

std::vector<PartitionSafety> SafetyOf(const Topology& topology, const std::set<NodeId>& ready,
                                      const std::set<NodeId>& without) {
  PreferenceLists lists(std::make_shared<const Topology>(topology));
  std::vector<PartitionSafety> weak;
  std::set<uint32_t> n_vals;
  for (const auto& [name, type] : topology.types) {
    if (!type.deleted()) n_vals.insert(PlacedBy(type));
  }
  for (const uint32_t n_val : n_vals) {
    for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
      const std::vector<NodeId>& owners = lists.For(partition, n_val).owners;
      PartitionSafety safety{partition, NAt(topology, partition, n_val), static_cast<uint32_t>(owners.size()), 0, 0};
      for (const NodeId owner : owners) {
        if (!ready.contains(owner)) continue;
        ++safety.ready;
        safety.ready_without += without.contains(owner) ? 0 : 1;
      }
      if (safety.ready_without < safety.owners) weak.push_back(safety);
    }
  }
  std::ranges::sort(weak, {}, [](const PartitionSafety& safety) {
    return std::tuple(safety.ready_without, safety.n_val, safety.partition);
  });
  return weak;
}

}  // namespace dynamo

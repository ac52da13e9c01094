#include "node/core/topology/shard_table.h"

#include <algorithm>
#include <vector>

#include "node/core/topology/preference_list.h"

namespace dynamo {
namespace {

constexpr uint32_t kShardsPerTableMax = 256;

}  // namespace

Bytes DealPartitions(const Topology& topology, NodeId node, uint32_t shards) {
  shards = std::min(shards, kShardsPerTableMax);
  const auto after = topology.pending.empty() ? nullptr : AfterChange(topology);
  std::vector<PartitionId> led, followed;
  Bytes table;
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    const PreferenceList list = WalkRing(after == nullptr ? topology : *after, partition, topology.LargestN());
    if (list.Owns(node)) (list.owners.front() == node ? led : followed).push_back(partition);
    // The node may get the partition before its next start.
    table += static_cast<char>(HashOf({}, partition).low % shards);
  }
  uint32_t dealt = 0;
  for (const auto* partitions : {&led, &followed}) {
    for (const PartitionId partition : *partitions) table[partition] = static_cast<char>(dealt++ % shards);
  }
  return table;
}

}  // namespace dynamo

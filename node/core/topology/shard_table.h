// Which shard of a node has which partition.
//
// The first owner of a partition does most of its work, and first owners repeat with the number of zones. So the rest
// of a division by the number of shards would leave most shards without a partition to lead.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/core/topology/topology.h"

namespace dynamo {

// A table has one byte for each partition: its shard. It uses at most 256 shards.
//
// Deals out the partitions of which the node is the first owner after the change in progress, and then its others.
Bytes DealPartitions(const Topology& topology, NodeId node, uint32_t shards);

// The table may come from another node, or be empty.
inline uint32_t ShardIn(std::string_view table, PartitionId partition, uint32_t shards) {
  return (partition < table.size() ? static_cast<uint8_t>(table[partition]) : partition) % shards;
}

}  // namespace dynamo

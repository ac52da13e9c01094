// The partitions in which this node may have lost objects, because a start has dropped damaged tables.
//
// In such a partition the node's "not found" makes a read wait for the other owners. The mark of a partition survives
// restarts, and ends when anti-entropy has fetched the objects of all other owners.
#pragma once

#include <set>

#include "node/service/base/shard_context.h"

namespace dynamo {

// Of one shard's partitions.
class LostObjects {
 public:
  explicit LostObjects(ShardContext* shard) : shard_(shard) {}

  // Needs a topology. May be called again after a failure.
  Async<Status> Load();

  bool MayBeIn(PartitionId partition) const { return partitions_.contains(partition); }
  const std::set<PartitionId>& partitions() const { return partitions_; }
  // The partition keeps its mark if the disk refuses the write.
  Async<> OnRefetched(PartitionId partition);

 private:
  ShardContext* shard_;
  Bytes loss_;  // The value of kLastLossKey.
  std::set<PartitionId> partitions_;
};

}  // namespace dynamo

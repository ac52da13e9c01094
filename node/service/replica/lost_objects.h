// The partitions in which this node may have lost objects, because a start has dropped damaged tables.
//
// In such a partition the node's answers count for no read, unless all owners have answered. The mark of a partition
// survives restarts, and ends when anti-entropy has fetched the objects of all other owners, of which one is intact.
#pragma once

#include <functional>
#include <set>
#include <utility>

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
  // An administrator has given up what only this volume and the owners that are down have had.
  bool is_accepted() const { return is_accepted_; }
  void OnAllRefetched(std::function<void()> listener) { on_all_refetched_ = std::move(listener); }
  // The partition keeps its mark if the disk refuses the write.
  Async<> OnRefetched(PartitionId partition);

 private:
  ShardContext* shard_;
  Bytes loss_;  // The value of kLastLossKey.
  bool is_accepted_ = false;
  std::set<PartitionId> partitions_;
  std::function<void()> on_all_refetched_;
};

// kUnavailable, for a request that needs an owner that has lost nothing.
Error MayHaveLostObjects();

}  // namespace dynamo

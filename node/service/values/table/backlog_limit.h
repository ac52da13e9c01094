// Keeps the changes that wait for the log or a backup from filling the disk (rule R9 of docs/dev/recovery.md).
//
// The shards add up the backlogs of the partitions that their node owns in one gauge. While that sum is above the
// node's limit, the partitions that the node leads drop their slow readers. Above half of the limit, they give the
// tables write budgets, unless the slowest reader stands still.
#pragma once

#include <map>

#include "node/core/table/change_consumers.h"
#include "node/core/table/fence.h"
#include "node/service/consistent/groups.h"

namespace dynamo::table {

// The node's backlog is so large that the log must not wait for its next round.
bool BacklogNeedsRound(const ShardContext& shard);

// One for each shard.
class BacklogLimit {
 public:
  // All outlive it.
  BacklogLimit(LocalShard* shard, const consistent::Groups* groups, ChangeConsumers* consumers);

  void OnFence(PartitionId partition, const Fence& fence);
  // Call it once a second.
  void Review();
  // Reviews more often, because a bulk load can pass both limits within a second.
  void OnAppended();
  // The reader has passed this version of a partition without new entries, whose cursor stays.
  void OnQuietSeal(PartitionId partition, consistent::Version passed);
  // A reader with a larger backlog in a partition is dropped. While the node is above its limit, that is the mean.
  uint64_t PartitionMax() const;

 private:
  int64_t LimitOfNode() const;
  void SetWriteBudgets();

  LocalShard* shard_;
  const consistent::Groups* groups_;
  ChangeConsumers* consumers_;
  Gauge &bytes_, &limit_;                 // Of the node. A limit of 0 is unknown.
  std::map<PartitionId, Fence> readers_;  // Only the cursors, of the partitions that keep each change.
  int64_t counted_ = 0;                   // This shard's part of the gauge.
  std::map<PartitionId, consistent::Version> quietly_passed_;
  TimePoint reviewed_at_{};
  std::optional<TimePoint> advanced_at_;  // The slowest reader of any partition.
};

}  // namespace dynamo::table

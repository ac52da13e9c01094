// Keeps the changes that wait for the log or a backup from filling the disk (rule R9 of docs/dev/recovery.md).
//
// The shards add up the backlogs of the partitions that they lead in one gauge. A node owns N times as many partitions
// as it leads, so that sum tells how much waits on its disk.
#pragma once

#include <map>

#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

// One for each shard.
class BacklogLimit {
 public:
  // `calls` outlives it.
  explicit BacklogLimit(const TableCalls* calls);

  // This shard leads the partition.
  void OnBacklog(PartitionId partition, uint64_t bytes);
  // Call it once a second.
  void Review();
  // A reader with a larger backlog in a partition is dropped. While the node is above its limit, that is the mean.
  uint64_t PartitionMax() const;

 private:
  int64_t LimitOfNode() const;

  const TableCalls* calls_;
  Gauge &bytes_, &limit_;  // Of the node. A limit of 0 is unknown.
  int64_t copies_ = 1;
  std::map<PartitionId, int64_t> counted_;
};

}  // namespace dynamo::table

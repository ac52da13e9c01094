// What the tables, indexes and streams take of this node's disk.
#pragma once

#include <vector>

#include "node/env/async/job.h"
#include "node/service/values/table/catalog.h"

namespace dynamo::table {

// It measures in the background, so that a stalled disk does not hold up the metrics.
class DiskUse {
 public:
  // Both outlive it.
  DiskUse(LocalShard* shard, const Catalog* catalog) : shard_(shard), catalog_(catalog) {}

  void Start() { job_.Wake(kInterval); }
  const std::vector<PartOnDisk>& parts() const { return parts_; }

 private:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  Async<Result<Duration>> Measure();

  LocalShard* shard_;
  const Catalog* catalog_;
  std::vector<PartOnDisk> parts_;
  Job job_{shard_->env, [this] { return Measure(); }};
};

}  // namespace dynamo::table

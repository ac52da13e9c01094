// What the tables, indexes and streams take of this node's disk. It also tells the storage of the space that deleted
// ones still take, which the files show also after a restart.
#pragma once

#include <map>
#include <set>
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
  // `sizes`: by id, of the buckets that no cached table has.
  Async<Status> ReportDropped(std::map<uint64_t, uint64_t> sizes);
  Async<Result<bool>> HasKeys(uint64_t id);

  LocalShard* shard_;
  const Catalog* catalog_;
  std::vector<PartOnDisk> parts_;
  std::set<uint64_t> reported_;  // Once each, because tombstones may outlast the compaction.
  Job job_{shard_->env, [this] { return Measure(); }};
};

}  // namespace dynamo::table

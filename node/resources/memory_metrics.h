// The size and the use of each share of the memory budget, as metrics.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <vector>

#include "common/base/metrics.h"
#include "node/resources/sizing.h"

namespace dynamo {

class MemoryMetrics {
 public:
  // `metrics` outlives it.
  MemoryMetrics(const MemoryShares& sizes, uint64_t budget_bytes, Metrics* metrics);

  // Both are thread-safe. What one shard uses:
  void SetOfShard(size_t shard, const MemoryShares& used);
  // What the shards share. The use of `values` is all that no other share counts.
  void SetOfNode(MemoryShares used, uint64_t all_bytes, uint64_t promised_bytes);

 private:
  std::vector<Gauge*> used_;  // In the order of kMemoryShareNames.
  Gauge& promised_;
  std::mutex mutex_;
  std::map<size_t, MemoryShares> of_shards_;  // Guarded by the mutex.
};

}  // namespace dynamo

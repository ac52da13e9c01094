#include "node/resources/memory_metrics.h"

#include <algorithm>
#include <string>

namespace dynamo {

MemoryMetrics::MemoryMetrics(const MemoryShares& sizes, uint64_t budget_bytes, Metrics* metrics)
    : promised_(
          metrics->gauge("dynamo_memory_promised_bytes", "Memory that admitted work may still allocate for values.")) {
  metrics->gauge("dynamo_memory_budget_bytes", "The memory budget of the node.")
      .Set(static_cast<int64_t>(budget_bytes));
  for (const MemoryShareName& share : kMemoryShareNames) {
    const Labels labels{{"share", std::string(share.label)}};
    metrics->gauge("dynamo_memory_share_bytes", "Size of a share of the memory budget.", labels)
        .Set(static_cast<int64_t>(sizes.*share.bytes));
    used_.push_back(&metrics->gauge("dynamo_memory_used_bytes", "Use of a share of the memory budget.", labels));
  }
}

void MemoryMetrics::SetOfShard(size_t shard, const MemoryShares& used) {
  const std::lock_guard lock(mutex_);
  of_shards_[shard] = used;
}

void MemoryMetrics::SetOfNode(MemoryShares used, uint64_t all_bytes, uint64_t promised_bytes) {
  const std::lock_guard lock(mutex_);
  uint64_t counted = 0;
  for (const MemoryShareName& share : kMemoryShareNames) {
    for (const auto& [shard, of_shard] : of_shards_) used.*share.bytes += of_shard.*share.bytes;
    counted += used.*share.bytes;
  }
  used.values = all_bytes - std::min(counted, all_bytes);
  for (size_t i = 0; i < used_.size(); ++i) used_[i]->Set(static_cast<int64_t>(used.*kMemoryShareNames.at(i).bytes));
  promised_.Set(static_cast<int64_t>(promised_bytes));
}

}  // namespace dynamo

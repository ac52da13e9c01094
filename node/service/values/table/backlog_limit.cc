#include "node/service/values/table/backlog_limit.h"

#include "node/core/table/seals.h"

namespace dynamo::table {
namespace {

// The key index has a second copy of each small entry.
constexpr uint64_t kCopiesOfAnEntry = 2;

}  // namespace

BacklogLimit::BacklogLimit(LocalShard* shard, const consistent::Groups* groups)
    : shard_(shard),
      groups_(groups),
      bytes_(shard->env.metrics->gauge("dynamo_table_log_backlog_bytes",
                                       "Estimated disk space of the changes that wait for the log or a backup.")),
      limit_(shard->env.metrics->gauge("dynamo_table_log_backlog_limit_bytes",
                                       "Backlog above which the log gets a hole; 0 until a change has waited.")) {}

void BacklogLimit::OnFence(PartitionId partition, const Fence& fence) {
  if (fence.Logs()) readers_[partition].cursors = fence.cursors;
  if (!fence.Logs()) readers_.erase(partition);
}

void BacklogLimit::Review() {
  const uint32_t n_val = shard_->NOf({kTablesType, {}, {}});
  uint64_t waiting = 0;
  for (const auto& [partition, fence] : readers_) {
    if (shard_->PreferenceListOf(partition, n_val).Owns(shard_->self))
      waiting += BacklogOf(fence, groups_->TallyOf({kTablesType, partition}));
  }
  const auto on_disk = static_cast<int64_t>(kCopiesOfAnEntry * waiting);
  bytes_.Add(on_disk - std::exchange(counted_, on_disk));
  if (on_disk > 0) limit_.Set(LimitOfNode());
}

int64_t BacklogLimit::LimitOfNode() const {
  // A log that keeps up gets no hole from a disk that others have filled.
  constexpr uint64_t kLimitMin = 64u << 20;
  const LocalShard& shard = *shard_;
  if (const uint64_t set = shard.config->log_backlog_bytes; set != 0)
    return static_cast<int64_t>(std::min<uint64_t>(set, INT64_MAX));
  const std::optional<Storage::Space> space = shard.env.storage->space();
  if (!space) return 0;
  const uint64_t free_without_backlog = space->usable_bytes + static_cast<uint64_t>(bytes_.value());
  return static_cast<int64_t>(std::max(kLimitMin, std::min(space->capacity_bytes / 10, free_without_backlog / 2)));
}

uint64_t BacklogLimit::PartitionMax() const {
  const int64_t bytes = bytes_.value(), limit = limit_.value();
  return limit == 0 || bytes <= limit ? UINT64_MAX
                                      : static_cast<uint64_t>(bytes) / kCopiesOfAnEntry / shard_->topology().partitions;
}

}  // namespace dynamo::table

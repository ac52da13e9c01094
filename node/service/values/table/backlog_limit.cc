#include "node/service/values/table/backlog_limit.h"

namespace dynamo::table {

BacklogLimit::BacklogLimit(const TableCalls* calls)
    : calls_(calls),
      bytes_(calls->shard()->env.metrics->gauge(
          "dynamo_table_log_backlog_bytes", "Estimated disk space of the changes that wait for the log or a backup.")),
      limit_(calls->shard()->env.metrics->gauge(
          "dynamo_table_log_backlog_limit_bytes",
          "Backlog above which the log gets a hole; 0 until a change has waited.")) {}

void BacklogLimit::OnBacklog(PartitionId partition, uint64_t bytes) {
  const int64_t on_disk = copies_ * static_cast<int64_t>(bytes);
  bytes_.Add(on_disk - std::exchange(counted_[partition], on_disk));
}

void BacklogLimit::Review() {
  // The key index has a second copy of each small entry.
  copies_ = 2 * static_cast<int64_t>(
                    calls_->shard()->OwnersOf(kCatalogPartition, calls_->shard()->NOf({kTablesType, {}, {}})).size());
  for (auto counted = counted_.begin(); counted != counted_.end();) {
    const bool stays = counted->second > 0 && calls_->TermLed(counted->first);
    if (!stays) bytes_.Add(-counted->second);
    counted = stays ? std::next(counted) : counted_.erase(counted);
  }
  if (!counted_.empty()) limit_.Set(LimitOfNode());
}

int64_t BacklogLimit::LimitOfNode() const {
  // A log that keeps up gets no hole from a disk that others have filled.
  constexpr uint64_t kLimitMin = 64u << 20;
  const LocalShard& shard = *calls_->shard();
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
                                      : static_cast<uint64_t>(bytes / copies_) / calls_->layout().partitions();
}

}  // namespace dynamo::table

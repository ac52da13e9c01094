#include "node/service/values/table/backlog_limit.h"

#include "node/core/table/seals.h"

namespace dynamo::table {
namespace {

// The key index has a second copy of each small entry.
constexpr uint64_t kCopiesPerEntry = 2;

Bytes CursorOfSlowestReader(const Fence& fence) {
  std::optional<Bytes> lowest;
  for (const FeedCursor& cursor : fence.cursors) {
    if (cursor.lease && (!lowest || cursor.through < *lowest)) lowest = cursor.through;
  }
  return lowest.value_or(Bytes());
}

Gauge& BytesGauge(const ShardContext& shard) {
  return shard.env.metrics->gauge("dynamo_table_log_backlog_bytes",
                                  "Estimated disk space of the changes that wait for the log or a backup.");
}

Gauge& LimitGauge(const ShardContext& shard) {
  return shard.env.metrics->gauge("dynamo_table_log_backlog_limit_bytes",
                                  "Backlog above which the log gets a hole; 0 until a change has waited.");
}

}  // namespace

bool BacklogNeedsRound(const ShardContext& shard) {
  constexpr int64_t kLargeBytes = 32 << 20;
  const int64_t limit = LimitGauge(shard).value();
  return limit > 0 && BytesGauge(shard).value() > std::min(kLargeBytes, limit / 8);
}

BacklogLimit::BacklogLimit(LocalShard* shard, const consistent::Groups* groups, ChangeConsumers* consumers)
    : shard_(shard), groups_(groups), consumers_(consumers), bytes_(BytesGauge(*shard)), limit_(LimitGauge(*shard)) {}

void BacklogLimit::OnFence(PartitionId partition, const Fence& fence) {
  if (!fence.Logs()) {
    readers_.erase(partition);
    return;
  }
  Fence& known = readers_[partition];
  if (known.Logs() && CursorOfSlowestReader(known) != CursorOfSlowestReader(fence)) advanced_at_ = shard_->Now();
  known.cursors = fence.cursors;
}

void BacklogLimit::OnQuietSeal(PartitionId partition, consistent::Version passed) {
  const consistent::Version before = std::exchange(quietly_passed_[partition], passed);
  if (before != 0 && passed > before) advanced_at_ = shard_->Now();
}

void BacklogLimit::OnAppended() {
  constexpr Duration kReviewEvery = std::chrono::milliseconds(100);
  if (!readers_.empty() && shard_->Now() >= reviewed_at_ + kReviewEvery) Review();
}

void BacklogLimit::Review() {
  const uint32_t n_val = shard_->NOf({kTablesType, {}, {}});
  uint64_t waiting = 0;
  for (const auto& [partition, fence] : readers_) {
    if (shard_->PreferenceListOf(partition, n_val).Owns(shard_->self))
      waiting += BacklogOf(fence, groups_->CountersOf({kTablesType, partition}));
  }
  const auto on_disk = static_cast<int64_t>(kCopiesPerEntry * waiting);
  bytes_.Add(on_disk - std::exchange(counted_, on_disk));
  if (on_disk > 0) limit_.Set(LimitOfNode());
  reviewed_at_ = shard_->Now();
  SetWriteBudgets();
}

void BacklogLimit::SetWriteBudgets() {
  // Two rounds. During a longer round, the copier keeps the budgets in force as long as it makes progress.
  constexpr Duration kStandsStillAfter = std::chrono::seconds(20);
  const TimePoint now = shard_->Now();
  const int64_t bytes = bytes_.value(), limit = limit_.value();
  const bool may_catch_up = limit > 0 && advanced_at_ && now < *advanced_at_ + kStandsStillAfter;
  if (may_catch_up && bytes > limit / 2) consumers_->Log().OnFarBehind(now + WriterPace::kSilenceMax);
  consumers_->SetLogIsNearItsLimit(may_catch_up && bytes > limit / 3 * 2);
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
                                      : static_cast<uint64_t>(bytes) / kCopiesPerEntry / shard_->topology().partitions;
}

}  // namespace dynamo::table

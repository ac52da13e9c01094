#include "node/service/transfer/ownership_changes.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr Duration kBetweenChanges{1'000'000};
// How long partitions wait for others, while they are less than this part of those that have not moved.
constexpr Duration kWaitsForOthers{5'000'000};
constexpr size_t kPartWorthAChange = 8;

}  // namespace

void OwnershipChanges::OnCovered(uint64_t since, const std::vector<PartitionId>& partitions) {
  // Shards learn of a new topology one after the other.
  if (since < since_) return;
  if (since > since_) covered_.clear();
  since_ = since;
  if (covered_.empty()) first_ = env_->clock->Now();
  covered_.insert(partitions.begin(), partitions.end());
  job_.Hurry();
}

TimePoint OwnershipChanges::Due() {
  const std::shared_ptr<const Topology> topology = topology_();
  std::erase_if(covered_, [&](PartitionId partition) {
    return topology->pending.empty() || (topology->change_since == since_ && topology->HasMoved(partition));
  });
  const size_t left = topology->partitions - static_cast<size_t>(std::ranges::count(topology->moved, true));
  if (covered_.empty() || covered_.size() == left) return TimePoint{};
  const TimePoint next = last_ + kBetweenChanges;
  return covered_.size() * kPartWorthAChange >= left ? next : std::max(next, first_ + kWaitsForOthers);
}

// Partitions that are reported while a change is being decided go into the next one.
Async<Result<Duration>> OwnershipChanges::Propose() {
  const TimePoint due = Due();
  if (covered_.empty()) co_return Job::kUntilWoken;
  if (env_->clock->Now() < due) co_return due - env_->clock->Now();
  const std::set<PartitionId> asked = std::exchange(covered_, {});
  TopologyChange change;
  change.what = FinishTransfer{since_, {asked.begin(), asked.end()}};
  last_ = env_->clock->Now();
  const auto epoch = co_await decide_(std::move(change));
  if (epoch) {
    env_->log.Info("ownership_changed partitions={} epoch={}", asked.size(), *epoch);
  } else {
    env_->log.Debug("ownership_change_failed partitions={} error={}", asked.size(), epoch.error().message);
    covered_.clear();
  }
  co_return Job::kUntilWoken;
}

}  // namespace dynamo

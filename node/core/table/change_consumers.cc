#include "node/core/table/change_consumers.h"

#include <algorithm>

namespace dynamo::table {
namespace {

using FractionalSeconds = std::chrono::duration<double>;

// The consumer's pace is the mean of about this time, which spans several uploads of the log.
constexpr double kMeasuredSeconds = 8;

}  // namespace

void WriterPace::OnBehind(uint64_t bytes, TimePoint now) {
  if (!IsBehind(now)) *this = {};
  behind_until_ = now + kSilenceMax;
  const std::optional<TimePoint> since = std::exchange(measured_until_, now);
  // The time that the first bytes have taken is unknown.
  if (!since) return;
  if (seconds_ > kMeasuredSeconds) {
    bytes_ /= 2;
    seconds_ /= 2;
  }
  bytes_ += static_cast<double>(bytes + std::exchange(unmeasured_bytes_, 0));
  seconds_ += FractionalSeconds(now - *since).count();
  // A table that has not used its share leaves it to the others.
  std::erase_if(used_until_, [now](const auto& table) { return table.second < now; });
  busy_tables_ = std::max<size_t>(used_until_.size(), 1);
}

void WriterPace::OnRest(Duration rest, TimePoint now) {
  if (!IsBehind(now)) return;
  behind_until_ = now + rest + kSilenceMax;
  measured_until_.reset();
}

bool WriterPace::HoldsWritersBack(TimePoint now) const {
  return std::ranges::any_of(used_until_, [now](const auto& table) { return table.second > now; });
}

double WriterPace::BytesPerSecond(Duration silence) const {
  if (seconds_ == 0) return kBytesPerSecondMin;
  const double of_consumer = bytes_ / (seconds_ + FractionalSeconds(silence).count());
  return std::max(of_consumer / 2 / static_cast<double>(busy_tables_), kBytesPerSecondMin);
}

Duration WriterPace::PauseFor(uint64_t table, uint64_t bytes, TimePoint now) {
  if (bytes == 0 || !IsBehind(now) || seconds_ == 0) return {};
  TimePoint& used_until = used_until_[table];
  // The log reads a file's worth at once, and is then silent while it stores the file.
  const FractionalSeconds takes(static_cast<double>(bytes) / BytesPerSecond(now - measured_until_.value_or(now)));
  const TimePoint begins = std::max(used_until, now);
  used_until = std::min(begins + std::chrono::duration_cast<Duration>(takes), now + kBurst + kPauseMax);
  return std::max(begins - now - kBurst, Duration(0));
}

void ChangeConsumers::Review(TimePoint now) {
  const auto is_current = [now](const auto& consumer) { return !consumer.second.IsBehind(now); };
  std::erase_if(relays_, is_current);
  std::erase_if(replicas_, is_current);
  std::erase_if(budget_used_until_, [now](const auto& table) { return table.second < now; });
}

std::optional<double> ChangeConsumers::WriteBudgetOf(const WriteForConsumers& write, TimePoint now) const {
  const bool is_logged = write.in_log > 0;
  if (write.relay_delay > kRelayIsFarBehindAfter || (is_logged && log_is_near_limit_))
    return WriterPace::kBytesPerSecondMin;
  std::optional<double> least;
  if (is_logged && log_.IsFarBehind(now)) least = log_.BytesPerSecond();
  for (auto at = replicas_.lower_bound({write.table, 0}); at != replicas_.end() && at->first.first == write.table;
       ++at) {
    const double budget = at->second.BytesPerSecond();
    if (at->second.IsFarBehind(now)) least = std::min(least.value_or(budget), budget);
  }
  return least;
}

bool ChangeConsumers::Refuses(const WriteForConsumers& write, TimePoint now) const {
  if (!WriteBudgetOf(write, now)) return false;
  const auto used_until = budget_used_until_.find(write.table);
  return used_until != budget_used_until_.end() && used_until->second > now + WriterPace::kPauseMax;
}

Duration ChangeConsumers::PauseForWriteBudget(const WriteForConsumers& write, TimePoint now) {
  const std::optional<double> budget = WriteBudgetOf(write, now);
  if (!budget) return {};
  TimePoint& used_until = budget_used_until_[write.table];
  const TimePoint begins = std::max(used_until, now);
  const FractionalSeconds takes(static_cast<double>(std::max(write.in_feed, write.in_outbox)) / *budget);
  used_until = begins + std::chrono::duration_cast<Duration>(takes);
  return std::max(begins - now - WriterPace::kBurst, Duration(0));
}

Duration ChangeConsumers::PauseFor(const WriteForConsumers& write, TimePoint now) {
  Duration pause = std::max(PauseForWriteBudget(write, now), log_.PauseFor(write.table, write.in_log, now));
  if (const auto relay = relays_.find(write.partition); relay != relays_.end())
    pause = std::max(pause, relay->second.PauseFor(write.table, write.in_feed, now));
  for (auto at = replicas_.lower_bound({write.table, 0}); at != replicas_.end() && at->first.first == write.table; ++at)
    pause = std::max(pause, at->second.PauseFor(write.table, write.in_outbox, now));
  return pause;
}

void ChangeConsumers::OnReplicaProgress(uint64_t table, uint64_t receiver, uint64_t bytes) {
  if (const auto replica = replicas_.find({table, receiver}); replica != replicas_.end())
    replica->second.OnProgress(bytes);
}

}  // namespace dynamo::table

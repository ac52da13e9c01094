// Slows down the writers of a table while a *consumer* of its changes is behind: the relay to indexes and
// streams, the log, or a replica at another site (docs/dev/tables.md).
//
// The answer to a write waits, so that the writers together go at half the pace of the consumer. Only a consumer that
// is far behind has writes refused.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "common/base/time.h"

namespace dynamo::table {

// The pace that one consumer sets.
class WriterPace {
 public:
  // A consumer without progress for so long has a destination that is down, which slows no writer.
  static constexpr Duration kSilenceMax = std::chrono::seconds(3);
  static constexpr Duration kPauseMax = std::chrono::seconds(2);
  // A table may be so far ahead of its pace without a pause.
  static constexpr Duration kBurst = std::chrono::milliseconds(100);
  // Each table may write so much, however slow the consumer is.
  static constexpr double kBytesPerSecondMin = 128 << 10;

  // The consumer has passed these bytes, and is behind.
  void OnBehind(uint64_t bytes, TimePoint now);
  // It has passed bytes of another partition, in which it is not behind.
  void OnProgress(uint64_t bytes) { unmeasured_bytes_ += bytes; }
  // A consumer that works in rounds rests, and its pace holds until the next round.
  void OnRest(Duration rest, TimePoint now);
  // After OnBehind, if the consumer is so late that its writers get write budgets.
  void OnFarBehind(TimePoint until) { far_behind_until_ = until; }
  void OnCaughtUp() { *this = {}; }

  bool IsBehind(TimePoint now) const { return now < behind_until_; }
  bool IsFarBehind(TimePoint now) const { return now < far_behind_until_; }
  // A table uses up its share.
  bool HoldsWritersBack(TimePoint now) const;
  // What each busy table may write, if the consumer has been silent for so long since its last progress.
  double BytesPerSecond(Duration silence = {}) const;
  // Counts a write of the table, and returns how long its answer waits.
  Duration PauseFor(uint64_t table, uint64_t bytes, TimePoint now);

 private:
  TimePoint behind_until_ = TimePoint::min(), far_behind_until_ = TimePoint::min();
  std::optional<TimePoint> measured_until_;
  uint64_t unmeasured_bytes_ = 0;
  double bytes_ = 0, seconds_ = 0;  // The consumer's recent progress.
  // For each table that writes: until when its writes so far have used its share.
  std::map<uint64_t, TimePoint> used_until_;
  size_t busy_tables_ = 1;
};

// What a write leaves for the consumers, in bytes.
struct WriteForConsumers {
  uint64_t table = 0;
  uint32_t partition = 0;
  uint64_t in_feed = 0, in_log = 0, in_outbox = 0;
  Duration relay_delay{0};  // Of the partition; zero unless the write has changes for the relay.
};

// Those of one shard. While a consumer is far behind, each table that feeds it has a write budget. Unlike a pace, a
// write budget applies without a measurement, and holds for any number of clients.
class ChangeConsumers {
 public:
  static constexpr Duration kRelayIsFarBehindAfter = std::chrono::seconds(5);

  WriterPace& Relay(uint32_t partition) { return relays_[partition]; }
  WriterPace& Log() { return log_; }
  WriterPace& Replica(uint64_t table, uint64_t receiver) { return replicas_[{table, receiver}]; }

  void SetLogIsNearItsLimit(bool is_near) { log_is_near_limit_ = is_near; }

  // Drops the consumers that are not behind. Call it once a second.
  void Review(TimePoint now);
  bool MayBeBehind(TimePoint now) const {
    return !relays_.empty() || !replicas_.empty() || log_.IsBehind(now) || log_.IsFarBehind(now) || log_is_near_limit_;
  }
  // The table is further ahead of its write budget than a pause makes up for.
  bool Refuses(const WriteForConsumers& write, TimePoint now) const;
  // The slowest consumer of the write decides.
  Duration PauseFor(const WriteForConsumers& write, TimePoint now);

  void OnRelayCaughtUp(uint32_t partition) { relays_.erase(partition); }
  // As WriterPace::OnProgress.
  void OnReplicaProgress(uint64_t table, uint64_t receiver, uint64_t bytes);

 private:
  // In bytes a second. nullopt: no consumer of the write is far behind.
  std::optional<double> WriteBudgetOf(const WriteForConsumers& write, TimePoint now) const;
  Duration PauseForWriteBudget(const WriteForConsumers& write, TimePoint now);

  // For each table: until when its writes so far have used its write budget.
  std::map<uint64_t, TimePoint> budget_used_until_;
  bool log_is_near_limit_ = false;
  std::map<uint32_t, WriterPace> relays_;
  WriterPace log_;
  std::map<std::pair<uint64_t, uint64_t>, WriterPace> replicas_;
};

}  // namespace dynamo::table

// The thread that syncs the write-ahead log for all waiting writes (group commit), and that makes the store
// writable again after a full disk.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "common/base/metrics.h"
#include "common/base/time.h"
#include "node/adapter/rocksdb/compaction/scarce_space.h"
#include "node/adapter/rocksdb/rocksdb_health.h"
#include "node/adapter/rocksdb/rocksdb_log_watch.h"
#include "node/adapter/rocksdb/stall_watch.h"
#include "node/env/storage.h"

namespace dynamo {

struct SyncerSettings {
  // Maximum time from a write to its sync if no request waits for it; zero: unlimited.
  Duration interval = std::chrono::seconds(1);
  // How often a store without writes checks for free space: other files on the disk may grow.
  Duration idle_check_interval = std::chrono::seconds(1);
  // How often a read-only store checks for free space.
  Duration recovery_interval = std::chrono::seconds(1);
  // Time limit for becoming writable once there is space. After it the process stops, and its next start replays
  // the log.
  Duration recovery_max = std::chrono::minutes(1);
  // A sync that takes longer counts as a failure of the disk until it ends. An idle store tries one twice in this time.
  Duration stall_after = std::chrono::seconds(10);
  // With less free space the store is read-only, so that flushes and compactions, which can free space, still
  // work. It is writable again at twice this value. Zero: see ReserveOf in rocksdb_store.cc.
  uint64_t free_bytes_min = 0;
};

// Thread-safe.
class RocksdbSyncer {
 public:
  // The database, the health object and the watch must outlive the syncer.
  RocksdbSyncer(SyncerSettings settings, rocksdb::DB* db, StoreHealth* health, const LogWatch* watch, Metrics* metrics);
  // Finishes a running sync; drops waiting requests.
  ~RocksdbSyncer();
  RocksdbSyncer(const RocksdbSyncer&) = delete;
  RocksdbSyncer& operator=(const RocksdbSyncer&) = delete;

  // Calls `done` on the syncing thread after a sync that started later than this call has succeeded; never if it
  // fails. `done` must not block.
  void Request(std::function<void()> done);
  // Reports a write for which no request may follow.
  void ScheduleIntervalSync();
  // Reports that the store became read-only.
  void Wake();
  // As of the last check.
  ReserveLevel reserve_level() const { return reserve_level_; }
  // The sequence number that the last requested sync has covered; 0: there was none.
  uint64_t requested_sequence() const { return requested_sequence_; }

 private:
  using Clock = std::chrono::steady_clock;

  void Run();
  void WaitForWork(std::unique_lock<std::mutex>& lock);
  bool MustSync(Clock::time_point now) const;
  Clock::time_point NextLookAtSpace() const { return health_->low_on_space() ? next_recovery_ : next_idle_check_; }
  void SyncRound(std::unique_lock<std::mutex>& lock);
  // Returns the sequence number that is covered; nullopt: the sync has failed.
  std::optional<uint64_t> SyncNow();
  // nullopt: unknown.
  std::optional<FreeSpace> MeasureSpace();
  void TryIdleDisk();
  void CheckSpace();
  void TryRecover();
  void Resume();

  const SyncerSettings settings_;
  rocksdb::DB* const db_;
  StoreHealth* const health_;
  const LogWatch* const watch_;
  Histogram* sync_latency_;
  Gauge* free_bytes_;
  std::atomic<bool> dirty_{false};
  std::atomic<uint64_t> requested_sequence_{0};
  std::atomic<ReserveLevel> reserve_level_{ReserveLevel::kAmple};

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<std::function<void()>> requests_;  // Guarded by mutex_, like the next four members.
  bool busy_ = false;
  bool stop_ = false;
  Clock::time_point dirty_deadline_ = Clock::time_point::max();
  Clock::time_point next_recovery_{};

  // Used by the thread only.
  Clock::time_point next_space_check_{};
  Clock::time_point last_sync_ = Clock::now();
  StallWatch stalls_{settings_.stall_after, [this](bool stalled) { health_->SetStalled(stalled); }};
  Clock::time_point next_idle_check_ = Clock::now() + settings_.idle_check_interval;
  std::thread thread_;
};

}  // namespace dynamo

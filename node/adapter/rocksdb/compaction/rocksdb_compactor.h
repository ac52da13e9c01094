// The thread that compacts key ranges whose content was deleted. RocksDB compacts when levels grow, and deletions are
// small: by itself it would keep the deleted data until as much is written again, and scans would pass over the
// deletions for as long. The thread also collects the garbage of blob files, and works for ScarceSpace and
// IdleCompaction.
#pragma once

#include <rocksdb/db.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/time.h"
#include "node/adapter/rocksdb/compaction/idle_compaction.h"
#include "node/adapter/rocksdb/compaction/scarce_space.h"
#include "node/adapter/rocksdb/rocksdb_health.h"

namespace dynamo {

// Thread-safe.
class RocksdbCompactor {
 public:
  struct Range {
    rocksdb::ColumnFamilyHandle* family = nullptr;
    Bytes begin;
    Bytes end;                // Empty: the whole family.
    uint64_t live_bytes = 0;  // Of what is not deleted.
  };

  // Begins once no request has come for `pause`, since one flush and one pass over a table then serve many ranges. The
  // pointers outlive this.
  RocksdbCompactor(Duration pause, Duration review_interval, rocksdb::DB* db,
                   std::vector<rocksdb::ColumnFamilyHandle*> families, ScarceSpace* scarce, IdleCompaction* idle,
                   const StoreHealth* health, Logger log, Metrics* metrics);
  // Ends all background work of the database.
  ~RocksdbCompactor();
  RocksdbCompactor(const RocksdbCompactor&) = delete;
  RocksdbCompactor& operator=(const RocksdbCompactor&) = delete;

  // Compacts the range if at least half of what tables have of it is deleted. Does not block.
  void Request(Range range);
  // A scan of the range would have been much quicker after a compaction. Once such scans have taken as long as the last
  // compaction for them, and the pause has passed since, the range of the next one is compacted. Does not block.
  void OnSlowScan(Range range, Duration took);
  // Returns once all requests are served.
  void WaitUntilIdle();

 private:
  using Clock = std::chrono::steady_clock;
  using Ranges = std::map<std::pair<uint32_t, Bytes>, Range>;  // By family and begin.

  void Run();
  size_t Pending() const { return requested_.size() + compacting_; }
  void CompactAll(const Ranges& ranges);
  // Of the ranges that are mostly deleted.
  std::vector<Range> StepsFor(const Ranges& ranges);
  void CompactScanned(const Range& range);
  // False: there was no step.
  bool CompactWhileIdle();
  void CollectBlobs();
  // False: it has failed, or the store is stopping.
  bool Compact(const Range& range, rocksdb::CompactRangeOptions options);
  // 0: unknown.
  uint64_t TableBytesOf(const Range& range);
  bool IsMostlyDeleted(const Range& range);

  const Duration pause_, review_interval_;
  rocksdb::DB* const db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  ScarceSpace* const scarce_;
  IdleCompaction* const idle_;
  const StoreHealth* const health_;
  const Logger log_;
  Gauge* const pending_;

  std::mutex mutex_;
  std::condition_variable changed_;
  Ranges requested_;  // Guarded by mutex_, like the other members but the thread.
  Clock::time_point first_request_, last_request_;
  size_t compacting_ = 0;         // Ranges that the thread has taken.
  std::optional<Range> scanned_;  // Until it is compacted.
  Clock::duration slow_scans_{}, last_scanned_took_{};
  Clock::time_point last_scanned_ended_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace dynamo

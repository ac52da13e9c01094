// Plans the compaction of a store that has become idle after many deletions, or that has tables of release 0.3.0.
// RocksDB compacts only while levels grow.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/bytes.h"

namespace dynamo {

// Of its tables. A compaction of a range should not be much smaller than the first level, which it may have to rewrite.
inline constexpr uint64_t kManualCompactionBytes = 256u << 20;

// For one thread, except for OnDeleted and OnDropped.
class IdleCompaction {
 public:
  using Clock = std::chrono::steady_clock;
  struct Step {
    rocksdb::ColumnFamilyHandle* family = nullptr;
    Bytes begin, end;
  };

  // The pointers outlive it.
  IdleCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* objects, rocksdb::ColumnFamilyHandle* names);

  void OnDeleted(uint64_t objects) { deleted_.fetch_add(objects, std::memory_order_relaxed); }
  // As in the Storage port.
  void OnDropped(uint64_t bytes) { dropped_bytes_.fetch_add(bytes, std::memory_order_relaxed); }
  // The range to compact now. It has few tables, so that writers that return need not wait long for a compaction of
  // theirs.
  std::optional<Step> Next(Clock::time_point now);

 private:
  void ObserveWrites(Clock::time_point now);
  bool HasMuchGarbage() const;
  void PlanStepsOf(rocksdb::ColumnFamilyHandle* family);

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle *const objects_, *const names_;
  std::atomic<uint64_t> deleted_ = 0, dropped_bytes_ = 0;  // Since the last plan.
  uint64_t last_sequence_;
  Clock::time_point observed_ = Clock::now();
  bool is_idle_ = false;
  std::deque<Step> steps_;
};

}  // namespace dynamo

// Takes the place of RocksDB's own compactions while those could fill the disk. On a full disk it gives back the space
// of what is deleted, so that the store becomes writable without a larger volume.
#pragma once

#include <rocksdb/db.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/log.h"
#include "node/adapter/rocksdb/compaction/bounded_compaction.h"
#include "node/adapter/rocksdb/rocksdb_health.h"

namespace dynamo {

// What is free, and what a flush of all write buffers may take of it.
struct FreeSpace {
  uint64_t free_bytes = 0, unflushed_bytes = 0;

  // nullopt: unknown.
  static std::optional<FreeSpace> Of(rocksdb::DB* db);
  uint64_t spare_bytes() const { return free_bytes - std::min(free_bytes, unflushed_bytes); }
};

// For one thread, except where it says otherwise.
class ScarceSpace {
 public:
  // Switches RocksDB's own compactions on or off. The pointers outlive it.
  ScarceSpace(uint64_t reserve_bytes, rocksdb::DB* db, std::vector<rocksdb::ColumnFamilyHandle*> families,
              TableCuts* cuts, const StoreHealth* health, Logger log);

  // Call it every second. It returns when the compactions that are due have ended.
  void Review();
  // RocksDB's own compactions are off, and no other one without a bound may run. Thread-safe.
  bool is_scarce() const { return is_scarce_; }
  // Thread-safe.
  void OnDeletion() { has_garbage_ = true; }

 private:
  using Clock = std::chrono::steady_clock;

  bool IsScarceNow() const;
  void SetAutomaticCompactions() const;
  bool Rests() const;
  // Returns whether it has flushed.
  bool FlushIfAtLeast(uint64_t unflushed_bytes) const;
  bool HasManyNewTables() const;
  void CompactAll();
  std::optional<BoundedCompaction::Room> NextRoom();

  const uint64_t reserve_bytes_;
  rocksdb::DB* const db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  TableCuts* const cuts_;
  const StoreHealth* const health_;
  const Logger log_;
  std::atomic<bool> is_scarce_;
  // Something may have been deleted or replaced since the last compaction on a full disk.
  std::atomic<bool> has_garbage_ = true;
  Clock::time_point rests_until_;
  uint64_t free_after_compaction_ = 0;
};

}  // namespace dynamo

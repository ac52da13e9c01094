#include "node/adapter/rocksdb/rocksdb_compactor.h"

#include <rocksdb/convenience.h>

#include <algorithm>

#include "common/base/text.h"

namespace dynamo {
namespace {

// Less is not worth the tables around it, which are rewritten as well.
constexpr uint64_t kCompactedBytesMin = 64u << 10;
// Requests that never pause are served after so many times the pause.
constexpr int kPausesMax = 30;
// Less is not worth a flush.
constexpr std::chrono::milliseconds kSlowScansMin{50};

}  // namespace

RocksdbCompactor::RocksdbCompactor(Duration pause, rocksdb::DB* db, const StoreHealth* health, Logger log,
                                   Metrics* metrics)
    : pause_(pause),
      db_(db),
      health_(health),
      log_(std::move(log)),
      pending_(&metrics->gauge("dynamo_storage_ranges_to_release",
                               "Key ranges that wait for a compaction to give back the space of deleted data")),
      thread_([this] { Run(); }) {}

RocksdbCompactor::~RocksdbCompactor() {
  {
    std::lock_guard lock(mutex_);
    stop_ = true;
  }
  changed_.notify_all();
  // The first ends the wait for a flush, the second that for a compaction.
  rocksdb::CancelAllBackgroundWork(db_, /*wait=*/false);
  db_->DisableManualCompaction();
  thread_.join();
}

void RocksdbCompactor::Request(Range range) {
  std::lock_guard lock(mutex_);
  last_request_ = Clock::now();
  if (requested_.empty()) {
    first_request_ = last_request_;
    changed_.notify_all();
  }
  Range& requested = requested_[{range.family->GetID(), range.begin}];
  requested = std::move(range);
  pending_->Set(static_cast<int64_t>(Pending()));
}

void RocksdbCompactor::OnSlowScan(Range range, Duration took) {
  std::lock_guard lock(mutex_);
  if (scanned_) return;
  slow_scans_ += took;
  if (slow_scans_ < kSlowScansMin || slow_scans_ < last_scanned_took_ || Clock::now() < last_scanned_ended_ + pause_)
    return;
  slow_scans_ = {};
  scanned_ = std::move(range);
  changed_.notify_all();
}

void RocksdbCompactor::WaitUntilIdle() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return Pending() == 0 && !scanned_; });
}

void RocksdbCompactor::Run() {
  std::unique_lock lock(mutex_);
  while (!stop_) {
    const Clock::time_point due = std::min(last_request_ + pause_, first_request_ + kPausesMax * pause_);
    if (scanned_) {
      const Range range = *scanned_;
      const Clock::time_point began = Clock::now();
      lock.unlock();
      CompactScanned(range);
      lock.lock();
      scanned_.reset();
      last_scanned_ended_ = Clock::now();
      last_scanned_took_ = last_scanned_ended_ - began;
      changed_.notify_all();
    } else if (requested_.empty()) {
      changed_.wait(lock);
    } else if (Clock::now() < due) {
      changed_.wait_until(lock, due);
    } else {
      const Ranges ranges = std::exchange(requested_, {});
      compacting_ = ranges.size();
      lock.unlock();
      CompactAll(ranges);
      lock.lock();
      compacting_ = 0;
      pending_->Set(static_cast<int64_t>(Pending()));
      changed_.notify_all();
    }
  }
}

void RocksdbCompactor::CompactAll(const Ranges& ranges) {
  const Clock::time_point began = Clock::now();
  size_t compacted = 0;
  for (const auto& [name, range] : ranges) {
    // A store that is read-only because space is low goes on: it needs this most.
    if (health_->out_of_space() || health_->stopped() || health_->refuses_writes()) return;
    // An earlier range may have been in the same tables.
    if (TableBytes(range) < std::max(kCompactedBytesMin, 2 * range.live_bytes)) continue;
    if (!Compact(range, {})) return;
    ++compacted;
  }
  if (compacted == 0) return;
  log_.Info("space_released compactions={} ms={}", compacted,
            std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count());
}

void RocksdbCompactor::CompactScanned(const Range& range) {
  if (health_->low_on_space() || health_->stopped() || health_->refuses_writes()) return;
  rocksdb::CompactRangeOptions options;
  // Otherwise a table that overlaps no other one moves to the last level as it is, with its deletions.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  Compact(range, options);
}

bool RocksdbCompactor::Compact(const Range& range, const rocksdb::CompactRangeOptions& options) {
  const rocksdb::Slice begin(range.begin), end(range.end);
  const rocksdb::Status status = db_->CompactRange(options, range.family, &begin, &end);
  if (!status.ok() && !status.IsShutdownInProgress() && !status.IsManualCompactionPaused())
    log_.Warn("space_not_released error={}", Quoted(status.ToString()));
  return status.ok();
}

// 0: unknown.
uint64_t RocksdbCompactor::TableBytes(const Range& range) {
  const rocksdb::Range keys(range.begin, range.end);
  uint64_t bytes = 0;
  return db_->GetApproximateSizes(range.family, &keys, 1, &bytes).ok() ? bytes : 0;
}

}  // namespace dynamo

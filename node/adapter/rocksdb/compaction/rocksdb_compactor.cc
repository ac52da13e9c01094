#include "node/adapter/rocksdb/compaction/rocksdb_compactor.h"

#include <rocksdb/convenience.h>

#include <algorithm>

#include "common/base/text.h"
#include "node/adapter/rocksdb/rocksdb_blobs.h"

namespace dynamo {
namespace {

// Less is not worth the tables around it, which are rewritten as well.
constexpr uint64_t kCompactedBytesMin = 64u << 10;
// Requests that never pause are served after so many times the pause.
constexpr int kPausesMax = 30;
// Less is not worth a flush.
constexpr std::chrono::milliseconds kSlowScansMin{50};
constexpr std::chrono::seconds kLookForGarbageEvery{10};

}  // namespace

RocksdbCompactor::RocksdbCompactor(Duration pause, Duration review_interval, rocksdb::DB* db,
                                   std::vector<rocksdb::ColumnFamilyHandle*> families, ScarceSpace* scarce,
                                   IdleCompaction* idle, const StoreHealth* health, Logger log, Metrics* metrics)
    : pause_(pause),
      review_interval_(review_interval),
      db_(db),
      families_(std::move(families)),
      scarce_(scarce),
      idle_(idle),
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
  Clock::time_point review = Clock::now() + review_interval_;
  for (Clock::time_point look_for_garbage = Clock::now() + kLookForGarbageEvery; !stop_;) {
    const Clock::time_point due = requested_.empty()
                                      ? Clock::time_point::max()
                                      : std::min(last_request_ + pause_, first_request_ + kPausesMax * pause_);
    if (Clock::now() >= review) {
      lock.unlock();
      scarce_->Review();
      review = Clock::now() + review_interval_;
      lock.lock();
    } else if (scanned_) {
      const Range range = *scanned_;
      const Clock::time_point began = Clock::now();
      lock.unlock();
      CompactScanned(range);
      lock.lock();
      scanned_.reset();
      last_scanned_ended_ = Clock::now();
      last_scanned_took_ = last_scanned_ended_ - began;
      changed_.notify_all();
    } else if (Clock::now() < std::min(due, look_for_garbage)) {
      changed_.wait_until(lock, std::min({due, look_for_garbage, review}));
    } else {
      const Ranges ranges = Clock::now() < due ? Ranges() : std::exchange(requested_, {});
      compacting_ = ranges.size();
      lock.unlock();
      CompactAll(ranges);
      const bool goes_on = CompactWhileIdle();
      if (!goes_on) CollectBlobs();
      look_for_garbage = goes_on ? Clock::now() : Clock::now() + kLookForGarbageEvery;
      lock.lock();
      compacting_ = 0;
      pending_->Set(static_cast<int64_t>(Pending()));
      changed_.notify_all();
    }
  }
}

// While clients write, each compaction of a range begins with a new table that spans all keys, and so rewrites the
// whole first level. Neighbouring ranges therefore share a step.
std::vector<RocksdbCompactor::Range> RocksdbCompactor::StepsFor(const Ranges& ranges) {
  std::vector<Range> steps;
  for (const auto& [name, range] : ranges) {
    if (!IsMostlyDeleted(range)) continue;
    const bool follows = !steps.empty() && steps.back().family == range.family;
    if (follows && TableBytesOf({range.family, steps.back().begin, range.end}) <= kManualCompactionBytes) {
      steps.back().end = std::max(steps.back().end, range.end);
    } else {
      steps.push_back(range);
    }
  }
  return steps;
}

void RocksdbCompactor::CompactAll(const Ranges& ranges) {
  const Clock::time_point began = Clock::now();
  size_t compacted = 0;
  for (const Range& range : StepsFor(ranges)) {
    // ScarceSpace compacts all ranges.
    if (!health_->MayWrite() || scarce_->is_scarce()) return;
    if (!Compact(range, {})) return;
    ++compacted;
  }
  if (compacted == 0) return;
  log_.Info("space_released compactions={} ms={}", compacted,
            std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count());
}

void RocksdbCompactor::CompactScanned(const Range& range) {
  if (!health_->MayWrite() || scarce_->is_scarce()) return;
  rocksdb::CompactRangeOptions options;
  // Otherwise a table that overlaps no other one moves to the last level as it is, with its deletions.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  Compact(range, options);
}

bool RocksdbCompactor::CompactWhileIdle() {
  if (!health_->MayWrite() || scarce_->is_scarce()) return false;
  const std::optional<IdleCompaction::Step> step = idle_->Next(Clock::now());
  rocksdb::CompactRangeOptions options;
  // For the tables of release 0.3.0 in the last level.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  return step && Compact({step->family, step->begin, step->end}, options);
}

void RocksdbCompactor::CollectBlobs() {
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    if (!health_->MayWrite() || !FamilyFiles::Of(db_, family).NeedCollection()) continue;
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(family, &files);
    uint64_t free_bytes = 0;
    db_->GetEnv()->GetFreeSpace(db_->GetName(), &free_bytes).PermitUncheckedError();
    // The tables are rewritten, too.
    if (scarce_->is_scarce() && SpaceOfAutomaticCompaction(db_, family) > free_bytes / 4) continue;
    if (const auto options = CollectionOf(files, free_bytes)) Compact({family, {}, {}}, *options);
  }
}

bool RocksdbCompactor::Compact(const Range& range, rocksdb::CompactRangeOptions options) {
  // Otherwise RocksDB 7 lets level 0 grow meanwhile.
  options.exclusive_manual_compaction = false;
  const rocksdb::Slice begin(range.begin), end(range.end);
  const rocksdb::Status status = end.empty() ? db_->CompactRange(options, range.family, nullptr, nullptr)
                                             : db_->CompactRange(options, range.family, &begin, &end);
  if (!status.ok() && !status.IsShutdownInProgress() && !status.IsManualCompactionPaused())
    log_.Warn("space_not_released error={}", Quoted(status.ToString()));
  return status.ok();
}

uint64_t RocksdbCompactor::TableBytesOf(const Range& range) {
  const rocksdb::Range keys(range.begin, range.end);
  uint64_t bytes = 0;
  return db_->GetApproximateSizes(range.family, &keys, 1, &bytes).ok() ? bytes : 0;
}

// RocksDB knows the size of a range in tables only, so blobs are taken to be spread as the tables are.
bool RocksdbCompactor::IsMostlyDeleted(const Range& range) {
  constexpr uint64_t kBlobBytesPerTableByteMax = 8;
  const FamilyFiles files = FamilyFiles::Of(db_, range.family);
  const uint64_t blob_bytes = files.blob_bytes - files.garbage_bytes;
  // Such tables say little about the blobs, and cost little to rewrite.
  if (blob_bytes > kBlobBytesPerTableByteMax * files.table_bytes) return true;
  uint64_t bytes = TableBytesOf(range);
  bytes += bytes * (blob_bytes / std::max<uint64_t>(files.table_bytes, 1));
  return bytes >= std::max(kCompactedBytesMin, 2 * range.live_bytes);
}

}  // namespace dynamo

#include "node/adapter/rocksdb/compaction/idle_compaction.h"

#include <algorithm>
#include <utility>

#include "node/adapter/rocksdb/compaction/bucket_sizes.h"
#include "node/adapter/rocksdb/rocksdb_blobs.h"

namespace dynamo {

IdleCompaction::IdleCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* objects,
                               rocksdb::ColumnFamilyHandle* names)
    : db_(db), objects_(objects), names_(names), last_sequence_(db->GetLatestSequenceNumber()) {
  for (rocksdb::ColumnFamilyHandle* family : {objects_, names_}) {
    rocksdb::TablePropertiesCollection tables;
    // All tables are open, so their properties are in memory.
    db->GetPropertiesOfAllTables(family, &tables).PermitUncheckedError();
    for (const auto& [path, table] : tables) {
      // The last start may have ended before it was idle.
      if (family == objects_) deleted_ += table->num_deletions;
    }
    // A new table has zstd, and tells the sizes of buckets.
    if (!std::ranges::all_of(tables, [](const auto& table) { return HasBucketSizes(*table.second); }))
      PlanStepsOf(family);
  }
}

std::optional<IdleCompaction::Step> IdleCompaction::Next(Clock::time_point now) {
  ObserveWrites(now);
  if (!is_idle_) return std::nullopt;
  if (steps_.empty() && HasMuchGarbage()) {
    deleted_ = dropped_bytes_ = 0;
    PlanStepsOf(objects_);
    PlanStepsOf(names_);
  }
  if (steps_.empty()) return std::nullopt;
  Step step = std::move(steps_.front());
  steps_.pop_front();
  return step;
}

void IdleCompaction::ObserveWrites(Clock::time_point now) {
  constexpr std::chrono::seconds kWindow{5};
  constexpr uint64_t kIdleRecordsPerWindow = 2500;
  const auto windows = static_cast<uint64_t>((now - observed_) / kWindow);
  if (windows == 0) return;
  const uint64_t sequence = db_->GetLatestSequenceNumber();
  is_idle_ = sequence - std::exchange(last_sequence_, sequence) < windows * kIdleRecordsPerWindow;
  observed_ = now;
}

// A compaction rewrites tables and no blobs, so fewer deletions pay for it where values are large. The count of
// deletions includes short-lived objects, and so needs a larger share.
bool IdleCompaction::HasMuchGarbage() const {
  constexpr uint64_t kRewrittenBytesForOneDeleted = 10, kRewrittenBytesForOneDropped = 50, kFreedBytesMin = 1u << 20;
  if (deleted_ == 0 && dropped_bytes_ == 0) return false;
  uint64_t objects = 0;
  db_->GetIntProperty(objects_, rocksdb::DB::Properties::kEstimateNumKeys, &objects);
  FamilyFiles all;
  for (rocksdb::ColumnFamilyHandle* family : {objects_, names_}) {
    const FamilyFiles files = FamilyFiles::Of(db_, family);
    all.table_bytes += files.table_bytes;
    all.blob_bytes += files.blob_bytes;
  }
  if (dropped_bytes_ >= std::max(all.table_bytes / kRewrittenBytesForOneDropped, kFreedBytesMin)) return true;
  const double share = std::min(static_cast<double>(deleted_) / static_cast<double>(objects + 1), 1.0);
  const auto freed_bytes = static_cast<uint64_t>(share * static_cast<double>(all.table_bytes + all.blob_bytes));
  return freed_bytes >= std::max(all.table_bytes / kRewrittenBytesForOneDeleted, kFreedBytesMin);
}

void IdleCompaction::PlanStepsOf(rocksdb::ColumnFamilyHandle* family) {
  const Bytes after_all_keys(64, '\xff');
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(family, &files);
  Bytes begin;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : files.levels.back().files) {
    bytes += table.size;
    if (bytes < kManualCompactionBytes) continue;
    steps_.push_back({family, std::exchange(begin, table.largestkey + '\0'), table.largestkey});
    bytes = 0;
  }
  steps_.push_back({family, std::move(begin), after_all_keys});
}

}  // namespace dynamo

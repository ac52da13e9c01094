#include "node/adapter/rocksdb/compaction/scarce_space.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "node/adapter/rocksdb/rocksdb_blobs.h"

namespace dynamo {

std::optional<FreeSpace> FreeSpace::Of(rocksdb::DB* db) {
  FreeSpace space;
  if (!db->GetEnv()->GetFreeSpace(db->GetName(), &space.free_bytes).ok()) return std::nullopt;
  db->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &space.unflushed_bytes);
  return space;
}

ScarceSpace::ScarceSpace(uint64_t reserve_bytes, rocksdb::DB* db, std::vector<rocksdb::ColumnFamilyHandle*> families,
                         TableCuts* cuts, const StoreHealth* health, Logger log)
    : reserve_bytes_(reserve_bytes),
      db_(db),
      families_(std::move(families)),
      cuts_(cuts),
      health_(health),
      log_(std::move(log)),
      is_scarce_(IsScarceNow()) {
  SetAutomaticCompactions();
}

bool ScarceSpace::IsScarceNow() const {
  if (health_->low_on_space()) return true;
  const std::optional<FreeSpace> space = FreeSpace::Of(db_);
  if (!space) return false;
  return std::ranges::any_of(families_, [&](rocksdb::ColumnFamilyHandle* family) {
    // The first test spares most disks the list of their tables.
    return space->free_bytes < reserve_bytes_ + FamilyFiles::Of(db_, family).table_bytes &&
           space->free_bytes < reserve_bytes_ + SpaceOfAutomaticCompaction(db_, family);
  });
}

void ScarceSpace::SetAutomaticCompactions() const {
  // It fails only to record the change in a file that no start reads.
  for (rocksdb::ColumnFamilyHandle* family : families_)
    db_->SetOptions(family, {{"disable_auto_compactions", is_scarce_ ? "true" : "false"}}).PermitUncheckedError();
}

void ScarceSpace::Review() {
  if (const bool was_scarce = is_scarce_.exchange(IsScarceNow()); was_scarce != is_scarce_) {
    log_.Info("storage_space_scarce={}", is_scarce());
    SetAutomaticCompactions();
  }
  const bool is_full = health_->low_on_space();
  if (!is_full) has_garbage_ = true;
  if (!is_scarce_ || !NextRoom() || Rests()) return;
  if (is_full && has_garbage_) {
    has_garbage_ = false;
    FlushIfAtLeast(/*unflushed_bytes=*/0);
    CompactAll();
  } else if (HasManyNewTables()) {
    CompactAll();
  }
}

// Deletions go on during a rest, and could take all that is left for the compaction after it.
bool ScarceSpace::Rests() const {
  if (Clock::now() >= rests_until_) return false;
  if (!health_->low_on_space()) return true;
  const uint64_t free_bytes = FreeSpace::Of(db_).value_or(FreeSpace()).free_bytes;
  return free_bytes + reserve_bytes_ / 8 > free_after_compaction_;
}

// A flush gives back the log, which has each write in full.
bool ScarceSpace::FlushIfAtLeast(uint64_t unflushed_bytes) const {
  const std::optional<FreeSpace> space = FreeSpace::Of(db_);
  if (!space || space->unflushed_bytes < unflushed_bytes || space->spare_bytes() == 0) return false;
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // Otherwise the call waits for compactions.
  // A failure reaches StoreHealth.
  return db_->Flush(options, families_).ok();
}

bool ScarceSpace::HasManyNewTables() const {
  return std::ranges::any_of(families_, [this](rocksdb::ColumnFamilyHandle* family) {
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(family, &files);
    return std::ssize(files.levels.front().files) >= db_->GetOptions(family).level0_file_num_compaction_trigger;
  });
}

void ScarceSpace::CompactAll() {
  // A few deletions in each table have the whole store rewritten. That may take a fifth of the time.
  constexpr int kRestForWork = 4;
  const Clock::time_point began = Clock::now();
  const uint64_t free_before = FreeSpace::Of(db_).value_or(FreeSpace()).free_bytes;
  rocksdb::Status failure;
  // The other families go on after a failure, because they may give back the space that this one has lacked.
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    rocksdb::Status status = BoundedCompaction(db_, family, cuts_, [this] { return NextRoom(); }).Run();
    if (!status.ok() && !status.IsIncomplete() && !status.IsShutdownInProgress()) failure = std::move(status);
  }
  const uint64_t free_after = FreeSpace::Of(db_).value_or(FreeSpace()).free_bytes;
  free_after_compaction_ = free_after;
  const Clock::time_point ended = Clock::now();
  const bool has_gained = free_after > free_before + reserve_bytes_ / 16;
  if (!has_gained) rests_until_ = ended + kRestForWork * (ended - began);
  if (has_gained) {
    log_.Info("space_released bytes={} ms={}", free_after - free_before,
              std::chrono::duration_cast<std::chrono::milliseconds>(ended - began).count());
  }
  if (failure.ok()) return;
  has_garbage_ = true;
  if (has_gained) return;
  rests_until_ = std::max(rests_until_, ended + std::chrono::seconds(10));
  log_.Warn("space_not_released free_bytes={} error={}", free_after, Quoted(failure.ToString()));
}

// On a full disk it first flushes what has gathered. The usual step leaves clients their part of the reserve.
std::optional<BoundedCompaction::Room> ScarceSpace::NextRoom() {
  if (!health_->MayWrite() || !IsScarceNow()) return std::nullopt;
  if (health_->low_on_space() && FlushIfAtLeast(reserve_bytes_ / 8)) has_garbage_ = true;
  const std::optional<FreeSpace> space = FreeSpace::Of(db_);
  if (!space) return std::nullopt;
  const auto spare_above = [spare = space->spare_bytes()](uint64_t kept) { return spare - std::min(spare, kept); };
  const uint64_t most = spare_above(reserve_bytes_ / 16);
  const uint64_t usual = std::max(reserve_bytes_ / 8, spare_above(reserve_bytes_) / 2);
  return BoundedCompaction::Room{std::min(usual, most), most};
}

}  // namespace dynamo

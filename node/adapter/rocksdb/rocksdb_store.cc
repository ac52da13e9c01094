#include "node/adapter/rocksdb/rocksdb_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/base/text.h"
#include "node/adapter/rocksdb/rocksdb_blobs.h"
#include "node/adapter/rocksdb/rocksdb_erasure.h"
#include "node/adapter/rocksdb/rocksdb_status.h"
#include "node/adapter/rocksdb/rocksdb_table_reads.h"
#include "node/env/sst_files_dropped.h"

namespace dynamo {
namespace {

std::string PathOfNewTables(const StoreSettings& settings) { return settings.directory + "/new-tables"; }

// DB::Open returns InvalidArgument if the CURRENT file or a column family is missing, and an I/O error if a table
// is missing.
bool IsIncomplete(const rocksdb::Status& status) {
  return status.IsInvalidArgument() || status.IsPathNotFound() || status.IsNotFound();
}

Error Damaged(const std::string& directory, const std::string& what) {
  return {Errc::kCorrupt, fmt::format("the database in the data directory {} is damaged: {}; it was not changed: "
                                      "start this node with an empty directory, and replace the old member",
                                      directory, what)};
}

Error OpenError(const rocksdb::Status& status, const std::string& directory) {
  if (IsDamage(status) || IsIncomplete(status)) return Damaged(directory, status.ToString());
  return ToError(status, "open the database in the data directory " + directory);
}

// A compaction on a full disk rewrites a table or two within the reserve.
constexpr uint64_t kTablesInReserve = 8;

// The next start may have to flush all write buffers at once. A large disk keeps more, so that it needs no small
// tables.
uint64_t ReserveOf(const StoreSettings& settings) {
  std::error_code unknown;
  const std::filesystem::space_info disk = std::filesystem::space(settings.directory, unknown);
  const uint64_t for_tables =
      unknown ? 0 : std::min<uint64_t>(disk.capacity / 100, kTablesInReserve * settings.file_bytes);
  return std::max(kWriteBuffersMax * settings.memory.write_buffer_bytes, for_tables);
}

}  // namespace

const Bytes& WithFamilyPrefix(ColumnFamily family, const Bytes& key, Bytes* prefixed) {
  if (family != ColumnFamily::kNames) return key;
  prefixed->reserve(kNamesPrefix.size() + key.size());
  return prefixed->assign(kNamesPrefix).append(key);
}

Result<std::unique_ptr<RocksdbStore>> RocksdbStore::Open(StoreSettings settings, Logger log, Metrics* metrics,
                                                         StoreHooks hooks) {
  Result<DataDirectory> directory = DataDirectory::Open(settings.directory);
  if (!directory) return Fail(std::move(directory.error()));
  std::unique_ptr<RocksdbStore> store(new RocksdbStore(std::move(settings), std::move(*directory)));
  Status opened = store->OpenDatabase(std::move(log), metrics, std::move(hooks));
  if (!opened) return Fail(std::move(opened.error()));
  return store;
}

Status RocksdbStore::OpenDatabase(Logger log, Metrics* metrics, StoreHooks hooks) {
  if (!hooks.stop) hooks.stop = [](const std::string&) { std::abort(); };
  if (hooks.env == nullptr) hooks.env = EnvWithReadLimits();
  health_ = std::make_shared<StoreHealth>(log, metrics, std::move(hooks.stop));

  const auto erasure = ReadErasure(settings_.directory);
  if (!erasure) return Fail(erasure.error());
  const bool is_new = directory_.fresh() || erasure->has_value();
  std::error_code ignored;
  if (is_new) {
    Clear();
  } else if (!std::filesystem::exists(directory_.store_path() + "/CURRENT", ignored)) {
    return Fail(Damaged(settings_.directory, "the file store/CURRENT is missing"));
  }
  std::filesystem::remove_all(PathOfNewTables(settings_), ignored);
  std::filesystem::create_directory(PathOfNewTables(settings_), ignored);
  rocksdb::DBOptions options = DatabaseOptions(settings_.memory, settings_.cores, hooks.env, log);
  options.create_if_missing = is_new;
  options.avoid_flush_during_shutdown = settings_.is_temporary;
  options.create_missing_column_families = is_new;
  block_cache_ = std::make_shared<BlockCache>(settings_.memory);
  std::vector<rocksdb::ColumnFamilyDescriptor> families = ColumnFamilies(settings_.memory, block_cache_->cache());
  SyncerSettings& syncing = settings_.syncer;
  if (syncing.free_bytes_min == 0) {
    syncing.free_bytes_min = ReserveOf(settings_);
    settings_.file_bytes = std::min(settings_.file_bytes, syncing.free_bytes_min / kTablesInReserve);
  }
  for (rocksdb::ColumnFamilyDescriptor& family : families) {
    family.options.target_file_size_base = settings_.file_bytes;
    family.options.sst_partitioner_factory = cuts_;
    family.options.disable_auto_compactions = true;  // Until ScarceSpace has looked at the disk.
  }
  damage_ = std::make_unique<DamagedSstFiles>(settings_.directory, log);
  uint64_t lost_records = 0;
  if (!is_new) {
    const rocksdb::Status read = log_watch_.CountLost(options, families, directory_.store_path(), &lost_records);
    if (!read.ok()) return Fail(OpenError(read, settings_.directory));
    // Nothing may be written before the loss is stored, because new sequence numbers would hide it.
    if (lost_records == 0) damage_->Drop(options, families, directory_.store_path());
    if (lost_records > 0) KeepLogs();
  }
  health_->set_on_damage([damage = damage_.get()](const rocksdb::Status& error) { return damage->Note(error); });
  options.listeners = {health_, block_cache_};
  rocksdb::DB* db = nullptr;
  const rocksdb::Status opened = rocksdb::DB::Open(options, directory_.store_path(), families, &families_, &db);
  if (!opened.ok()) return Fail(OpenError(opened, settings_.directory));
  db_.reset(db);
  block_cache_->AddTablesOf(db, families_);
  sequence_at_start_ = db->GetLatestSequenceNumber();
  if (lost_records > 0) {
    log.Error("storage_log_lost synced_records={}", lost_records);
    if (Status noted = PutMeta({{kRolledBackKey, "1"}}); !noted) return noted;
  }
  if (Status watched = log_watch_.Begin(); !watched) return watched;
  log_watch_.OnSynced(sequence_at_start_);
  if (*erasure) {
    const Status erased = PutMeta(**erasure).and_then([this] { return EndErasure(settings_.directory); });
    if (!erased) return erased;
  }
  if (is_new) {
    if (Status ready = directory_.MarkReady(); !ready) return ready;
  } else {
    if (const rocksdb::Status moved = MoveLargeValuesOutOfLevel0(db, families_); !moved.ok())
      log.Warn("storage_table_not_rewritten error={}", Quoted(moved.ToString()));
  }

  syncer_ = std::make_unique<RocksdbSyncer>(syncing, db_.get(), health_.get(), &log_watch_, metrics);
  health_->set_on_read_only([syncer = syncer_.get()] { syncer->Wake(); });
  syncer_->Wake();  // The store may already be read-only.
  scarce_space_ = std::make_unique<ScarceSpace>(syncing.free_bytes_min, db, families_, cuts_.get(), health_.get(), log);
  idle_compaction_ = std::make_unique<IdleCompaction>(db, family(ColumnFamily::kObjects), family(ColumnFamily::kNames));
  compactor_ = std::make_unique<RocksdbCompactor>(settings_.compactor_pause, syncing.recovery_interval, db, families_,
                                                  scarce_space_.get(), idle_compaction_.get(), health_.get(),
                                                  std::move(log), metrics);
  readers_ = std::make_unique<asio::thread_pool>(static_cast<size_t>(std::max(settings_.reader_threads, 1)));
  return {};
}

void RocksdbStore::Clear() {
  std::error_code ignored;
  DamagedSstFiles::Forget(settings_.directory);
  std::filesystem::remove(log_watch_.Path(), ignored);
  std::filesystem::remove_all(directory_.store_path(), ignored);
  std::filesystem::create_directory(directory_.store_path(), ignored);
}

void RocksdbStore::KeepLogs() const {
  const std::filesystem::path kept = DamagedSstFiles::CopiesIn(settings_.directory);
  std::error_code ignored;
  std::filesystem::create_directory(kept, ignored);
  for (const auto& file : std::filesystem::directory_iterator(directory_.store_path(), ignored)) {
    if (file.path().extension() == ".log")
      std::filesystem::create_hard_link(file, kept / file.path().filename(), ignored);
  }
}

Status RocksdbStore::PutMeta(const std::vector<KeyValue>& records) {
  rocksdb::WriteBatch batch;
  for (const auto& [key, value] : records) batch.Put(family(ColumnFamily::kMeta), key, value).PermitUncheckedError();
  rocksdb::Status status = db_->Write({}, &batch);
  if (status.ok()) status = db_->SyncWAL();
  return status.ok() ? Status() : Fail(ToError(status, "write to the database in " + settings_.directory));
}

std::string RocksdbStore::NewTablePath() { return fmt::format("{}/{}.sst", PathOfNewTables(settings_), ++new_tables_); }

bool RocksdbStore::HoldsWriters() {
  uint64_t held = 0;
  return db_->GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &held) && held != 0;
}

double RocksdbStore::CompactionDebt() {
  constexpr double kTablesWithoutDebt = 16, kTablesOfFullDebt = kLevel0TablesMax - 4;
  // RocksDB then stops no writer, and deletions must go on.
  if (scarce_space_->is_scarce()) return 0;
  const auto bytes_of_stop = static_cast<double>(rocksdb::ColumnFamilyOptions().hard_pending_compaction_bytes_limit);
  double debt = 0;
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    std::string tables = "0";
    uint64_t pending_bytes = 0;
    db_->GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &tables);
    db_->GetIntProperty(family, rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &pending_bytes);
    const double of_level0 = (std::stod(tables) - kTablesWithoutDebt) / (kTablesOfFullDebt - kTablesWithoutDebt);
    const double of_others = 2 * static_cast<double>(pending_bytes) / bytes_of_stop - 1;
    debt = std::max({debt, of_level0, of_others});
  }
  return std::min(debt, 1.0);
}

Status RocksdbStore::RaiseFormat() {
  const std::lock_guard lock(raising_format_);
  return directory_.RaiseFormat();
}

void RocksdbStore::FlushIfLarge(bool wait) {
  uint64_t bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeActiveMemTable, &bytes);
  if (bytes <= settings_.memory.write_buffer_bytes / 2 || health_->low_on_space() || health_->stopped() ||
      HoldsWriters())
    return;
  rocksdb::FlushOptions options;
  options.wait = wait;
  options.allow_write_stall = true;  // Otherwise the call waits for compactions.
  db_->Flush(options, families_).PermitUncheckedError();
}

StoreSpace RocksdbStore::SpaceOfDisk() {
  StoreSpace space;
  std::error_code silent;
  const std::filesystem::space_info disk = std::filesystem::space(settings_.directory, silent);
  if (!silent) space.capacity_bytes = disk.capacity;
  db_->GetEnv()->GetFreeSpace(db_->GetName(), &space.free_bytes).PermitUncheckedError();
  space.reserve_bytes = settings_.syncer.free_bytes_min;
  return space;
}

StoreSpace RocksdbStore::Space() {
  StoreSpace space = SpaceOfDisk();
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    const FamilyFiles files = FamilyFiles::Of(db_.get(), family);
    space.data_bytes += files.table_bytes + files.blob_bytes;
  }
  space.read_only = health_->low_on_space();
  return space;
}

RocksdbStore::~RocksdbStore() {
  if (readers_) readers_->join();
  if (!db_) return;
  health_->set_on_read_only(nullptr);
  syncer_.reset();
  compactor_.reset();
  for (rocksdb::ColumnFamilyHandle* family : families_) db_->DestroyColumnFamilyHandle(family);
  db_.reset();
}

}  // namespace dynamo

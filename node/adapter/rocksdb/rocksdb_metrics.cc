#include "node/adapter/rocksdb/rocksdb_metrics.h"

#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>

namespace dynamo {
namespace {

// Sum over all column families.
int64_t SumOf(RocksdbStore& store, const std::string& property) {
  int64_t sum = 0;
  for (const ColumnFamily family :
       {ColumnFamily::kObjects, ColumnFamily::kHints, ColumnFamily::kMeta, ColumnFamily::kElements}) {
    std::string value;
    if (store.db().GetProperty(store.family(family), property, &value)) sum += std::stoll(value);
  }
  return sum;
}

int64_t BytesOfLogs(const std::string& directory) {
  int64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator file(directory, error), end; !error && file != end; file.increment(error)) {
    if (file->path().extension() != ".log") continue;
    std::error_code gone;
    const uintmax_t size = file->file_size(gone);
    if (!gone) bytes += static_cast<int64_t>(size);
  }
  return bytes;
}

}  // namespace

StoreMetrics::StoreMetrics(Metrics* metrics, RocksdbStore* store)
    : store_(store),
      writes_stopped_(
          &metrics->gauge("dynamo_storage_writes_stopped", "1 while writes wait for a flush or a compaction to end")),
      compaction_debt_(&metrics->gauge("dynamo_storage_compaction_pending_bytes",
                                       "Bytes that compactions must rewrite to bring all levels to their size")),
      level0_files_(&metrics->gauge("dynamo_storage_level0_files", "Tables flushed but not compacted yet")),
      log_bytes_(&metrics->gauge("dynamo_storage_log_bytes", "Size of the write-ahead logs, replayed at a start")),
      table_reader_bytes_(
          &metrics->gauge("dynamo_storage_table_reader_bytes", "Memory of open tables, outside the block cache")),
      block_cache_bytes_(
          &metrics->gauge("dynamo_storage_block_cache_bytes", "Memory of the block cache: data, indexes and filters")),
      index_bytes_(
          &metrics->gauge("dynamo_storage_index_bytes", "Memory that the indexes and filters of all tables need")) {}

uint64_t StoreMetrics::WriteBufferBytes() const {
  return static_cast<uint64_t>(SumOf(*store_, rocksdb::DB::Properties::kSizeAllMemTables));
}

uint64_t StoreMetrics::CompactionBytes() const {
  uint64_t running = 0;
  store_->db().GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &running);
  const auto tables = static_cast<uint64_t>(level0_files_->value());
  return running == 0 ? 0 : (running + tables) * store_->settings().memory.bytes_of_a_merged_table();
}

void StoreMetrics::Refresh() {
  using Properties = rocksdb::DB::Properties;
  writes_stopped_->Set(store_->HoldsWriters() ? 1 : 0);
  compaction_debt_->Set(SumOf(*store_, Properties::kEstimatePendingCompactionBytes));
  level0_files_->Set(SumOf(*store_, Properties::kNumFilesAtLevelPrefix + "0"));
  log_bytes_->Set(BytesOfLogs(store_->db().GetName()));
  table_reader_bytes_->Set(SumOf(*store_, Properties::kEstimateTableReadersMem));
  block_cache_bytes_->Set(static_cast<int64_t>(store_->block_cache().cache()->GetUsage()));
  index_bytes_->Set(static_cast<int64_t>(store_->block_cache().index_bytes()));
}

}  // namespace dynamo

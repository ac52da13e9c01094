#include "node/adapter/rocksdb/rocksdb_block_cache.h"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace dynamo {
namespace {

std::shared_ptr<rocksdb::Cache> NewBlockCache(uint64_t bytes) {
  rocksdb::LRUCacheOptions options;
  options.capacity = bytes;
  // For indexes, filters, and the data blocks that were read twice. Other blocks use what these leave.
  options.high_pri_pool_ratio = 0.9;
  return rocksdb::NewLRUCache(options);
}

// The allocator rounds each block up, and the cache counts its own entries.
uint64_t IndexBytesOf(const rocksdb::TableProperties& table) {
  const uint64_t dictionary_bytes = table.compression_name == "ZSTD" ? 2 * kDictionaryBytes : 0;
  return (table.index_size + table.filter_size + dictionary_bytes) * 5 / 4;
}

}  // namespace

BlockCache::BlockCache(const StoreMemory& memory) : memory_(memory), cache_(NewBlockCache(memory.block_cache_bytes)) {}

void BlockCache::AddTablesOf(rocksdb::DB* db, const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  for (rocksdb::ColumnFamilyHandle* family : families) {
    rocksdb::TablePropertiesCollection tables;
    // All tables are open, so their properties are in memory.
    db->GetPropertiesOfAllTables(family, &tables).PermitUncheckedError();
    for (const auto& [path, table] : tables) SetTable(path, IndexBytesOf(*table));
  }
}

void BlockCache::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok()) SetTable(info.file_path, IndexBytesOf(info.table_properties));
}

void BlockCache::OnExternalFileIngested(rocksdb::DB* /*db*/, const rocksdb::ExternalFileIngestionInfo& info) {
  SetTable(info.internal_file_path, IndexBytesOf(info.table_properties));
}

void BlockCache::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) { SetTable(info.file_path, 0); }

void BlockCache::SetTable(const std::string& path, uint64_t bytes) {
  const std::string name = std::filesystem::path(path).filename();
  const std::lock_guard lock(mutex_);
  index_bytes_ = index_bytes_ + bytes - std::exchange(tables_[name], bytes);
  if (bytes == 0) tables_.erase(name);
  Resize();
}

void BlockCache::set_shrunk(bool shrunk) {
  const std::lock_guard lock(mutex_);
  shrunk_ = shrunk;
  Resize();
}

void BlockCache::Resize() {
  const uint64_t bytes = memory_.block_cache_bytes + std::min(index_bytes(), memory_.index_bytes_max);
  cache_->SetCapacity(shrunk_ ? bytes / 8 : bytes);
}

}  // namespace dynamo

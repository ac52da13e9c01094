// The block cache of the store. Its capacity grows with the indexes and filters of the tables, up to a limit.
//
// A lookup that finds index and filter in memory reads one block of the disk instead of three or more. Data blocks are
// evicted first, since the page cache has them too. Unlike pinned blocks, indexes and filters are evicted when they do
// not fit, so a small container can open a large disk.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
// RocksDB 8 has moved the class Cache.
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "node/adapter/rocksdb/rocksdb_options.h"

namespace dynamo {

// Thread-safe. RocksDB calls it as a listener.
class BlockCache final : public rocksdb::EventListener {
 public:
  explicit BlockCache(const StoreMemory& memory);

  const std::shared_ptr<rocksdb::Cache>& cache() const { return cache_; }
  // Adds the tables that the database had when it was opened.
  void AddTablesOf(rocksdb::DB* db, const std::vector<rocksdb::ColumnFamilyHandle*>& families);
  // The memory that the indexes, filters and dictionaries of all tables need.
  uint64_t index_bytes() const { return index_bytes_; }

  // While it is set, the cache has an eighth of its capacity.
  void set_shrunk(bool shrunk);

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db, const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  // `bytes`: 0 removes the table.
  void SetTable(const std::string& path, uint64_t bytes);
  void Resize();  // Under the mutex.

  const StoreMemory memory_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  std::mutex mutex_;
  std::map<std::string, uint64_t> tables_;  // By file name.
  bool shrunk_ = false;
  std::atomic<uint64_t> index_bytes_ = 0;
};

}  // namespace dynamo

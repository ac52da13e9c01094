// RocksDB's options. The values were chosen by measurement (tests/bench).
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "common/base/log.h"

namespace dynamo {

constexpr int kWriteBuffersMax = 3, kLevel0TablesMax = 48;
// Of each table in the last level. The block cache has it once more, in the form that zstd reads.
constexpr uint32_t kDictionaryBytes = 32u << 10;

// Memory budget of the engine, in bytes.
struct StoreMemory {
  uint64_t write_buffer_bytes = 32 << 20;  // Of one buffer; up to kWriteBuffersMax are in use at a time.
  uint64_t block_cache_bytes = 32 << 20;
  uint64_t index_bytes_max = 0;                   // The block cache grows by up to this for indexes and filters.
  uint64_t index_bytes_of_a_table_max = 8 << 20;  // A compaction holds it several times.
  // A compaction has a block and a buffer for each table of level 0. Values of this size or more are in no block.
  uint64_t blob_bytes_min = 512 << 10;
  uint64_t readahead_bytes = 512 << 10;  // Of the buffer; 0: only the kernel reads ahead.

  int flush_threads = 1;
  int compactions_max = 1;  // At a time.

  uint64_t bytes_of_a_merged_table() const { return blob_bytes_min + readahead_bytes; }
  uint64_t bytes_of_a_compaction() const { return kLevel0TablesMax * bytes_of_a_merged_table(); }

  // Derives the sizes from `budget_bytes`, the memory limit of the whole process, and from the number of writers.
  static StoreMemory FitInto(uint64_t budget_bytes, uint32_t shards = 1);
};

// RocksDB's "default", which has names and the elements of large sets, so that earlier releases can open the store;
// then the others in the order of ColumnFamily (env/storage.h).
std::vector<rocksdb::ColumnFamilyDescriptor> ColumnFamilies(const StoreMemory& memory,
                                                            const std::shared_ptr<rocksdb::Cache>& cache);

// Also configures the environment's threads. Compactions get up to half of the `cores`.
rocksdb::DBOptions DatabaseOptions(const StoreMemory& memory, int cores, rocksdb::Env* env, const Logger& log);

}  // namespace dynamo

// RocksDB's own statistics as metrics.
#pragma once

#include "common/base/metrics.h"
#include "node/adapter/rocksdb/rocksdb_store.h"

namespace dynamo {

class StoreMetrics {
 public:
  // Both outlive it.
  StoreMetrics(Metrics* metrics, RocksdbStore* store);
  void Refresh();

  // The memory of the write buffers, and an estimate of that of running compactions.
  uint64_t WriteBufferBytes() const;
  uint64_t CompactionBytes() const;

 private:
  RocksdbStore* store_;
  Gauge* writes_stopped_;
  Gauge* compaction_debt_;
  Gauge* level0_files_;
  Gauge* log_bytes_;
  Gauge* table_reader_bytes_;
  Gauge* block_cache_bytes_;
  Gauge* index_bytes_;
};

}  // namespace dynamo

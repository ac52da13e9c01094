// The store of a node: a RocksDB database in the data directory, shared by the node's shards.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <boost/asio/thread_pool.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/headroom.h"
#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "node/adapter/rocksdb/compaction/rocksdb_compactor.h"
#include "node/adapter/rocksdb/fair_reads.h"
#include "node/adapter/rocksdb/rocksdb_block_cache.h"
#include "node/adapter/rocksdb/rocksdb_damage.h"
#include "node/adapter/rocksdb/rocksdb_directory.h"
#include "node/adapter/rocksdb/rocksdb_health.h"
#include "node/adapter/rocksdb/rocksdb_log_watch.h"
#include "node/adapter/rocksdb/rocksdb_options.h"
#include "node/adapter/rocksdb/rocksdb_syncer.h"
#include "node/env/storage.h"

namespace dynamo {

struct StoreSettings {
  std::string directory;
  bool is_temporary = false;  // The store ends with the process, so no write waits for a sync.
  StoreMemory memory;
  SyncerSettings syncer;
  uint64_t file_bytes = 64u << 20;                      // Of the tables that compactions write.
  Duration compactor_pause = std::chrono::seconds(10);  // See RocksdbCompactor.
  int cores = 2;                                        // Processors that the process may use.
  int reader_threads = 4;                               // Number of concurrent disk reads.
  // What a shard reads from the page cache in one wake-up. The reader threads do the rest.
  size_t shard_read_bytes_max = 2u << 20;
  Headroom headroom;                   // For large values that are read.
  size_t value_bytes_max = 50u << 20;  // To which a blob is expected to decompress at most.
};

struct StoreSpace {
  uint64_t capacity_bytes = 0, free_bytes = 0;  // Of the file system; 0: unknown.
  uint64_t reserve_bytes = 0;                   // With less free space the store is read-only.
  uint64_t data_bytes = 0;                      // Size of the store's tables and blob files.
  bool read_only = false;
};

// Replacements for tests.
struct StoreHooks {
  // Ends the process; nullptr: abort().
  std::function<void(const std::string& why)> stop;
  // nullptr: EnvWithReadLimits(), which a replacement should wrap. Must outlive the store.
  rocksdb::Env* env = nullptr;
};

// kElements (records of large sets and hashes) and kNames (the key index) share RocksDB's default family, because
// release 0.1.0 cannot open a store with further ones. Names are behind the elements: these begin with a position on
// the ring, and no key has this one, except with a probability of 2^-64.
inline constexpr std::string_view kNamesPrefix = "\xff\xff\xff\xff\xff\xff\xff\xff";
// The key as it is stored. `prefixed` holds it if it differs.
const Bytes& WithFamilyPrefix(ColumnFamily family, const Bytes& key, Bytes* prefixed);

class RocksdbStore {
 public:
  // Errors are those of DataDirectory::Open, and:
  //  kCorrupt  the database is damaged; it was not changed
  //  kStorage  the database cannot be read or written
  static Result<std::unique_ptr<RocksdbStore>> Open(StoreSettings settings, Logger log, Metrics* metrics,
                                                    StoreHooks hooks = {});
  // Destroy all RocksdbStorage objects first. All writes are kept, synced or not.
  ~RocksdbStore();
  RocksdbStore(const RocksdbStore&) = delete;
  RocksdbStore& operator=(const RocksdbStore&) = delete;

  const StoreSettings& settings() const { return settings_; }
  rocksdb::DB& db() { return *db_; }
  rocksdb::ColumnFamilyHandle* family(ColumnFamily family) {
    const bool shared = family == ColumnFamily::kElements || family == ColumnFamily::kNames;
    return families_[shared ? 0 : static_cast<size_t>(family) + 1];
  }
  const std::vector<rocksdb::ColumnFamilyHandle*>& families() const { return families_; }
  // For a table that the database takes over later. What is left of them is deleted by the next start.
  std::string NewTablePath();
  StoreHealth& health() { return *health_; }
  BlockCache& block_cache() { return *block_cache_; }
  DamagedSstFiles& damage() { return *damage_; }
  uint64_t sequence_at_start() const { return sequence_at_start_; }
  // True while RocksDB blocks writes until a flush or a compaction has ended.
  bool HoldsWriters();
  // As in the Storage port.
  double CompactionDebt();
  Status RaiseFormat();
  StoreSpace Space();
  // Only its first three figures, which need no list of the files.
  StoreSpace SpaceOfDisk();
  // Flushes the write buffers if they hold more than half of one. A failure reaches StoreHealth.
  void FlushIfLarge(bool wait);
  RocksdbSyncer& syncer() { return *syncer_; }
  ScarceSpace& scarce_space() { return *scarce_space_; }
  IdleCompaction& idle_compaction() { return *idle_compaction_; }
  RocksdbCompactor& compactor() { return *compactor_; }
  // Threads for reads that may wait for the disk.
  asio::thread_pool& readers() { return *readers_; }
  FairReads& fair_reads() { return fair_reads_; }

 private:
  RocksdbStore(StoreSettings settings, DataDirectory directory)
      : settings_(std::move(settings)), directory_(std::move(directory)), log_watch_(settings_.directory) {}
  Status OpenDatabase(Logger log, Metrics* metrics, StoreHooks hooks);
  // Removes the store, and the files that describe it.
  void Clear();
  // Keeps links to the logs, which RocksDB deletes with all that follows their damage.
  void KeepLogs() const;
  Status PutMeta(const std::vector<KeyValue>& records);

  StoreSettings settings_;
  DataDirectory directory_;
  std::mutex raising_format_;
  LogWatch log_watch_;
  std::unique_ptr<DamagedSstFiles> damage_;
  std::shared_ptr<StoreHealth> health_;      // Shared with RocksDB, which calls it as a listener.
  std::shared_ptr<BlockCache> block_cache_;  // Likewise.
  std::shared_ptr<TableCuts> cuts_ =
      std::make_shared<TableCuts>(settings_.memory.index_bytes_of_a_table_max);  // Likewise.
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  uint64_t sequence_at_start_ = 0;
  std::atomic<uint64_t> new_tables_{0};
  std::unique_ptr<RocksdbSyncer> syncer_;
  std::unique_ptr<ScarceSpace> scarce_space_;
  std::unique_ptr<IdleCompaction> idle_compaction_;
  std::unique_ptr<RocksdbCompactor> compactor_;
  FairReads fair_reads_;
  std::unique_ptr<asio::thread_pool> readers_;
};

}  // namespace dynamo

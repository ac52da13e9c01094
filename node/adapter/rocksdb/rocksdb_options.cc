#include "node/adapter/rocksdb/rocksdb_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "node/adapter/rocksdb/compaction/bucket_sizes.h"
#include "node/adapter/rocksdb/compaction/index_of_output.h"
#include "node/adapter/rocksdb/rocksdb_blobs.h"

namespace dynamo {
namespace {

constexpr uint64_t kMiB = 1 << 20;

// Forwards RocksDB's warnings and errors to the node's log.
class LogBridge final : public rocksdb::Logger {
 public:
  explicit LogBridge(dynamo::Logger log) : rocksdb::Logger(rocksdb::WARN_LEVEL), log_(std::move(log)) {}

  void Logv(const char* format, va_list arguments) override { Logv(rocksdb::WARN_LEVEL, format, arguments); }
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    // The options logged at each start have the header level, which is above all others.
    if (level < rocksdb::WARN_LEVEL || level == rocksdb::HEADER_LEVEL) return;
    char line[512];
    std::vsnprintf(line, sizeof(line), format, arguments);
    // A read that TableFile has put off is no fault.
    if (std::string_view(line).contains(rocksdb::Status::Busy().ToString())) return;
    log_.Warn("rocksdb message={}", Quoted(line));
  }

 private:
  dynamo::Logger log_;
};

// Begins a new block for a large entry. A scan or compaction holds one block of each table of level 0, mostly that with
// the head of a key's records, which would otherwise have the first record in it, however large that is.
//
// Lets a block grow where neighbouring keys have a long beginning in common, as members of a set can. The index has
// that beginning once for each block, and its top level stays in memory.
class BlockEnds final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "BlockEnds"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions& options,
                                                 const rocksdb::BlockBuilder& block) const override {
    return new Policy(by_size_.NewFlushBlockPolicy(options, block));
  }

 private:
  class Policy final : public rocksdb::FlushBlockPolicy {
   public:
    explicit Policy(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) { IndexBytesOfOutput() = 0; }

    // Precedes each entry. Only for the first one of a table is the block empty, and must not end.
    bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
      const size_t bytes = key.size() + value.size();
      const bool is_full = by_size_->Update(key, value) || (block_bytes_ != 0 && bytes >= kLargeBytes);
      const size_t shared = key.difference_offset(last_long_key_);
      const bool ends = is_full && (block_bytes_ >= kBlockBytesPerIndexByte * shared || unshared_ >= kUnsharedMax);
      if (ends) {
        IndexBytesOfOutput() += kBlockIndexBytes + shared;
        block_bytes_ = unshared_ = 0;
      }
      block_bytes_ += bytes;
      unshared_ += bytes - shared;
      last_long_key_.assign(key.data(), key.size() >= kLongKeyBytes ? key.size() : 0);
      return ends;
    }

   private:
    static constexpr size_t kLargeBytes = 64u << 10, kLongKeyBytes = 256;
    // With a key that is not long.
    static constexpr size_t kBlockIndexBytes = 80;
    static constexpr size_t kBlockBytesPerIndexByte = 64, kUnsharedMax = 4 * kMiB;

    std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
    std::string last_long_key_;  // Empty: the last key was short.
    size_t block_bytes_ = 0;     // Of its keys and values.
    size_t unshared_ = 0;        // Without the beginnings that long keys share, which a block mostly leaves out.
  };

  rocksdb::FlushBlockBySizePolicyFactory by_size_;
};

rocksdb::ColumnFamilyOptions FamilyOptions(const StoreMemory& memory, std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(cache);
  // One absent key in a thousand passes the filter of a table. Each costs a change of threads, and a read of the disk.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(16));
  table.format_version = 5;
  table.flush_block_policy_factory = std::make_shared<BlockEnds>();
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  // Indexes and filters take up to 1 % of the data. They are partitioned and share the cache: on the heap they
  // would grow without limit, and a small container could not open a large disk. This costs about 1.5 us of
  // processor time per read.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  // Otherwise the top levels, which stay in memory, have the whole last key, and that may be a long member of a set.
  table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kShortenSeparatorsAndSuccessor;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // After its first sequential read a scan reads ahead by the maximum, because the service's pages are that large.
  table.initial_auto_readahead_size = table.max_auto_readahead_size;

  rocksdb::ColumnFamilyOptions options;
  options.write_buffer_size = memory.write_buffer_bytes;
  options.max_write_buffer_number = kWriteBuffersMax;
  // A buffer counts its whole blocks as unflushed, and a full disk keeps that much of its reserve free.
  options.arena_block_size = std::min(memory.write_buffer_bytes / 64, kMiB);
  // New keys are looked up before they are written. Without a filter that costs several us for each buffer.
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.01;
  options.level0_file_num_compaction_trigger = 8;
  options.max_bytes_for_level_base = std::max(options.max_bytes_for_level_base, 8 * memory.write_buffer_bytes);
  // RocksDB must not slow writers down, because that would make shard threads sleep. The service does that, by
  // Storage::compaction_debt. When writers are stopped, the storage is notified and queues the writes.
  options.level0_stop_writes_trigger = kLevel0TablesMax;
  options.level0_slowdown_writes_trigger = options.level0_stop_writes_trigger;
  options.soft_pending_compaction_bytes_limit = options.hard_pending_compaction_bytes_limit;
  options.level_compaction_dynamic_level_bytes = true;
  options.compression = rocksdb::kLZ4Compression;
  UseBlobFiles(memory.blob_bytes_min, &options);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

// For the families that have most of the data. Nine tenths of it are in the last level, where it is seldom rewritten.
// A dictionary gives small blocks what the values have in common. One of samples compresses nearly as well as a trained
// one, and takes no time. Values in blob files stay with LZ4, which bounds how much a read of them expands.
rocksdb::ColumnFamilyOptions OptionsOfData(const StoreMemory& memory, std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::ColumnFamilyOptions options = FamilyOptions(memory, std::move(cache));
  options.bottommost_compression = rocksdb::kZSTD;
  rocksdb::CompressionOptions& zstd = options.bottommost_compression_opts;
  zstd.enabled = true;
  zstd.level = 3;
  zstd.max_dict_bytes = kDictionaryBytes;
  // The blocks that the samples are taken from. RocksDB takes their memory from the block cache.
  zstd.max_dict_buffer_bytes = std::min(memory.block_cache_bytes / 8, 8 * kMiB);
  options.table_properties_collector_factories.push_back(NewBucketSizesCollectors());
  return options;
}

}  // namespace

StoreMemory StoreMemory::FitInto(uint64_t budget_bytes, uint32_t shards) {
  // One thread flushes what about four shards write. All buffers but one can be flushed at a time.
  constexpr uint32_t kShardsPerFlushThread = 4;
  StoreMemory memory;
  memory.flush_threads = shards > kShardsPerFlushThread ? kWriteBuffersMax - 1 : 1;
  // A start replays up to three buffers.
  const uint64_t of_shards = memory.write_buffer_bytes * std::clamp<uint32_t>(shards / 2, 1, 4);
  memory.write_buffer_bytes = std::clamp<uint64_t>(budget_bytes / 32, 2 * kMiB, of_shards);
  memory.block_cache_bytes = std::clamp<uint64_t>(budget_bytes / 16, 4 * kMiB, 16384 * kMiB);
  memory.index_bytes_max = budget_bytes / 16 * 3;
  memory.index_bytes_of_a_table_max = std::max(budget_bytes / 128, kMiB);
  memory.blob_bytes_min = std::clamp<uint64_t>(budget_bytes / 2048, 64 << 10, memory.blob_bytes_min);
  memory.readahead_bytes = budget_bytes < 1024 * kMiB ? 0 : std::min(budget_bytes / 2048, 2 * kMiB);
  memory.compactions_max =
      static_cast<int>(std::clamp<uint64_t>(budget_bytes / 32 / memory.bytes_of_a_compaction(), 1, 16));
  return memory;
}

std::vector<rocksdb::ColumnFamilyDescriptor> ColumnFamilies(const StoreMemory& memory,
                                                            const std::shared_ptr<rocksdb::Cache>& cache) {
  // The buffers are equal, because an item passes through three families, and the first that is full flushes all.
  rocksdb::ColumnFamilyOptions meta = FamilyOptions(memory, cache);
  // The steps of consistent types overwrite few keys, so an insert begins its search at the key's last version.
  meta.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewNoopTransform());
  // Each step is soon overwritten, so to compress it would cost time and save no space.
  meta.compression = meta.blob_compression_type = rocksdb::kNoCompression;
  // After many objects were deleted, a listing would read what is left of their names.
  constexpr size_t kWindow = 16384, kDeletionsMax = kWindow / 2;
  rocksdb::ColumnFamilyOptions names = OptionsOfData(memory, cache);
  names.table_properties_collector_factories.push_back(
      rocksdb::NewCompactOnDeletionCollectorFactory(kWindow, kDeletionsMax));
  return {{rocksdb::kDefaultColumnFamilyName, names},
          {"objects", OptionsOfData(memory, cache)},
          {"hints", FamilyOptions(memory, cache)},
          {"meta", meta}};
}

rocksdb::DBOptions DatabaseOptions(const StoreMemory& memory, int cores, rocksdb::Env* env, const Logger& log) {
  const int compactions = std::clamp(cores / 2, 1, memory.compactions_max);
  env->SetBackgroundThreads(compactions, rocksdb::Env::LOW);
  env->SetBackgroundThreads(memory.flush_threads, rocksdb::Env::HIGH);

  rocksdb::DBOptions options;
  options.env = env;
  options.info_log = std::make_shared<LogBridge>(log);
  options.max_background_compactions = compactions;
  options.max_background_flushes = memory.flush_threads;
  // Each further one would hold a block of each table of level 0.
  options.max_subcompactions = 1;
  // A flush begins at this sum of all families, and writes meanwhile fill one more buffer.
  options.db_write_buffer_size = memory.write_buffer_bytes * (kWriteBuffersMax - 1);
  // Limits the log that a start replays, and the logs that a rarely written family keeps alive.
  options.max_total_wal_size = 2 * memory.write_buffer_bytes * kWriteBuffersMax;
  // With a limit, RocksdbStorage::TryGet would open tables, and so make the shard wait for the disk.
  options.max_open_files = -1;
  // With 0, RocksDB 7 lets the kernel read ahead, but RocksDB 9 waits for each block. RocksDB 9 needs no buffer,
  // because it passes the size to the kernel.
  constexpr uint64_t kReadaheadBytesMin = ROCKSDB_MAJOR < 9 ? 0 : 256 << 10;
  options.compaction_readahead_size = std::max(memory.readahead_bytes, kReadaheadBytesMin);
  options.wal_bytes_per_sync = 512 << 10;
  options.bytes_per_sync = 512 << 10;
  // A power loss may damage the unsynced end of the log anywhere: recover the intact part before it.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // Flushes all families together. Otherwise a rarely written family would keep logs alive whose objects are
  // already in tables, and damage to such a log would keep the store from opening.
  options.atomic_flush = true;
  // The log would take a third of the disk's reserve at once, and a compaction more than its step may.
  options.allow_fallocate = false;
  options.paranoid_checks = true;
  options.allow_mmap_reads = false;
  options.allow_mmap_writes = false;
  // StoreHealth classifies errors, and the syncer resumes.
  options.max_bgerror_resume_count = 0;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

}  // namespace dynamo

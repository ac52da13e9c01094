// The Storage port of one shard, over the node's RocksDB.
#pragma once

#include <rocksdb/write_batch.h>

#include <boost/asio/strand.hpp>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/adapter/loop/shard_mailbox.h"
#include "node/adapter/rocksdb/fair_reads.h"
#include "node/adapter/rocksdb/rocksdb_store.h"
#include "node/adapter/rocksdb/rocksdb_table_reads.h"
#include "node/env/async/scope.h"
#include "node/env/storage.h"

namespace dynamo {

// Used on the shard's thread only. The shard's loop ends each wake-up with Commit:
//   io.run_one(); io.poll(); while (storage.Commit()) io.poll();
//
// Like the other ports, destroy it after the scope was killed and before the io_context. Results of reads that
// are still running are then discarded.
class RocksdbStorage final : public Storage {
 public:
  // Both must outlive this object.
  RocksdbStorage(Scope* scope, RocksdbStore* store);
  ~RocksdbStorage() override;

  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, const Bytes& key) override;
  Async<Result<std::optional<Bytes>>> Get(ColumnFamily family, Bytes key) override;
  Async<Result<std::optional<Bytes>>> GetSmall(ColumnFamily family, Bytes key) override;
  Async<std::vector<Result<std::optional<Bytes>>>> GetMany(ColumnFamily family, std::vector<Bytes> keys,
                                                           size_t max_bytes) override;
  Async<Result<std::vector<KeyValue>>> Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                            size_t max_bytes) override;
  Async<Result<std::vector<ReadValue>>> GetTogether(std::vector<KeyInFamily> keys) override;
  Async<Result<std::vector<KeyValue>>> ScanNames(NamesScan scan) override;
  std::optional<std::vector<KeyValue>> TryScanNames(const NamesScan& scan) override;
  std::unique_ptr<StorageScanner> OpenSnapshot(ColumnFamily family, const Bytes& begin, const Bytes& end) override;
  Async<Result<WriteSequence>> Write(WriteOps ops) override;
  uint64_t open_batch() const override { return committed_; }
  Async<Status> Sync(WriteSequence sequence) override;
  Async<Status> RaiseFormat() override;
  Async<Result<uint64_t>> EstimateBytes(ColumnFamily family, Bytes begin, Bytes end) override;
  Async<Result<std::map<uint64_t, uint64_t>>> EstimateBytesOfBuckets() override;
  double compaction_debt() const override { return store_->CompactionDebt(); }
  uint64_t position_at_start() const override { return store_->sequence_at_start(); }
  uint64_t synced_position() const override { return store_->syncer().requested_sequence(); }
  Async<Status> EraseAtNextStart(std::vector<KeyValue> kept) override;
  std::unique_ptr<BulkWrite> NewBulkWrite() override;
  void ReleaseSpace(ColumnFamily family, const Bytes& begin, const Bytes& end, uint64_t live_bytes) override;
  void OnDropped(uint64_t bytes) override { store_->idle_compaction().OnDropped(bytes); }
  bool refuses_writes() const override { return store_->health().refuses_writes(); }
  bool disk_full() const override { return store_->health().low_on_space(); }
  ReserveLevel reserve_level() const override;
  std::optional<Space> space() const override {
    const StoreSpace space = store_->SpaceOfDisk();
    if (space.capacity_bytes == 0) return std::nullopt;
    return Space{space.capacity_bytes, space.free_bytes - std::min(space.free_bytes, space.reserve_bytes)};
  }

  // Writes everything queued since the last call as one batch, and passes pending syncs to the syncing thread.
  // Returns true if coroutines were resumed, which may queue more writes.
  bool Commit();

 private:
  class Bulk;
  class Snapshot;
  struct Misses;
  enum class Lane : uint8_t { kAny, kLargeValues };
  // All writes of one wake-up succeed or fail together.
  struct Batch {
    std::vector<Scope::Ticket> waiters;
    std::optional<Error> failure;
  };
  struct SyncWait {
    Scope::Ticket ticket;
    WriteSequence sequence = 0;
  };

  template <class T, class Read>
  Async<Result<T>> OnReaders(Read read, Lane lane = Lane::kAny);
  // The same, and repeats the read while the node lacks the memory for what it finds.
  template <class T, class Read>
  Async<Result<T>> ReadInMemory(Read read, Headroom::Rank rank, Lane lane = Lane::kAny);
  Async<> Pause(std::chrono::milliseconds time);
  Async<> ReadTogether(std::shared_ptr<Misses> misses);
  size_t HeldBytesMax(size_t write_bytes) const;
  bool HasSpaceFor(const WriteOps& ops) const;
  Status Append(const WriteOps& ops);
  void KeepAppended(const WriteOp& op);
  bool WritePending();
  // False: RocksDB accepts no writes now, and the operations stay queued.
  bool WriteOperations(rocksdb::Status* status);
  void StartSync();
  void OnSynced(WriteSequence through);

  Scope* const scope_;
  RocksdbStore* const store_;
  std::shared_ptr<ShardMailbox> mailbox_;
  // The size of a value is known only once it is read, so the readers take this shard's large values one at a time.
  asio::strand<asio::thread_pool::executor_type> large_values_;
  FairReads fair_large_reads_;
  size_t large_reads_ = 0;            // That have begun and not ended.
  Lane lane_of_misses_ = Lane::kAny;  // kLargeValues while small blocks turn out to hold large values.

  // Of this wake-up: what TryGet has read, and the hashes of the keys that it could not. Each key is tried once.
  size_t read_bytes_ = 0, scanned_bytes_ = 0;
  std::map<Hash128, TableReadLimit::Refusal> refused_;
  std::vector<Headroom::Reservation> reservations_;   // For the copies of what was read.
  std::map<Tenant, std::shared_ptr<Misses>> misses_;  // Those that further keys may join.

  rocksdb::WriteBatch operations_;
  WriteOps appended_;                   // Join `operations_` when the batch is written.
  size_t queued_with_large_write_ = 0;  // The size of the batch when the last one was added.
  std::shared_ptr<Batch> batch_ = std::make_shared<Batch>();
  bool waits_ = false;           // The batch is queued until RocksDB accepts writes again.
  WriteSequence last_ = 0;       // Returned by the latest Write.
  WriteSequence committed_ = 0;  // Visible up to here.
  WriteSequence requested_ = 0;  // A sync up to here is running or done.
  WriteSequence synced_ = 0;     // On stable storage up to here.
  std::vector<SyncWait> sync_waits_;
};

}  // namespace dynamo

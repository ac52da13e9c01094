// The storage port of one shard over a simulated disk.
#pragma once

#include <array>
#include <deque>
#include <utility>
#include <vector>

#include "node/env/async/scope.h"
#include "node/env/storage.h"
#include "tests/sim/disk.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

// To end a process: kill its scopes and events, destroy this, then call SimDisk::Crash.
class SimStorage : public Storage {
 public:
  SimStorage(SimWorld* world, ProcessId process, Scope* scope, SimDisk* disk)
      : world_(world), process_(process), scope_(scope), disk_(disk) {}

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
  uint64_t open_batch() const override { return batches_; }
  Async<Status> Sync(WriteSequence sequence) override;
  Async<Status> RaiseFormat() override {
    disk_->RaiseFormat();
    co_return Status{};
  }
  Async<Result<uint64_t>> EstimateBytes(ColumnFamily family, Bytes begin, Bytes end) override;
  Async<Result<std::map<uint64_t, uint64_t>>> EstimateBytesOfBuckets() override;
  double compaction_debt() const override { return disk_->compaction_debt(); }
  uint64_t position_at_start() const override { return position_at_start_; }
  uint64_t synced_position() const override { return disk_->awaited_position(); }
  Async<Status> EraseAtNextStart(std::vector<KeyValue> kept) override {
    disk_->OrderErasure(std::move(kept));
    co_return Status{};
  }
  std::unique_ptr<BulkWrite> NewBulkWrite() override;
  void ReleaseSpace(ColumnFamily family, const Bytes& begin, const Bytes& /*end*/, uint64_t live_bytes) override {
    disk_->released()[{family, begin}] = live_bytes;
  }
  void OnDropped(uint64_t bytes) override { disk_->dropped_bytes() += bytes; }
  bool refuses_writes() const override { return disk_->refuses_writes() || disk_->is_known_stalled(); }
  bool disk_full() const override { return disk_->full() || disk_->has_little_space(); }
  ReserveLevel reserve_level() const override { return disk_->reserve_level(); }
  std::optional<Space> space() const override { return std::nullopt; }

 private:
  class Bulk;
  class Snapshot;
  // The writes of one wake-up.
  struct Batch {
    WriteOps ops;
    WriteSequence last = 0;
    std::vector<Scope::Ticket> waiters;
  };

  // The result of a failed read; DrawFailure: nullopt if the read succeeds.
  Result<std::optional<Bytes>> Failure(ColumnFamily family, Result<std::optional<Bytes>> error) const;
  std::optional<Result<std::optional<Bytes>>> DrawFailure(ColumnFamily family, const Bytes& key);
  // Suspends for the duration of a disk read.
  Async<> WaitForDisk(uint64_t bytes);
  std::optional<Bytes> Look(ColumnFamily family, const Bytes& key) const;
  // As Scan. Reads `data` before it suspends.
  Async<Result<std::vector<KeyValue>>> ScanOf(const SimDisk::Family* data, ColumnFamily family, Bytes begin, Bytes end,
                                              size_t max_items, size_t max_bytes);
  // As GetTogether, of what was `found` under the keys.
  Async<Result<std::vector<ReadValue>>> AwaitTogether(std::vector<KeyInFamily> keys, std::vector<ReadValue> found);
  // A planted bug reports the sync as done before it is.
  bool ReportsEarly() const;
  Async<Status> WriteBulk(WriteOps ops);
  void Gather(WriteOp op);
  void HandDown();
  void ApplyNext();

  SimWorld* world_;
  ProcessId process_;
  Scope* scope_;
  SimDisk* disk_;
  const uint64_t position_at_start_ = disk_->position();
  WriteSequence written_ = 0;
  Batch gathering_;
  uint64_t batches_ = 0;          // Before it.
  std::deque<Batch> on_the_way_;  // Handed to the disk, not yet visible.
  TimePoint last_visible_{};
  WriteSequence visible_ = 0;
  WriteSequence durable_ = 0;
  std::array<WriteSequence, kColumnFamilies> last_of_{};  // Last write to each column family.
};

}  // namespace dynamo::sim

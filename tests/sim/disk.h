// A simulated disk: the state in memory, the state on stable storage, and the log between them.
//
// A disk outlives the processes that use it. A crash loses the unsynced end of the log: a prefix of the batches
// may survive. A batch that is torn is dropped as a whole, since its checksum fails (RocksDB's
// kPointInTimeRecovery; the storage contract tests show the same for the real storage).
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/env/storage.h"
#include "tests/sim/port_bug.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

struct SimDiskConfig {
  Duration memtable_min{5}, memtable_max{50};
  Duration sync_min{200}, sync_max{3000};
  Duration read_min{50}, read_max{3000};
  double memory_misses = 0.2;  // How often TryGet cannot answer from memory.
  // Share of the written batches after which the engine compacts all tables. If a table is damaged, the
  // engine then refuses all writes.
  double compactions = 0.001;
  // Reads and syncs share the device at this rate, one after the other. 0: unlimited.
  uint64_t bytes_per_second = 0;
  // The log is synced this long after a write even if nothing waits for the sync; 0: never.
  Duration sync_interval{0};
  PortBug bug = PortBug::kNone;
};

// Callbacks for events of a disk, each called after the event.
struct DiskWatch {
  std::function<void(const WriteOps&)> visible;  // A batch is in memory, and in the log.
  std::function<void(const WriteOps&)> durable;  // A batch is on stable storage.
  std::function<void()> replaced;                // The disk was wiped, restored from a snapshot or swapped.
  // The stored value can no longer be read.
  std::function<void(ColumnFamily, const Bytes& key)> spoiled;
  // A crash has lost the latest value, `was`, which was not synced.
  std::function<void(ColumnFamily, const Bytes& key, const Bytes& was)> forgotten;
};

class SimDisk {
 public:
  using Family = std::map<Bytes, Bytes>;
  // Counts batches since the disk was made.
  using LogIndex = uint64_t;

  SimDisk(SimWorld* world, Rng rng, SimDiskConfig config);

  // From now on this process uses the disk.
  void Attach(ProcessId process) {
    process_ = process;
    awaited_position_ = 0;
  }
  // Call after the process was killed.
  void Crash();

  void Watch(DiskWatch watch) { watch_ = std::move(watch); }

  // The batch is visible and in the log at once.
  LogIndex Apply(const WriteOps& ops);
  // The operations are visible and on stable storage at once, above everything that is in the log.
  void TakeOver(const WriteOps& ops);
  // Calls `done` when everything that is in the log now is on stable storage.
  void Sync(std::function<void()> done);

  LogIndex log_end() const { return log_begin_ + log_.size(); }
  // Counts the batches on stable storage, and goes back with them.
  uint64_t position() const { return contents_.position; }
  // The position when the process last waited for a sync.
  uint64_t awaited_position() const { return awaited_position_; }
  void OnSyncAwaited() { awaited_position_ = position(); }
  // See Storage::EraseAtNextStart.
  void OrderErasure(std::vector<KeyValue> kept) { contents_.kept_after_erasure = std::move(kept); }
  void EraseIfOrdered();
  uint32_t erasures() const { return erasures_; }
  const Family& applied(ColumnFamily family) const { return applied_[static_cast<size_t>(family)]; }
  const Family& durable(ColumnFamily family) const { return durable_[static_cast<size_t>(family)]; }
  // See Storage::RaiseFormat.
  void RaiseFormat() { contents_.has_raised_format = true; }
  bool has_raised_format() const { return contents_.has_raised_format; }
  // What Storage::ReleaseSpace was told last: live bytes by the begin of the range.
  using Released = std::map<std::pair<ColumnFamily, Bytes>, uint64_t>;
  Released& released() { return released_; }
  // The sum of what Storage::OnDropped was told.
  uint64_t& dropped_bytes() { return dropped_bytes_; }

  // ---- Faults of the device; they persist when the contents are replaced.

  // While full, the disk refuses all writes, and no sync ends.
  void SetFull(bool full);
  bool full() const { return full_; }
  // With little space left the disk accepts only writes that free space, and tombstones of so many bytes in
  // total. nullopt: there is enough space.
  void SetLittleSpace(std::optional<uint64_t> tombstone_bytes) {
    tombstone_bytes_left_ = tombstone_bytes;
    tombstone_bytes_given_ = tombstone_bytes.value_or(0);
  }
  // Low once half of these bytes are used.
  ReserveLevel reserve_level() const;
  // Of the tombstones that the disk had to take without space for them, because their steps were decided.
  uint64_t overdrawn_bytes() const { return overdrawn_bytes_; }
  // While stalled, no sync ends. After a while the storage notices that, and refuses writes.
  void SetStalled(bool stalled);
  bool is_known_stalled() const;
  bool has_little_space() const { return tombstone_bytes_left_.has_value(); }
  // False: there is no space for this write.
  bool TakeSpaceFor(const WriteOps& ops);
  // See Storage::compaction_debt.
  void SetCompactionDebt(double debt) { compaction_debt_ = debt; }
  double compaction_debt() const { return compaction_debt_; }
  // Share of the reads from disk that fail. Reads from memory still succeed.
  void SetReadErrors(double rate) { read_errors_ = rate; }
  bool DrawReadError();
  // The next sync fails. The process must then stop: `failed` does that; it is called within an event of the
  // process.
  void FailNextSync(bool fail) { fail_next_sync_ = fail; }
  void OnSyncFailed(std::function<void()> failed) { sync_failed_ = std::move(failed); }
  // All latencies are multiplied by this factor.
  void SetSlowness(int64_t factor) { slowness_ = factor; }
  Duration DrawLatency(Duration min, Duration max) {
    return Duration(rng_.Between(min.count(), max.count())) * slowness_;
  }
  // Queues a transfer of so many bytes at the device. Returns the time until it is done.
  Duration Occupy(uint64_t bytes);

  // ---- Faults of the contents; except for SpoilOne and Rot only while no process uses the disk.

  // Replaces the disk by an empty one; what it held is lost.
  void Wipe();
  // The same for a node that starts anew: nothing counts as lost.
  void Renew();
  // Keeps a copy of what is on stable storage now.
  void TakeSnapshot() {
    contents_.snapshot = durable_;
    contents_.snapshot_position = position();
  }
  bool has_snapshot() const { return contents_.snapshot.has_value(); }
  void RestoreSnapshot();
  // After RestoreSnapshot: it was the log that has lost all since the snapshot, which the store notices.
  void NoticeLostLog();
  // The node can find out that the disk is lost, from its store or from any other member.
  void SetLossIsEvident() { contents_.loss_is_evident = true; }
  bool loss_is_evident() const { return lost() && contents_.loss_is_evident; }
  // Another program writes to the disk.
  void ChangeOffline(const WriteOps& ops);
  void SwapContents(SimDisk& other);
  // Acknowledged writes may be missing: the disk was wiped or restored from a snapshot.
  bool lost() const { return contents_.lost; }
  // All disks of the cluster are of one moment, so the node goes on with this one.
  void AcceptLoss() { contents_.lost = false; }
  // Flips a bit of a stored object, on stable storage and in memory; false: there is no object. Some of these
  // flips fail the engine's checksum, others only that of the object.
  bool SpoilOne();
  // Whether the engine's checksum fails when the object is read.
  bool EngineRefuses(ColumnFamily family, const Bytes& key) const;
  // Damages a block of one of the engine's tables: everything that is stored in [begin, end). Newer versions go
  // to other tables and can be read, but scans and compactions still read the damaged block.
  void Rot(ColumnFamily family, Bytes begin, Bytes end);
  // Whether a scan of that range reads a damaged block; an empty `end` is the end of the family.
  bool HasRotten(ColumnFamily family, const Bytes& begin, const Bytes& end) const;
  bool has_rotten() const { return !contents_.rotten.empty(); }
  // Drops the tables with damaged blocks, and with them all keys whose newest version is there, as a node does
  // when it starts. Leaves what env/sst_files_dropped.h describes.
  void DropRotten();
  // A compaction has met a damaged block; until the process ends.
  bool refuses_writes() const { return refuses_writes_; }
  bool spoiled() const { return contents_.spoiled; }
  // Undoes all flips that were not overwritten since, and repairs all blocks.
  void Mend();

  const SimDiskConfig& config() const { return config_; }
  Rng& rng() { return rng_; }
  uint64_t lost_batches() const { return lost_batches_; }
  uint64_t torn_batches() const { return torn_batches_; }
  // Keys and values that scans of this family have returned.
  uint64_t& scanned_bytes(ColumnFamily family) { return scanned_bytes_[static_cast<size_t>(family)]; }
  // All that reads of any family have waited for.
  uint64_t& read_bytes() { return read_bytes_; }
  // Calls of Storage::TryGet and Storage::ScanNames.
  uint64_t& lookups() { return lookups_; }
  uint64_t& scans_of_names() { return scans_of_names_; }
  uint64_t written_ops(ColumnFamily family) const { return written_ops_[static_cast<size_t>(family)]; }
  uint64_t failed_reads() const { return failed_reads_; }
  uint64_t failed_syncs() const { return failed_syncs_; }

 private:
  using Families = std::array<Family, kColumnFamilies>;
  // Moves with the disk when it is put into another host.
  struct Contents {
    uint64_t position = 0;
    std::optional<Families> snapshot;
    uint64_t snapshot_position = 0;
    std::optional<std::vector<KeyValue>> kept_after_erasure;
    struct Flip {
      uint64_t bit = 0;
      bool engine_finds = false;
    };
    std::map<Bytes, Flip> flipped;  // By storage key.
    struct Block {
      ColumnFamily family = ColumnFamily::kObjects;
      Bytes begin, end;
      std::set<Bytes> applied, durable;  // Keys whose newest version is in this block.
    };
    std::vector<Block> rotten;
    bool has_raised_format = false;
    bool lost = false;
    bool loss_is_evident = false;
    bool spoiled = false;  // At any time.
  };

  void ApplyTo(Families& families, const WriteOps& ops) const;
  void MakeDurable(const WriteOps& ops);
  void Compact();
  void SyncInTheBackground();
  void Lose(size_t first);
  void StartSyncIfAwaited();
  void StartSync();
  void CountDecidedTombstones(const WriteOps& ops);
  void FinishSync(LogIndex end);

  SimWorld* world_;
  Rng rng_;
  SimDiskConfig config_;
  ProcessId process_ = kNobody;
  Families applied_, durable_;
  std::deque<WriteOps> log_;  // Applied, not yet durable.
  LogIndex log_begin_ = 0;
  uint64_t awaited_position_ = 0;
  uint32_t erasures_ = 0;
  bool syncing_ = false;
  bool background_sync_due_ = false;
  std::vector<std::function<void()>> waiting_;  // Waiting for the next sync.
  std::vector<std::function<void()>> served_;   // Waiting for the running sync.
  DiskWatch watch_;
  Contents contents_;
  Released released_;
  uint64_t dropped_bytes_ = 0;
  bool full_ = false;
  std::optional<uint64_t> tombstone_bytes_left_;
  uint64_t tombstone_bytes_given_ = 0, overdrawn_bytes_ = 0;
  std::optional<TimePoint> stalled_since_;
  bool refuses_writes_ = false;
  double read_errors_ = 0, compaction_debt_ = 0;
  bool fail_next_sync_ = false;
  std::function<void()> sync_failed_;
  int64_t slowness_ = 1;
  uint64_t lookups_ = 0, scans_of_names_ = 0;
  TimePoint busy_until_{};
  uint64_t lost_batches_ = 0, torn_batches_ = 0;
  uint64_t read_bytes_ = 0, failed_reads_ = 0, failed_syncs_ = 0;
  std::array<uint64_t, kColumnFamilies> scanned_bytes_{}, written_ops_{};
};

}  // namespace dynamo::sim

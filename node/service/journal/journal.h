// The journals of one shard's partitions. A journal names each state of an object that this node has stored, so that
// the other owners find what has changed without reading what has not. docs/dev/anti-entropy.md has the rules.
//
// The state of a journal also has this node's cursors in the journals of the other owners. Memory is ahead of the disk:
// a change is stored within seconds, and always after the objects that were visible when it was made (rule J5).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "node/env/async/job.h"
#include "node/env/async/key_locks.h"
#include "node/service/journal/journal_tail.h"

namespace dynamo {

// All partitions are of this shard.
class Journal {
 public:
  static constexpr Duration kCloseAfterMax = std::chrono::seconds(5);
  static constexpr size_t kChunksPerPage = 1024, kPageBytes = 512u << 10;

  // `shard` outlives it.
  explicit Journal(ShardContext* shard);

  // Needs a topology, and precedes all other calls. May be called again after a failure.
  Async<Status> Load();
  void Start() { job_.Wake(CloseAfter()); }
  // The journal's clock. It begins at the wall time unless that lies before stored times, and then ignores all jumps.
  uint64_t Now() const { return time_at_load_ + static_cast<uint64_t>((shard_->Now() - loaded_).count()); }

  // ---- A write of objects takes these three steps (rules J1 and J2).

  // Adds a note if the operations store the key's object.
  void Note(const PlacedKey& key, const WriteOps& ops, Bytes* notes) const;
  // The caller passes the operations to the storage in the same step.
  void AddToTail(const Bytes& notes, WriteOps* ops);
  // `failure`: nullptr if the objects are visible.
  void OnWritten(const Bytes& notes, const Error* failure);

  // Makes the other owners compare their copies of the key with this node's.
  void NoteAgain(const PlacedKey& key);
  // Adds the key to a reap list.
  void List(const PlacedKey& key, Reapable list);

  // Keys were added that the next Close stores.
  bool HasOpenList(PartitionId partition) const { return parts_.at(partition).open.has_listed(); }

  // ---- Writes that a journal cannot describe

  // For operations that remove objects which no round has reaped (rule J6). Used like AddToTail.
  void OnLosing(PartitionId partition, WriteOps* ops);
  // These two surround a bulk load of objects of these types (rule J4). After a success of End, no peer can read the
  // journal.
  Async<Status> End(PartitionId partition, StoredTypes types);
  void Begin(PartitionId partition);

  // ---- The state

  const JournalState& StateOf(PartitionId partition) const { return parts_.at(partition).state; }
  JournalState& Change(PartitionId partition);
  // Whether the partition may store an object of a bucket type that `matches`. This knowledge saves scans.
  bool MayStore(PartitionId partition, const std::function<bool(const std::string& type)>& matches) const;
  // The last chunk that scans find. The time is 0 while the journal has ended.
  JournalPosition StoredHead(PartitionId partition) const;
  // Afterwards chunks have all notes that the partition had at the call, and the disk has its state.
  Async<Status> Close(PartitionId partition) { return Store(partition); }
  // The same for all partitions, on stable storage.
  Async<Status> CloseAllAndSync();
  // Resumes when all that was stored so far is on stable storage.
  Async<Status> Sync() { return shard_->env.storage->Sync(last_sequence_); }

  // The next page of the chunks after `*at` and up to `through`, and moves `*at` to its end. Empty: they are not all
  // there, or `*at` is of another history (rule J3).
  Async<Result<std::vector<Bytes>>> ReadChunks(PartitionId partition, JournalPosition* at, uint64_t through);

  // Another owner has stored a cursor at this time, and needs no earlier chunk.
  void OnPassed(PartitionId partition, NodeId owner, uint64_t time) { parts_.at(partition).passed[owner] = time; }

  // The time through which the other sites need no chunks.
  std::function<uint64_t(PartitionId)> passed_by_sites;

 private:
  struct Part {
    JournalState state;
    OpenNotes open;
    JournalPosition stored_head;
    std::map<NodeId, uint64_t> passed;
    uint64_t oldest = 0;           // No chunk is older.
    uint64_t partition_bytes = 0;  // As last estimated.
    bool changed = false;          // It is in `changed_`.
  };

  Duration CloseAfter() const;
  Part& Touch(PartitionId partition);
  void BeginAgain(Part* part);
  uint64_t NextTime();
  Async<Result<Duration>> Turn();
  // nullopt: all partitions.
  Async<Status> Store(std::optional<PartitionId> only);
  void GiveUpUnwritten();

  // The time through which all other owners have read the journal.
  uint64_t PassedByAll(PartitionId partition);
  // An owner that is so far behind is better served by a walk.
  bool IsTooLong(const Part& part) const;
  Async<> Trim(PartitionId partition);

  ShardContext* shard_;
  std::vector<Part> parts_;
  std::vector<PartitionId> changed_;
  JournalTail tail_;
  WriteOps unwritten_;  // The states in memory rely on them.
  Mutex storing_;
  WriteSequence last_sequence_ = 0;
  TimePoint loaded_;
  uint64_t time_at_load_ = 0, last_time_ = 0;
  bool hurried_ = false;
  Job job_;
};

}  // namespace dynamo

// This node's own state of the keys of one shard, and the only writer of it. Dynamo sections 4.4 and 4.6.
//
// The local state of a key is the join of its replica and of all hints that this node holds for it: a coordinator that
// ignored its own hints could assign the same dot twice. Every write holds the key's lock until the write is visible.
#pragma once

#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/failure_log.h"
#include "node/core/replication/chosen_replicas.h"
#include "node/core/replication/local_state.h"
#include "node/core/version/hybrid_clock.h"
#include "node/core/version/object_cache.h"
#include "node/env/transport.h"
#include "node/service/base/kept_bytes.h"
#include "node/service/base/shard_context.h"
#include "node/service/base/value_room.h"
#include "node/service/replica/actor_ids.h"
#include "node/service/replica/crdt_records.h"
#include "node/service/replica/discarded_records.h"
#include "node/service/replica/field_places.h"
#include "node/service/replica/field_records.h"
#include "node/service/replica/hint_store.h"
#include "node/service/replica/key_index.h"
#include "node/service/replica/key_locks.h"
#include "node/service/replica/lagging_keys.h"
#include "node/service/replica/pruned_entries.h"
#include "node/service/replica/reap_generations.h"
#include "node/service/replica/redis_format.h"

namespace dynamo {

struct StateDigest {
  Hash128 digest;    // Zero: nothing is there.
  size_t bytes = 0;  // Size of the object.
  // Of a counter or set: the operations that it includes. Of a large hash or set of the Redis API, or of large
  // siblings: the version vector.
  Bytes seen;
};
StateDigest DigestStateOf(const Bytes& stored);
// For the cache. `stored`: what `objects` has.
CachedState CachedStateOf(ObjectHeader header, const Bytes& stored);

// An object that another node has stored, with its reap generation from before it was read there.
struct SentObject {
  KeyPtr key;
  Bytes object;
  ReapGeneration reap_generation = 0;
};

// An object that this node stores, and has read.
struct ReadObject {
  KeyPtr key;
  Bytes object;  // As stored.
};

// Exactly this object, which this node stores.
struct StoredObject {
  KeyPtr key;
  Hash128 digest;
};

// A hint whose owner has the object on stable storage.
struct DeliveredHint {
  KeyPtr key;
  NodeId owner;
  Hash128 digest;
};

// Objects are passed encoded; empty means that there is none.
class Replica {
 public:
  explicit Replica(ShardContext* shard);

  // Loads the hint counts, the clock and the reap generations. Needs a topology.
  Async<Status> Load();
  // Collects what the directory of names lacks, and deletes the records there that have lost their head. Ends with the
  // shard's scope.
  Async<> CompleteNames();
  // Deletes what is left of large hashes and sets that ended before the start.
  Async<> ResumeDiscarding() { return discarded_.Resume(); }

  // ---- Reads, of the join of replica and hints. An owner's replica that lacks some of it is repaired. kCorrupt: the
  // stored object fails its checksum.
  // nullopt: the answer is not in memory; use Read.
  std::optional<Result<Bytes>> TryRead(const PlacedKey& key);
  std::optional<Result<StateDigest>> TryDigest(const PlacedKey& key);
  Async<Result<Bytes>> Read(KeyPtr key);
  // What Read returns, or less with the same digest.
  Async<Result<Bytes>> ReadForDigest(KeyPtr key);
  // Read or ReadForDigest for a requester that does not wait for the end, and so does not limit these reads. Those of a
  // large hash or set, or of a Redis key with hints, run one at a time for each key. kTimeout: the read was no longer
  // `wanted` at its turn. kOverloaded: too many wait.
  Async<Result<Bytes>> ReadInTurn(KeyPtr key, bool digest_only, std::function<bool()> wanted);
  // The replica without hints; of a large hash or set only the head.
  Async<Result<Bytes>> ReadStored(KeyPtr key);
  // The object, if it exists and is in memory as a whole.
  std::optional<ObjectCache::Found> InMemory(const PlacedKey& key);
  // As Known, but also from the disk. nullopt: the key has hints, is a counter or set, or cannot be read.
  Async<std::optional<CachedState>> ReadKnown(KeyPtr key);
  // Some fields of a large hash or set. nullopt: it is none, or all have to be read. kTooLarge: see FieldPlaces.
  // kOverloaded, kTimeout: the key is busy.
  struct SomeFields {
    Bytes head;
    redis::SomeFields fields;
  };
  Async<Result<std::optional<SomeFields>>> ReadSomeFields(KeyPtr key, redis::FieldsNeeded needed, TimePoint deadline);
  // The part of that which may take long, for a caller that would hold memory meanwhile. As in FieldPlaces.
  Async<Status> PreparePage(KeyPtr key, redis::FieldsNeeded::Page* page, TimePoint deadline) {
    return places_.PreparePage(std::move(key), page, &field_reads_, deadline);
  }
  // Whether this object is stored under the position, as far as memory shows.
  bool IsKnownToHave(const Hash128& position, const Hash128& digest) const {
    return !hints_.Has(position) && cache_.Has(position, digest);
  }

  // ---- Writes from other nodes. `reap_generation`: of the node that read the object, before it was read. `sync`:
  // resumes only when the write is on stable storage. The result says whether it is. kConflict: the object was read at
  // an old reap generation; see ReapGenerations.
  Async<Result<bool>> Merge(KeyPtr key, Bytes object, ReapGeneration reap_generation, bool sync);
  // As Merge, for a patch of a large hash or set (core/redis/large_key.h).
  struct Patched {
    bool needs_whole = false;  // Nothing was written: this node does not have exactly what was changed.
    bool durable = false;
  };
  Async<Result<Patched>> MergePatch(KeyPtr key, Bytes patch, ReapGeneration reap_generation, bool sync);
  // Merge of many, without a sync. Those that memory knows enough about go into few batches. Errors as for Merge, in
  // the order of the objects.
  enum class Caching : uint8_t { kNone, kKeep };
  Async<std::vector<Status>> MergeAll(std::vector<SentObject> objects, Caching caching = Caching::kNone);
  // The same for many MiB of one partition, beside the log. Writers wait for the keys until FinishBulk. Objects must be
  // added in the order of their keys.
  struct Bulk;
  Bulk NewBulk();
  Async<Status> AddToBulk(Bulk* bulk, std::vector<SentObject> objects);
  // `may`: whether this node may still store the objects. An error: none was stored. Else those that memory knew too
  // little about follow as by MergeAll, with its results.
  Async<Result<std::vector<Status>>> FinishBulk(Bulk bulk, std::function<bool()> may);
  // As Merge, but replaces a stored object that fails its checksum. `object` must be the join of what all other owners
  // have: with less, this node would lose writes that it has acknowledged.
  Async<Result<bool>> Replace(KeyPtr key, Bytes object, ReapGeneration reap_generation);
  // Makes a large set readable whose records are all there, but do not show it. `last_copy`: no other node has the set,
  // so it goes on without the elements that are lost. Returns whether it is readable.
  Async<bool> RepairRecords(KeyPtr key, bool last_copy);
  Async<Result<bool>> KeepHint(KeyPtr key, NodeId owner, Bytes object, ReapGeneration reap_generation, bool sync);
  // Keeps a hint that refers to the replica (Hint::is_reference), for all writes that have had the key's lock. Resumes
  // at once if another call for the same hint waits for that lock.
  Async<Status> KeepReference(KeyPtr key, NodeId owner);
  // Deletes the reference, unless it has had another renewal (HintStore::RenewalOf). Returns whether it is gone.
  Async<Result<bool>> DropReference(KeyPtr key, NodeId owner, uint64_t renewal);
  // For hints whose failure is not part of a response.
  void LogHintNotKept(const PlacedKey& key, NodeId owner, const Error& error);
  // Deletes exactly this hint, whose owner has the object on stable storage.
  Async<Status> DropHint(KeyPtr key, NodeId owner, Hash128 digest);
  // The same for hints of one partition, in the order in which they are stored. Returns which are deleted.
  Async<std::vector<bool>> DropHints(std::vector<DeliveredHint> hints);

  // ---- The coordinator's critical section: Lock, ReadLocked, create the new version, WriteLocked.
  Async<Result<KeyLocks::Guard>> Lock(KeyPtr key) { return locks_.Acquire(key->position); }
  struct LockedState {
    Bytes joined;
    bool replica_has_value = false;  // Without the hints.
    bool has_records = false;        // Likewise: it is a large hash or set.
    // Only these fields were read: `joined` is the head.
    std::optional<redis::SomeFields> fields = std::nullopt;
  };
  // `only`: the fields to read of a large hash or set; nullopt: all. None is read if it has expired at `now`.
  Async<Result<LockedState>> ReadLocked(KeyPtr key, std::optional<redis::FieldsNeeded> only,
                                        std::optional<WallMicros> now);
  // The header of the whole local state, if memory has it. Once the key is locked, it is enough to create a version
  // that supersedes the state. If there is no object, the header is one that was never written.
  std::optional<CachedState> Known(const PlacedKey& key) const;
  // A state that the coordinator has created.
  struct NewState {
    SharedBytes message;           // What hints keep.
    WriteOps replica_ops;          // Store the state as this node's own replica.
    CachedState replica;           // The replica after them.
    bool replaces_value = false;   // The replica had a value before them.
    SharedBytes stored = nullptr;  // What `objects` has after them.
    // Of a hash or set that is or was large: all records that it has from now on.
    std::optional<WriteOps> records = std::nullopt;
  };
  // On an error the partition's actor id is invalidated: the new state may not be stored.
  Async<Result<WriteSequence>> WriteLocked(KeyPtr key, LocalWrite write, NewState state);
  // As ReadLocked, for counters and sets. `only`: the elements to read; nullopt: all.
  Async<Result<StoredCrdt>> ReadDataLocked(KeyPtr key, CrdtType type, std::optional<std::vector<Bytes>> only);
  Async<Status> Sync(WriteSequence sequence) { return shard_->env.storage->Sync(sequence); }
  // Syncs all writes that are visible now.
  Async<Status> SyncAll() { return Sync(last_sequence_); }
  // Deletes the object if it is stored with this digest and `may` returns true once the key is locked. The caller has
  // shown that all owners have the object. Returns whether it was deleted.
  Async<Result<bool>> RemoveExactly(KeyPtr key, Hash128 digest, std::function<bool()> may);
  // The same for many. `may`: also whether the object has not been written since it was read. Returns which were
  // deleted.
  Async<std::vector<bool>> RemoveAll(std::vector<ReadObject> objects, std::function<bool(const PlacedKey&)> may);

  // A timestamp for last-writer-wins, later than all timestamps known here and than `at_least`. kUnavailable: this
  // node's clock is wrong.
  Result<uint64_t> Timestamp(WallMicros now, uint64_t at_least);
  // Sets back a clock that followed another node's wrong clock, once other members confirm `now`.
  void SetClockBack(WallMicros now);
  // Makes later timestamps exceed this one. False: it is too far in the future and has no effect.
  bool Observe(uint64_t timestamp);
  // As Observe, and durably. kInvalidArgument: the timestamp is too far in the future.
  Async<Status> ObserveClock(uint64_t timestamp);

  // The latest timestamp known here, or the time, if that is later; also if this node's clock is wrong.
  uint64_t LatestTime() const;
  // Dots of new operations on counters and sets exceed this one. They are times, so that a restore can tell what was
  // changed after it has begun.
  uint64_t OperationFloor(PartitionId partition) const;

  // Prunes the objects (core/reap/prune.h), or removes those that have expired, provided that they are stored with
  // these digests. The caller has shown that nothing exists that the removed parts superseded. Returns for which it
  // did.
  Async<Result<std::vector<bool>>> ReapAll(std::vector<StoredObject> objects);
  // Removes dead entries from the object's version vector, even if the object has changed otherwise. The caller has
  // shown that nothing exists that they superseded.
  Async<Status> PruneVector(KeyPtr key, VersionVector entries);
  // The object without entries that were recently cut from the key's version vector: it may date from before the cut.
  Object WithoutCut(const PlacedKey& key, Object object) const;
  // Store the object, or the head of a large hash or set, as the replica, and note when it expires.
  WriteOps ObjectOps(const PlacedKey& key, Bytes object) const;

  // Held while a large hash or set is fetched from other replicas.
  KeyLocks& fetches() { return fetches_; }
  ValueRoom& fetch_room() { return fetch_room_; }
  // Of the objects that finished reads keep for late replicas, and of those that wait for a repair.
  KeptBytes& kept_for_answers() { return kept_for_answers_; }
  KeptBytes& kept_for_repairs() { return kept_for_repairs_; }
  LaggingKeys& lagging() { return lagging_; }
  // Held while a counter, a set or a large hash is compared with other replicas.
  KeyLocks& comparisons() { return comparisons_; }
  ActorIds& actors() { return actors_; }
  ReapGenerations& generations() { return generations_; }
  HybridClock& hybrid_clock() { return hybrid_clock_; }
  KeyIndex& names() { return names_; }
  RedisFormat& redis_format() { return redis_format_; }
  // For redis::ExecContext. Older releases compute the version of a watched key without it.
  ReapGeneration WatchedGeneration(PartitionId partition) const {
    return redis_format_.Current() == redis::MetadataFormat::kFirst ? 0 : generations_.Of(partition);
  }
  HintStore& hints() { return hints_; }
  // The last write found the disk full, or the storage has failed.
  bool read_only() const { return read_only_ || shard_->env.storage->refuses_writes(); }
  // kReadOnly: a value would be refused now. Asks the disk only while read_only(), which ends if there is space.
  Async<Status> CheckSpace();
  // Called after hints were stored or deleted. `misplaced`: one was stored for a node that neither owns the key nor is
  // about to, by a node with an older topology.
  void OnHintsChanged(std::function<void(bool misplaced)> listener) { hints_changed_ = std::move(listener); }
  // Called after a write of the object has become visible, or may have.
  void OnObjectWritten(std::function<void(const PlacedKey&)> listener) { object_written_ = std::move(listener); }
  // Called when the stored object fails its checksum.
  void OnCorrupt(std::function<void(const PlacedKey&)> listener) { corrupt_ = std::move(listener); }

 private:
  // Puts a large hash or set together. Counters and sets are as stored.
  struct StoredWhole {
    Bytes object;
    bool has_records = false;
  };
  Async<Result<StoredWhole>> ReadWhole(KeyPtr key);
  // The same, once `objects` has been read.
  Async<Result<StoredWhole>> WithRecords(KeyPtr key, Result<Bytes> stored);
  // As ReadFields. The caller holds the key's lock, unless it needs only named fields. `needed` outlives the call.
  Async<Result<std::optional<redis::SomeFields>>> ReadNeeded(KeyPtr key, Bytes head, const redis::FieldsNeeded* needed,
                                                             TimePoint deadline);
  Async<Result<std::vector<Hint>>> ReadHints(KeyPtr key);
  // The hints that a change of this one concerns. There may be one for each operation on a set: only this one then.
  Async<Result<std::vector<Hint>>> HintsToChange(KeyPtr key, NodeId owner, Hash128 digest, bool adds);
  // The owner's hint for a state that is being written. `as_replica`: this node stores it as its replica, too.
  Async<Result<HintChange>> HintFor(KeyPtr key, NodeId owner, const NewState* state, bool as_replica);
  static Async<> RepairOwn(Replica* replica, KeyPtr key, Bytes joined, ReapGeneration reap_generation);
  std::optional<CachedState> Cached(const Hash128& position) const;
  Async<Result<bool>> SyncIfAsked(bool sync);
  // Held by a write from another node until it is visible.
  struct Admission {
    KeyLocks::Guard guard;
    ReapGenerations::Writing writing;
  };
  enum class Writes : uint8_t { kObject, kHint };
  Async<Result<Admission>> Admit(KeyPtr key, ReapGeneration reap_generation, Writes writes);
  Async<Result<bool>> MergeLocked(KeyPtr key, Bytes object, bool sync, KeyLocks::Guard guard);
  Async<Result<bool>> MergeDataLocked(KeyPtr key, Bytes incoming, bool sync, KeyLocks::Guard guard);
  Async<Result<bool>> ReplaceDataLocked(KeyPtr key, Bytes object, KeyLocks::Guard guard);
  // Hints for counters and sets are operations, of which an owner's replica has all, and another node's hints only
  // some.
  bool ReadsHints(const PlacedKey& key) const;
  std::optional<Result<Bytes>> TryStored(const PlacedKey& key);
  Async<Status> RemoveLocked(KeyPtr key, Bytes stored);
  // Without its records.
  void AddRemoval(const PlacedKey& key, std::string_view stored, WriteOps* ops) const;
  Async<Result<bool>> Reap(KeyPtr key, Hash128 digest);
  // Whether the state can be removed as a whole. If so, this node does not use its dots again.
  Result<bool> BeginReap(const PlacedKey& key, const Bytes& stored);
  Async<Status> CutLocked(KeyPtr key, VersionVector entries);
  // `change`: nullopt if the operations do not concern the object. All writes of single objects go through here.
  Async<Result<WriteSequence>> Write(KeyPtr key, WriteOps ops, std::optional<ValueChange> change);
  // Writes of many keys at once, each of which is locked until they are visible.
  struct Batch {
    WriteOps ops;
    std::vector<KeyPtr> objects;  // That the operations change.
    std::vector<KeyLocks::Guard> guards;
    std::vector<ReapGenerations::Writing> writing;
    struct Kept {
      Hash128 position;
      CachedState state;
      EncodedObject object;
    };
    std::vector<Kept> kept;  // For the cache.
  };
  void Add(KeyPtr key, WriteOps ops, ValueChange change, Batch* batch);
  Async<Status> RaiseGenerations(const std::vector<SentObject>& objects);
  // False: memory does not know enough, or a writer has the key.
  bool AddMerged(SentObject* sent, Caching caching, Batch* batch);
  Async<Status> WriteBatch(Batch batch);
  void OnBatchWritten(const std::vector<KeyPtr>& objects, bool written);
  // Follows every write. `needs_space`: it cannot succeed on a full disk.
  Result<WriteSequence> OnWritten(Result<WriteSequence> written, bool needs_space);
  // `had_value`: as ValueChange::before. `had_records`: may be true if that is not known.
  Async<Result<WriteSequence>> WriteObject(KeyPtr key, ObjectHeader header, Bytes object, std::optional<bool> had_value,
                                           bool had_records);
  void Remember(const PlacedKey& key, const Bytes& object);
  void HintsApplied(const PlacedKey& key, const HintChange& change);
  // Logs the error, counts corruption, and invalidates the partition's actor id.
  void ReadFailed(const PlacedKey& key, const Error& error);

  ShardContext* shard_;
  KeyLocks locks_;
  KeyLocks comparisons_;
  KeyLocks fetches_;
  KeyLocks whole_reads_;
  KeyLocks header_reads_;
  LaggingKeys lagging_;
  KeptBytes kept_for_answers_, kept_for_repairs_;
  std::set<std::pair<Hash128, NodeId>> references_waiting_;
  ObjectCache cache_;
  HintStore hints_;
  ReapGenerations generations_;
  ActorIds actors_;
  PrunedEntries cuts_;
  KeyIndex names_;
  FieldPlaces places_;
  ValueRoom field_reads_;  // For fields of large hashes and sets, while they come from the disk.
  ValueRoom fetch_room_;
  DiscardedRecords discarded_;
  RedisFormat redis_format_{shard_};
  HybridClock hybrid_clock_{0};
  // Covers everything that is visible now.
  WriteSequence last_sequence_ = 0;
  bool read_only_ = false;
  FailureLog read_failures_{LogLevel::kError, "read_failed"};
  FailureLog hint_failures_{LogLevel::kWarn, "hint_not_kept"};
  std::function<void(bool)> hints_changed_;
  std::function<void(const PlacedKey&)> object_written_;
  std::function<void(const PlacedKey&)> corrupt_;
};

struct Replica::Bulk {
  std::unique_ptr<BulkWrite> write;
  Batch batch;                    // All but its operations, which `write` has.
  std::vector<SentObject> alone;  // Memory does not know enough about them, or a writer has the key.
  ReapGeneration oldest = std::numeric_limits<ReapGeneration>::max();  // At which one of the objects was read.
};

}  // namespace dynamo

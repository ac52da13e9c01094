// This node's state of the keys of one shard: reads it, merges into it, and stores new versions. Dynamo section 4.4.
//
// The state of a key is the join of the stored object and of all hints that this node holds for the key: a coordinator
// that ignored its own hints could assign the same dot twice.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "node/core/replication/own_role.h"
#include "node/service/replica/local_store.h"

namespace dynamo {

// A state that the coordinator of a write has created.
struct NewState {
  SharedBytes message;           // Sent to the other replicas, and kept in hints.
  WriteOps ops;                  // Store the state as this node's object.
  ObjectSummary summary;         // Of the object after these operations.
  bool replaces_value = false;   // The object had a value before them.
  SharedBytes stored = nullptr;  // What they write to ColumnFamily::kObjects: the whole object, or its head.
  // Of a value that is or was large: all records that it has from now on.
  std::optional<WriteOps> records = std::nullopt;
};

class Replica {
 public:
  explicit Replica(LocalShard* shard);

  // ---- Reads. An owner whose object lacks a part of its hints repairs the object. kCorrupt: the object fails its
  // checksum.
  Async<Result<Bytes>> Read(KeyPtr key);
  // What Read returns, or only its head.
  Async<Result<Bytes>> ReadForDigest(KeyPtr key);
  // Read or ReadForDigest for a requester that does not wait for the end, and so does not limit these reads. Reads that
  // may be large run one at a time for each key. kTimeout: the read was no longer `wanted` at its turn. kOverloaded:
  // too many reads wait.
  Async<Result<Bytes>> ReadInTurn(KeyPtr key, bool digest_only, std::function<bool()> wanted);
  // nullopt: the key has hints, is a CRDT that no version vector orders, or cannot be read.
  Async<std::optional<ObjectSummary>> ReadHeader(KeyPtr key);
  // Whether a read of the key has to join hints.
  bool ReadsHints(const PlacedKey& key) const;

  // ---- Reads from memory. nullopt: memory does not have the answer.
  std::optional<Result<Bytes>> TryRead(const PlacedKey& key);
  std::optional<Result<StateDigest>> TryDigest(const PlacedKey& key);
  // Once the key is locked, the header is enough to create a version that supersedes the state. If there is no object,
  // the header is one that was never written.
  std::optional<ObjectSummary> CachedHeader(const PlacedKey& key) const;

  // ---- Writes from other nodes. `reap_generation`: that of the node that read the object, before it read. `sync`:
  // resumes only when the write is on stable storage. kConflict: the reap generation is old; see ReapGenerations.
  Async<Status> Merge(KeyPtr key, Bytes object, ReapGeneration reap_generation, bool sync);
  // kNeedsWhole: nothing was written, because this node does not have exactly the state that the patch changes.
  enum class Patched : uint8_t { kStored, kNeedsWhole };
  Async<Result<Patched>> MergePatch(KeyPtr key, Bytes patch, ReapGeneration reap_generation, bool sync);
  // As Merge, but replaces a stored object that fails its checksum. `object` must be the join of what all other owners
  // have: with less, this node would lose writes that it has acknowledged.
  Async<Status> Replace(KeyPtr key, Bytes object, ReapGeneration reap_generation);
  // Makes a large value readable whose records have lost their copy of the head. `last_copy`: no other node has the
  // value, so it goes on without the records that are lost.
  Async<Status> RepairRecords(KeyPtr key, bool last_copy);

  // ---- The coordinator's critical section: LocalStore::Lock, ReadLocked, create the new version, WriteLocked.
  // `stored`: the result of LocalStore::GetCached. Adds the records and the hints.
  Async<Result<Bytes>> ReadLocked(KeyPtr key, Bytes stored);
  // On an error the partition's actor id is retired: other replicas may have a dot that this node lacks.
  Async<Result<WriteSequence>> WriteLocked(KeyPtr key, LocalWrite write, NewState state);

 private:
  Async<Result<std::vector<Hint>>> ReadHints(KeyPtr key);
  Result<Bytes> JoinHints(const PlacedKey& key, Bytes stored, const std::vector<Hint>& hints);
  Async<> RepairOwn(KeyPtr key, Bytes joined, ReapGeneration reap_generation);
  Async<Status> MergeLocked(KeyPtr key, Bytes object);
  Async<Status> MergeByContent(KeyPtr key, Bytes incoming);
  Async<Status> Write(KeyPtr key, Result<PreparedWrite> prepared);

  LocalShard* shard_;
  LocalStore* store_;
  KeyLocks whole_reads_, header_reads_;
};

}  // namespace dynamo

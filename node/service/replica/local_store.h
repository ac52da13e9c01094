// The objects of one shard on this node's disk and in its cache. All writes of objects and hints go through this class.
//
// A writer holds the key's lock from its read until its write is visible; each write asserts that. Objects are passed
// encoded, and empty bytes mean that there is no object. A large set or hash is stored as a *head*, which sums it up,
// and one *record* for each element.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "common/base/failure_log.h"
#include "node/service/records/discarded_records.h"
#include "node/service/records/records.h"
#include "node/service/replica/reap_generations.h"

namespace dynamo {

class LocalShard;

// A read has lacked memory, which says nothing about the stored data.
inline bool IsOutOfMemory(const Error& error) {
  return error.code == Errc::kTooLarge || error.code == Errc::kOverloaded;
}

// An object that this node stores, as the caller has read it.
struct ReadObject {
  KeyPtr key;
  Bytes object;
};

// The result of a removal that has a condition.
enum class Removal : uint8_t { kKept, kRemoved };

class LocalStore {
 public:
  explicit LocalStore(LocalShard* shard);

  // Starts to complete the key index, and to delete records that have lost their head.
  void StartBackgroundWork();

  Async<Result<KeyLocks::Guard>> Lock(const KeyPtr& key) { return locks_.Acquire(key->position); }
  KeyLocks& locks() { return locks_; }
  // Held by a write from another node until the write is visible.
  struct LockedWrite {
    KeyLocks::Guard guard;
    ReapGenerations::Writing writing;
  };
  enum class Writes : uint8_t { kObject, kHint };
  // kConflict: the object was read at an older reap generation than this node's.
  Async<Result<LockedWrite>> Admit(KeyPtr key, ReapGeneration reap_generation, Writes writes);

  // ---- Reads, without hints. kCorrupt: the object fails its checksum.
  ObjectCache& cache() { return cache_; }
  // As ObjectCache::Lookup, and counts the hit or miss.
  std::optional<ObjectSummary> Cached(const Hash128& position) const;
  // Of a large value only the head. TryGet returns nullopt if the answer is not in memory. Get ignores the cache.
  std::optional<Result<Bytes>> TryGet(const PlacedKey& key);
  Async<Result<Bytes>> Get(KeyPtr key);
  Async<Result<Bytes>> GetCached(KeyPtr key);
  // As TryGet and Get, with the digest, and only of a value whose checksum is right. kTooLarge: see Storage::GetSmall.
  std::optional<Result<ObjectCache::Found>> TryLoad(const PlacedKey& key);
  Async<Result<ObjectCache::Found>> LoadSmall(KeyPtr key);
  // Adds the records if `stored`, a result of Get, is a patchable head.
  struct StoredWhole {
    Bytes object;
    bool has_records = false;
  };
  Async<Result<StoredWhole>> WithRecords(KeyPtr key, Result<Bytes> stored);
  // Logs the error, counts corruption, and invalidates the partition's actor id.
  void OnReadFailed(const PlacedKey& key, const Error& error);

  // ---- Writes of one key
  // `change`: nullopt if the operations concern only hints.
  Async<Result<WriteSequence>> Write(KeyPtr key, WriteOps ops, std::optional<ValuePresence> change);
  // Stores a whole state. `had_value`: as ValuePresence::before. `had_records`: may be true if that is not known.
  Async<Status> WriteObject(KeyPtr key, ObjectHeader header, Bytes object, std::optional<bool> had_value,
                            bool had_records);
  enum class Removed : uint8_t { kReaped, kUnowned };
  Async<Status> RemoveLocked(KeyPtr key, Bytes stored, Removed why);
  // The operations that store an object or head, and note when it expires.
  WriteOps ObjectOps(const PlacedKey& key, Bytes object) const;
  DiscardedRecords& records() { return records_; }

  // ---- Writes of many keys. A batch takes only locks that are free: two batches must not wait for each other.
  struct Batch {
    WriteOps ops;
    std::vector<KeyPtr> objects;  // That the operations change.
    Bytes notes;                  // For the journals.
    std::vector<KeyLocks::Guard> guards;
    std::vector<ReapGenerations::Writing> writing;
    struct Kept {
      Hash128 position;
      ObjectSummary state;
      EncodedObject object;
    };
    std::vector<Kept> kept;  // For the cache.
  };
  void Add(KeyPtr key, KeyLocks::Guard guard, WriteOps ops, ValuePresence change, Batch* batch);
  // `stored` has no records.
  void AddRemoval(KeyPtr key, KeyLocks::Guard guard, std::string_view stored, Batch* batch);
  Async<Status> WriteBatch(Batch batch);
  void OnBatchWritten(const std::vector<KeyPtr>& objects, const Status& written);
  // Deletes objects that the caller has shown to be at all their owners. `may` is asked once a key is locked, and also
  // tells whether the object is still as it was read.
  Async<std::vector<Removal>> RemoveAll(std::vector<ReadObject> objects, std::function<bool(const PlacedKey&)> may);

  // ---- The disk
  // Resumes when all writes that are visible now are on stable storage.
  Async<Status> SyncAll();
  // The last write found the disk full, or the storage has failed.
  bool read_only() const;
  // kReadOnly: a value would be refused now. Asks the disk only while read_only(), which ends if there is space.
  Async<Status> CheckSpace();

  // Called before each write of a single key.
  void OnWriting(std::function<void(const PlacedKey&, const WriteOps&)> listener) { writing_ = std::move(listener); }
  // Called after a write of the object has become visible, or may have.
  void OnObjectWritten(std::function<void(const PlacedKey&)> listener) { object_written_ = std::move(listener); }
  // Called when the stored object fails its checksum.
  void OnCorrupt(std::function<void(const PlacedKey&)> listener) { corrupt_ = std::move(listener); }

 private:
  void CheckLocked(const PlacedKey& key) const;
  // Follows every read of the storage.
  Result<Bytes> OnRead(const PlacedKey& key, Result<std::optional<Bytes>> found);
  // Decodes the header of an object. `may_cache`: the object was read in this step.
  Result<ObjectCache::Found> Load(const PlacedKey& key, Result<Bytes> stored, bool may_cache);
  WriteOps RemovalOps(const PlacedKey& key, std::string_view stored) const;
  Async<Removal> RemoveExactly(KeyPtr key, Hash128 digest, std::function<bool(const PlacedKey&)> may);
  // Follows every write. `needs_space`: the write cannot succeed on a full disk.
  Result<WriteSequence> OnWritten(Result<WriteSequence> written, bool needs_space);

  LocalShard* shard_;
  KeyLocks locks_;
  ObjectCache cache_;
  DiscardedRecords records_;
  WriteSequence last_sequence_ = 0;  // Covers everything that is visible now.
  bool read_only_ = false;
  FailureLog read_failures_{LogLevel::kError, "read_failed"};
  std::function<void(const PlacedKey&, const WriteOps&)> writing_;
  std::function<void(const PlacedKey&)> object_written_, corrupt_;
};

}  // namespace dynamo

// The storage port: each shard of a node has an instance, over one shared store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/env/async/async.h"

namespace dynamo {

enum class ColumnFamily : uint8_t {
  kObjects = 0,
  kHints = 1,
  kMeta = 2,
  kElements = 3,  // Elements of large sets and hashes; see service/records/records.h.
  kNames = 4,     // The key index (service/replica/key_index_and_stubs.h), and above it the journals (service/journal).
};
inline constexpr size_t kColumnFamilies = 5;

// How much of its reserve a full disk has left for deletions. Probes carry the number.
enum class ReserveLevel : uint8_t {
  kAmple = 0,   // Also of a disk that is not full.
  kLow = 1,     // Purges and expiry wait, so that clients can still delete.
  kUsedUp = 2,  // What is left is for votes, and for finishing what has begun.
};

struct WriteOp {
  // kAppend puts the values of all such operations of one batch for the key, joined in their order. A later batch
  // replaces that value. Not for a BulkWrite.
  enum class Kind : uint8_t { kPut, kDelete, kAppend };
  Kind kind = Kind::kPut;
  ColumnFamily family = ColumnFamily::kObjects;
  Bytes key;
  Bytes value;
  bool uses_reserve = false;  // A nearly full disk accepts it; see space_need.h.
};
// Applied as a whole or not at all.
using WriteOps = std::vector<WriteOp>;

struct KeyValue {
  Bytes key;
  Bytes value;
};

// The size of all keys and values, as Storage::Scan counts it.
inline uint64_t BytesOf(const std::vector<KeyValue>& items) {
  uint64_t bytes = 0;
  for (const KeyValue& item : items) bytes += item.key.size() + item.value.size();
  return bytes;
}

struct KeyInFamily {
  ColumnFamily family = ColumnFamily::kObjects;
  Bytes key;
};

// nullopt: the key is absent. kCorrupt: the value cannot be read.
using ReadValue = Result<std::optional<Bytes>>;

struct NamesScan {
  Bytes begin, end;       // `end` is greater.
  bool backward = false;  // From the last key before `end`.
  size_t max_items = 0, max_bytes = 0;
};

inline constexpr size_t kSmallReadBytes = 64u << 10;

// Counts the writes of this shard; see Storage::Sync.
using WriteSequence = uint64_t;

// Many operations that go into tables of their own instead of the log. That costs a third of Storage::Write from a few
// MiB on, since nothing is written twice. Without Finish nothing is written.
class BulkWrite {
 public:
  virtual ~BulkWrite() = default;

  // Objects must be added in the order of their keys, and no key twice.
  virtual Async<Status> Add(WriteOps ops) = 0;
  // Resumes once all operations are visible and on stable storage: all or none. Their order among other writes is
  // random, so nobody else may write these keys from the first Add on.
  virtual Async<Status> Finish() = 0;
};

// Errors of all operations: kStorage (the engine or the disk failed), kCorrupt (reads: what is stored is damaged,
// because a checksum is wrong or the disk cannot read a sector; this never means "not found"), kReadOnly (writes
// only: the disk is full). A scan that meets a damaged block fails as a whole; it never returns a shortened result.
class StorageScanner {
 public:
  virtual ~StorageScanner() = default;

  // Returns the keys in [begin, end) in byte order, from one snapshot. An empty `end` is the end of the family.
  // Stops once `max_items` or `max_bytes` is reached, after at least one item; to continue, begin at the last
  // key + '\0'.
  virtual Async<Result<std::vector<KeyValue>>> Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                                    size_t max_bytes) = 0;
  // Returns the values of all keys, from one snapshot. The disk works on all of them at once. The caller knows that the
  // values are few or small. No error of the whole is kCorrupt.
  virtual Async<Result<std::vector<ReadValue>>> GetTogether(std::vector<KeyInFamily> keys) = 0;
};

class Storage : public StorageScanner {
 public:
  // Returns the value or its absence if that is known without waiting for the disk, else nullopt: call Get. Sees
  // exactly the writes for which Write has resumed.
  virtual std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, const Bytes& key) = 0;
  virtual Async<Result<std::optional<Bytes>>> Get(ColumnFamily family, Bytes key) = 0;
  // As Get, for a read that may be abandoned and repeated. kTooLarge: this value, or one that is read together with it,
  // has more than kSmallReadBytes; call Get.
  virtual Async<Result<std::optional<Bytes>>> GetSmall(ColumnFamily family, Bytes key) = 0;
  // As Get for the first of `keys`, which ascend and are not empty; stops soon after the values have `max_bytes`.
  // Unlike a scan it reads no block that only has other keys, and such a block is as large as its largest value.
  virtual Async<std::vector<Result<std::optional<Bytes>>>> GetMany(ColumnFamily family, std::vector<Bytes> keys,
                                                                   size_t max_bytes) = 0;

  // As Scan of ColumnFamily::kNames, for a short range. It may not suspend, and its blocks stay in the cache.
  virtual Async<Result<std::vector<KeyValue>>> ScanNames(NamesScan scan) = 0;
  // The same if that is quick, and needs no wait for the disk. nullopt, also after an error: call ScanNames.
  virtual std::optional<std::vector<KeyValue>> TryScanNames(const NamesScan& scan) = 0;

  // Reads within [begin, end) of this family, and those of names, see the writes for which Write has resumed by now,
  // and no later ones. The disk keeps replaced values for as long as the snapshot exists. This storage outlives it.
  virtual std::unique_ptr<StorageScanner> OpenSnapshot(ColumnFamily family, const Bytes& begin, const Bytes& end) = 0;

  // Resumes once the operations are visible to reads. All writes that a shard makes in one wake-up are written
  // as one batch.
  virtual Async<Result<WriteSequence>> Write(WriteOps ops) = 0;
  // Tells the batch that a Write would join now from all other batches of this instance.
  virtual uint64_t open_batch() const = 0;

  // Resumes once everything up to `sequence` is on stable storage; one sync serves all waiting coroutines. Never
  // returns if the sync fails: the process stops.
  virtual Async<Status> Sync(WriteSequence sequence) = 0;

  // Positions in the log of the whole store, which count on across starts. The next start finds at least the synced
  // one, unless the volume loses writes. The synced one moves only with a call of Sync on some shard.
  virtual uint64_t position_at_start() const = 0;
  virtual uint64_t synced_position() const = 0;

  // The next start finds a store that has nothing but these records of ColumnFamily::kMeta.
  virtual Async<Status> EraseAtNextStart(std::vector<KeyValue> kept) = 0;

  virtual std::unique_ptr<BulkWrite> NewBulkWrite() = 0;

  // From now on release 0.3.0 refuses to open the store. Resumes once that is on stable storage.
  virtual Async<Status> RaiseFormat() = 0;

  // About the bytes that a scan of [begin, end) reads, or fewer. `end` is as for Scan.
  virtual Async<Result<uint64_t>> EstimateBytes(ColumnFamily family, Bytes begin, Bytes end) = 0;
  // About what the buckets with an id (core/version/ordered_bucket.h) take of the store's files, by their ids. It
  // includes what is deleted and not compacted yet, and leaves out the latest writes.
  virtual Async<Result<std::map<uint64_t, uint64_t>>> EstimateBytesOfBuckets() = 0;
  // 0 while compactions keep up, and 1 shortly before the storage holds all writes for them. It takes a lock.
  virtual double compaction_debt() const = 0;

  // Reports that all keys in [begin, end) are deleted, except for about `live_bytes`. The space of the others is given
  // back soon, unless the process ends first. Changes no value.
  virtual void ReleaseSpace(ColumnFamily family, const Bytes& begin, const Bytes& end, uint64_t live_bytes) = 0;
  // Reports that about so many bytes of objects and names were deleted, which lie among others. An idle store gives
  // their space back once they are a fiftieth of it.
  virtual void OnDropped(uint64_t bytes) = 0;

  // True after damage that the engine cannot repair, and while a sync has not returned for long: it rejects all writes,
  // while reads may still work. A full disk does not count, because it takes some writes.
  virtual bool refuses_writes() const = 0;
  // True while there is no space for new values. Deletes may still be accepted.
  virtual bool disk_full() const = 0;
  virtual ReserveLevel reserve_level() const = 0;
  struct Space {
    uint64_t capacity_bytes = 0, usable_bytes = 0;  // The second until the disk counts as full.
  };
  // nullopt: unknown.
  virtual std::optional<Space> space() const = 0;
};

}  // namespace dynamo

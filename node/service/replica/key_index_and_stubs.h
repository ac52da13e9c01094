// The key index: an entry for each object that this node stores and that has a value, sorted by bucket type,
// bucket and key. An entry is written in the batch of its object, and only when the value comes or goes.
//
// A start begins a new index if the last one did not keep it (see FirstBootOfNames), and collects its names in the
// background. Until a partition is complete, each write of an object writes its name, whatever was there before. So the
// collection adds only names of objects that are not written meanwhile.
//
// The entry of a key in an ordered bucket is written at every write. Its value is a copy of the object, so that a range
// is one read. Of an object above kCopiedBytesMax the entry has only the timestamp. The limit is much lower for a key
// that is not read with its neighbours.
//
// Once the store has stubs (docs/dev/storage.md), such a copy is the only one. The entries of the buckets with an id
// then stay under the prefix that they have, and a new index corrects them there.
//
// The index also has the notes of expiry (expiry_notes.h), which are collected with the names.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "node/core/values/encoded_value.h"
#include "node/env/storage.h"
#include "node/service/background/throttle.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Of one shard's partitions.
class KeyIndex {
 public:
  static constexpr size_t kCopiedBytesMax = 4096;
  // Of the object whose entry has this value; 0: the entry is damaged.
  static uint64_t TimestampIn(std::string_view entry);
  // The entry has no copy although its object has at most kCopiedBytesMax.
  static bool LacksSmallCopy(std::string_view entry);

  // False: the entry has only a timestamp, or only a name.
  static bool HasCopy(std::string_view entry);
  // Whether a store with stubs has one for this object, which has a value.
  static bool GetsStub(std::string_view storage_key, std::string_view object);

  explicit KeyIndex(ShardContext* shard);

  // Needs a topology, as all below. May be called again after a failure.
  Async<Status> Load();
  // Completes the index, then deletes older ones. No partition is complete until `prepare` has succeeded for it.
  // Ends with the shard's scope.
  Async<> Run(std::function<Async<Status>(PartitionId)> prepare);

  // Where the entries begin in ColumnFamily::kNames, except for those of the buckets with an id. What follows is the
  // object's name: its storage key without its position.
  const Bytes& prefix() const { return prefix_; }
  // The key of an entry. The name may end after its bucket.
  Bytes KeyOfName(std::string_view name) const;
  // Precedes the key in each entry of a bucket.
  Bytes KeyOfBucket(std::string_view type, std::string_view bucket) const;
  // The first bucket with an id that has entries and follows `after`, which is empty or such a bucket. nullopt: none.
  Async<Result<std::optional<Bytes>>> NextBucketWithId(Bytes after) const;
  // Whether the index has all names of this partition, which belongs to this shard.
  bool complete(PartitionId partition) const { return partition < complete_.size() && complete_[partition]; }
  // Partitions of this shard that are not complete yet.
  uint32_t incomplete() const { return incomplete_; }

  bool writes_stubs() const { return writes_stubs_; }
  // Makes writes store stubs, for good. Release 0.3.0 then refuses the store.
  Async<Status> BeginStubs();
  // Of the keys that may have had a note of expiry when they were overwritten or deleted, since the start.
  uint64_t replaced_key_bytes() const { return replaced_key_bytes_; }

  // Adds what keeps the index right to the operations that write the object, and may put a stub in its place. The
  // caller holds the key's lock, and passes the operations to the storage in the same step.
  void OnWrite(const PlacedKey& key, ValuePresence change, WriteOps* ops);
  void OnWriteFailed(PartitionId partition);

 private:
  bool IsHere(PartitionId partition) const { return shard_->ShardOf(partition) == shard_->env.link->self(); }
  WriteOp NameOp(std::string_view storage_key, bool has_value) const;
  void AddCollected(const KeyValue& object, WriteOps* ops) const;
  // These four return false if the partition stays incomplete.
  Async<bool> Collect(PartitionId partition);
  Async<bool> CollectNames(PartitionId partition);
  Async<bool> DeleteEntriesWithoutObjects(PartitionId partition, Bytes bucket);
  Async<bool> WriteCollected(PartitionId partition, WriteOps ops);
  Async<> DeleteOlder();
  Async<> DeleteRange(Bytes begin, Bytes end);

  ShardContext* shard_;
  Throttle throttle_;
  Bytes prefix_;
  Bytes prefix_with_ids_;  // Of the buckets with an id. It is an earlier one only in a store with stubs.
  bool writes_stubs_ = false;
  uint64_t replaced_key_bytes_ = 0;
  std::vector<bool> complete_;
  uint32_t incomplete_ = 0;
  std::optional<PartitionId> collecting_;  // Unless a write in it has failed.
  // Objects of this partition whose latest write may not be visible to the collection.
  std::unordered_set<Hash128> written_;  // tidy: lookup only
};

}  // namespace dynamo

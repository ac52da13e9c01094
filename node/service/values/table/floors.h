// Deletes this node's copies of the entries of feeds and outboxes, and of the records of streams, that lie below their
// floors.
//
// The keys of such a *sequence* only ascend, so one decided object says which of them are gone: the fence of a feed,
// the replica's record of an outbox, and the shard's own key of a stream. Readers begin above the floor, so no
// tombstone is needed. An entry that arrives late is stored like any object, and deleted again.
#pragma once

#include <map>
#include <set>

#include "node/env/async/job.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

struct DeletedKeys {
  size_t count = 0;
  uint64_t entry_bytes = 0;  // In the key index.
  bool more = false;
};
// Deletes this node's copies of the first keys of the range, without tombstones, and takes them from the range.
// `deleting` has their positions meanwhile. The pointers outlive the call.
Async<Result<DeletedKeys>> DeleteFirstKeys(LocalShard* shard, Range* range, std::set<Hash128>* deleting);

// One for each shard.
class Floors {
 public:
  // `calls` outlives it. `on_fence` gets this node's copy of a fence soon after each change.
  using OnFence = std::function<void(PartitionId, const Fence&)>;
  Floors(TableCalls* calls, OnFence on_fence) : calls_(calls), shard_(calls->shard()), on_fence_(std::move(on_fence)) {}

  // Looks at all sequences, since the last start may have left work.
  void Start() { job_.Wake(kPause); }
  // The key is of the type of tables.
  void OnObjectWritten(const PlacedKey& key);

 private:
  static constexpr Duration kPause = std::chrono::seconds(1);

  struct Sequence {
    Bytes floor;  // As last read.
    Bytes from;   // This node has no earlier key.
  };

  Async<Result<Duration>> Turn();
  Async<Status> FindSequences();
  // `kind`: its floor has the bare prefix as its key.
  Async<Status> FindSequencesOf(BucketKind kind);
  // The last key that is gone. `value`: of the object that has the floor.
  Result<Bytes> FloorIn(const PlacedKey& key, const Bytes& value);
  Bytes NamesOf(const Bytes& bucket) const { return shard_->key_index.KeyOfBucket(kTablesType, bucket); }
  // `floor`: the name of the object that has the floor.
  Async<Status> DeleteBelow(KeyName floor);
  Async<Status> DeleteRange(Range range);

  TableCalls* calls_;
  LocalShard* shard_;
  OnFence on_fence_;
  bool searched_ = false;
  std::map<KeyName, Sequence> sequences_;  // Those with a floor.
  std::set<KeyName> due_;
  std::set<Hash128> deleting_;
  Job job_{shard_->env, [this] { return Turn(); }};
};

}  // namespace dynamo::table

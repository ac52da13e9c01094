// Deletes this node's items and index entries of deleted tables and indexes (rule S7 of docs/dev/storage.md).
//
// One decided tombstone in each partition, the bucket's *floor*, says that all its keys there are gone. No call reads
// them any more, so they need no tombstones of their own. A key that arrives late is stored, and deleted again.
#pragma once

#include <map>
#include <set>

#include "node/env/async/job.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

// One for each shard.
class DroppedBuckets {
 public:
  // `shard` outlives it.
  explicit DroppedBuckets(LocalShard* shard) : shard_(shard) {}

  // Looks at all buckets, since the last start may have left work.
  void Start() { job_.Wake(kPause); }
  // The key is of the type of tables.
  void OnObjectWritten(const PlacedKey& key);

 private:
  static constexpr Duration kPause = std::chrono::seconds(1);

  enum class State : uint8_t { kUnexamined, kInUse, kDropped };
  struct Bucket {
    State state = State::kUnexamined;
    std::set<PartitionId> due = {};  // They may have a floor and keys.
  };

  Async<Result<Duration>> Turn();
  Async<Status> FindBuckets();
  // `bucket` outlives these two calls.
  Async<Status> Serve(Bytes name, Bucket* bucket);
  Async<Status> Drop(Bytes name, PartitionId partition, Bucket* bucket);
  Async<> ReleaseEntries(Bytes name);

  LocalShard* shard_;
  bool searched_ = false;
  std::map<Bytes, Bucket> buckets_;  // Those with keys at the start, or with writes since.
  std::set<Hash128> deleting_;
  FailureLog failures_{LogLevel::kDebug, "table_drop_waits"};
  Job job_{shard_->env, {{kPause, 10 * kPause}, &failures_}, [this] { return Turn(); }};
};

}  // namespace dynamo::table

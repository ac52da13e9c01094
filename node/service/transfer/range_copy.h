// Copies leaves of the Merkle tree of one range from one of its owners to this node.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/core/antientropy/leaf_range.h"
#include "node/protocol/transfer_messages.h"
#include "node/service/background/throttle.h"
#include "node/service/replica/batched_merge.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

using LeafRun = std::pair<LeafIndex, LeafIndex>;  // The first and the last one.

// Two partitions at a time write tables. More would make smaller ones, and lock more keys.
class BulkTurns {
 public:
  explicit BulkTurns(Scope* scope) : locks_(scope, kPartitionsMax) {}
  Async<Result<KeyLocks::Guard>> Take() { return locks_.Acquire(Hash128{next_++ % 2, 0}); }

 private:
  KeyLocks locks_;
  uint64_t next_ = 0;
};

class RangeCopy {
 public:
  // Called when the leaves from `begin` to before `end` are stored here.
  using Stored = std::function<void(LeafIndex begin, LeafIndex end, uint64_t bytes)>;

  // All pointers outlive it.
  RangeCopy(LocalShard* shard, Throttle* throttle, BulkTurns* turns, ReplicaRange range, NodeId donor, Stored stored)
      : shard_(shard), throttle_(throttle), turns_(turns), range_(range), donor_(donor), stored_(std::move(stored)) {}

  // kPartly: a comparison must follow.
  enum class Copied : uint8_t { kPartly, kAll };
  Async<Result<Copied>> Run(LeafRun leaves);
  // What the donor cannot read.
  const std::set<LeafIndex>& unreadable() const { return unreadable_; }

 private:
  struct Bulk {
    BulkLoad objects;
    KeyLocks::Guard turn;
    TimePoint began;
    size_t count = 0;
  };
  // Of the run: copied, but not all of it stored yet.
  struct Waiting {
    LeafIndex begin = 0, end = 0;
    uint64_t bytes = 0;
  };

  Result<std::vector<SentObject>> PlaceOnRing(std::vector<ChunkObject> objects, ReapGeneration reap_generation) const;
  // Whether so much is left of the run that tables are worth it.
  bool IsMuch(LeafRun leaves, const Waiting& chunk) const;
  bool IsFull(const Waiting& waiting) const;
  // An object whose own copy is corrupt is left out, and the run is then copied partly.
  Async<Status> Merge(std::vector<SentObject> objects);
  Async<Status> FinishBulk();
  Async<Status> CountMerged(std::vector<Status> merged, size_t count);

  LocalShard* shard_;
  Throttle* throttle_;
  BulkTurns* turns_;
  ReplicaRange range_;
  NodeId donor_;
  Stored stored_;
  std::set<LeafIndex> unreadable_;
  std::optional<Bulk> bulk_;
  Copied copied_ = Copied::kAll;
};

}  // namespace dynamo

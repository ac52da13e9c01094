// The comparisons of one shard with other owners: pulls of their journals, and walks.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "node/service/antientropy/corrupt_keys.h"
#include "node/service/antientropy/key_repair.h"
#include "node/service/antientropy/owner_server.h"

namespace dynamo {

// All functions need a topology. Errors: the peer's or the transport's.
class Comparisons {
 public:
  // `shard` outlives it.
  explicit Comparisons(LocalShard* shard);

  CorruptKeys& corrupt_keys() { return corrupt_keys_; }
  SliceReader ReaderFor(Urgency urgency);

  // Compares all objects of the range, and repairs both nodes. `throttle` outlives the call; nullptr: that of the
  // urgency. `wanted`: as for WalkPartition.
  Async<Result<Differences>> CompareAll(ReplicaRange range, NodeId peer, Urgency urgency, Throttle* throttle = nullptr,
                                        std::function<bool()> wanted = nullptr);
  // As FindDifferingLeaves. Somebody waits for it.
  Async<Result<std::vector<LeafIndex>>> DifferingLeaves(ReplicaRange range, NodeId peer, Throttle* throttle);

  // True: this node has all objects of the range that the peer had at the call. It reads only what has changed since
  // the last time.
  Async<bool> FetchAllOf(ReplicaRange range, NodeId peer);
  // The two halves of that, as Pull has them, at the pace of scheduled work.
  Async<Result<Differences>> PullJournal(ReplicaRange range, NodeId peer);
  Async<Result<Differences>> WalkOwed(ReplicaRange range, NodeId peer);

 private:
  Comparison Begin(ReplicaRange range, NodeId peer, Urgency urgency);
  // The same, without the bucket types of other ranges.
  Comparison BeginWithin(ReplicaRange range, NodeId peer, Urgency urgency, Throttle* throttle);

  LocalShard* shard_;
  Throttle scheduled_, awaited_;
  CorruptKeys corrupt_keys_;
  OwnerServer server_;
  std::map<PartitionId, const Comparison*> pulls_;  // One running scheduled pull of each.
  KeyLocks turns_;
};

}  // namespace dynamo

// The Merkle trees of whole partitions, which owners of release 0.2.0 and the admin API's `/roots` ask for. A tree is
// built when it is first asked for, and kept in memory. Writes mark its leaves, which a scan hashes again.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "node/core/antientropy/hash_tree.h"
#include "node/env/async/key_locks.h"
#include "node/protocol/tree_messages.h"
#include "node/service/background/throttle.h"
#include "node/service/base/replica_range.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

class MerkleTrees {
 public:
  // All outlive it. `scheduled`, `awaited`: the limits for what is read.
  MerkleTrees(ShardContext* shard, Throttle* scheduled, Throttle* awaited);

  // The trees of this shard's partitions that this node owns, in ring order. Needs
  // a topology, as the rest.
  std::vector<ReplicaRange> Owned() const;
  bool Owns(ReplicaRange tree) const;
  // Owns it, or is about to.
  bool MayHold(ReplicaRange tree) const { return dynamo::MayHold(*shard_, shard_->self, tree); }

  // kTooLarge, with the budget that they need: the tree does not exist, and the others have all memory for trees.
  Status CheckRoomFor(ReplicaRange tree) const;

  // After the write has become visible, or may have.
  void OnObjectWritten(const PlacedKey& key);
  // Bit rot does not mark a leaf: marks all, so that every object is read again.
  void MarkAll(ReplicaRange tree);
  // Drops the trees that this node no longer holds. If N of a bucket type has changed, all leaves are marked.
  void OnTopology();

  // Hashes the marked leaves from `first` to `last`. kStorage: the storage failed; kOverloaded: too many requests wait
  // for the same tree; and as CheckRoomFor. Data that fails the storage's own checksum makes an unreadable leaf, not an
  // error.
  Async<Status> Refresh(ReplicaRange tree, Urgency urgency, LeafIndex first = 0, LeafIndex last = kTreeLeaves - 1);
  // While the result exists, whoever hashes the tree does so without the limit of scheduled comparisons, if it is
  // awaited.
  std::shared_ptr<void> Hurry(ReplicaRange tree, Urgency urgency);
  HashTree::MarkCount Now(ReplicaRange tree) { return Find(tree)->Now(); }
  // Whether everything that was marked at `since`, an earlier Now, has been hashed after it.
  bool IsHashed(ReplicaRange tree, HashTree::MarkCount since) { return !Find(tree)->NextMarked(0, since); }
  // As hashed last.
  std::vector<Hash128> Nodes(ReplicaRange tree, uint32_t level, const std::vector<uint32_t>& nodes) {
    return Find(tree)->NodesAt(level, nodes);
  }
  bool HasUnreadable(ReplicaRange tree);
  uint32_t Marked(ReplicaRange tree) { return Find(tree)->marked(); }

  // The objects in the range that belong to the tree, at most kLeafKeysMax. The range lies within one leaf. kCorrupt:
  // the storage cannot list them.
  Async<Result<LeafPage>> List(ReplicaRange tree, KeyRange range, Urgency urgency);

  // Called for each stored object that a scan finds to fail its checksum.
  void OnCorrupt(std::function<void(Bytes storage_key)> listener) { corrupt_ = std::move(listener); }

 private:
  struct Progress;
  using TreePtr = std::shared_ptr<HashTree>;  // A scan outlives OnTopology.

  TreePtr Find(ReplicaRange tree);
  Async<Status> ScanRun(ReplicaRange name, TreePtr tree, LeafIndex first, LeafIndex last);
  Async<Status> ScanOneByOne(ReplicaRange name, TreePtr tree, LeafIndex first, LeafIndex last);

  Throttle* LimitOf(ReplicaRange tree) const { return awaited_trees_.contains(tree) ? awaited_ : scheduled_; }
  // nullopt: the entry belongs to another tree.
  std::optional<LeafEntry> EntryOf(ReplicaRange tree, const KeyValue& stored) const;

  ShardContext* shard_;
  Throttle* scheduled_;
  Throttle* awaited_;
  std::multiset<ReplicaRange> awaited_trees_;  // Being hashed, perhaps on schedule, while somebody waits.
  KeyLocks refreshing_;
  std::map<ReplicaRange, TreePtr> trees_;
  std::map<std::string, BucketType> types_;
  std::function<void(Bytes)> corrupt_;
};

}  // namespace dynamo

// Removes tombstones, expired values and dead entries of version vectors from this node's objects. The caller, a reap
// round, has shown that no node has anything that the removed parts superseded.
#pragma once

#include <vector>

#include "node/service/replica/local_store.h"
#include "node/service/replica/pruned_entries.h"

namespace dynamo {

// Exactly this object, which this node stores.
struct StoredObject {
  KeyPtr key;
  Hash128 digest;
};

class ObjectPruner {
 public:
  explicit ObjectPruner(LocalShard* shard);

  // Removes the objects that are dead, and prunes the others (core/reap/prune.h). kKept: the digest is another one.
  Async<Result<std::vector<Removal>>> ReapAll(std::vector<StoredObject> objects);
  // Removes dead entries from the object's version vector, even if the object has changed otherwise.
  Async<Status> PruneVector(KeyPtr key, VersionVector entries);

  // Whether entries were recently pruned from the key's version vector.
  bool WasPruned(const PlacedKey& key) const;
  // The object without these entries: it may date from before the pruning.
  Object WithoutPrunedVclockEntries(const PlacedKey& key, Object object) const;

 private:
  Async<Result<Removal>> Reap(KeyPtr key, Hash128 digest);
  // kRemoved: the object is to be removed as a whole, and this node does not use its dots again.
  Result<Removal> RetireIfDead(const PlacedKey& key, const Bytes& stored);
  Async<Status> PruneLocked(KeyPtr key, VersionVector entries);

  LocalShard* shard_;
  PrunedEntries pruned_;
};

}  // namespace dynamo

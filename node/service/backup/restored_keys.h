// Restores single keys from a backup, as one of their owners: looks what the owners have, decides by
// core/version/restored_object.h, and writes as for a client, so that quorums, hints and reap generations hold.
#pragma once

#include <memory>
#include <vector>

#include "node/core/version/restored_object.h"
#include "node/env/async/key_locks.h"
#include "node/service/replica/replica_calls.h"
#include "node/service/values/values.h"

namespace dynamo {

struct BackedUpObject {
  KeyPtr key;
  Bytes object;           // An encoded object, counter or set.
  uint64_t table_id = 0;  // Of an item: the table that gets it.
  uint64_t stamp = 0;     // As in peer::BackupRecord.
};

// Concurrent siblings can be several times the largest value. A restore keeps no second copy of such an object: it is
// not written in a batch, and is read from the backup again if an attempt fails.
inline bool IsOversized(const ShardContext& shard, std::string_view backed_up) {
  return backed_up.size() > shard.config->object_bytes_max;
}

class RestoredKeys {
 public:
  // All outlive it. `coordinator`: of the same shard; it knows the buckets.
  RestoredKeys(LocalShard* shard, const Router* router, const Values* values)
      : shard_(shard), router_(router), values_(values), restoring_(shard->env.scope, kWaitingMax) {}

  // Restores all those at once that no owner has anything of, while all owners are up. Returns which: the others are
  // left to Restore.
  Async<std::vector<bool>> RestoreAbsent(std::shared_ptr<const std::vector<BackedUpObject>> objects, RestoreTerms terms,
                                         bool dry_run);
  // `backed_up`: an encoded object, counter or set. A dry run writes nothing, and says kRestored where there is
  // something to write. kInvalidArgument, kCorrupt, kNotFound: it cannot be restored. After any other error it can be
  // tried again, here or at another owner: repeated, it has no further effect.
  Async<Result<RestoreOutcome>> Restore(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                        TimePoint deadline);

 private:
  static constexpr size_t kWaitingMax = 1024;

  bool AllOwnersAreUp(const PlacedKey& key) const;
  // Looks what the owners have, and decides. The caller holds the key's lock.
  Async<Result<RestoreDecision>> Decide(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                        TimePoint deadline);
  // An earlier write of this restore may have reached one owner only. kUnavailable: a majority does not have it now.
  Async<Status> WriteAgain(KeyPtr key, ObjectAtGeneration there, TimePoint deadline);
  // What the owners have, joined; empty: nothing.
  Async<Result<Bytes>> Look(KeyPtr key, TimePoint deadline);

  LocalShard* shard_;
  const Router* router_;
  const Values* values_;
  // From the look at a key until it is written. Two restores that look at the same time would both write: a value would
  // be its own sibling, and a counter would have twice its value.
  KeyLocks restoring_;
};

}  // namespace dynamo

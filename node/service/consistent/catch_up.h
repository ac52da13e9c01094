// Brings an owner's store up to date for all keys of its group, by pulls from the other owners (rules 6 and 12).
#pragma once

#include <cstdint>

#include "node/env/async/key_locks.h"
#include "node/service/antientropy/anti_entropy.h"
#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

struct OwnerStore {
  // A node drops tables only when it starts, so the store has counted all the time between two equal numbers.
  uint64_t boot = 0;
  bool is_behind = false;  // As GroupContext::behind.
};
// An error: the store of the other owner does not count, or that is not known.
Async<Result<OwnerStore>> AskWhetherStoreCounts(GroupContext* group, NodeId owner);

// One for each shard, whose groups catch up one at a time.
class CatchUps {
 public:
  // Both outlive it.
  CatchUps(Scope* scope, AntiEntropy* anti_entropy) : anti_entropy_(anti_entropy), turns_(scope, kPartitionsMax) {}

  // True: this node has all objects that the stores of a majority had at the call. If that was quick, the group is no
  // longer behind.
  Async<bool> Run(GroupContext* group);

 private:
  Async<bool> FetchAllOf(GroupContext* group, NodeId owner);

  AntiEntropy* anti_entropy_;
  Mutex turns_;
};

}  // namespace dynamo::consistent

// Brings a leader's store up to date for all keys of its group, by comparing Merkle trees (rules 6 and 12).
#pragma once

#include <cstdint>

#include "node/env/async/key_locks.h"
#include "node/service/antientropy/anti_entropy.h"
#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

// Returns the boot number of another owner whose store counts. A node drops tables only when it starts, so the store
// has counted all the time between two equal results.
Async<Result<uint64_t>> AskWhetherStoreCounts(GroupContext* group, NodeId owner);

// One for each shard, whose groups catch up one at a time.
class CatchUps {
 public:
  // Both outlive it.
  CatchUps(Scope* scope, AntiEntropy* anti_entropy) : anti_entropy_(anti_entropy), turns_(scope, kPartitionsMax) {}

  // True: this node has all objects that the stores of a majority had at the call.
  Async<bool> Run(GroupContext* group);

 private:
  Async<bool> FetchAllOf(GroupContext* group, NodeId owner);

  AntiEntropy* anti_entropy_;
  Mutex turns_;
};

}  // namespace dynamo::consistent

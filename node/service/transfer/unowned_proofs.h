// As an owner, answers peers that hold objects of this node's which of them are missing here. See ownership_cleanup.h.
#pragma once

#include <vector>

#include "node/protocol/transfer_messages.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

class UnownedProofs {
 public:
  // All outlive it.
  UnownedProofs(LocalShard* shard, PeerHandlers* handlers);

 private:
  void OnProof(NodeId from, peer::UnownedProof proof, PeerReply<peer::UnownedProved> reply);
  Status MayAsk(NodeId from, const peer::RangeId& range);
  Async<Result<peer::UnownedProved>> Answer(NodeId from, peer::UnownedProof proof);
  Async<Status> CompareObjects(std::vector<LeafEntry> entries, peer::UnownedProved* proved);
  Async<Status> CompareLeaves(ReplicaRange range, LeafHashes leaves, peer::UnownedProved* proved);

  LocalShard* shard_;
};

}  // namespace dynamo

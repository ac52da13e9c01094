// Answers what the other owners of a partition ask about this node's Merkle trees. Dynamo section 4.7.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "node/env/async/awaited.h"
#include "node/service/antientropy/merkle_trees.h"
#include "node/service/base/typed_call.h"

namespace dynamo {

class TreeServer {
 public:
  // All outlive it.
  TreeServer(ShardContext* shard, MerkleTrees* trees, PeerHandlers* handlers);

 private:
  void OnTreeGet(NodeId from, peer::TreeGet get, PeerReply<peer::TreeNodes> reply);
  void OnLeafGet(NodeId from, peer::LeafGet get, PeerReply<peer::LeafKeys> reply);

  // kNotOwner: not both nodes own the partition or are about to.
  Status MayAsk(NodeId from, const peer::RangeId& range) const;
  Error Refused(Error error) const;
  peer::TreeNodes NodesOf(ReplicaRange tree, uint32_t level, const std::vector<uint32_t>& nodes) const;
  // Brings the tree up to date first. If that takes longer than a call may last, the response tells the peer to ask
  // again with `since`.
  Async<Result<peer::TreeNodes>> FreshRoot(ReplicaRange tree, HashTree::MarkCount since, Urgency urgency);
  Async<Result<peer::LeafKeys>> ListLeaf(ReplicaRange tree, KeyRange range, Urgency urgency);
  // Hashes the leaves that are marked now, then wakes all requests that wait for the tree.
  Async<> Refresh(ReplicaRange tree);

  ShardContext* shard_;
  MerkleTrees* trees_;
  std::map<ReplicaRange, std::vector<Awaited<Status>>> hashing_;  // The requests that wait.
};

}  // namespace dynamo

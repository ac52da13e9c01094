// Answers what the other owners of a partition ask about this node's journals and objects, and what owners of release
// 0.2.0 ask about its Merkle trees.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "node/env/async/awaited.h"
#include "node/service/antientropy/merkle_trees.h"
#include "node/service/antientropy/slice.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

class OwnerServer {
 public:
  // All outlive it.
  OwnerServer(LocalShard* shard, MerkleTrees* trees, std::function<SliceReader(Urgency)> reader_for);

 private:
  void OnPoll(NodeId from, peer::JournalPoll poll, PeerReply<peer::JournalNews> reply);
  void OnJournalGet(NodeId from, peer::JournalGet get, PeerReply<peer::JournalPage> reply);
  void OnWalkGet(NodeId from, peer::WalkGet get, PeerReply<peer::WalkStep> reply);
  void OnObjectsGet(NodeId from, peer::ObjectsGet get, PeerReply<peer::ObjectsFound> reply);
  void OnTreeGet(NodeId from, peer::TreeGet get, PeerReply<peer::TreeNodes> reply);
  void OnLeafGet(NodeId from, peer::LeafGet get, PeerReply<peer::LeafKeys> reply);

  // kNotOwner: not both nodes own the partition or are about to.
  Status MayAsk(NodeId from, const peer::RangeId& range) const;
  // The same, and as MerkleTrees::CheckRoomFor.
  Status MayAskForTree(NodeId from, const peer::RangeId& range) const;
  Error Refused(Error error) const;
  peer::TreeNodes NodesOf(ReplicaRange tree, uint32_t level, const std::vector<uint32_t>& nodes) const;
  // Brings the tree up to date first. If that takes longer than a call may last, the response tells the peer to ask
  // again with `since`.
  Async<Result<peer::TreeNodes>> FreshRoot(ReplicaRange tree, HashTree::MarkCount since, Urgency urgency);
  Async<Result<peer::LeafKeys>> ListLeaf(ReplicaRange tree, KeyRange range, Urgency urgency);
  // Hashes the leaves that are marked now, then wakes all requests that wait for the tree.
  Async<> Refresh(ReplicaRange tree);

  LocalShard* shard_;
  MerkleTrees* trees_;
  std::function<SliceReader(Urgency)> reader_for_;
  std::map<ReplicaRange, std::vector<Awaited<Status>>> hashing_;  // The requests that wait.
};

}  // namespace dynamo

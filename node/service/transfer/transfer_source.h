// The sending side of a partition transfer: gives the objects of a partition that this node owns to nodes that are
// about to own it. Dynamo section 6.2; see docs/dev/protocols.md. Transfer is the receiving side.
#pragma once

#include "node/core/antientropy/leaf_range.h"
#include "node/service/background/throttle.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

class TransferSource {
 public:
  // All outlive it. `throttle` is shared with Transfer: one limit for what is sent and received.
  TransferSource(LocalShard* shard, Throttle* throttle, PeerHandlers* handlers);

  // A second after a node has last asked for a chunk.
  TimePoint sending_until() const { return sending_until_; }

 private:
  void OnGet(NodeId from, peer::TransferGet get, PeerReply<peer::TransferChunk> reply);
  void OnConfirm(NodeId from, peer::TransferConfirm confirm, PeerReply<peer::Done> reply);

  Async<Result<peer::TransferChunk>> Get(NodeId from, peer::TransferGet get);
  Async<Result<peer::Done>> Confirm(NodeId from, peer::TransferConfirm confirm);
  // kUnavailable: this node's topology is older than the asking node's, and stays so for a second. kNotOwner: this node
  // does not own the partition, or the asking node neither owns it nor is about to.
  Async<Status> MayAsk(NodeId from, const peer::RangeId& range) const;
  Error Refused(Error error) const;
  Async<Result<peer::TransferChunk>> ReadChunk(peer::TransferGet get, KeyRange key_range);

  LocalShard* shard_;
  Throttle* throttle_;
  TimePoint sending_until_{};
  bool clients_wait_ = true;  // Until a chunk need not give way to them.
};

}  // namespace dynamo

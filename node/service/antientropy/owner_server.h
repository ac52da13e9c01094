// Answers what the other owners of a partition ask about this node's journals and objects.
#pragma once

#include <functional>

#include "node/service/antientropy/slice.h"
#include "node/service/base/replica_range.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

class OwnerServer {
 public:
  // `shard` outlives it.
  OwnerServer(LocalShard* shard, std::function<SliceReader(Urgency)> reader_for);

 private:
  void OnPoll(NodeId from, peer::JournalPoll poll, PeerReply<peer::JournalNews> reply);
  void OnJournalGet(NodeId from, peer::JournalGet get, PeerReply<peer::JournalPage> reply);
  void OnWalkGet(NodeId from, peer::WalkGet get, PeerReply<peer::WalkStep> reply);
  void OnObjectsGet(NodeId from, peer::ObjectsGet get, PeerReply<peer::ObjectsFound> reply);
  void OnLossCheck(NodeId from, peer::LossCheck check, PeerReply<peer::Done> reply);

  // kNotOwner: not both nodes own the partition or are about to.
  Status MayAsk(NodeId from, const peer::RangeId& range) const;
  Error Refused(Error error) const;

  LocalShard* shard_;
  std::function<SliceReader(Urgency)> reader_for_;
};

}  // namespace dynamo

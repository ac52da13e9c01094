// A member's part in the rounds that remove tombstones (core/reap/round.h): answers what the leader of a round asks.
// See docs/dev/protocols.md.
#pragma once

#include <vector>

#include "node/core/reap/items.h"
#include "node/core/reap/round.h"
#include "node/service/background/throttle.h"
#include "node/service/base/replica_range.h"
#include "node/service/base/typed_call.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

// What one phase of a round asks of a member.
struct ReapRequest {
  ReapRound::Phase phase = ReapRound::Phase::kCheck;
  ReplicaRange tree;
  ReapGeneration generation = 0;
  ReapItems items;         // Only for owners.
  uint64_t clock = 0;      // At least the timestamp of every object in the round.
  SiteProofs proofs = {};  // To be stored. Empty unless the round is a step of several sites.
};

class ReapParticipant {
 public:
  // All outlive it. `throttle` is shared with the Reaper.
  ReapParticipant(LocalShard* shard, consistent::Groups* groups, Throttle* throttle, PeerHandlers* handlers);

  // The leader calls this for its own node. kUnavailable: this node's state changed meanwhile.
  Async<Result<ReapAnswer>> Answer(ReapRequest request);
  // Returns the indices of the objects that stay, because another state of them is stored here.
  Async<Result<std::vector<uint32_t>>> Remove(const ReapItems& items);

 private:
  using Reply = PeerReply<peer::ReapState>;
  void OnCheck(NodeId from, peer::ReapCheck check, Reply reply);
  void OnRaise(NodeId from, peer::ReapRaise raise, Reply reply);
  void OnRemove(NodeId from, peer::ReapRemove remove, Reply reply);

  // `Message`: ReapCheck or ReapRemove. kNotOwner: there are items, and not both nodes own the partition.
  template <class Message>
  Result<ReapItems> ItemsOf(NodeId from, const Message& message) const;
  Async<Result<peer::ReapState>> AnswerPeer(ReapRequest request);
  Async<Result<std::vector<uint32_t>>> FindDiffering(const ReapItems& items);
  // Rule 5 of docs/dev/sites.md.
  bool HasSharedKeys(const ReapItems& items) const;

  LocalShard* shard_;
  consistent::Groups* groups_;
  Throttle* throttle_;
};

}  // namespace dynamo

#pragma once

#include <set>

#include "common/base/ids.h"
#include "common/base/time.h"
#include "node/core/membership/peer_clocks.h"
#include "node/service/membership/membership_context.h"

namespace dynamo {

// Compares this node's wall clock with those of the other members, which report theirs in acks and gossip. A node
// whose clock is wrong by more than clock_ahead_max must not assign timestamps; it finds out here.
class ClockCheck {
 public:
  // `context` outlives this object.
  explicit ClockCheck(MembershipContext* context) : context_(context) {}

  // `shown` is the time in the response to a request that was sent at `sent`; 0: the response has none.
  void OnResponse(NodeId from, WallMicros shown, TimePoint sent);
  // Publishes the range of the other clocks, and logs a wrong clock.
  void Compare();
  void Forget(NodeId node);

 private:
  ClockRange RangeOfMembers(WallMicros wall, TimePoint steady) const;

  MembershipContext* context_;
  PeerClocks clocks_;
  std::set<NodeId> differed_;  // Members whose clock was far from this node's when they last answered.
  // What was logged last.
  bool wrong_ = false;
  bool apart_ = false;
};

}  // namespace dynamo

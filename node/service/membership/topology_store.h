#pragma once

#include <memory>

#include "common/base/bytes.h"
#include "common/base/failure_log.h"
#include "common/base/result.h"
#include "node/env/async/async.h"
#include "node/env/async/scope.h"
#include "node/service/membership/clock_check.h"
#include "node/service/membership/lone_member.h"
#include "node/service/membership/member_updates.h"
#include "node/service/membership/membership_context.h"
#include "node/service/membership/peer_addresses.h"

namespace dynamo {

// Loads the topology at the start, and replaces it by newer ones of the same cluster. A topology is on stable
// storage before the node uses it.
class TopologyStore {
 public:
  // All arguments outlive this object.
  TopologyStore(MembershipContext* context, PeerAddresses* addresses, LoneMember* lone_member, MemberUpdates* updates,
                ClockCheck* clocks)
      : context_(context), addresses_(addresses), lone_member_(lone_member), updates_(updates), clocks_(clocks) {
    stored_.Set();
  }

  // Loads the topology, if one is stored, and the addresses of the peers. kCorrupt, kStorage: it cannot be read.
  // kWrongCluster: this node is not a member of it.
  Async<Status> Load();

  // The node can join a cluster: it has no topology, and its volume held no data at the start.
  bool empty() const { return volume_was_empty_ && !context_->topology; }

  // Stores the topology, then uses it. kAlreadyExists: it is not newer than the current one. kWrongCluster,
  // kInvalidArgument: it is not a successor of the current one. kUnavailable: another one is being stored.
  Async<Status> Adopt(TopologyPtr candidate);
  // The same for an encoded topology. Without `from_member` it must share a secret with the current one.
  Async<Status> AdoptEncoded(Bytes encoded, bool from_member);
  // Answers a node that offers its topology.
  Async<> HandleOffer(NodeId from, Bytes encoded, Responder respond);

  bool storing() const { return !stored_.is_set(); }
  // Returns as soon as no topology is being stored. Supports one waiter at a time.
  Async<> WaitStored() { return stored_.Wait(); }

 private:
  Status CheckAcceptable(const Topology& candidate) const;
  void Install(TopologyPtr adopted);

  MembershipContext* context_;
  PeerAddresses* addresses_;
  LoneMember* lone_member_;
  MemberUpdates* updates_;
  ClockCheck* clocks_;
  bool volume_was_empty_ = false;
  Event stored_{*context_->env.scope};  // Set while no topology is being stored.
  FailureLog failures_{LogLevel::kError, "topology_not_stored"};
};

}  // namespace dynamo

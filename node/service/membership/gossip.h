#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "node/env/async/async.h"
#include "node/env/async/job.h"
#include "node/env/async/scope.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/clock_check.h"
#include "node/service/membership/gossiped_state.h"
#include "node/service/membership/lone_member.h"
#include "node/service/membership/member_updates.h"
#include "node/service/membership/membership_context.h"
#include "node/service/membership/peer_call.h"
#include "node/service/membership/probes.h"
#include "node/service/membership/topology_store.h"

namespace dynamo {

// Push-pull gossip (Dynamo section 4.8.1): two nodes exchange the difference of their member tables, topologies and
// gossiped states. It repairs what piggybacked updates missed.
//
// The topology and the gossiped state are exchanged between members only.
class Gossip {
 public:
  // All arguments outlive this object. `gossiped` may be nullptr.
  Gossip(MembershipContext* context, MemberUpdates* updates, Probes* probes, TopologyStore* topology,
         LoneMember* lone_member, ClockCheck* clocks, GossipedState* gossiped)
      : context_(context),
        updates_(updates),
        probes_(probes),
        topology_(topology),
        lone_member_(lone_member),
        clocks_(clocks),
        gossiped_(gossiped) {}

  // These start exchanges without waiting for them:
  void WithRandomMember();
  // A former member may run there, on an old copy of its volume, and take itself for the whole cluster.
  void WithAddressOfDownMember();
  // The same for a member that was removed; see LoneMember.
  void WithCopyOfLoneMember();
  // With several members. `introduce`: send this node's own entry along.
  void WithSeveralMembers(bool introduce);
  // With several of these addresses, and introduces this node.
  void WithAddresses(std::vector<std::string> addresses);
  // Does nothing while such an exchange is running.
  void WithMember(NodeId member);

  // Exchanges with several members and waits until a newer topology of theirs is in use here.
  Async<> CatchUp();

  // Sends `change`, a part of the gossiped state, to all members that are up. Returns when they have it, or have not
  // answered in time.
  Async<> Announce(Bytes change);

  void HandleGossip(NodeId from, const peer::Gossip& gossip, const Responder& respond);
  // The sender was removed from this cluster. It may no longer be listed in the topology here.
  bool IsFromRemovedNode(NodeId from, const peer::Gossip& gossip) const;
  // Tells a removed node why it is refused. It must not receive the topology, which holds secrets.
  peer::Response RemovalNotice(NodeId removed) const;

  // Adds this node and several members, enough to find all others by gossip.
  void AddSomeMembers(EncodedUpdates* list) const;

 private:
  std::vector<NodeId> DrawMembers() const;
  Async<> Exchange(PeerTarget target, bool introduce);
  Async<> Exchange(PeerTarget target, peer::Request first);
  Async<> ExchangeOnce(NodeId member);
  Async<> ExchangeWithCopyOfLoneMember();
  Async<Result<Duration>> RunCatchUpRound();
  peer::Request NewRequest() const;
  // Returns the second request, if the other node lacks something.
  Async<std::optional<peer::Request>> OnReply(peer::GossipReply reply, TimePoint sent);
  void OnReplyUpdates(NodeId from, const EncodedUpdates& encoded);
  void OnRemovalNotice(NodeId from, const TopologyVersion& by, std::string_view proof);
  void MergeGossipedState(NodeId from, const std::string& encoded);
  void AddMember(NodeId id, EncodedUpdates* list) const;
  void AddDifference(const std::string& fingerprints, peer::Gossip* gossip) const;
  void AddNewer(const peer::Gossip& gossip, EncodedUpdates* list) const;

  MembershipContext* context_;
  MemberUpdates* updates_;
  Probes* probes_;
  TopologyStore* topology_;
  LoneMember* lone_member_;
  ClockCheck* clocks_;
  GossipedState* gossiped_;
  std::set<NodeId> exchanging_;  // For WithMember.
  // Addresses that non-members have named since the last round: they may lead to a non-member again, and so on.
  std::set<std::string> tried_;
  std::vector<std::shared_ptr<Event>> caught_up_;  // Callers of CatchUp that wait for the next round.
  Job catching_up_{context_->env, [this] { return RunCatchUpRound(); }};
};

// Cluster ids in messages: 16 bytes, or empty without a cluster. Malformed ids are decoded as no cluster.
Bytes EncodeCluster(const ClusterId& cluster);
ClusterId DecodeCluster(std::string_view encoded);

}  // namespace dynamo

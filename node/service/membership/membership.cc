#include "node/service/membership/membership.h"

#include <utility>

#include "node/protocol/messages.h"

namespace dynamo {

Membership::Membership(ShardEnv env, const MembershipConfig& config, NodeInfo self, SeedSource* seeds,
                       GossipedState* gossiped)
    : context_(std::move(env), config, std::move(self)),
      gossip_(&context_, &updates_, &probes_, &topology_, &lone_member_, &clocks_, gossiped),
      discovery_(&context_, &addresses_, &gossip_, seeds) {}

Async<Status> Membership::Start() {
  Status loaded = co_await topology_.Load();
  if (!loaded) co_return loaded;
  if (!context_.topology) {
    updates_.Spread(context_.table.self());
    context_.Publish();
  }
  discovery_.Start();
  gossiping_.Wake(context_.Jittered(context_.config.gossip_interval));
  probes_.Start();
  co_return Status();
}

Async<Result<Duration>> Membership::GossipOnce() {
  gossip_.WithRandomMember();
  gossip_.WithAddressOfDownMember();
  gossip_.WithCopyOfLoneMember();
  clocks_.Compare();
  if (addresses_.changed()) co_await addresses_.Store();
  co_return context_.Jittered(context_.config.gossip_interval);
}

void Membership::OnRequest(NodeId from, const peer::Request& request, Responder respond) {
  const auto refuse = [this, &respond](Errc code, const char* reason, const std::string& why) {
    context_.CountDropped(reason);
    respond(EncodeFailure({code, why}));
  };
  // Before the check of the sender, because a node may send this to its own address.
  if (request.has_identify()) return creation_.HandleIdentify(respond);
  if (!from || from == context_.self_id()) {
    return refuse(Errc::kInvalidArgument, "not_a_peer", "the sender's node id is missing, or that of this node");
  }
  if (request.has_gossip() && gossip_.IsFromRemovedNode(from, request.gossip())) {
    context_.CountDropped("removed");
    return respond(EncodeResponse(gossip_.RemovalNotice(from)));
  }
  if (context_.StatusOf(from) == MembershipStatus::kRemoved) {
    return refuse(Errc::kWrongCluster, "removed",
                  "node " + ToString(from) + " was removed from the cluster: empty its volume before it starts again");
  }
  const bool members_only = request.has_ping_request() || (request.has_offer_topology() && !context_.MayLackMembers());
  if (members_only && !context_.IsMember(from)) {
    return refuse(Errc::kWrongCluster, "stranger", "node " + ToString(from) + " is not a member of the cluster");
  }
  switch (request.kind_case()) {
    case peer::Request::kPing: probes_.HandlePing(from, request.ping(), respond); break;
    case peer::Request::kPingRequest:
      probes_.HandlePingRequest(from, request.ping_request(), std::move(respond));
      break;
    case peer::Request::kGossip: gossip_.HandleGossip(from, request.gossip(), respond); break;
    case peer::Request::kPrepareCreate: creation_.HandlePrepareCreate(request.prepare_create(), respond); break;
    case peer::Request::kOfferTopology:
      probes_.OnUpdates(from, request.offer_topology().members());
      context_.env.scope->Spawn(topology_.HandleOffer(from, request.offer_topology().topology(), std::move(respond)));
      break;
    default: respond(EncodeFailure({Errc::kUnsupported, "not a membership request"}));
  }
  context_.Refresh();
}

void Membership::OnPeerUnreachable(NodeId peer) {
  probes_.OnUnreachable(peer);
  context_.Refresh();
}

void Membership::OnHeardFrom(NodeId peer) { probes_.OnHeardFrom(peer); }

Async<Status> Membership::Adopt(std::shared_ptr<const Topology> decided) {
  Status adopted = co_await topology_.Adopt(std::move(decided));
  if (adopted) gossip_.WithSeveralMembers(/*introduce=*/false);
  co_return adopted;
}

}  // namespace dynamo

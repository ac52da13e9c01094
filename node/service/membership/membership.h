// Membership of the cluster, on shard 0: gossip, failure detection and the creation of the cluster. Dynamo sections
// 4.8.1 to 4.8.3.
//
// Membership knows the nodes and which of them are up. Ownership of partitions is part of the topology, which it
// stores and spreads, but does not change.
//
// After it has joined a cluster, a node trusts only members. Messages of removed nodes are refused. A non-member may
// introduce itself, but what it reports about other nodes or the cluster is ignored. Rejected messages and updates are
// counted.
#pragma once

#include <functional>
#include <memory>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/membership/member_table.h"
#include "node/env/async/async.h"
#include "node/env/async/job.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/seed_source.h"
#include "node/env/shard_env.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/clock_check.h"
#include "node/service/membership/cluster_creation.h"
#include "node/service/membership/cluster_view.h"
#include "node/service/membership/gossip.h"
#include "node/service/membership/gossiped_state.h"
#include "node/service/membership/lone_member.h"
#include "node/service/membership/member_updates.h"
#include "node/service/membership/membership_config.h"
#include "node/service/membership/membership_context.h"
#include "node/service/membership/peer_addresses.h"
#include "node/service/membership/peer_discovery.h"
#include "node/service/membership/probes.h"
#include "node/service/membership/topology_store.h"

namespace dynamo {

class Membership {
 public:
  // `self` describes this node, without the topology version: the id of its stored identity, and the boot number as
  // the high 32 bits of the incarnation. `seeds` and `gossiped` may be nullptr. All arguments outlive this object. The
  // caller must call Transport::SetSelf and SetHandler.
  Membership(ShardEnv env, const MembershipConfig& config, NodeInfo self, SeedSource* seeds, GossipedState* gossiped);

  // Calls `subscriber` with each new view on shard 0, for the first time during Start. The transport of shard 0 already
  // has its addresses and cluster then; the subscriber must pass them to the transports of the other shards.
  void OnView(std::function<void(ClusterViewPtr)> subscriber) { context_.Subscribe(std::move(subscriber)); }

  // Calls `listener`, possibly several times, if a member knows a later incarnation of this node than its volume: the
  // volume is stale (restored from a snapshot).
  void OnRolledBack(std::function<void()> listener) { updates_.OnRolledBack(std::move(listener)); }

  // Other members no longer name this node to clients, nor wait for its data.
  void AnnounceRollback() { context_.is_rolled_back = true; }

  // Loads the stored topology, if there is one, and starts the background loops. kCorrupt, kStorage: it cannot be read.
  // kWrongCluster: this node is not a member of it, or was removed.
  Async<Status> Start();

  // Never nullptr. Contains only this node before Start.
  ClusterViewPtr view() const { return context_.view(); }
  // This node has no topology and no data, so it can join a cluster.
  bool empty_volume() const { return topology_.empty(); }

  // Handles Ping, PingRequest, Gossip, OfferTopology, Identify and PrepareCreate.
  void OnRequest(NodeId from, const peer::Request& request, Responder respond);
  // The data path reports unreachable and responding peers.
  void OnPeerUnreachable(NodeId peer);
  void OnHeardFrom(NodeId peer);

  // Gossips with a member that has another topology, unless such an exchange is running.
  void ExchangeWith(NodeId peer) { gossip_.WithMember(peer); }

  // Asks other members for a newer topology. Returns when they have answered and their topology is in use here.
  Async<> CatchUp() { return gossip_.CatchUp(); }

  // See Gossip::Announce.
  Async<> Announce(Bytes change) { return gossip_.Announce(std::move(change)); }

  // Stores a topology that was decided, then spreads it. kAlreadyExists: the current one is as new. kUnavailable:
  // another one is being stored. Other errors as TopologyStore::Adopt.
  Async<Status> Adopt(std::shared_ptr<const Topology> decided);

  // See AdminHandler::Create. An empty operation id is replaced by a random one.
  Async<Result<std::shared_ptr<const Topology>>> Create(CreateCluster request) {
    return creation_.Create(std::move(request));
  }

 private:
  Async<Result<Duration>> GossipOnce();

  MembershipContext context_;
  PeerAddresses addresses_{&context_};
  LoneMember lone_member_{&context_};
  ClockCheck clocks_{&context_};
  MemberUpdates updates_{&context_, &addresses_};
  Probes probes_{&context_, &updates_, &clocks_};
  TopologyStore topology_{&context_, &addresses_, &lone_member_, &updates_, &clocks_};
  Gossip gossip_;
  PeerDiscovery discovery_;
  ClusterCreation creation_{&context_, &probes_, &topology_, &gossip_};
  Job gossiping_{context_.env, [this] { return GossipOnce(); }};
};

}  // namespace dynamo

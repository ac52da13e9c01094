#include "node/service/membership/gossip.h"

#include <algorithm>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/protocol/messages.h"
#include "node/service/membership/removal_proof.h"

namespace dynamo {
namespace {

// Whether the member that has replied has the entry of this node as it is. To wait for equal tables would take long in
// a large cluster, because each node that leaves its first incarnation makes them differ again.
bool HasEntryOfSelf(const peer::GossipReply& reply, const MemberTable& table) {
  if (reply.table_hash() == ToBytes(table.hash())) return true;
  const auto theirs = DecodeFingerprints(reply.fingerprints());
  return theirs && std::ranges::count(table.Compare(*theirs).differ, table.self().id) == 0;
}

}  // namespace

Bytes EncodeCluster(const ClusterId& cluster) { return cluster ? ToBytes(cluster.value) : Bytes(); }

ClusterId DecodeCluster(std::string_view encoded) {
  ByteReader in(encoded);
  const ClusterId cluster{in.Hash()};
  return in.at_end() ? cluster : ClusterId{};
}

// ---- Starting exchanges

std::vector<NodeId> Gossip::DrawMembers() const {
  std::vector<NodeId> members = context_->up_peers();
  context_->env.random->rng().Shuffle(&members);
  members.resize(std::min(members.size(), context_->config.announce_members));
  return members;
}

void Gossip::WithRandomMember() {
  tried_.clear();
  const std::vector<NodeId>& members = context_->up_peers();
  if (members.empty()) return;
  const NodeId member = members[context_->env.random->rng().Below(members.size())];
  context_->env.scope->Spawn(Exchange(member, /*introduce=*/false));
}

void Gossip::WithAddressOfDownMember() {
  if (!context_->misses_member()) return;
  std::vector<std::string> addresses;
  for (const auto& [node, info] : context_->table.others()) {
    if (context_->IsMember(node) && !context_->detector.IsUp(info)) addresses.push_back(info.peer_address);
  }
  if (addresses.empty()) return;
  WithAddresses({addresses[context_->env.random->rng().Below(addresses.size())]});
}

void Gossip::WithCopyOfLoneMember() {
  if (lone_member_->MayHaveCopy()) context_->env.scope->Spawn(ExchangeWithCopyOfLoneMember());
}

Async<> Gossip::ExchangeWithCopyOfLoneMember() {
  std::optional<std::string> address = co_await lone_member_->FindCopy();
  if (address) co_await Exchange(*std::move(address), /*introduce=*/true);
}

void Gossip::WithSeveralMembers(bool introduce) {
  for (const NodeId member : DrawMembers()) context_->env.scope->Spawn(Exchange(member, introduce));
}

void Gossip::WithAddresses(std::vector<std::string> addresses) {
  std::erase(addresses, context_->table.self().peer_address);
  context_->env.random->rng().Shuffle(&addresses);
  addresses.resize(std::min(addresses.size(), context_->config.announce_members));
  for (std::string& address : addresses) {
    context_->env.scope->Spawn(Exchange(std::move(address), /*introduce=*/true));
  }
}

void Gossip::WithMember(NodeId member) {
  if (exchanging_.insert(member).second) context_->env.scope->Spawn(ExchangeOnce(member));
}

Async<> Gossip::ExchangeOnce(NodeId member) {
  co_await Exchange(member, /*introduce=*/false);
  exchanging_.erase(member);
}

// The members may have answered a running round before the change that this caller waits for. So each caller waits
// for a new round.
Async<> Gossip::CatchUp() {
  const auto caught_up = caught_up_.emplace_back(std::make_shared<Event>(*context_->env.scope));
  catching_up_.Wake();
  co_await caught_up->Wait();
}

Async<Result<Duration>> Gossip::RunCatchUpRound() {
  const auto waiting = std::exchange(caught_up_, {});
  TaskGroup exchanges(context_->env.scope);
  for (const NodeId member : DrawMembers()) exchanges.Spawn(Exchange(member, /*introduce=*/false));
  co_await exchanges.WaitAll();
  co_await topology_->WaitStored();
  for (const auto& caught_up : waiting) caught_up->Set();
  co_return Job::kUntilWoken;
}

Async<> Gossip::Announce(Bytes change) {
  peer::Request request = NewRequest();
  request.mutable_gossip()->set_properties(std::move(change));
  TaskGroup exchanges(context_->env.scope);
  for (const NodeId member : context_->up_peers()) exchanges.Spawn(Exchange(member, request));
  co_await exchanges.WaitAll();
}

// ---- The node that starts the exchange

peer::Request Gossip::NewRequest() const {
  peer::Request request;
  peer::Gossip* gossip = request.mutable_gossip();
  gossip->set_table_hash(ToBytes(context_->table.hash()));
  gossip->set_generation(context_->table.self().topology.generation);
  gossip->set_epoch(context_->table.self().topology.epoch);
  gossip->set_cluster(EncodeCluster(context_->cluster()));
  if (gossiped_ != nullptr) gossip->set_properties_hash(ToBytes(gossiped_->hash()));
  return request;
}

Async<> Gossip::Exchange(PeerTarget target, bool introduce) {
  peer::Request first = NewRequest();
  // Members forget non-members quickly, so a node without a cluster always introduces itself.
  if (introduce || !context_->topology) AddMember(context_->self_id(), first.mutable_gossip()->mutable_members());
  return Exchange(std::move(target), std::move(first));
}

Async<> Gossip::Exchange(PeerTarget target, peer::Request first) {
  const ShardEnv& env = context_->env;
  const Duration timeout = context_->config.gossip_timeout;
  TimePoint sent = env.clock->Now();
  auto answer = co_await Ask(env, target, EncodeRequest(first), context_->In(timeout));
  if (!answer || !answer->has_gossip_reply()) {
    if (!answer && answer.error().code == Errc::kWrongCluster) {
      env.log.Warn("gossip_refused error={}", answer.error().message);
    }
    co_return;
  }
  auto second = co_await OnReply(std::move(*answer->mutable_gossip_reply()), sent);
  if (!second) co_return;
  sent = env.clock->Now();
  auto rest = co_await Ask(env, target, EncodeRequest(*second), context_->In(timeout));
  if (rest && rest->has_gossip_reply()) co_await OnReply(std::move(*rest->mutable_gossip_reply()), sent);
}

Async<std::optional<peer::Request>> Gossip::OnReply(peer::GossipReply reply, TimePoint sent) {
  const NodeId from{reply.node()};
  const ClusterId theirs = DecodeCluster(reply.cluster());
  const bool foreign = context_->topology && theirs && theirs != context_->cluster();
  if (!from || from == context_->self_id() || foreign || context_->StatusOf(from) == MembershipStatus::kRemoved) {
    context_->CountDropped(foreign ? "other_cluster" : "not_a_peer");
    co_return std::nullopt;
  }
  if (reply.removed()) {
    OnRemovalNotice(from, {reply.generation(), reply.epoch()}, reply.removal_proof());
    co_return std::nullopt;
  }
  const bool agrees = context_->topology && context_->IsMember(from) && HasEntryOfSelf(reply, context_->table);
  if (agrees && context_->table.LeaveFirstIncarnation()) updates_->Spread(context_->table.self());
  OnReplyUpdates(from, reply.members());
  probes_->OnHeardFrom(from);
  MergeGossipedState(from, reply.properties());
  context_->Refresh();
  clocks_->OnResponse(from, reply.wall_us(), sent);
  if (!reply.topology().empty()) {
    const bool from_member = context_->IsMember(from);
    // An invalid topology is counted, and a failed write is logged.
    static_cast<void>(co_await topology_->AdoptEncoded(std::move(*reply.mutable_topology()), from_member));
  }

  if (!context_->IsMember(from)) co_return std::nullopt;
  if (reply.has_lone_member() && context_->topology) lone_member_->Merge(reply.lone_member());
  if (reply.want_topology() && context_->topology) {
    peer::Request offer;
    offer.mutable_offer_topology()->set_topology(EncodeTopology(*context_->topology));
    if (theirs != context_->cluster()) AddSomeMembers(offer.mutable_offer_topology()->mutable_members());
    co_return offer;
  }
  const bool push_members = theirs == context_->cluster() && !reply.fingerprints().empty();
  const bool push_properties =
      gossiped_ != nullptr && !reply.properties_hash().empty() && ToBytes(gossiped_->hash()) != reply.properties_hash();
  if (!push_members && !push_properties) co_return std::nullopt;
  peer::Request request = NewRequest();
  request.mutable_gossip()->set_second(true);
  if (push_members) AddDifference(reply.fingerprints(), request.mutable_gossip());
  if (push_properties) request.mutable_gossip()->set_properties(gossiped_->Encode());
  co_return request;
}

// What a non-member reports about other nodes is ignored, but its address of a member that is down here is worth a
// try: if all members have moved to other hosts, the seeds may know only non-members.
void Gossip::OnReplyUpdates(NodeId from, const EncodedUpdates& encoded) {
  if (!context_->topology || context_->IsMember(from)) return probes_->OnUpdates(from, encoded);
  std::vector<std::string> addresses;
  for (const std::string& bytes : encoded) {
    ByteReader in(bytes);
    const NodeInfo update = DecodeNodeInfo(in);
    if (!in.at_end()) {
      context_->CountDropped("malformed");
    } else if (update.id == from) {
      probes_->OnUpdate(from, update);
    } else if (context_->IsMember(update.id) &&
               std::ranges::find(context_->up_peers(), update.id) == context_->up_peers().end() &&
               tried_.insert(update.peer_address).second) {
      addresses.push_back(update.peer_address);
    }
  }
  WithAddresses(std::move(addresses));
}

void Gossip::OnRemovalNotice(NodeId from, const TopologyVersion& by, std::string_view proof) {
  const TopologyPtr& topology = context_->topology;
  // The members that this node knows may all have been replaced since, so a non-member can prove the removal.
  const bool trusted =
      topology && (context_->IsMember(from) || IsRemovalProved(*topology, context_->self_id(), by, proof));
  if (!trusted) return context_->CountDropped("removal");
  // Two operations may have forced different topologies with the same version. Then a node that is refused by a
  // member of its own topology gives way.
  const bool rival = by == topology->version && topology->version.generation > 1;
  if (by <= topology->version && !rival) return context_->CountDropped("removal");
  if (!context_->IsRemoved()) {
    context_->env.log.Error("removed_from_cluster cluster={} generation={} epoch={} reported_by={}",
                            ToString(context_->cluster()), by.generation, by.epoch, ToString(from));
  }
  context_->removed_by = std::max(context_->removed_by, by);
  context_->Refresh();
}

void Gossip::MergeGossipedState(NodeId from, const std::string& encoded) {
  if (gossiped_ == nullptr || encoded.empty() || !context_->IsMember(from)) return;
  if (!gossiped_->Merge(encoded, context_->env.clock->WallNow())) context_->CountDropped("malformed");
}

void Gossip::AddMember(NodeId id, EncodedUpdates* list) const {
  const NodeInfo* info = context_->table.Find(id);
  if (info != nullptr) AppendUpdate(*info, list);
}

void Gossip::AddSomeMembers(EncodedUpdates* list) const {
  AddMember(context_->self_id(), list);
  for (const NodeId member : DrawMembers()) AddMember(member, list);
}

// Fingerprints do not tell which of two entries is newer. So this node sends its own, and the response contains
// those that are newer there.
void Gossip::AddDifference(const std::string& fingerprints, peer::Gossip* gossip) const {
  const auto theirs = DecodeFingerprints(fingerprints);
  if (!theirs) return context_->CountDropped("malformed");
  const MemberTable::Difference difference = context_->table.Compare(*theirs);
  for (const NodeId id : difference.differ) AddMember(id, gossip->mutable_members());
  for (const NodeId id : difference.missing) gossip->add_wanted(id.value);
}

// ---- The node that responds

bool Gossip::IsFromRemovedNode(NodeId from, const peer::Gossip& gossip) const {
  if (DecodeCluster(gossip.cluster()) != context_->cluster()) return false;
  const MembershipStatus status = context_->StatusOf(from);
  // A node that has a topology of this cluster was a member once.
  const bool forgotten = status == MembershipStatus::kNonMember &&
                         TopologyVersion{gossip.generation(), gossip.epoch()} < context_->topology->version;
  return status == MembershipStatus::kRemoved || forgotten;
}

peer::Response Gossip::RemovalNotice(NodeId removed) const {
  const Topology& topology = *context_->topology;
  peer::Response response;
  peer::GossipReply* reply = response.mutable_gossip_reply();
  reply->set_node(context_->self_id().value);
  reply->set_cluster(EncodeCluster(topology.cluster));
  reply->set_generation(topology.version.generation);
  reply->set_epoch(topology.version.epoch);
  reply->set_removed(true);
  reply->set_removal_proof(ProveRemoval(topology, removed));
  return response;
}

void Gossip::HandleGossip(NodeId from, const peer::Gossip& gossip, const Responder& respond) {
  const ClusterId theirs = DecodeCluster(gossip.cluster());
  if (context_->topology && theirs && theirs != context_->cluster()) {
    context_->CountDropped("other_cluster");
    respond(EncodeFailure({Errc::kWrongCluster, "this node belongs to cluster " + ToString(context_->cluster())}));
    return;
  }
  // A random member has the same table, so the queued updates have probably reached all nodes.
  if (!gossip.second() && gossip.table_hash() == ToBytes(context_->table.hash())) updates_->Clear();
  probes_->OnUpdates(from, gossip.members());
  probes_->OnHeardFrom(from);
  MergeGossipedState(from, gossip.properties());

  const bool member = context_->IsMember(from);
  const TopologyVersion& ours = context_->table.self().topology;
  const TopologyVersion version{gossip.generation(), gossip.epoch()};
  peer::Response response;
  peer::GossipReply* reply = response.mutable_gossip_reply();
  reply->set_node(context_->self_id().value);
  reply->set_wall_us(context_->env.clock->WallNow());
  reply->set_cluster(EncodeCluster(context_->cluster()));
  reply->set_table_hash(ToBytes(context_->table.hash()));
  reply->set_generation(ours.generation);
  reply->set_epoch(ours.epoch);
  if (gossip.table_hash() != reply->table_hash()) {
    const bool non_member_is_asked = !context_->topology && theirs;
    if (!gossip.second() && non_member_is_asked) AddSomeMembers(reply->mutable_members());
    if (!gossip.second() && !non_member_is_asked) AddMember(context_->self_id(), reply->mutable_members());
    if (member && !gossip.second()) reply->set_fingerprints(EncodeFingerprints(context_->table.Fingerprints()));
  }
  if (member && gossip.second()) AddNewer(gossip, reply->mutable_members());
  // Only members receive the topology, because it holds secrets.
  if (member && context_->topology && version < ours) reply->set_topology(EncodeTopology(*context_->topology));
  const bool may_be_member = theirs == context_->cluster() && context_->MayLackMembers();
  reply->set_want_topology((member || may_be_member) && version > ours);
  // If this node was removed meanwhile, it gets no offer. Its own request gets the proof.
  if (!member && may_be_member && version > ours) WithMember(from);
  if (member && lone_member_->record()) *reply->mutable_lone_member() = *lone_member_->record();
  if (gossiped_ != nullptr && member) {
    reply->set_properties_hash(ToBytes(gossiped_->hash()));
    if (gossip.properties_hash() != reply->properties_hash()) reply->set_properties(gossiped_->Encode());
  }
  respond(EncodeResponse(response));
}

// Adds the requested entries, and those that differ from the received ones.
void Gossip::AddNewer(const peer::Gossip& gossip, EncodedUpdates* list) const {
  for (const std::string& bytes : gossip.members()) {
    ByteReader in(bytes);
    const NodeInfo theirs = DecodeNodeInfo(in);
    const NodeInfo* ours = in.at_end() ? context_->table.Find(theirs.id) : nullptr;
    if (ours != nullptr && *ours != theirs) AddMember(theirs.id, list);
  }
  size_t left = MemberTable::kNodesMax;
  for (const uint64_t id : gossip.wanted()) {
    if (left-- == 0) return context_->CountDropped("malformed");
    AddMember(NodeId{id}, list);
  }
}

}  // namespace dynamo

// Members ignore or reject invalid messages, and messages of nodes that are not members.
#include <limits>
#include <optional>

#include "node/service/membership/removal_proof.h"
#include "node/service/quorum/bucket_table.h"
#include "tests/sim/scenarios/membership/membership_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr NodeId kNonMember{0x5eed};

NodeInfo About(NodeId id, uint64_t incarnation = uint64_t{1} << 32) {
  NodeInfo info;
  info.id = id;
  info.name = "forged";
  info.peer_address = "10.6.6.6:8099";
  info.incarnation = incarnation;
  return info;
}

Bytes SomeProperties() {
  BucketTable table(10);
  BucketPropertiesChange change;
  change.r = QuorumValue::One();
  Must(table.Set("default", "b", change, NodeId{9}, 1000));
  return table.Encode();
}

// Takes the place of a node, and answers all gossip alike.
class GossipResponder : public PeerHandler {
 public:
  GossipResponder(TestCluster* cluster, size_t replaced, NodeId self)
      : process_(cluster->world().StartProcess()), clock_(&cluster->world(), process_, TimePoint{}, 0) {
    cluster->node(replaced).Crash();
    const SimNodeConfig& taken = cluster->node(replaced).config();
    transport_.emplace(&cluster->network(), &clock_,
                       SimTransport::Place{process_, taken.host, taken.service.self.peer_address, 0});
    transport_->SetHandler(this);
    transport_->SetSelf(self);
  }

  void OnPeerRequest(PeerRequest request, Responder respond) override {
    const bool gossip = ParseRequest(request.body)->has_gossip();
    asked += gossip;
    peer::Response ack;
    ack.mutable_ack();
    respond(EncodeResponse(gossip ? answer : ack));
  }
  void OnPeerUnreachable(NodeId) override {}

  peer::Response answer;
  int asked = 0;

 private:
  ProcessId process_;
  SimClock clock_;
  std::optional<SimTransport> transport_;
};

// Three members, and node 3, which has not joined the cluster. Node 0 gets the requests.
class MembershipValidation : public testing::Test {
 protected:
  static SimClusterConfig ThreeOfFour() {
    SimClusterConfig config = Nodes(4);
    config.spares = 1;
    config.seeds = 0;
    return config;
  }

  NodeId id(size_t node) { return cluster_.IdOf(node); }
  const NodeInfo& Known(size_t node) { return ViewOf(cluster_, 0).nodes.at(id(node)); }
  Result<peer::Response> Tell(NodeId from, const peer::Request& request) { return SendAs(cluster_, from, 0, request); }
  Result<peer::Response> Offer(NodeId from, const Bytes& encoded) {
    peer::Request request;
    request.mutable_offer_topology()->set_topology(encoded);
    return Tell(from, request);
  }
  Topology Next() {
    Topology next = *topology_;
    next.version.epoch += 1;
    return next;
  }
  // Node 3 tells node 0 of itself.
  void Introduce() {
    NodeInfo non_member = About(id(3));
    non_member.peer_address = cluster_.node(3).address();
    Must(Tell(non_member.id, PingWith(Encoded(non_member))));
  }
  uint64_t Dropped(const std::string& reason, size_t node = 0) {
    Metrics& metrics = cluster_.node(node).metrics();
    return metrics.counter("dynamo_membership_dropped_total", "", {{"reason", reason}}).value();
  }
  void ExpectRingUnchanged() {
    for (size_t node = 0; node < 3; ++node) EXPECT_EQ(*cluster_.TopologyAt(node), *topology_);
  }
  // Removes the node by a topology change that all members adopt.
  void Remove(NodeId removed) {
    Topology next = Next();
    std::vector<NodeId> owners = next.current.owners();
    for (NodeId& owner : owners) owner = owner == removed ? id(0) : owner;
    next.current = TokenMap(owners);
    for (Member& member : next.members) {
      if (member.id == removed) member.state = MemberState::kLeft;
    }
    next.voters = ChooseVoters(next.members);
    Must(Tell(id(2), OfferOf(next)));
    topology_ = std::make_shared<const Topology>(next);
    cluster_.RunFor(10s);
  }

  TestCluster cluster_{ThreeOfFour()};
  TopologyPtr topology_ = cluster_.TopologyAt(0);
};

TEST_F(MembershipValidation, RejectsMessageWithOwnOrNoNodeId) {
  EXPECT_EQ(Tell(id(0), PingWith({})).error().code, Errc::kInvalidArgument);
  EXPECT_EQ(Tell(NodeId{}, PingWith({})).error().code, Errc::kInvalidArgument);
  EXPECT_EQ(Dropped("not_a_peer"), 2u);
}

TEST_F(MembershipValidation, IgnoresUpdatesAboutMembersFromNonMember) {
  NodeInfo update = Known(1);
  update.liveness = Liveness::kDead;
  Must(Tell(kNonMember, PingWith(Encoded(update))));
  EXPECT_TRUE(Sees(cluster_, 0, 1));
  EXPECT_EQ(Known(1).liveness, Liveness::kAlive);
  EXPECT_EQ(Dropped("stranger"), 1u);
}

TEST_F(MembershipValidation, NonMemberIsRegisteredButReceivesNoSecrets) {
  peer::Request request;
  request.mutable_gossip()->add_members(Encoded(About(kNonMember)));
  const peer::GossipReply reply = Must(Tell(kNonMember, request)).gossip_reply();
  EXPECT_TRUE(ViewOf(cluster_, 0).nodes.contains(kNonMember));
  EXPECT_TRUE(reply.topology().empty());
  EXPECT_TRUE(reply.properties().empty());
  EXPECT_EQ(reply.members_size(), 1);
}

TEST_F(MembershipValidation, RejectsTopologyPropertiesAndPingRequestsFromNonMember) {
  EXPECT_EQ(Tell(kNonMember, OfferOf(Next())).error().code, Errc::kWrongCluster);
  peer::Request relay;
  relay.mutable_ping_request()->set_target(id(1).value);
  EXPECT_EQ(Tell(kNonMember, relay).error().code, Errc::kWrongCluster);
  peer::Request gossip;
  gossip.mutable_gossip()->set_properties(SomeProperties());
  Must(Tell(kNonMember, gossip));
  EXPECT_TRUE(ShardOf(cluster_, 0).router().buckets().empty());
  cluster_.RunFor(10s);
  ExpectRingUnchanged();
  Must(Tell(id(1), gossip));
  EXPECT_FALSE(ShardOf(cluster_, 0).router().buckets().empty());
}

TEST_F(MembershipValidation, RemovedNodeIsRefusedAndForgotten) {
  const NodeId removed = id(1);
  Remove(removed);
  EXPECT_FALSE(ViewOf(cluster_, 0).nodes.contains(removed));
  EXPECT_EQ(Tell(removed, PingWith({})).error().code, Errc::kWrongCluster);
  peer::Request gossip;
  gossip.mutable_gossip()->set_cluster(ToBytes(topology_->cluster.value));
  gossip.mutable_gossip()->add_members(Encoded(About(removed)));
  const peer::GossipReply reply = Must(Tell(removed, gossip)).gossip_reply();
  EXPECT_TRUE(reply.removed());
  EXPECT_TRUE(reply.topology().empty());
  EXPECT_EQ(reply.members_size(), 0);
  EXPECT_GE(Dropped("removed"), 2u);
  // Updates that a member passes on are ignored as well.
  Must(Tell(id(2), PingWith(Encoded(About(removed)))));
  EXPECT_FALSE(ViewOf(cluster_, 0).nodes.contains(removed));
  // It learns of its removal, without the secrets of the new topology, and does not start again.
  EXPECT_TRUE(ViewOf(cluster_, 1).removed);
  EXPECT_NE(*cluster_.TopologyAt(1), *topology_);
  for (const size_t node : {0, 2}) EXPECT_FALSE(ViewOf(cluster_, node).removed);
  Must(SendAs(cluster_, id(0), 1, OfferOf(*topology_)));
  cluster_.node(1).Crash();
  cluster_.node(1).Start();
  cluster_.RunFor(5s);
  EXPECT_EQ(cluster_.node(1).start_outcome().error().code, Errc::kWrongCluster);
}

TEST_F(MembershipValidation, AcceptsRemovalOnlyFromMemberOrWithProofAndNewerTopology) {
  const NodeId member = id(1);
  GossipResponder sender(&cluster_, 1, member);
  peer::GossipReply* reply = sender.answer.mutable_gossip_reply();
  reply->set_cluster(ToBytes(topology_->cluster.value));
  reply->set_removed(true);
  const auto accepts_removal = [&](NodeId by, uint64_t epoch) {
    reply->set_node(by.value);
    reply->set_generation(topology_->version.generation);
    reply->set_epoch(epoch);
    const int before = sender.asked;
    cluster_.RunUntil([&] { return sender.asked > before + 4; }, 60s);
    return ViewOf(cluster_, 2).removed;
  };
  EXPECT_FALSE(accepts_removal(kNonMember, topology_->version.epoch + 1));
  // All members that the node knew may have been replaced since, so a non-member must prove the removal.
  const Topology later = Next();
  reply->set_removal_proof(ProveRemoval(later, member));
  EXPECT_FALSE(accepts_removal(kNonMember, later.version.epoch)) << "the proof is for another node";
  EXPECT_FALSE(accepts_removal(member, topology_->version.epoch));
  EXPECT_GE(Dropped("removal", 2), 1u);
  reply->set_removal_proof(ProveRemoval(later, id(2)));
  EXPECT_TRUE(accepts_removal(kNonMember, later.version.epoch));
  EXPECT_FALSE(ViewOf(cluster_, 0).removed) << "the proof is for another node";
  accepts_removal(member, later.version.epoch);
  EXPECT_TRUE(ViewOf(cluster_, 0).removed) << "a member needs no proof";
}

// All members but one are down, and a non-member has the address of one of them.
TEST_F(MembershipValidation, AddressesThatANonMemberNamesAreTriedOnceARound) {
  GossipResponder non_member(&cluster_, 1, kNonMember);
  cluster_.Crash({2});
  peer::GossipReply* reply = non_member.answer.mutable_gossip_reply();
  reply->set_node(kNonMember.value);
  for (const size_t member : {1, 2}) {
    NodeInfo info = About(id(member));
    info.peer_address = cluster_.node(1).address();
    reply->add_members(Encoded(info));
  }
  ASSERT_TRUE(cluster_.RunUntil([&] { return non_member.asked > 0; }, 60s));
  EXPECT_FALSE(cluster_.RunUntil([&] { return non_member.asked > 60; }, 10s));
}

TEST_F(MembershipValidation, RejectsTruncatedTopology) {
  const Bytes good = EncodeTopology(Next());
  EXPECT_EQ(Offer(id(1), good.substr(0, good.size() / 2)).error().code, Errc::kCorrupt);
  EXPECT_EQ(Offer(id(1), "").error().code, Errc::kCorrupt);
  EXPECT_EQ(Dropped("malformed"), 2u);
  ExpectRingUnchanged();
}

TEST_F(MembershipValidation, RejectsTopologyThatIsNoSuccessor) {
  const auto refused = [&](auto change) {
    Topology next = Next();
    change(&next);
    const auto answer = Tell(id(1), OfferOf(next));
    return answer ? Errc::kInternal : answer.error().code;
  };
  EXPECT_EQ(refused([](Topology* next) { next->cluster = ClusterId{{6, 6}}; }), Errc::kWrongCluster);
  EXPECT_EQ(refused([](Topology* next) { next->version.generation = uint64_t{1} << 63; }), Errc::kInvalidArgument);
  EXPECT_EQ(refused([](Topology* next) { next->version.epoch = uint64_t{1} << 40; }), Errc::kInvalidArgument);
  EXPECT_EQ(refused([](Topology* next) { next->ring_seed += 1; }), Errc::kInvalidArgument);
  EXPECT_EQ(Dropped("topology"), 4u);
  // An older one is no error.
  Topology older = *topology_;
  older.version.epoch = 0;
  Must(Tell(id(1), OfferOf(older)));
  Must(Tell(id(1), OfferOf(*topology_)));
  EXPECT_EQ(Dropped("topology"), 4u);
  ExpectRingUnchanged();
}

TEST_F(MembershipValidation, EmptyNodeRejectsTopologyWithoutIt) {
  EXPECT_FALSE(SendAs(cluster_, id(0), 3, OfferOf(*topology_)));
  EXPECT_EQ(cluster_.TopologyAt(3), nullptr);
  EXPECT_EQ(Dropped("topology", 3), 1u);
}

TEST_F(MembershipValidation, RejectsAndCountsGossipOfAnotherCluster) {
  peer::Request request;
  request.mutable_gossip()->set_cluster(ToBytes(Hash128{6, 6}));
  request.mutable_gossip()->add_members(Encoded(About(id(1), uint64_t{9} << 32)));
  EXPECT_EQ(Tell(id(1), request).error().code, Errc::kWrongCluster);
  EXPECT_EQ(Dropped("other_cluster"), 1u);
  EXPECT_NE(Known(1).name, "forged");
}

TEST(MembershipOfTwoClusters, StaysSeparateWithSharedSeeds) {
  TestCluster both(EmptyNodes(4));
  const TopologyPtr left = Must(CreateAt(both, 0, CreationOf(both, {0, 1}, "left")));
  const TopologyPtr right = Must(CreateAt(both, 2, CreationOf(both, {2, 3}, "right")));
  for (const size_t node : {1, 3}) both.node(node).Crash();
  both.StartAll();
  both.RunFor(60s);
  EXPECT_EQ(*both.TopologyAt(1), *left);
  EXPECT_EQ(*both.TopologyAt(3), *right);
  EXPECT_TRUE(Sees(both, 1, 0));
  EXPECT_TRUE(Sees(both, 3, 2));
}

TEST_F(MembershipValidation, RejectsAndCountsInvalidIncarnation) {
  Must(Tell(id(2), PingWith(Encoded(About(id(1), uint64_t{1} << 63)))));
  EXPECT_EQ(Dropped("forged"), 1u);
  EXPECT_EQ(Known(1).peer_address, cluster_.node(1).address());
  NodeInfo self = About(id(0), std::numeric_limits<uint64_t>::max());
  self.liveness = Liveness::kDead;
  Must(Tell(id(2), PingWith(Encoded(self))));
  EXPECT_EQ(Dropped("forged"), 2u);
}

TEST_F(MembershipValidation, UpdateAboutOwnDeathIsRefutedEverywhere) {
  NodeInfo update = Known(0);
  update.liveness = Liveness::kDead;
  Must(Tell(id(1), PingWith(Encoded(update))));
  cluster_.RunFor(10s);
  for (const size_t node : {1, 2}) {
    EXPECT_TRUE(Sees(cluster_, node, 0));
    EXPECT_GT(ViewOf(cluster_, node).nodes.at(id(0)).incarnation, update.incarnation);
  }
}

TEST_F(MembershipValidation, DropsMalformedUpdatesAndPropertiesIndividually) {
  peer::Request request = PingWith("garbage");
  request.mutable_ping()->add_updates(Encoded(About(kNonMember)).substr(3));
  request.mutable_ping()->add_updates(Encoded(About(kNonMember)) + "x");
  NodeInfo newer = Known(1);
  newer.incarnation += 1;
  request.mutable_ping()->add_updates(Encoded(newer));
  Must(Tell(id(1), request));
  EXPECT_EQ(Dropped("malformed"), 3u);
  EXPECT_EQ(Known(1).incarnation, newer.incarnation);
  peer::Request gossip;
  gossip.mutable_gossip()->set_properties("no properties");
  Must(Tell(id(1), gossip));
  EXPECT_EQ(Dropped("malformed"), 4u);
}

TEST_F(MembershipValidation, DoesNotUseTopologyThatCannotBeStored) {
  cluster_.node(0).disk().SetFull(true);
  const Topology next = Next();
  EXPECT_EQ(Tell(id(1), OfferOf(next)).error().code, Errc::kReadOnly);
  EXPECT_EQ(*cluster_.TopologyAt(0), *topology_);
  cluster_.node(0).disk().SetFull(false);
  Must(Tell(id(1), OfferOf(next)));
  EXPECT_EQ(*cluster_.TopologyAt(0), next);
}

TEST_F(MembershipValidation, CorruptTopologyOnDiskPreventsStartAndIsNotChanged) {
  SimDisk& disk = cluster_.node(1).disk();
  cluster_.node(1).Crash();
  const Bytes cut = disk.durable(ColumnFamily::kMeta).at("topology").substr(0, 20);
  disk.ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kMeta, "topology", cut}});
  cluster_.node(1).Start();
  cluster_.RunFor(5s);
  EXPECT_EQ(cluster_.node(1).start_outcome().error().code, Errc::kCorrupt);
  EXPECT_EQ(disk.durable(ColumnFamily::kMeta).at("topology"), cut);
}

TEST_F(MembershipValidation, RelaysAckOfNonMemberThatWasForgottenMeanwhile) {
  Introduce();
  // Time for the node to stop piggybacking its own entry.
  cluster_.RunFor(20s);
  NodeInfo non_member = Known(3);
  peer::Request request;
  request.mutable_ping_request()->set_target(non_member.id.value);
  auto answer = std::make_shared<std::optional<Result<peer::Response>>>();
  ShardOf(cluster_, 0)
      .peer_requests()
      .OnPeerRequest({id(1), TimePoint::max(), *EncodeRequest(request)},
                     [answer](const SharedBytes& bytes) { *answer = ParseResponse(*bytes); });
  non_member.liveness = Liveness::kDead;
  Must(Tell(id(1), PingWith(Encoded(non_member))));
  ASSERT_FALSE(ViewOf(cluster_, 0).nodes.contains(non_member.id));
  cluster_.RunFor(1s);
  ASSERT_TRUE(answer->has_value());
  EXPECT_TRUE(Must(**answer).has_ack());
}

TEST_F(MembershipValidation, MemberThatFoundOnlyNonMemberKeepsTheAddressesOfMembers) {
  cluster_.Crash({0});
  cluster_.CutOff({1, 2});
  cluster_.node(0).MoveTo("10.0.0.99:8099");
  cluster_.node(0).Start();
  cluster_.RunFor(1s);
  Introduce();
  cluster_.RunFor(20s);
  ASSERT_TRUE(Sees(cluster_, 0, 3));
  ASSERT_FALSE(Sees(cluster_, 0, 1));
  cluster_.node(0).Crash();
  cluster_.node(0).Start();
  cluster_.network().HealAll();
  cluster_.RunFor(30s);
  EXPECT_TRUE(AllSeeAll(cluster_));
}

}  // namespace
}  // namespace dynamo::sim

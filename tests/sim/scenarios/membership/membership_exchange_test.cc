// Contents of a gossip exchange: nodes with similar tables exchange only the difference.
#include "tests/sim/scenarios/membership/membership_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

// Five members in a stable cluster. Tests send requests to node 0 in the name of node 1.
class MembershipExchange : public testing::Test {
 protected:
  MembershipExchange() { cluster_.RunFor(10s); }

  const NodeInfo& Known(size_t node) { return ViewOf(cluster_, 0).nodes.at(cluster_.IdOf(node)); }
  peer::Request Gossip(bool second) {
    const TopologyPtr topology = cluster_.TopologyAt(0);
    peer::Request request;
    request.mutable_gossip()->set_cluster(ToBytes(topology->cluster.value));
    request.mutable_gossip()->set_generation(topology->version.generation);
    request.mutable_gossip()->set_epoch(topology->version.epoch);
    request.mutable_gossip()->set_second(second);
    return request;
  }
  peer::GossipReply Tell(const peer::Request& request) {
    return Must(SendAs(cluster_, cluster_.IdOf(1), 0, request)).gossip_reply();
  }
  static std::vector<NodeId> MembersOf(const peer::GossipReply& reply) {
    std::vector<NodeId> ids;
    for (const std::string& bytes : reply.members()) {
      ByteReader in(bytes);
      ids.push_back(DecodeNodeInfo(in).id);
    }
    return ids;
  }

  TestCluster cluster_{WithoutAntiEntropy(Nodes(5))};
};

TEST_F(MembershipExchange, EqualTablesExchangeOnlyHashes) {
  peer::Request request = Gossip(false);
  request.mutable_gossip()->set_table_hash(ToBytes(ViewOf(cluster_, 0).nodes_hash));
  const peer::GossipReply reply = Tell(request);
  EXPECT_EQ(reply.members_size(), 0);
  EXPECT_TRUE(reply.fingerprints().empty());
  EXPECT_LT(reply.ByteSizeLong(), 120u);
}

TEST_F(MembershipExchange, DifferentTablesExchangeFingerprintsInsteadOfEntries) {
  const peer::GossipReply reply = Tell(Gossip(false));
  EXPECT_THAT(MembersOf(reply), ElementsAre(cluster_.IdOf(0)));
  const auto fingerprints = DecodeFingerprints(reply.fingerprints());
  ASSERT_TRUE(fingerprints);
  EXPECT_EQ(fingerprints->size(), 5u);
}

TEST_F(MembershipExchange, SecondRequestReturnsNewerAndRequestedEntries) {
  NodeInfo older = Known(2), newer = Known(3);
  older.incarnation -= 1;
  newer.incarnation += 1;
  peer::Request request = Gossip(true);
  for (const NodeInfo& info : {older, newer, Known(1)}) request.mutable_gossip()->add_members(Encoded(info));
  request.mutable_gossip()->add_wanted(cluster_.IdOf(4).value);
  request.mutable_gossip()->add_wanted(0x5eed);
  const peer::GossipReply reply = Tell(request);
  EXPECT_THAT(MembersOf(reply), UnorderedElementsAre(cluster_.IdOf(2), cluster_.IdOf(4)));
  EXPECT_TRUE(reply.fingerprints().empty());
  EXPECT_EQ(Known(3).incarnation, newer.incarnation);
}

TEST_F(MembershipExchange, NonMemberReceivesNoFingerprintsOrEntries) {
  for (const bool second : {false, true}) {
    peer::Request request = Gossip(second);
    request.mutable_gossip()->add_wanted(cluster_.IdOf(4).value);
    const peer::GossipReply reply = Must(SendAs(cluster_, NodeId{0x5eed}, 0, request)).gossip_reply();
    EXPECT_TRUE(reply.fingerprints().empty());
    for (const NodeId id : MembersOf(reply)) EXPECT_EQ(id, cluster_.IdOf(0));
  }
}

TEST_F(MembershipExchange, UpdatesSpreadWithoutSendingWholeTables) {
  const auto bytes_a_second = [this](Duration how_long) {
    const uint64_t before = cluster_.network().counts().bytes;
    cluster_.RunFor(how_long);
    return (cluster_.network().counts().bytes - before) / static_cast<uint64_t>(how_long / 1s) / 5;
  };
  cluster_.RunFor(30s);
  // A ping, a gossip request and their responses: four nearly empty frames per second.
  EXPECT_LT(bytes_a_second(30s), 400u);
  cluster_.node(4).Crash();
  cluster_.node(4).MoveTo("10.1.0.5:8099");
  cluster_.node(4).Start();
  EXPECT_LT(bytes_a_second(10s), 1600u);
  for (size_t i = 0; i < 5; ++i) {
    EXPECT_EQ(ViewOf(cluster_, i).nodes.at(cluster_.IdOf(4)).peer_address, "10.1.0.5:8099");
  }
  EXPECT_LT(bytes_a_second(30s), 400u) << "old updates must not be piggybacked for ever";
}

}  // namespace
}  // namespace dynamo::sim

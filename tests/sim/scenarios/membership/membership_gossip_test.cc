#include "tests/sim/scenarios/membership/membership_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// They use the stored addresses of their peers.
SimClusterConfig WithoutSeeds(size_t nodes) {
  SimClusterConfig config = Nodes(nodes);
  config.seeds = 0;
  return config;
}

// All other running nodes see the node as up, or as down.
bool AllSee(TestCluster& cluster, size_t subject, bool up) {
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (i != subject && cluster.node(i).started() && Sees(cluster, i, subject) != up) return false;
  }
  return true;
}

TEST(Gossip, RetriesSeedsWithBackOffWhileAlone) {
  SimWorld world(2);
  SimCluster cluster(&world, Nodes(2));
  cluster.node(0).Start();
  world.RunFor(60s);
  // Back-off: 0.5, 1, 2, 4, 8, 10, 10, ... seconds.
  EXPECT_GE(cluster.network().counts().refused, 7u);
  EXPECT_LE(cluster.network().counts().refused, 12u);
  cluster.node(1).Start();
  world.RunFor(1s);
  EXPECT_TRUE(cluster.node(0).service().view()->IsUp(cluster.IdOf(1)));
}

TEST(Gossip, IdleClusterSendsFewMessagesAndPublishesNoViews) {
  TestCluster cluster(Nodes(5));
  cluster.RunFor(30s);
  size_t views = 0;
  for (size_t i = 0; i < 5; ++i) cluster.node(i).service().OnView([&views](const ClusterViewPtr&) { ++views; });
  const uint64_t before = cluster.network().counts().messages;
  cluster.RunFor(60s);
  EXPECT_EQ(views, 5u) << "the present ones";
  // A ping, a gossip request and their responses per second.
  constexpr uint64_t kOfGossip = 5 * 60 * 4 * 12 / 10;
  // A node that has synced its volume gives a mark to each other member.
  constexpr uint64_t kOfMarks = 5 * 4 * 2;
  EXPECT_LE(cluster.network().counts().messages - before, kOfGossip + kOfMarks);
}

TEST(Gossip, CrashedNodeIsDownForAllWithinSeconds) {
  for (const double loss : {0.0, 0.1}) {
    TestCluster cluster(Nodes(5));
    cluster.network().config().drop = loss;
    const NodeId crashed = cluster.IdOf(3);
    cluster.node(3).Crash();
    EXPECT_LT(TimeUntil(cluster, [&] { return AllSee(cluster, 3, false); }), 6s);
    cluster.RunFor(20s);
    EXPECT_EQ(ViewOf(cluster, 0).nodes.at(crashed).liveness, Liveness::kDead);
  }
}

TEST(Gossip, FalseAlarmEndsWithinRoundTrip) {
  TestCluster cluster;
  ShardOf(cluster, 0).peer_requests().OnPeerUnreachable(cluster.IdOf(2));
  EXPECT_FALSE(Sees(cluster, 0, 2));
  EXPECT_LT(TimeUntil(cluster, [&] { return Sees(cluster, 0, 2); }), 10ms);
}

TEST(Gossip, NodeWithoutAConnectionToAnotherSeesItDownWithoutFlapping) {
  TestCluster cluster(Nodes(5));
  cluster.network().Cut(cluster.node(1).config().host, cluster.node(2).config().host);
  cluster.RunFor(10s);
  for (int i = 0; i < 60; ++i) {
    cluster.RunFor(1s);
    ASSERT_FALSE(Sees(cluster, 1, 2)) << i;
    for (const size_t other : {0, 3, 4}) ASSERT_TRUE(Sees(cluster, other, 2)) << i;
  }
}

TEST(Gossip, RestartedNodeIsUpForAllWithinOneSecond) {
  for (const Duration down : {Duration(0), Duration(60s)}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      TestCluster cluster(WithoutSeeds(5), seed);
      cluster.RunFor(Duration(seed * 137'000));
      cluster.node(2).Crash();
      cluster.RunFor(down);
      cluster.node(2).Start();
      const auto back = [&] {
        for (size_t i = 0; i < 5; ++i) {
          const auto& nodes = ViewOf(cluster, i).nodes;
          const auto info = nodes.find(cluster.IdOf(2));
          if (info == nodes.end() || info->second.incarnation >> 32 < 2) return false;
        }
        return cluster.node(2).started() && AllSeeAll(cluster);
      };
      EXPECT_LT(TimeUntil(cluster, back), 1s) << seed;
      cluster.RunFor(20s);
      EXPECT_TRUE(AllSeeAll(cluster)) << seed;
    }
  }
}

TEST(Gossip, RestartedClusterReconnectsAndKeepsItsTopology) {
  TestCluster cluster(WithoutSeeds(5));
  const uint64_t epoch = Must(cluster.Change(0, CreateBucketType{"carts", {}}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3, 4}));
  for (size_t i = 0; i < 5; ++i) cluster.node(i).Crash();
  cluster.StartAll();
  EXPECT_LT(TimeUntil(cluster, [&] { return cluster.IsWhole(); }), 3s);
  for (size_t i = 0; i < 5; ++i) EXPECT_EQ(cluster.TopologyAt(i)->version.epoch, epoch);
}

TEST(Gossip, FindsNodeThatRestartedAtAnotherAddress) {
  TestCluster cluster(WithoutSeeds(3));
  cluster.Crash({2});
  cluster.node(2).MoveTo("10.9.9.9:8099");
  cluster.node(2).Start();
  EXPECT_LT(TimeUntil(cluster, [&] { return cluster.IsWhole(); }), 2s);
  EXPECT_EQ(ViewOf(cluster, 0).nodes.at(cluster.IdOf(2)).peer_address, "10.9.9.9:8099");
}

// The fourth node is a seed, and no member.
TEST(Gossip, MembersWithNewAddressesReconnectThroughNonMember) {
  TestCluster cluster(EmptyNodes(4));
  Must(CreateAt(cluster, 0, CreationOf(cluster, {0, 1, 3})));
  cluster.RunFor(5s);
  for (const size_t member : {0, 1, 3}) {
    cluster.node(member).Crash();
    cluster.node(member).MoveTo("10.9.9." + std::to_string(member + 1) + ":8099");
  }
  cluster.StartAll();
  EXPECT_LT(TimeUntil(cluster, [&] { return cluster.AwaitAgreed({0, 1, 3}) && AllSeeAll(cluster); }), 30s);
}

TEST(Gossip, SidesReconnectAfterNetworkPartition) {
  TestCluster cluster(Nodes(5));
  cluster.CutOff({3, 4});
  cluster.RunFor(120s);
  EXPECT_FALSE(Sees(cluster, 0, 3));
  EXPECT_FALSE(Sees(cluster, 3, 0));
  EXPECT_TRUE(Sees(cluster, 3, 4));
  cluster.network().HealAll();
  EXPECT_LT(TimeUntil(cluster, [&] { return AllSeeAll(cluster); }), 15s);
}

TEST(Gossip, PausedNodeGoesDownAndComesUpAgain) {
  TestCluster cluster(Nodes(4));
  cluster.node(1).Pause();
  EXPECT_LT(TimeUntil(cluster, [&] { return AllSee(cluster, 1, false); }), 8s);
  cluster.RunFor(30s);
  cluster.node(1).Resume();
  EXPECT_LT(TimeUntil(cluster, [&] { return AllSeeAll(cluster); }), 5s);
}

TEST(Gossip, CrashedNonMemberIsForgottenByAll) {
  SimClusterConfig config = Nodes(5);
  config.spares = 1;
  TestCluster cluster(config);
  const NodeId non_member = cluster.IdOf(4);
  const auto all_know = [&](bool known) {
    for (size_t i = 0; i < 4; ++i) {
      if (ViewOf(cluster, i).nodes.contains(non_member) != known) return false;
    }
    return true;
  };
  EXPECT_LT(TimeUntil(cluster, [&] { return all_know(true); }), 10s);
  cluster.node(4).Crash();
  EXPECT_LT(TimeUntil(cluster, [&] { return all_know(false); }), 60s);
  for (int i = 0; i < 60; ++i) {
    cluster.RunFor(1s);
    ASSERT_TRUE(all_know(false)) << i;
  }
}

// Each exchange brings the topology again, which must not flood the log.
TEST(Gossip, NodeWithFullDiskLogsFailedStoresOncePerMinuteAndRecoveryOnce) {
  SimClusterConfig config;
  std::vector<std::string> lines;
  config.log = [&lines](size_t node, LogLevel, std::string_view line) {
    if (node == 0) lines.emplace_back(line);
  };
  TestCluster cluster(config);
  const auto lines_with = [&lines](const std::string& event) {
    return std::ranges::count_if(lines, [&event](const std::string& line) { return line.starts_with(event); });
  };
  cluster.node(0).disk().SetFull(true);
  const uint64_t epoch = Must(cluster.Change(1, CreateBucketType{"carts", {}}));
  cluster.RunFor(10min);
  ASSERT_EQ(cluster.TopologyAt(1)->version.epoch, epoch);
  ASSERT_LT(cluster.TopologyAt(0)->version.epoch, epoch);
  EXPECT_NEAR(static_cast<double>(lines_with("topology_not_stored ")), 10, 1);
  EXPECT_TRUE(std::ranges::any_of(lines, [](const auto& line) { return line.find(" left_out=") != line.npos; }));
  cluster.node(0).disk().SetFull(false);
  cluster.RunFor(1min);
  ASSERT_EQ(cluster.TopologyAt(0)->version.epoch, epoch);
  EXPECT_EQ(lines_with("topology_not_stored_over "), 1);
}

TEST(Gossip, SameSeedGivesSameTrace) {
  const auto run = [](uint64_t seed) {
    TestCluster cluster(Nodes(4), seed);
    cluster.Crash({1});
    return cluster.world().trace_hash();
  };
  EXPECT_EQ(run(3), run(3));
  EXPECT_NE(run(3), run(4));
}

}  // namespace
}  // namespace dynamo::sim

// Guarantees of topology changes, each with a single fault.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

using ::testing::HasSubstr;

SimClusterConfig Voters(size_t nodes) {
  SimClusterConfig config;
  config.nodes = nodes;
  return config;
}

TopologyChange CartsAtFirstEpoch(const std::string& operation) { return {operation, 1, CreateBucketType{"carts", {}}}; }

TEST(TopologyConsensus, AnyNodeServesTypeRightAfterItsCreation) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SimClusterConfig config = Voters(5);
    config.shards = 3;
    TestCluster cluster(config, seed);
    for (size_t node = 0; node < 5; ++node) {
      const ObjectKey key{"type" + std::to_string(node), "bucket", "key"};
      EXPECT_FALSE(cluster.Put(node, key, "too early"));
      EXPECT_EQ(Must(cluster.Change(2, CreateBucketType{key.type, {}})), 2 + node);
      Must(cluster.Put(node, key, "value"));
    }
  }
}

TEST(TopologyConsensus, ConcurrentChangesAtSameEpochConflict) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(Voters(5), seed);
    const auto one = cluster.BeginChange(0, {"one", 1, CreateBucketType{"ones", {}}});
    const auto other = cluster.BeginChange(4, {"other", 1, CreateBucketType{"others", {}}});
    ASSERT_TRUE(cluster.RunUntil([&] { return one->has_value() && other->has_value(); }));
    ASSERT_NE((*one)->has_value(), (*other)->has_value());
    const Error& refusal = (*one)->has_value() ? (*other)->error() : (*one)->error();
    EXPECT_EQ(refusal.code, Errc::kConflict) << refusal.message;
    EXPECT_THAT(refusal.message, HasSubstr("at epoch 2, not 1"));
    ASSERT_TRUE(cluster.AwaitAgreed());
    EXPECT_EQ(cluster.TopologyAt(0)->types.contains("ones"), (*one)->has_value());
    EXPECT_EQ(cluster.TopologyAt(0)->types.contains("others"), (*other)->has_value());
  }
}

TEST(TopologyConsensus, SameOperationIdAtSeveralNodesIsOneOperation) {
  TestCluster cluster;
  const auto here = cluster.BeginChange(0, CartsAtFirstEpoch("the-same"));
  const auto there = cluster.BeginChange(2, CartsAtFirstEpoch("the-same"));
  ASSERT_TRUE(cluster.RunUntil([&] { return here->has_value() && there->has_value(); }));
  EXPECT_EQ(Must(**here), 2u);
  EXPECT_EQ(Must(**there), 2u);
  Must(cluster.Change(1, CreateBucketType{"orders", {}}));
  cluster.node(1).Crash();
  cluster.node(1).Start();
  ASSERT_TRUE(cluster.AwaitAgreed());
  EXPECT_EQ(Must(cluster.Change(1, CartsAtFirstEpoch("the-same"))), 2u);
}

TEST(TopologyConsensus, WithoutMajorityChangesFailButReadsAndWritesSucceed) {
  TestCluster cluster(Voters(5));
  LetVotersConfirm(cluster);
  Must(cluster.Put(0, kKey, "value"));
  cluster.Crash({2, 3, 4});
  const TimePoint began = cluster.now();
  const auto change = cluster.BeginChange(0, CartsAtFirstEpoch("carts"));
  Must(cluster.Put(1, kKey, "value"));
  Must(cluster.Get(0, kKey, WithR(QuorumValue::One())));
  EXPECT_FALSE(change->has_value());
  ASSERT_TRUE(cluster.RunUntil([&] { return change->has_value(); }));
  EXPECT_LE(cluster.now() - began, std::chrono::seconds(15));
  ASSERT_FALSE((*change)->has_value());
  EXPECT_EQ((*change)->error().code, Errc::kQuorumUnmet);
  EXPECT_THAT((*change)->error().message, HasSubstr("2 of 5 voters answered, and 3 must agree"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitAgreed());
  EXPECT_EQ(cluster.TopologyAt(4)->version.epoch, 1u);
  Must(cluster.Change(0, CartsAtFirstEpoch("carts")));
}

TEST(TopologyConsensus, VoterWithStaleVolumeNeverVotesAgain) {
  TestCluster cluster;
  SimNode& set_back = cluster.node(1);
  set_back.disk().TakeSnapshot();
  for (int restart = 0; restart < 2; ++restart) {
    set_back.Crash();
    set_back.Start();
    EXPECT_TRUE(cluster.AwaitAgreed());
    cluster.RunFor(std::chrono::seconds(10));
  }
  set_back.Crash();
  set_back.disk().RestoreSnapshot();
  set_back.Start();
  cluster.RunFor(std::chrono::seconds(10));
  cluster.node(2).Crash();
  EXPECT_EQ(cluster.Change(0, CartsAtFirstEpoch("carts")).error().code, Errc::kQuorumUnmet);
  // The two voters with current volumes are a majority.
  cluster.node(2).Start();
  Must(cluster.Change(0, CartsAtFirstEpoch("carts")));
}

TEST(TopologyConsensus, VotersFinishDecisionOfCrashedProposer) {
  TestCluster cluster;
  LetVotersConfirm(cluster);
  // The proposer's disk is too slow to store the topology that the others have decided.
  cluster.node(0).disk().SetSlowness(2000);
  cluster.BeginChange(0, CartsAtFirstEpoch("carts"));
  cluster.RunFor(std::chrono::milliseconds(500));
  cluster.node(0).Crash();
  cluster.node(0).disk().SetSlowness(1);
  cluster.RunFor(std::chrono::seconds(30));
  cluster.node(0).Start();
  ASSERT_TRUE(cluster.AwaitAgreed());
  EXPECT_TRUE(cluster.TopologyAt(0)->types.contains("carts"));
}

// A voter with a slow disk accepts a change and loses power. Then the voters decide without the node that saw the
// change succeed. Returns how many of the seeds end with two topologies of one epoch.
int AgreeAndLosePower(std::string_view planted) {
  int violated = 0;
  // Not every power loss drops unsynced data.
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimClusterConfig config;
    config.planted = planted;
    TestCluster cluster(config, seed);
    bool wrong = false;
    RingWatch watch(&cluster, [&wrong](const oracle::Violation&) { wrong = true; });
    LetVotersConfirm(cluster);
    SimNode& voter = cluster.node(1);
    cluster.CutOff({2});
    voter.disk().SetSlowness(1000);
    if (!cluster.Change(0, CreateBucketType{"first", {}})) continue;
    watch.Look();
    voter.Crash();
    voter.disk().SetSlowness(1);
    cluster.network().HealAll();
    cluster.CutOff({0});
    voter.Start();
    static_cast<void>(cluster.Change(2, CreateBucketType{"second", {}}));
    watch.Look();
    violated += wrong ? 1 : 0;
  }
  return violated;
}

TEST(TopologyConsensus, VoterKeepsAcceptedProposalAfterPowerLoss) {
  EXPECT_EQ(AgreeAndLosePower(kNoBug), 0);
  EXPECT_GT(AgreeAndLosePower("voter-answers-before-sync"), 0);
}

}  // namespace
}  // namespace dynamo::sim

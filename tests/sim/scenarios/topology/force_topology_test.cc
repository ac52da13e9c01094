// The majority of the voters is lost, and an administrator forces a new topology generation. The old generation
// never wins again, and two forced generations never mix.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

using ::testing::HasSubstr;

constexpr Duration kDetected = std::chrono::seconds(30);

// As the node that is asked knows the cluster.
ForceTopology Without(TestCluster& cluster, size_t asked, const std::vector<size_t>& nodes) {
  std::vector<NodeId> lost;
  for (const size_t index : nodes) lost.push_back(cluster.IdOf(index));
  return {{cluster.TopologyAt(asked)->cluster, std::move(lost), "ada", 0}};
}

TEST(ForcedGeneration, SurvivorsDecideAgainAndReturningVotersAreFenced) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(5, 0), seed);
    Must(cluster.Put(3, kKey, "before", {}, WithW(QuorumValue::All())));
    EXPECT_THAT(cluster.Change(3, Without(cluster, 3, {0, 1, 2})).error().message, HasSubstr("is up"));
    for (size_t i = 0; i < 3; ++i) cluster.node(i).Crash();
    cluster.RunFor(kDetected);
    EXPECT_EQ(cluster.Change(3, CreateBucketType{"t", {}}).error().code, Errc::kQuorumUnmet);
    Must(cluster.Change(3, Without(cluster, 3, {0, 1, 2})));
    ASSERT_TRUE(cluster.AwaitAgreed({3, 4}));
    EXPECT_EQ(cluster.TopologyAt(4)->version.generation, 2u);
    EXPECT_EQ(cluster.TopologyAt(4)->losses.size(), 1u);
    EXPECT_GT(cluster.TopologyAt(4)->losses[0].at_ms, 0u);
    Must(cluster.Change(4, CreateBucketType{"t", {}}));
    for (size_t i = 0; i < 3; ++i) cluster.node(i).Start();
    EXPECT_TRUE(cluster.AwaitState({0, 1, 2}, "removed"));
    EXPECT_FALSE(cluster.node(0).admin().Ready());
    EXPECT_FALSE(cluster.Put(0, kKey, "by the removed").has_value());
    ASSERT_TRUE(cluster.AwaitAgreed({3, 4}));
    EXPECT_EQ(cluster.TopologyAt(3)->version.generation, 2u);
  }
}

// The voters were only cut off, not lost, and went on deciding.
TEST(ForcedGeneration, OldMajorityIsFencedAtAnyEpoch) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(5, 0), seed);
    cluster.CutOff({3, 4});
    cluster.RunFor(kDetected);
    for (int i = 0; i < 12; ++i) {
      const std::string name = "old" + std::to_string(i);
      Must(cluster.Change(0, CreateBucketType{name, {}}));
    }
    Must(cluster.Change(4, Without(cluster, 4, {0, 1, 2})));
    ASSERT_GT(cluster.TopologyAt(0)->version.epoch, cluster.TopologyAt(4)->version.epoch);
    cluster.network().HealAll();
    EXPECT_TRUE(cluster.AwaitState({0, 1, 2}, "removed"));
    ASSERT_TRUE(cluster.AwaitAgreed({3, 4}));
    EXPECT_EQ(cluster.TopologyAt(3)->version.generation, 2u);
    EXPECT_FALSE(cluster.TopologyAt(3)->types.contains("old3"));
    EXPECT_EQ(cluster.Change(0, CreateBucketType{"late", {}}).error().code, Errc::kWrongCluster);
  }
}

TEST(ForcedGeneration, ForceWithoutAllSurvivorsChangesNothing) {
  TestCluster cluster(WithoutTransfers(5, 0), 1);
  for (size_t i = 0; i < 3; ++i) cluster.node(i).Crash();
  cluster.RunFor(kDetected);
  cluster.CutOff({4});
  const Error refused = cluster.Change(3, Without(cluster, 3, {0, 1, 2})).error();
  EXPECT_EQ(refused.code, Errc::kUnavailable);
  EXPECT_THAT(refused.message, HasSubstr("every member that is not declared lost"));
  EXPECT_EQ(cluster.TopologyAt(3)->version.generation, 1u);
  cluster.network().HealAll();
  cluster.RunFor(kDetected);
  Must(cluster.Change(3, Without(cluster, 3, {0, 1, 2})));
}

TEST(ForcedGeneration, ContinuesFromTheNewestTopologyOfTheSurvivors) {
  TestCluster cluster(WithoutTransfers(5, 0), 2);
  cluster.CutOff({3});
  Must(cluster.Change(0, CreateBucketType{"newer", {}}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 4}));
  for (size_t i = 0; i < 3; ++i) cluster.node(i).Crash();
  cluster.network().HealAll();
  Result<uint64_t> forced = Fail(Errc::kUnavailable, "not asked");
  for (int attempt = 0; attempt < 60 && !forced; ++attempt) {
    forced = cluster.Change(3, Without(cluster, 3, {0, 1, 2}));
    cluster.RunFor(std::chrono::seconds(1));
  }
  Must(forced);
  EXPECT_TRUE(cluster.TopologyAt(3)->types.contains("newer"));
}

TEST(ForcedGeneration, AtMostOneOfTwoOverlappingForcesSucceeds) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(5, 0), seed);
    for (size_t i = 0; i < 3; ++i) cluster.node(i).Crash();
    cluster.RunFor(kDetected);
    const auto one = cluster.BeginChange(3, {"one", {}, Without(cluster, 3, {0, 1, 2})});
    cluster.RunFor(std::chrono::milliseconds(seed % 4));
    const auto other = cluster.BeginChange(4, {"other", {}, Without(cluster, 4, {0, 1, 2})});
    ASSERT_TRUE(cluster.RunUntil([&] { return one->has_value() && other->has_value(); }, std::chrono::seconds(60)));
    EXPECT_FALSE((*one)->has_value() && (*other)->has_value());
    cluster.RunFor(std::chrono::seconds(1));
    if (cluster.TopologyAt(3)->version.generation == 1) {
      Must(cluster.Change(4, Without(cluster, 4, {0, 1, 2})));
    }
    ASSERT_TRUE(cluster.AwaitAgreed({3, 4}));
    EXPECT_EQ(cluster.TopologyAt(3)->losses.size(), 1u);
  }
}

// The mistake of forcing on both sides of a partition leaves two clusters for good.
TEST(ForcedGeneration, GenerationsForcedOnTwoSidesNeverMix) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(6, 0), seed);
    cluster.CutOff({0, 1});
    cluster.CutOff({2, 3});
    cluster.RunFor(kDetected);
    Must(cluster.Change(0, Without(cluster, 0, {2, 3, 4, 5})));
    Must(cluster.Change(2, Without(cluster, 2, {0, 1, 4, 5})));
    // One of them has decided more than the other.
    Must(cluster.Change(0, CreateBucketType{"mine", {}}));
    cluster.network().HealAll();
    EXPECT_TRUE(cluster.AwaitState({4, 5}, "removed")) << "the old generation is told by both";
    cluster.RunFor(std::chrono::minutes(1));
    ASSERT_TRUE(cluster.AwaitAgreed({0, 1}));
    ASSERT_TRUE(cluster.AwaitAgreed({2, 3}));
    EXPECT_EQ(cluster.TopologyAt(0)->StatusOf(cluster.IdOf(2)), MembershipStatus::kRemoved);
    EXPECT_EQ(cluster.TopologyAt(2)->StatusOf(cluster.IdOf(0)), MembershipStatus::kRemoved);
    EXPECT_FALSE(cluster.TopologyAt(2)->types.contains("mine"));
  }
}

}  // namespace
}  // namespace dynamo::sim

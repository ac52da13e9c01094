#include "node/core/listing/coverage_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

using ::testing::IsEmpty;

constexpr NodeId kA{1}, kB{2}, kC{3};

// Every node owns every partition.
std::vector<NodeId> AllOwn(PartitionId /*partition*/) { return {kA, kB}; }

TEST(CoverageRound, AsksAllOwnersOfEachPartitionOnce) {
  CoverageRound round(3);
  const auto owners = [](PartitionId partition) {
    return partition == 1 ? std::vector{kB, kC} : std::vector{kC, kB, kA};
  };
  EXPECT_EQ(round.Next(owners), (CoveragePlan{{kA, {0, 2}}, {kB, {0, 1, 2}}, {kC, {0, 1, 2}}}));
  round.OnAnswer(kA, {0, 2}, {});
  round.OnAnswer(kB, {0, 1, 2}, {2});
  EXPECT_EQ(round.Next(owners), (CoveragePlan{{kC, {0, 1, 2}}}));
  round.OnAnswer(kC, {0, 1, 2}, {});
  EXPECT_THAT(round.Next(owners), IsEmpty());
  EXPECT_EQ(round.uncovered(), 0u);
}

TEST(CoverageRound, OneAnswerIsEnoughIfNoOtherOwnerCanBeAsked) {
  CoverageRound round(2);
  round.OnFailure(kB);
  EXPECT_EQ(round.Next(AllOwn), (CoveragePlan{{kA, {0, 1}}}));
  round.OnAnswer(kA, {0, 1}, {});
  EXPECT_THAT(round.Next(AllOwn), IsEmpty());
  EXPECT_EQ(round.uncovered(), 0u);
}

TEST(CoverageRound, LacksAMajorityOnlyByOwnersThatAreDownFullOrHaveFailed) {
  const auto owners = [](PartitionId partition) { return partition == 0 ? std::vector{kA, kB, kC} : std::vector{kA}; };
  const auto all = [](NodeId) { return true; };
  const auto none = [](NodeId) { return false; };
  CoverageRound round(2);
  round.OnAnswer(kA, {0, 1}, {});
  round.OnAnswer(kB, {0}, {0});
  EXPECT_FALSE(round.LacksMajority(owners, all, /*is_full=*/all, /*may_hint=*/false));
  EXPECT_TRUE(round.LacksMajority(owners, all, /*is_full=*/all, /*may_hint=*/true));
  round.OnFailure(kC);
  EXPECT_FALSE(round.LacksMajority(owners, all, none, /*may_hint=*/true));
  EXPECT_TRUE(round.LacksMajority(owners, all, /*is_full=*/all, /*may_hint=*/false));
  EXPECT_FALSE(round.LacksMajority(
      owners, [](NodeId node) { return node != kA; }, none, /*may_hint=*/true))
      << "it has answered";
  EXPECT_TRUE(round.LacksMajority(owners, [](NodeId node) { return node != kB; }, none, /*may_hint=*/true));
}

TEST(CoverageRound, CountsPartitionsWithoutAnOwnerToAsk) {
  CoverageRound round(3);
  round.OnFailure(kA);
  round.OnAnswer(kB, {0, 1, 2}, {0, 2});
  EXPECT_THAT(round.Next(AllOwn), IsEmpty());
  EXPECT_EQ(round.uncovered(), 2u);
}

TEST(CoverageRound, ByANewTopologyOnlyRefusalsAreForgotten) {
  CoverageRound round(1);
  round.OnFailure(kA);
  round.OnAnswer(kB, {0}, {0});
  round.OnTopology();
  EXPECT_EQ(round.Next(AllOwn), (CoveragePlan{{kB, {0}}}));
}

}  // namespace
}  // namespace dynamo

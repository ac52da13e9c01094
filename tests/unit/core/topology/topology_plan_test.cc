#include "node/core/topology/topology_plan.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cmath>

#include "node/core/topology/preference_list.h"
#include "tests/unit/core/topology/ring_changing.h"

namespace dynamo {
namespace {

Topology Of(size_t members, size_t zones, uint32_t partitions = 64) { return ClusterOf(members, partitions, zones); }

StagedChanges Joining(const std::string& name, const std::string& zone = "zone-0") {
  StagedChanges staged;
  staged.join.push_back({.id = {}, .name = name, .zone = zone, .capacity = 1});
  return staged;
}

const PlannedMember& Named(const TopologyPlan& plan, const std::string& name) {
  return *std::ranges::find(plan.members, name, &PlannedMember::name);
}

TEST(TopologyPlan, ShowsTheMovesOfAJoin) {
  const Topology topology = Of(3, 1);
  const auto plan = PlanChange(topology, Joining("node-9"));
  ASSERT_TRUE(plan.has_value()) << plan.error().message;
  EXPECT_EQ(plan->before, (TopologyVersion{1, 1}));
  EXPECT_EQ(plan->after, (TopologyVersion{1, 2}));
  const PlannedMember& joins = Named(*plan, "node-9");
  EXPECT_EQ(joins.change, PlannedMember::Change::kJoins);
  EXPECT_EQ(joins.tokens_before, 0u);
  EXPECT_EQ(joins.tokens_after, 16u);
  EXPECT_DOUBLE_EQ(joins.ideal_after, 16.0);
  const auto taken = std::ranges::count(plan->moves, joins.id, &PlannedMove::to);
  EXPECT_EQ(taken, 16);
  EXPECT_EQ(Named(*plan, "node-1").change, PlannedMember::Change::kStays);
  // The only problem: a single zone cannot keep three copies apart.
  ASSERT_EQ(plan->unsatisfied.size(), 1u);
  EXPECT_NE(plan->unsatisfied[0].find("too few zones"), std::string::npos) << plan->unsatisfied[0];
}

TEST(TopologyPlan, LeavingMembersOwnNothingAfterwards) {
  StagedChanges staged;
  staged.leave = {"node-2"};
  const auto plan = PlanChange(Of(5, 1), staged);
  ASSERT_TRUE(plan.has_value());
  const PlannedMember& leaves = Named(*plan, "node-2");
  EXPECT_EQ(leaves.change, PlannedMember::Change::kLeaves);
  EXPECT_GT(leaves.tokens_before, 0u);
  EXPECT_EQ(leaves.tokens_after, 0u);
  EXPECT_TRUE(std::ranges::none_of(plan->moves, [&](const PlannedMove& move) { return move.to == leaves.id; }));
  EXPECT_GT(leaves.partitions_before, leaves.tokens_before);
  EXPECT_EQ(leaves.partitions_after, 0u);
}

TEST(TopologyPlan, FollowsAHigherCapacity) {
  StagedChanges staged;
  staged.capacity["node-1"] = 2;
  const auto plan = PlanChange(Of(7, 1), staged);
  ASSERT_TRUE(plan.has_value());
  const PlannedMember& raised = Named(*plan, "node-1");
  EXPECT_EQ(raised.change, PlannedMember::Change::kCapacity);
  EXPECT_EQ(raised.capacity, 2u);
  EXPECT_NEAR(raised.tokens_after, 16, 1);
}

TEST(TopologyPlan, CountsTokensOfZones) {
  const auto plan = PlanChange(Of(3, 3), Joining("node-9", "zone-new"));
  ASSERT_TRUE(plan.has_value());
  ASSERT_EQ(plan->zones.size(), 4u);
  EXPECT_EQ(plan->zones.at("zone-new").before, 0u);
  EXPECT_EQ(plan->zones.at("zone-new").after, 16u);
}

TEST(TopologyPlan, ReportsUnsatisfiedRequirements) {
  StagedChanges staged;
  staged.leave = {"node-1", "node-2"};
  const auto plan = PlanChange(Of(4, 1), staged);
  ASSERT_TRUE(plan.has_value());
  ASSERT_FALSE(plan->unsatisfied.empty());
  EXPECT_NE(plan->unsatisfied[0].find("under-replicated"), std::string::npos);
}

TEST(TopologyPlan, RejectsInvalidChanges) {
  const Topology topology = Of(3, 1);
  const auto refused = [&topology](const StagedChanges& staged) {
    const auto plan = PlanChange(topology, staged);
    return !plan && plan.error().code == Errc::kInvalidArgument;
  };
  EXPECT_TRUE(refused({}));
  EXPECT_TRUE(refused(Joining("node-1")));
  EXPECT_TRUE(refused(Joining("")));
  StagedChanges staged;
  staged.leave = {"missing"};
  EXPECT_TRUE(refused(staged));
  staged.leave = {"node-1", "node-1"};
  EXPECT_TRUE(refused(staged));
  staged.leave = {"node-1", "node-2", "node-3"};
  EXPECT_TRUE(refused(staged));
  staged.leave = {"node-1"};
  staged.capacity["node-1"] = 2;
  EXPECT_TRUE(refused(staged));
  staged = {};
  staged.capacity["node-1"] = 0;
  EXPECT_TRUE(refused(staged));
  staged = Joining("node-9");
  staged.join[0].capacity = 0;
  EXPECT_TRUE(refused(staged));
}

TEST(TopologyPlan, RejectsAPlanDuringAChange) {
  Topology topology = Of(3, 1);
  topology.change_since = topology.version.epoch;
  const auto plan = PlanChange(topology, Joining("node-9"));
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, Errc::kConflict);
}

RC_GTEST_PROP(TopologyPlan, MovesMatchTheCounts, (uint64_t seed)) {
  Rng rng(seed);
  const Topology topology = Of(3 + rng.Below(5), 1 + rng.Below(3));
  StagedChanges staged;
  for (uint64_t i = rng.Below(3); i > 0; --i) {
    staged.join.push_back({.id = {}, .name = "new-" + std::to_string(i), .zone = "zone-0", .capacity = 1});
  }
  if (rng.Chance(0.5) || staged.empty()) staged.leave.push_back("node-1");
  if (rng.Chance(0.5)) staged.capacity["node-2"] = 2;
  const auto plan = PlanChange(topology, staged);
  RC_ASSERT(plan.has_value());
  uint32_t before = 0, after = 0, owned_after = 0;
  for (const PlannedMember& member : plan->members) {
    owned_after += member.partitions_after;
    before += member.tokens_before;
    after += member.tokens_after;
    RC_ASSERT(std::abs(member.tokens_after - member.ideal_after) < 1 + 1e-6);
    const auto won = std::ranges::count(plan->moves, member.id, &PlannedMove::to);
    const auto lost = std::ranges::count(plan->moves, member.id, &PlannedMove::from);
    RC_ASSERT(static_cast<int64_t>(member.tokens_before) + won - lost == static_cast<int64_t>(member.tokens_after));
  }
  RC_ASSERT(before == topology.partitions);
  RC_ASSERT(after == topology.partitions);
  const auto left = static_cast<uint32_t>(topology.members.size() + staged.join.size() - staged.leave.size());
  RC_ASSERT(owned_after == std::min(plan->n_val, left) * topology.partitions);
  RC_ASSERT(plan->replicas_to_copy >= plan->moves.size() || topology.members.size() <= plan->n_val);
}

}  // namespace
}  // namespace dynamo

#include "node/core/replication/roles.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/core/nodes.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Owners A, B and C, with D as the only fallback.
ReplicaPlan PlanWithout(const std::vector<NodeId>& unavailable) {
  const PreferenceList list{{kA, kB, kC}, {kD}};
  return PlanReplicas(list, true, [&](NodeId node) { return std::ranges::count(unavailable, node) == 0; });
}

TEST(Roles, OwnerWritesItsReplica) {
  const Roles roles = RolesOf(PlanWithout({}), kB);
  EXPECT_TRUE(roles.self);
  const LocalWrite local = LocalWriteOf(roles);
  EXPECT_TRUE(local.replica);
  EXPECT_THAT(local.hints_for, IsEmpty());
}

TEST(Roles, FallbackStoresOnlyAHint) {
  const Roles roles = RolesOf(PlanWithout({kA}), kD);
  EXPECT_TRUE(roles.self);
  const LocalWrite local = LocalWriteOf(roles);
  EXPECT_FALSE(local.replica);
  EXPECT_THAT(local.hints_for, ElementsAre(kA));
}

TEST(Roles, CoordinatorStoresHintsForOwnersWithoutFallback) {
  const LocalWrite owner = LocalWriteOf(RolesOf(PlanWithout({kA, kB}), kC));
  EXPECT_TRUE(owner.replica);
  EXPECT_THAT(owner.hints_for, ElementsAre(kB));
  const LocalWrite stand_in = LocalWriteOf(RolesOf(PlanWithout({kA, kB}), kD));
  EXPECT_FALSE(stand_in.replica);
  EXPECT_THAT(stand_in.hints_for, ElementsAre(kB, kA));
}

TEST(Roles, NodeOutsideTheTargetsHasNoRole) { EXPECT_FALSE(RolesOf(PlanWithout({}), kD).self); }

TEST(Roles, OnlyOwnersCoordinateOperations) {
  for (const bool operation : {false, true}) {
    EXPECT_TRUE(MayCoordinate(RolesOf(PlanWithout({kA}), kB), operation));
    EXPECT_EQ(MayCoordinate(RolesOf(PlanWithout({kA}), kD), operation), !operation);
    EXPECT_FALSE(MayCoordinate(RolesOf(PlanWithout({}), kD), operation));
  }
}

}  // namespace
}  // namespace dynamo

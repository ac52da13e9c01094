#include "node/core/replication/own_role.h"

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

TEST(PlanWithRole, OwnerWritesItsReplica) {
  const PlanWithRole replicas = WithOwnRole(PlanWithout({}), kB);
  EXPECT_TRUE(replicas.self);
  const LocalWrite local = LocalWriteOf(replicas);
  EXPECT_TRUE(local.as_owner);
  EXPECT_THAT(local.hints_for, IsEmpty());
}

TEST(PlanWithRole, FallbackStoresOnlyAHint) {
  const PlanWithRole replicas = WithOwnRole(PlanWithout({kA}), kD);
  EXPECT_TRUE(replicas.self);
  const LocalWrite local = LocalWriteOf(replicas);
  EXPECT_FALSE(local.as_owner);
  EXPECT_THAT(local.hints_for, ElementsAre(kA));
}

TEST(PlanWithRole, CoordinatorStoresHintsForOwnersWithoutFallback) {
  const LocalWrite owner = LocalWriteOf(WithOwnRole(PlanWithout({kA, kB}), kC));
  EXPECT_TRUE(owner.as_owner);
  EXPECT_THAT(owner.hints_for, ElementsAre(kB));
  const LocalWrite stand_in = LocalWriteOf(WithOwnRole(PlanWithout({kA, kB}), kD));
  EXPECT_FALSE(stand_in.as_owner);
  EXPECT_THAT(stand_in.hints_for, ElementsAre(kB, kA));
}

TEST(PlanWithRole, NodeOutsideTheTargetsHasNoRole) { EXPECT_FALSE(WithOwnRole(PlanWithout({}), kD).self); }

TEST(PlanWithRole, OnlyOwnersCoordinateOperations) {
  for (const bool operation : {false, true}) {
    EXPECT_TRUE(MayCoordinate(WithOwnRole(PlanWithout({kA}), kB), operation));
    EXPECT_EQ(MayCoordinate(WithOwnRole(PlanWithout({kA}), kD), operation), !operation);
    EXPECT_FALSE(MayCoordinate(WithOwnRole(PlanWithout({}), kD), operation));
  }
}

}  // namespace
}  // namespace dynamo

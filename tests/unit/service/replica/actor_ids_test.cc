#include "node/service/replica/actor_ids.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/random.h"

namespace dynamo {
namespace {

TEST(ActorIds, AreNewAfterInvalidation) {
  sim::SimRandom random{Rng(1)};
  ActorIds actors(&random);
  const ActorId first = actors.ActorOf(3);
  EXPECT_NE(first.value, 0u);
  EXPECT_EQ(actors.ActorOf(3), first);
  EXPECT_NE(actors.ActorOf(4), first);
  actors.RetireActorOf(3);
  EXPECT_NE(actors.ActorOf(3), first);
}

TEST(ActorIds, ContinueAboveReapedDots) {
  sim::SimRandom random{Rng(1)};
  ActorIds actors(&random);
  VersionVector reaped;
  reaped.Add({actors.ActorOf(3), 7});
  reaped.Add({ActorId{5}, 100});
  actors.OnReaped(3, reaped);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u);
  actors.OnReaped(3, {});
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u);
  EXPECT_EQ(actors.HighestReapedCounterOf(4), 0u);
  DotSet operations;
  operations.Add(Dot{actors.ActorOf(3), 1'000'000});
  actors.OnOperationsReaped(3, operations);
  EXPECT_EQ(actors.OperationFloorOf(3), 1'000'000u);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u) << "version vectors stay short";
  actors.RetireActorOf(3);
  actors.OnReaped(3, reaped);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 0u);
}

}  // namespace
}  // namespace dynamo

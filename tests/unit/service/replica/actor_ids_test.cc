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
  actors.OnOperationsReaped(3, operations, /*latest=*/1'000'000);
  EXPECT_EQ(actors.OperationFloorOf(3), 1'000'000u);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u) << "version vectors stay short";
  actors.RetireActorOf(3);
  actors.OnReaped(3, reaped);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 0u);
}

TEST(ActorIds, AreRetiredByDotsThatTheyCannotHaveGivenOut) {
  sim::SimRandom random{Rng(1)};
  ActorIds actors(&random);
  const ActorId first = actors.ActorOf(3), second = actors.ActorOf(4);
  VersionVector reaped;
  reaped.Add({first, kCounterMax});
  actors.OnReaped(3, reaped);
  DotSet operations;
  operations.Add(Dot{second, kCounterMax / 2});
  actors.OnOperationsReaped(4, operations, /*latest=*/1'000'000);
  EXPECT_NE(actors.ActorOf(3), first);
  EXPECT_NE(actors.ActorOf(4), second);
  EXPECT_EQ(actors.HighestReapedCounterOf(3) + actors.OperationFloorOf(4), 0u);
}

}  // namespace
}  // namespace dynamo

#include "node/service/base/value_room.h"

#include <gtest/gtest.h>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

constexpr size_t kMiB = 1u << 20;

TEST(ValueRoom, AdmitsInOrderAsSharesEnd) {
  TestCluster cluster{SimClusterConfig()};
  ValueRoom room(&cluster.clients(), &cluster.client_clock(), 10 * kMiB);
  const auto ask = [&](size_t bytes, int seconds = 60) {
    auto answer = cluster.Begin(room.Await(bytes, cluster.client_clock().Now() + std::chrono::seconds(seconds)));
    cluster.RunFor(std::chrono::seconds(2));
    return std::const_pointer_cast<std::optional<Result<ValueRoom::Share>>>(answer);
  };
  const auto first = ask(6 * kMiB), huge = ask(50 * kMiB), later = ask(kMiB), small = ask(100), hurried = ask(kMiB, 1);
  ASSERT_TRUE(first->has_value() && small->has_value() && hurried->has_value());
  EXPECT_FALSE(huge->has_value() || later->has_value());
  EXPECT_EQ((*hurried)->error().code, Errc::kOverloaded);
  EXPECT_FALSE((**small)->Grow(kMiB));

  first->reset();
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(huge->has_value() && !later->has_value());
  huge->reset();
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(later->has_value());
}

// As a command whose value is in memory, it does not suspend while it has the room.
Async<> UseAtOnce(ValueRoom* room, TimePoint deadline, int* done) {
  if (co_await room->Await(kMiB, deadline)) ++*done;
}

Async<int> DoneBeforeALaterClient(TestCluster* cluster, ValueRoom* room, int* done) {
  const TimePoint deadline = cluster->client_clock().Now() + std::chrono::seconds(1);
  for (int i = 0; i < 50; ++i) cluster->clients().Spawn(UseAtOnce(room, deadline, done));
  for (int turns = 0; turns < 3; ++turns) co_await cluster->clients().Yield();
  co_return *done;
}

TEST(ValueRoom, OtherWorkRunsBetweenLargeValues) {
  TestCluster cluster{SimClusterConfig()};
  ValueRoom room(&cluster.clients(), &cluster.client_clock(), 100 * kMiB);
  int done = 0;
  EXPECT_LE(cluster.Await(DoneBeforeALaterClient(&cluster, &room, &done)), 3);
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(done, 50);
}

TEST(ValueRoom, AShareKeepsThatOfAnotherRoomUntilItEnds) {
  TestCluster cluster{SimClusterConfig()};
  ValueRoom room(&cluster.clients(), &cluster.client_clock(), 4 * kMiB);
  ValueRoom part(&cluster.clients(), &cluster.client_clock(), kMiB);
  const auto ask = [&](ValueRoom& of) {
    return cluster.Await(of.Await(kMiB, cluster.client_clock().Now() + std::chrono::seconds(1)));
  };
  ValueRoom::Share first = ask(room).value(), moved;
  first.Keep(ask(part).value());
  moved = std::move(first);
  EXPECT_FALSE(ask(part));
  moved = {};
  EXPECT_TRUE(ask(part));
}

TEST(ValueRoom, SmallValuesWaitOnlyForEachOther) {
  TestCluster cluster{SimClusterConfig()};
  ValueRoom room(&cluster.clients(), &cluster.client_clock(), 2 * ValueRoom::kSmallBytes);
  const auto ask = [&](size_t bytes) {
    return cluster.Await(room.Await(bytes, cluster.client_clock().Now() + std::chrono::seconds(1)));
  };
  Result<ValueRoom::Share> large = ask(10 * ValueRoom::kSmallBytes), small = ask(ValueRoom::kSmallBytes);
  const ValueRoom::Share guess = room.TakeGuess();
  ASSERT_TRUE(large && small);
  EXPECT_EQ(guess.bytes(), ValueRoom::kSmallBytes);
  EXPECT_EQ(room.TakeGuess().bytes(), ValueRoom::kUncountedBytes);
  EXPECT_TRUE(ask(ValueRoom::kUncountedBytes));
  EXPECT_FALSE(ask(ValueRoom::kUncountedBytes + 1));

  EXPECT_FALSE(small->Grow(ValueRoom::kSmallBytes + 1));
  *large = {};
  EXPECT_TRUE(small->Grow(ValueRoom::kSmallBytes + 1));
  EXPECT_TRUE(ask(ValueRoom::kSmallBytes));
}

}  // namespace
}  // namespace dynamo::sim

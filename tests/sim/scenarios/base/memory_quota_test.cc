#include "node/service/base/memory_quota.h"

#include <gtest/gtest.h>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

constexpr size_t kMiB = 1u << 20;

TEST(MemoryQuota, AdmitsInOrderAsSharesEnd) {
  TestCluster cluster{SimClusterConfig()};
  MemoryQuota room(&cluster.clients(), &cluster.client_clock(), 10 * kMiB);
  const auto ask = [&](size_t bytes, int seconds = 60) {
    auto answer = cluster.Begin(room.Await(bytes, cluster.client_clock().Now() + std::chrono::seconds(seconds)));
    cluster.RunFor(std::chrono::seconds(2));
    return std::const_pointer_cast<std::optional<Result<MemoryQuota::Share>>>(answer);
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
Async<> UseAtOnce(MemoryQuota* room, TimePoint deadline, int* done) {
  if (co_await room->Await(kMiB, deadline)) ++*done;
}

Async<int> DoneBeforeALaterClient(TestCluster* cluster, MemoryQuota* room, int* done) {
  const TimePoint deadline = cluster->client_clock().Now() + std::chrono::seconds(1);
  for (int i = 0; i < 50; ++i) cluster->clients().Spawn(UseAtOnce(room, deadline, done));
  for (int turns = 0; turns < 3; ++turns) co_await cluster->clients().Yield();
  co_return *done;
}

TEST(MemoryQuota, OtherWorkRunsBetweenLargeValues) {
  TestCluster cluster{SimClusterConfig()};
  MemoryQuota room(&cluster.clients(), &cluster.client_clock(), 100 * kMiB);
  int done = 0;
  EXPECT_LE(cluster.Await(DoneBeforeALaterClient(&cluster, &room, &done)), 3);
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(done, 50);
}

TEST(MemoryQuota, AShareKeepsThatOfAnotherRoomUntilItEnds) {
  TestCluster cluster{SimClusterConfig()};
  MemoryQuota room(&cluster.clients(), &cluster.client_clock(), 4 * kMiB);
  MemoryQuota part(&cluster.clients(), &cluster.client_clock(), kMiB);
  const auto ask = [&](MemoryQuota& of) {
    return cluster.Await(of.Await(kMiB, cluster.client_clock().Now() + std::chrono::seconds(1)));
  };
  MemoryQuota::Share first = ask(room).value(), moved;
  first.Keep(ask(part).value());
  moved = std::move(first);
  EXPECT_FALSE(ask(part));
  moved = {};
  EXPECT_TRUE(ask(part));
}

TEST(MemoryQuota, SmallValuesWaitOnlyForEachOther) {
  TestCluster cluster{SimClusterConfig()};
  MemoryQuota room(&cluster.clients(), &cluster.client_clock(), 2 * MemoryQuota::kSmallBytes);
  const auto ask = [&](size_t bytes) {
    return cluster.Await(room.Await(bytes, cluster.client_clock().Now() + std::chrono::seconds(1)));
  };
  Result<MemoryQuota::Share> large = ask(10 * MemoryQuota::kSmallBytes), small = ask(MemoryQuota::kSmallBytes);
  const MemoryQuota::Share guess = room.TakeGuess();
  ASSERT_TRUE(large && small);
  EXPECT_EQ(guess.bytes(), MemoryQuota::kSmallBytes);
  EXPECT_EQ(room.TakeGuess().bytes(), MemoryQuota::kUncountedBytes);
  EXPECT_TRUE(ask(MemoryQuota::kUncountedBytes));
  EXPECT_FALSE(ask(MemoryQuota::kUncountedBytes + 1));

  EXPECT_FALSE(small->Grow(MemoryQuota::kSmallBytes + 1));
  *large = {};
  EXPECT_TRUE(small->Grow(MemoryQuota::kSmallBytes + 1));
  EXPECT_TRUE(ask(MemoryQuota::kSmallBytes));
}

}  // namespace
}  // namespace dynamo::sim

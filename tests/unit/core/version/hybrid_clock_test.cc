#include "node/core/version/hybrid_clock.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::Pick;

// A node that writes its mark in the same batch as each timestamp, and may crash.
RC_GTEST_PROP(HybridClock, NeverGoesBack, ()) {
  uint64_t on_disk = 0;
  uint64_t highest = 0;
  WallMicros wall = 50'000'000;
  constexpr Duration kAnything{200'000'000};
  HybridClock clock(on_disk, kAnything);
  for (uint64_t steps = Pick(1, 60); steps > 0; --steps) {
    wall = Pick(0, 100'000'000);
    switch (Pick(0, 5)) {
      case 0: clock = HybridClock(on_disk, kAnything); break;
      case 1: clock.Observe(Pick(0, 100'000'000), wall); break;
      default: {
        const uint64_t seen = Pick(0, 100'000'000);
        const uint64_t timestamp = clock.Next(wall, seen);
        RC_ASSERT(timestamp > highest);
        RC_ASSERT(timestamp > seen);
        RC_ASSERT(timestamp >= wall);
        const auto mark = clock.MarkToWrite();
        const bool batch_fails = Pick(0, 3) == 0;
        if (batch_fails) break;  // The timestamp was not stored.
        highest = timestamp;
        if (mark) on_disk = *mark;
        if (mark) clock.OnMarkWritten(*mark);
        RC_ASSERT(on_disk >= highest);
      }
    }
  }
}

TEST(HybridClock, FollowsTheWallClock) {
  HybridClock clock(0);
  EXPECT_EQ(clock.Next(1000, 0), 1000u);
  EXPECT_EQ(clock.Next(1000, 0), 1001u);
  EXPECT_EQ(clock.Next(900, 0), 1002u);
  EXPECT_EQ(clock.Next(5000, 0), 5000u);
  EXPECT_EQ(clock.Next(5000, 7000), 7001u);
  EXPECT_TRUE(clock.Observe(9000, 5000));
  EXPECT_EQ(clock.Next(5000, 0), 9001u);
  EXPECT_TRUE(clock.Observe(3, 5000));
  EXPECT_EQ(clock.last(), 9001u);
}

constexpr uint64_t kInAYear = uint64_t{365} * 24 * 3600 * 1'000'000;

TEST(HybridClock, DoesNotFollowATimestampFromTheFuture) {
  HybridClock clock(0);
  EXPECT_FALSE(clock.Observe(kInAYear, 1000));
  EXPECT_EQ(clock.Next(1000, 0), 1000u);
  const auto ahead = static_cast<uint64_t>(HybridClock::kAheadMax.count());
  EXPECT_FALSE(clock.Observe(2001 + ahead, 2000));
  EXPECT_TRUE(clock.Observe(2000 + ahead, 2000));
  EXPECT_EQ(clock.last(), 2000 + ahead);
}

TEST(HybridClock, FutureTimestampAffectsOnlyItsKey) {
  HybridClock clock(0);
  EXPECT_EQ(clock.Next(1000, kInAYear), kInAYear + 1);
  EXPECT_EQ(clock.Next(1001, kInAYear + 1), kInAYear + 2);
  EXPECT_EQ(clock.Next(2000, 0), 2000u);
}

TEST(HybridClock, SetBackDropsAMarkFromTheFuture) {
  HybridClock clock(kInAYear);
  EXPECT_EQ(clock.Next(1000, 0), kInAYear + 1);
  EXPECT_TRUE(clock.SetBack(2000));
  EXPECT_FALSE(clock.SetBack(2000));
  EXPECT_EQ(clock.Next(3000, 0), 3000u);
  const auto mark = clock.MarkToWrite();
  ASSERT_TRUE(mark);
  EXPECT_EQ(*mark, 3000 + HybridClock::kMarkAhead_us);
}

TEST(HybridClock, SetBackToleratesSmallDifferences) {
  HybridClock clock(5000);
  EXPECT_FALSE(clock.SetBack(1000));
  EXPECT_EQ(clock.Next(1000, 0), 5001u);
}

TEST(HybridClock, WritesMarksRarely) {
  HybridClock clock(0);
  int marks = 0;
  for (WallMicros now = 1; now <= 10'000'000; now += 1000) {
    clock.Next(now, 0);
    const auto mark = clock.MarkToWrite();
    if (!mark) continue;
    ++marks;
    clock.OnMarkWritten(*mark);
  }
  EXPECT_EQ(marks, 10);
}

TEST(HybridClock, RequestsAMarkUntilItIsWritten) {
  HybridClock clock(0);
  EXPECT_EQ(clock.MarkToWrite(), std::nullopt);
  clock.Next(1000, 0);
  const auto first = clock.MarkToWrite();
  ASSERT_TRUE(first);
  clock.Next(1001, 0);
  ASSERT_TRUE(clock.MarkToWrite());
  clock.OnMarkWritten(*first);
  EXPECT_EQ(clock.MarkToWrite(), std::nullopt);
}

TEST(HybridClock, IgnoresLateReportsOfLowerMarks) {
  HybridClock clock(0);
  clock.Next(1000, 0);
  const uint64_t low = *clock.MarkToWrite();
  clock.Next(2000, 0);
  const uint64_t high = *clock.MarkToWrite();
  clock.OnMarkWritten(high);
  clock.OnMarkWritten(low);
  clock.Next(low + 1, 0);
  EXPECT_EQ(clock.MarkToWrite(), std::nullopt);
}

}  // namespace
}  // namespace dynamo

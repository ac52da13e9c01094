// Last-writer-wins objects with wrong clocks.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/rng.h"
#include "node/core/version/hybrid_clock.h"
#include "node/core/version/object.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::AnyLwwObject;
using model::Delete;
using model::Put;

constexpr WallMicros kBegin = 1'700'000'000'000'000;
constexpr WallMicros kHour = 3'600'000'000;

const Object kNeverWritten;

RC_GTEST_PROP(LwwJoin, IsTheHighestTimestampThenTheHighestDot, ()) {
  const Object a = *AnyLwwObject(), b = *AnyLwwObject();
  const auto order = [](const Object& object) { return std::tuple(object.timestamp, HeaderOf(object).lww_dot); };
  const Object joined = Join(a, b);
  RC_ASSERT(joined == a || joined == b);
  RC_ASSERT(order(joined) == std::max(order(a), order(b)));
  RC_ASSERT(Dominates(HeaderOf(joined), HeaderOf(a)));
  RC_ASSERT(joined.siblings.size() <= 1 && joined.vclock.empty());
}

TEST(LwwIncludes, IsTrueForTheWriteAndLaterOnes) {
  const auto at = [](uint64_t timestamp) {
    Write write = Put({1}, "value");
    write.timestamp = timestamp;
    return HeaderOf(ApplyWrite(kNeverWritten, {}, write));
  };
  const Dot write{{1}, 7};
  EXPECT_FALSE(Includes(HeaderOf(kNeverWritten), write, /*by_timestamp=*/true));
  EXPECT_FALSE(Includes(at(6), write, /*by_timestamp=*/true));
  EXPECT_TRUE(Includes(at(7), write, /*by_timestamp=*/true));
  EXPECT_TRUE(Includes(at(8), write, /*by_timestamp=*/true));
  EXPECT_FALSE(Includes(at(8), write)) << "a sibling with this dot";
  const Object replaced = ApplyWrite(ApplyWrite(kNeverWritten, {}, Put({1}, "value", 7)), {{}, 7}, Put({2}, "sibling"));
  EXPECT_TRUE(Includes(HeaderOf(replaced), write, /*by_timestamp=*/true));
  EXPECT_TRUE(Includes(HeaderOf(replaced), {{2}, 1}));
}

struct Node {
  HybridClock clock{0};
  WallMicros wall = kBegin;
  ActorId actor;
  Object object = kNeverWritten;
};

struct Client {
  CausalContext context;
  uint64_t seen = 0;  // The causally latest write covered by the context.
};

TEST(LwwHistories, CausallyLaterWriteWinsDespiteWrongClocks) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    Rng random(seed);
    std::vector<Node> nodes(3);
    for (size_t i = 0; i < nodes.size(); ++i) {
      nodes[i].actor = {i + 1};
      nodes[i].wall = kBegin + random.Below(2 * kHour) - kHour;
    }
    Client client;
    for (int step = 0; step < 60; ++step) {
      Node& node = nodes[random.Below(nodes.size())];
      Node& other = nodes[random.Below(nodes.size())];
      node.wall += static_cast<WallMicros>(random.Between(-2'000'000, 2'000'000));
      switch (random.Below(3)) {
        case 0: node.object = Join(node.object, other.object); break;
        case 1: client = {ContextOf(node.object), node.object.timestamp}; break;
        default: {
          const Object before = node.object;
          const uint64_t timestamp = node.clock.Next(node.wall, std::max(before.timestamp, client.context.timestamp));
          node.object = ApplyWrite(before, client.context, Put(node.actor, std::to_string(step), timestamp));
          ASSERT_GT(node.object.timestamp, client.seen);
          ASSERT_FALSE(Dominates(before, node.object));
          ASSERT_TRUE(Dominates(node.object, before));
          ASSERT_EQ(Join(before, node.object), node.object);
          client = {ContextOf(node.object), node.object.timestamp};
        }
      }
    }
  }
}

TEST(Lww, DeleteIsOrderedLikeAnyWrite) {
  const Object value = ApplyWrite(kNeverWritten, {}, Put({1}, "v", 10));
  const Object gone = ApplyWrite(value, ContextOf(value), Delete({2}, 11));
  EXPECT_TRUE(gone.deleted());
  EXPECT_TRUE(gone.siblings[0].content.value.empty());
  EXPECT_EQ(Join(value, gone), gone);
  const Object later = ApplyWrite(value, {}, Put({3}, "w", 12));
  EXPECT_EQ(Join(gone, later), later);
  EXPECT_FALSE(later.deleted());
}

TEST(Lww, DotsAreUnique) {
  Object object = kNeverWritten;
  std::vector<Dot> dots;
  for (uint64_t timestamp = 1; timestamp <= 6; ++timestamp) {
    object = ApplyWrite(object, {}, Put({1 + timestamp % 2}, "v", timestamp));
    dots.push_back(object.siblings[0].dot);
  }
  std::ranges::sort(dots);
  EXPECT_EQ(std::ranges::adjacent_find(dots), dots.end());
}

TEST(LwwDeathTest, OldTimestampStopsTheProcess) {
  const Object value = ApplyWrite(kNeverWritten, {}, Put({1}, "v", 10));
  CausalContext ahead;
  ahead.timestamp = 20;
  EXPECT_DEATH(ApplyWrite(value, {}, Put({1}, "w", 10)), "stamp");
  EXPECT_DEATH(ApplyWrite(value, ahead, Put({1}, "w", 20)), "stamp");
}

}  // namespace
}  // namespace dynamo

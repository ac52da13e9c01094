#include "node/core/version/dot_set.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

#include "common/base/rng.h"

namespace dynamo {
namespace {

constexpr ActorId kActor{7}, kOtherActor{8};

DotSet DotsOf(std::initializer_list<DotRange> ranges) {
  DotSet set;
  for (const DotRange& range : ranges) set.Add(range);
  return set;
}

Bytes Encode(const DotSet& set) {
  Bytes encoded;
  ByteWriter out(&encoded);
  set.EncodeTo(out);
  return encoded;
}

TEST(DotSet, JoinsRangesThatOverlapOrTouch) {
  EXPECT_EQ(DotsOf({{kActor, 1, 2}, {kActor, 3, 4}}), DotsOf({{kActor, 1, 4}}));
  EXPECT_EQ(DotsOf({{kActor, 1, 2}, {kActor, 6, 9}, {kActor, 2, 5}}), DotsOf({{kActor, 1, 9}}));
  EXPECT_EQ(DotsOf({{kActor, 5, 6}, {kActor, 1, 9}}), DotsOf({{kActor, 1, 9}}));
  EXPECT_EQ(DotsOf({{kActor, 4, 5}, {kActor, 1, 2}}).ranges(), (std::vector<DotRange>{{kActor, 1, 2}, {kActor, 4, 5}}));
  EXPECT_EQ(DotsOf({{kOtherActor, 1, 1}, {kActor, 2, 2}}).ranges(),
            (std::vector<DotRange>{{kActor, 2, 2}, {kOtherActor, 1, 1}}));
}

TEST(DotSet, ClaimsOnlyWhatItContains) {
  const DotSet set = DotsOf({{kActor, 3, 5}});
  EXPECT_TRUE(set.Contains(Dot{kActor, 3}));
  EXPECT_TRUE(set.Contains(DotRange{kActor, 4, 5}));
  EXPECT_FALSE(set.Contains(Dot{kActor, 2}));
  EXPECT_FALSE(set.Contains(DotRange{kActor, 2, 3}));
  EXPECT_FALSE(set.Contains(DotRange{kActor, 5, 6}));
  EXPECT_FALSE(set.Contains(Dot{kOtherActor, 4}));
}

TEST(DotSet, AcceptsTheHighestCounter) {
  const DotSet set = DotsOf({{kActor, kCounterMax, kCounterMax}, {kActor, 1, kCounterMax - 1}});
  EXPECT_EQ(set, DotsOf({{kActor, 1, kCounterMax}}));
  EXPECT_EQ(set.Last(kActor), kCounterMax);
}

// A model that lists all dots.
struct Listed {
  DotSet set;
  std::set<Dot> dots;
};

Listed AnyDots(Rng& random) {
  Listed any;
  for (uint64_t left = random.Below(6); left > 0; --left) {
    const ActorId actor{1 + random.Below(3)};
    const uint64_t first = 1 + random.Below(12), last = first + random.Below(4);
    any.set.Add(DotRange{actor, first, last});
    for (uint64_t counter = first; counter <= last; ++counter) any.dots.insert({actor, counter});
  }
  return any;
}

void ExpectSame(const Listed& listed) {
  DotSet added;
  for (const Dot& dot : listed.dots) added.Add(dot);
  ASSERT_EQ(listed.set, added);
  for (uint64_t actor = 1; actor <= 3; ++actor) {
    const auto after = listed.dots.lower_bound({{actor + 1}, 0});
    const bool any = after != listed.dots.begin() && std::prev(after)->actor == ActorId{actor};
    ASSERT_EQ(listed.set.Last({actor}), any ? std::prev(after)->counter : 0);
    for (uint64_t counter = 1; counter <= 16; ++counter) {
      const Dot dot{{actor}, counter};
      ASSERT_EQ(listed.set.Contains(dot), listed.dots.contains(dot));
    }
  }
  const Bytes encoded = Encode(listed.set);
  ByteReader in(encoded);
  ASSERT_EQ(DotSet::DecodeFrom(in), listed.set);
  ASSERT_TRUE(in.at_end());
}

TEST(DotSet, IsTheSameAsAListOfDots) {
  Rng random(1);
  for (int i = 0; i < 1000; ++i) {
    const Listed a = AnyDots(random), b = AnyDots(random);
    ASSERT_EQ(a.set.Contains(b.set), std::ranges::includes(a.dots, b.dots));
    Listed joined = a, left = a;
    joined.set.Join(b.set);
    joined.dots.insert(b.dots.begin(), b.dots.end());
    left.set.Subtract(b.set);
    for (const Dot& dot : b.dots) left.dots.erase(dot);
    for (const Listed& listed : {a, joined, left}) ASSERT_NO_FATAL_FAILURE(ExpectSame(listed));
  }
}

TEST(DotSet, RejectsEncodingsThatAreNotCanonical) {
  struct Range {
    uint64_t actor, first, more;
  };
  const auto decodes = [](std::initializer_list<Range> ranges) {
    Bytes encoded;
    ByteWriter out(&encoded);
    out.Varint(ranges.size());
    for (const Range& range : ranges) out.U64(range.actor), out.Varint(range.first), out.Varint(range.more);
    ByteReader in(encoded);
    const DotSet set = DotSet::DecodeFrom(in);
    EXPECT_EQ(in.ok(), set.ranges().size() == ranges.size());
    return in.ok();
  };
  EXPECT_TRUE(decodes({{7, 1, 1}, {7, 4, 0}, {8, 1, 0}}));
  EXPECT_TRUE(decodes({{7, 1, kCounterMax - 1}}));
  EXPECT_FALSE(decodes({{7, 1, 1}, {7, 3, 0}}));  // They touch.
  EXPECT_FALSE(decodes({{7, 4, 0}, {7, 1, 1}}));
  EXPECT_FALSE(decodes({{8, 1, 0}, {7, 1, 0}}));
  EXPECT_FALSE(decodes({{0, 1, 0}}));
  EXPECT_FALSE(decodes({{7, 0, 1}}));
  EXPECT_FALSE(decodes({{7, kCounterMax + 1, 0}}));
  EXPECT_FALSE(decodes({{7, 1, kCounterMax}}));
  EXPECT_FALSE(decodes({{7, 2, ~uint64_t{0}}}));
}

}  // namespace
}  // namespace dynamo

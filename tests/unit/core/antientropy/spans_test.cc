#include "node/core/antientropy/spans.h"

#include <gtest/gtest.h>

#include <set>

#include "common/base/rng.h"

namespace dynamo {
namespace {

bool HasPoint(const Spans& spans, uint64_t point) {
  const std::optional<Span> found = spans.FirstFrom(point);
  return found && found->first == point;
}

TEST(Spans, HaveWhatWasAddedAndNotRemovedAlsoAtTheEndOfTheRing) {
  constexpr uint64_t kPoints = 100;
  for (const uint64_t base : {uint64_t{0}, UINT64_MAX - kPoints + 1}) {
    Rng rng(base + 1);
    Spans spans;
    std::set<uint64_t> model;
    for (int step = 0; step < 1000; ++step) {
      const uint64_t first = rng.Below(kPoints), last = std::min(kPoints - 1, first + rng.Below(8));
      const bool adds = rng.Chance(0.5);
      adds ? spans.Add({base + first, base + last}) : spans.Remove({base + first, base + last});
      for (uint64_t point = first; point <= last; ++point) adds ? void(model.insert(point)) : void(model.erase(point));
      for (uint64_t point = 0; point < kPoints; ++point)
        ASSERT_EQ(HasPoint(spans, base + point), model.contains(point));
    }
  }
}

TEST(Spans, StayFewAndLoseNoPoint) {
  Spans spans;
  for (uint64_t i = 0; i < 1000; ++i) spans.Add({i * i, i * i});
  EXPECT_LE(spans.lasts().size(), Spans::kSpansMax);
  for (uint64_t i = 0; i < 1000; ++i) EXPECT_TRUE(HasPoint(spans, i * i)) << i;
}

}  // namespace
}  // namespace dynamo

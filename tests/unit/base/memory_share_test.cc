#include "common/base/memory_share.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(MemoryShare, RefusesWhatPassesTheLimitUntilAHoldEnds) {
  const MemoryShare share(100);
  auto first = share.TryTake(99);
  const auto second = share.TryTake(1);
  EXPECT_TRUE(first && second);
  EXPECT_FALSE(MemoryShare(share).TryTake(1)) << "a copy is the same share";
  first.reset();
  EXPECT_TRUE(share.TryTake(99));
}

TEST(MemoryShare, WhatIsLargerThanTheShareGetsItAlone) {
  const MemoryShare share(100);
  const auto large = share.TryTake(200);
  EXPECT_TRUE(large);
  EXPECT_FALSE(share.TryTake(1));
}

}  // namespace
}  // namespace dynamo

#include "node/service/base/kept_bytes.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(KeptBytes, RefusesWhatPassesTheLimitUntilAShareEnds) {
  KeptBytes kept;
  auto first = kept.TryTake(ValueRoom::kBytesMin - 1);
  const auto second = kept.TryTake(1);
  EXPECT_TRUE(first && second);
  EXPECT_FALSE(kept.TryTake(1));
  first.reset();
  EXPECT_TRUE(kept.TryTake(ValueRoom::kBytesMin - 1));
}

TEST(KeptBytes, AnObjectAboveTheLimitGetsTheRoomAlone) {
  KeptBytes kept;
  const auto large = kept.TryTake(2 * ValueRoom::kBytesMin);
  EXPECT_TRUE(large);
  EXPECT_FALSE(kept.TryTake(1));
}

}  // namespace
}  // namespace dynamo

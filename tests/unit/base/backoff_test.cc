#include "common/base/backoff.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(Backoff, DoublesUpToTheLongestPauseUntilItIsReset) {
  Backoff backoff(Duration(10), Duration(50));
  for (const int pause : {10, 20, 40, 50, 50}) EXPECT_EQ(backoff.Next().count(), pause);
  backoff.Reset();
  EXPECT_EQ(backoff.Next().count(), 10);
}

TEST(Backoff, JittersByHalfOfThePause) {
  Rng rng(1);
  Backoff backoff(Duration(20), Duration(1000));
  for (int attempt = 1; attempt < 100; ++attempt) {
    const Duration pause = backoff.NextJittered(rng);
    const int64_t mean = attempt < 7 ? 10 << attempt : 1000;
    EXPECT_GE(pause.count(), mean / 2);
    EXPECT_LE(pause.count(), mean + mean / 2);
  }
}

}  // namespace
}  // namespace dynamo

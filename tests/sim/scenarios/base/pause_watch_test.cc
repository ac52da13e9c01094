#include "node/service/base/pause_watch.h"

#include <gtest/gtest.h>

#include <chrono>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

class PauseWatchTest : public ::testing::Test {
 protected:
  PauseWatchTest() { watch_.Begin(); }

  // No timer fires meanwhile.
  TimePoint LastEndAfter(Duration time) { return watch_.LastEnd(now_ += time); }

  TestCluster cluster_{SimClusterConfig()};
  PauseWatch watch_{&cluster_.clients(), &cluster_.client_clock()};
  TimePoint now_ = cluster_.client_clock().Now();
};

TEST_F(PauseWatchTest, AnIdleShardIsNotPaused) {
  EXPECT_EQ(LastEndAfter(0s), TimePoint::min());
  cluster_.RunFor(5s);
  EXPECT_EQ(LastEndAfter(5s), TimePoint::min());
}

TEST_F(PauseWatchTest, NoticesAPauseBeforeTheFirstQuestion) {
  const TimePoint end = LastEndAfter(2s);
  EXPECT_EQ(end, now_);
}

TEST_F(PauseWatchTest, OnlyTheFirstOfPausesThatFollowEachOtherCloselyCounts) {
  EXPECT_EQ(LastEndAfter(0s), TimePoint::min());
  const TimePoint first = LastEndAfter(2s);
  EXPECT_EQ(first, now_);
  for (int pause = 0; pause < 3; ++pause) {
    EXPECT_EQ(LastEndAfter(10ms), first);
    EXPECT_EQ(LastEndAfter(2s), first);
  }
  for (int tick = 0; tick < 10; ++tick) EXPECT_EQ(LastEndAfter(100ms), first);
  const TimePoint later = LastEndAfter(2s);
  EXPECT_EQ(later, now_);
}

}  // namespace
}  // namespace dynamo::sim

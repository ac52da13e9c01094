#include "node/core/table/followers.h"

#include <gtest/gtest.h>

#include <functional>

namespace dynamo::table {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kBusy = 1, kQuiet = 2, kMegabyte = 1'000'000;

class WriterPaceTest : public ::testing::Test {
 protected:
  // For ten seconds the follower passes 10 MB a second, and a client writes items of 100 KB without a pause of its own.
  // Returns the client's bytes. `each_tick` runs every millisecond.
  uint64_t RunBusyClient(const std::function<void()>& each_tick) {
    constexpr uint64_t kItemBytes = 100'000;
    uint64_t written = 0;
    TimePoint answered = now_;
    for (int tick = 0; tick < 10'000; ++tick, now_ += 1ms) {
      if (tick % 10 == 0) pace_.OnBehind(kMegabyte / 10, now_);
      each_tick();
      if (now_ < answered) continue;
      answered = now_ + pace_.PauseFor(kBusy, kItemBytes, now_);
      written += kItemBytes;
    }
    return written;
  }

  WriterPace pace_;
  TimePoint now_ = TimePoint() + 1h;
};

TEST_F(WriterPaceTest, WritersGoAtHalfThePaceOfTheFollower) {
  EXPECT_NEAR(static_cast<double>(RunBusyClient([] {})), 50 * kMegabyte, 3 * kMegabyte);
}

TEST_F(WriterPaceTest, AQuietTableNeverWaitsBesideABusyOne) {
  Duration waited{0};
  EXPECT_GT(RunBusyClient([&] { waited += pace_.PauseFor(kQuiet, 1000, now_); }), 45 * kMegabyte);
  EXPECT_EQ(waited, 0s);
}

TEST_F(WriterPaceTest, AFollowerThatIsSilentOrHasCaughtUpSlowsNoWriter) {
  RunBusyClient([] {});
  pace_.PauseFor(kBusy, 1000 * kMegabyte, now_);
  EXPECT_EQ(pace_.PauseFor(kBusy, 1, now_), WriterPace::kPauseMax);
  WriterPace caught_up = pace_;
  caught_up.OnCaughtUp();
  EXPECT_EQ(caught_up.PauseFor(kBusy, kMegabyte, now_), 0s);
  now_ += WriterPace::kSilenceMax;
  pace_.PauseFor(kBusy, 1000 * kMegabyte, now_);
  EXPECT_EQ(pace_.PauseFor(kBusy, 1, now_), 0s);
}

TEST_F(WriterPaceTest, ThePaceHoldsThroughARestWithoutFalling) {
  RunBusyClient([] {});
  pace_.OnRest(10s, now_);
  now_ += 10s;
  pace_.OnBehind(kMegabyte, now_);
  pace_.PauseFor(kBusy, 5 * kMegabyte, now_);
  EXPECT_EQ(std::chrono::round<std::chrono::milliseconds>(pace_.PauseFor(kBusy, 1, now_)), 1s - WriterPace::kBurst);
}

TEST(Followers, SlowOnlyTheWritesThatTheyFollow) {
  const TimePoint now = TimePoint() + 1h;
  Followers followers;
  for (WriterPace* pace : {&followers.Relay(3), &followers.Replica(kBusy, 7)}) {
    pace->OnBehind(kMegabyte, now - 1s);
    pace->OnBehind(kMegabyte, now);
  }
  const auto second_write_waits = [&](const FollowedWrite& write) {
    Followers copy = followers;
    copy.PauseFor(write, now);
    return copy.PauseFor(write, now) > 0s;
  };
  EXPECT_TRUE(second_write_waits({.table = kQuiet, .partition = 3, .in_feed = kMegabyte}));
  EXPECT_TRUE(second_write_waits({.table = kBusy, .partition = 4, .in_outbox = kMegabyte}));
  EXPECT_FALSE(second_write_waits({.table = kQuiet, .partition = 3, .in_outbox = kMegabyte}));
  EXPECT_FALSE(second_write_waits({.table = kBusy, .partition = 4, .in_feed = kMegabyte, .in_log = kMegabyte}));
  followers.Review(now + WriterPace::kSilenceMax);
  EXPECT_FALSE(followers.MayBeBehind(now));
}

TEST(Followers, RationsRefuseOnlyTheTableThatPausesCannotHoldBack) {
  const TimePoint now = TimePoint() + 1h;
  const FollowedWrite busy{.table = kBusy, .in_feed = kMegabyte, .in_log = kMegabyte};
  const FollowedWrite quiet{.table = kQuiet, .in_feed = 100, .in_log = 100};
  Followers followers;
  followers.SetLogIsNearItsLimit(true);
  EXPECT_FALSE(followers.Refuses(busy, now));
  EXPECT_EQ(followers.PauseFor(busy, now), 0s);
  EXPECT_TRUE(followers.Refuses(busy, now));
  EXPECT_FALSE(followers.Refuses(quiet, now));
  EXPECT_EQ(followers.PauseFor(quiet, now), 0s);
  EXPECT_FALSE(followers.Refuses(busy, now + 7s));
  EXPECT_GT(followers.PauseFor(busy, now + 7s), 0s);
  followers.SetLogIsNearItsLimit(false);
  EXPECT_FALSE(followers.Refuses(busy, now + 7s));
  EXPECT_TRUE(followers.Refuses({.table = kBusy, .in_feed = 100, .relay_delay = 6s}, now + 7s));
}

TEST(Followers, RationOfAReplicaThatIsFarBehindIsHalfOfItsPace) {
  const TimePoint now = TimePoint() + 1h;
  const FollowedWrite write{.table = kBusy, .in_outbox = kMegabyte};
  const auto taken_at_once = [&](TimePoint far_behind_until) {
    Followers followers;
    WriterPace& replica = followers.Replica(kBusy, 7);
    replica.OnBehind(0, now - 1s);
    replica.OnBehind(10 * kMegabyte, now);
    replica.OnFarBehind(far_behind_until);
    int taken = 0;
    for (; taken < 100 && !followers.Refuses(write, now); ++taken) followers.PauseFor(write, now);
    return taken;
  };
  EXPECT_EQ(taken_at_once(now), 100);
  EXPECT_EQ(taken_at_once(now + 1s), 11);
}

}  // namespace
}  // namespace dynamo::table

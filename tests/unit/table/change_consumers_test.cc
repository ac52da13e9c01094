#include "node/core/table/change_consumers.h"

#include <gtest/gtest.h>

#include <functional>

namespace dynamo::table {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kBusy = 1, kQuiet = 2, kMegabyte = 1'000'000;

class WriterPaceTest : public ::testing::Test {
 protected:
  // For ten seconds the consumer passes 10 MB a second, and a client writes items of 100 KB without a pause of its own.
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

TEST_F(WriterPaceTest, WritersGoAtHalfThePaceOfTheConsumer) {
  EXPECT_NEAR(static_cast<double>(RunBusyClient([] {})), 50 * kMegabyte, 3 * kMegabyte);
}

TEST_F(WriterPaceTest, AQuietTableNeverWaitsBesideABusyOne) {
  Duration waited{0};
  EXPECT_GT(RunBusyClient([&] { waited += pace_.PauseFor(kQuiet, 1000, now_); }), 45 * kMegabyte);
  EXPECT_EQ(waited, 0s);
}

TEST_F(WriterPaceTest, AConsumerThatIsSilentOrHasCaughtUpSlowsNoWriter) {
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

TEST(ChangeConsumers, SlowOnlyTheWritesThatTheyFollow) {
  const TimePoint now = TimePoint() + 1h;
  ChangeConsumers consumers;
  for (WriterPace* pace : {&consumers.Relay(3), &consumers.Replica(kBusy, 7)}) {
    pace->OnBehind(kMegabyte, now - 1s);
    pace->OnBehind(kMegabyte, now);
  }
  const auto second_write_waits = [&](const WriteForConsumers& write) {
    ChangeConsumers copy = consumers;
    copy.PauseFor(write, now);
    return copy.PauseFor(write, now) > 0s;
  };
  EXPECT_TRUE(second_write_waits({.table = kQuiet, .partition = 3, .in_feed = kMegabyte}));
  EXPECT_TRUE(second_write_waits({.table = kBusy, .partition = 4, .in_outbox = kMegabyte}));
  EXPECT_FALSE(second_write_waits({.table = kQuiet, .partition = 3, .in_outbox = kMegabyte}));
  EXPECT_FALSE(second_write_waits({.table = kBusy, .partition = 4, .in_feed = kMegabyte, .in_log = kMegabyte}));
  consumers.Review(now + WriterPace::kSilenceMax);
  EXPECT_FALSE(consumers.MayBeBehind(now));
}

TEST(ChangeConsumers, WriteBudgetsRefuseOnlyTheTableThatPausesCannotHoldBack) {
  const TimePoint now = TimePoint() + 1h;
  const WriteForConsumers busy{.table = kBusy, .in_feed = kMegabyte, .in_log = kMegabyte};
  const WriteForConsumers quiet{.table = kQuiet, .in_feed = 100, .in_log = 100};
  ChangeConsumers consumers;
  consumers.SetLogIsNearItsLimit(true);
  EXPECT_FALSE(consumers.Refuses(busy, now));
  EXPECT_EQ(consumers.PauseFor(busy, now), 0s);
  EXPECT_TRUE(consumers.Refuses(busy, now));
  EXPECT_FALSE(consumers.Refuses(quiet, now));
  EXPECT_EQ(consumers.PauseFor(quiet, now), 0s);
  EXPECT_FALSE(consumers.Refuses(busy, now + 7s));
  EXPECT_GT(consumers.PauseFor(busy, now + 7s), 0s);
  consumers.SetLogIsNearItsLimit(false);
  EXPECT_FALSE(consumers.Refuses(busy, now + 7s));
  EXPECT_TRUE(consumers.Refuses({.table = kBusy, .in_feed = 100, .relay_delay = 6s}, now + 7s));
}

TEST(ChangeConsumers, WriteBudgetOfAReplicaThatIsFarBehindIsHalfOfItsPace) {
  const TimePoint now = TimePoint() + 1h;
  const WriteForConsumers write{.table = kBusy, .in_outbox = kMegabyte};
  const auto taken_at_once = [&](TimePoint far_behind_until) {
    ChangeConsumers consumers;
    WriterPace& replica = consumers.Replica(kBusy, 7);
    replica.OnBehind(0, now - 1s);
    replica.OnBehind(10 * kMegabyte, now);
    replica.OnFarBehind(far_behind_until);
    int taken = 0;
    for (; taken < 100 && !consumers.Refuses(write, now); ++taken) consumers.PauseFor(write, now);
    return taken;
  };
  EXPECT_EQ(taken_at_once(now), 100);
  EXPECT_EQ(taken_at_once(now + 1s), 11);
}

}  // namespace
}  // namespace dynamo::table

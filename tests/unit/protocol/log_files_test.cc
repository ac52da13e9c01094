#include "node/protocol/log_files.h"

#include <gmock/gmock.h>

#include <array>
#include <map>
#include <random>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

constexpr WallMicros kSecond = 1'000'000;
constexpr Duration kPauseMax = std::chrono::seconds(60), kDay = std::chrono::seconds(2400);

// A log of one partition, whose versions are the numbers of its rounds. All times are in seconds.
class LogOfOnePartition : public ::testing::Test {
 protected:
  LogOfOnePartition() { BeginReader(1); }

  void BeginReader(uint64_t reader) {
    EndReader(&state_);
    state_.set_reader(reader);
    state_.set_has_begun(true);
  }

  uint64_t Write(WallMicros time) { return clock_ = std::max(clock_ + 1, time * kSecond); }

  void MakeBase(WallMicros time) {
    peer::LogBase& base = *state_.mutable_new_base();
    base.set_id(std::to_string(time));
    base.set_reader(state_.reader());
    base.set_first_round(state_.next_round());
    base.set_cut(clock_ = std::max(clock_, time * kSecond));
    base.set_closed(clock_);
    base.set_time_us(time * kSecond);
  }

  void RunRound(WallMicros time) {
    const WallMicros now = time * kSecond;
    clock_ = std::max({clock_, now, LeastStampAt(state_, now, kPauseMax)});
    peer::LogRound& round = rounds_.emplace_back();
    round.set_number(state_.next_round());
    round.set_reader(state_.reader());
    round.set_time_us(now);
    round.set_clock(clock_);
    if (clock_ > now + 2 * kSecond) round.set_ahead_us(clock_ - now);
    peer::FeedSegment& segment = *round.add_segments();
    segment.set_after(round.number());
    segment.set_through(round.number() + 1);
    segment.set_closed(clock_);
    AddRound(round, clock_, kPauseMax, &state_);
  }
  void RunRounds(WallMicros first, WallMicros last) {
    for (WallMicros time = first; time <= last; time += 10) RunRound(time);
  }
  void Begin(WallMicros time) {
    RunRound(time);
    MakeBase(time);
  }

  Result<uint64_t> StampFor(WallMicros time) const {
    const std::optional<ServedTimes> found = FindTime(state_, time * kSecond);
    if (!found) return Fail(Errc::kNotFound, "");
    peer::TableCut of_base;
    of_base.set_stamp(found->base->cut());
    of_base.add_versions(found->base->first_round());
    CutExtension cut(*found->base, of_base, found->StampAt(time * kSecond), time * kSecond);
    for (const peer::LogRound& round : rounds_) {
      if (round.number() >= found->base->first_round() && !cut.is_whole()) cut.Add(round);
    }
    return std::move(cut).Finish().map([](const peer::TableCut& whole) { return whole.stamp(); });
  }

  std::vector<std::pair<WallMicros, WallMicros>> Window() const {
    auto window = WindowOf(state_);
    for (auto& [earliest, latest] : window) earliest /= kSecond, latest /= kSecond;
    return window;
  }

  peer::LogState state_;
  std::vector<peer::LogRound> rounds_;
  uint64_t clock_ = 0;
};

TEST_F(LogOfOnePartition, HasAWindowOnlyOnceARoundNamesTheBase) {
  EXPECT_TRUE(NeedsBase(state_, 100 * kSecond, kDay));
  Begin(100);
  EXPECT_THAT(Window(), ElementsAre());
  RunRound(110);
  EXPECT_THAT(Window(), ElementsAre(Pair(100, 110)));
  EXPECT_FALSE(NeedsBase(state_, 2499 * kSecond, kDay));
  EXPECT_TRUE(NeedsBase(state_, 2500 * kSecond, kDay));
}

TEST_F(LogOfOnePartition, RestoresEachTimeOfItsWindowAndNoneOfAHole) {
  Begin(100);
  RunRound(110);
  MakeBase(115);
  RunRound(120);
  BeginReader(2);
  EXPECT_FALSE(IsCurrent(state_));
  Begin(200);
  RunRound(210);
  RunRound(400);  // A pause is no hole.
  EXPECT_THAT(Window(), ElementsAre(Pair(100, 120), Pair(200, 400)));
  for (WallMicros time = 90; time < 410; ++time) {
    const bool is_inside = (time >= 100 && time <= 120) || (time >= 200 && time <= 400);
    EXPECT_EQ(StampFor(time).value_or(0), is_inside ? time * kSecond : 0);
  }
}

TEST_F(LogOfOnePartition, RefusesACutAfterAMissingRound) {
  Begin(100);
  RunRounds(110, 130);
  rounds_.erase(rounds_.begin() + 2);
  EXPECT_TRUE(StampFor(110));
  EXPECT_THAT(StampFor(125).error().message, HasSubstr("missing or damaged"));
}

TEST_F(LogOfOnePartition, IsExactAgainOnceTheTimeHasCaughtUp) {
  Begin(100);
  RunRounds(1000, 1020);
  RunRounds(130, 1200);
  EXPECT_THAT(Window(), ElementsAre(Pair(100, 1200)));
  EXPECT_EQ(StampFor(146), 1021 * kSecond);
  EXPECT_EQ(StampFor(1010), 1075 * kSecond) << "not as the clocks that were ahead have named it";
  EXPECT_EQ(StampFor(1100), 1100 * kSecond);
}

TEST_F(LogOfOnePartition, KeepsItsTimesWhileTheClocksAreBehind) {
  Begin(5000);
  RunRounds(5010, 5200);
  RunRounds(100, 120);
  EXPECT_THAT(Window(), ElementsAre(Pair(5000, 5200), Pair(100, 120)));
  EXPECT_EQ(ServedTimesOf(state_).back().StampAt(120 * kSecond), clock_);
  RunRound(5240);
  EXPECT_THAT(Window(), ElementsAre(Pair(100, 120), Pair(5000, 5240)));
  RunRounds(5250, 5500);
  RunRounds(5400, 5410);
  EXPECT_THAT(Window(), ElementsAre(Pair(5410, 5500), Pair(100, 120), Pair(5000, 5410)));
}

TEST_F(LogOfOnePartition, KeepsFewSpansAndAllTimesAfterManyPauses) {
  constexpr WallMicros kLast = WallMicros{100} * 3 * kSpansMax;
  Begin(100);
  for (WallMicros time = 200; time <= kLast; time += 100) RunRound(time);
  EXPECT_LE(state_.spans_size(), kSpansMax);
  EXPECT_THAT(Window(), ElementsAre(Pair(100, kLast)));
  for (WallMicros time = kLast; time > 100; time -= 100) RunRound(time);
  EXPECT_LE(state_.spans_size(), kSpansMax);
}

// The clocks are right, then jump at will for some minutes, with new bases and readers, and are right again.
TEST_F(LogOfOnePartition, RestoresTheTimesBeforeAndAfterAnyJumpsOfTheClocks) {
  constexpr WallMicros kFirst = 1'000'000'000, kWrongFrom = kFirst + 600, kRightFrom = kWrongFrom + 200,
                       kLast = kRightFrom + 600;
  constexpr std::array<int64_t, 9> kErrors{-864'000, -3600, -400, -90, 0, 300, 3600, 7200, 31'536'000};
  for (uint32_t seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    state_.Clear(), rounds_.clear(), clock_ = 0;
    BeginReader(1);
    Begin(kFirst);
    std::map<WallMicros, uint64_t> stamps;  // Of a write in the middle between two rounds.
    int64_t error = 0;
    for (WallMicros time = kFirst + 10; time <= kLast; time += 10) {
      const bool is_wrong = time > kWrongFrom && time < kRightFrom;
      error = !is_wrong ? 0 : random() % 4 == 0 ? kErrors[random() % kErrors.size()] : error;
      const WallMicros shown = time + static_cast<WallMicros>(error);
      stamps[time - 5] = Write(shown - 5);
      if (is_wrong && random() % 20 == 0) BeginReader(state_.reader() + 1);
      RunRound(shown);
      if (NeedsBase(state_, shown * kSecond, kDay)) MakeBase(shown);
      if (IsCurrent(state_) && time >= kRightFrom + 20) ASSERT_EQ(Window().back().second, time) << seed;
    }
    for (const auto& [time, stamp] : stamps) {
      if (time > kWrongFrom - 70 && (time < kRightFrom + 20 || time > kLast - 20)) continue;
      ASSERT_GE(StampFor(time + 1).value_or(0), stamp) << seed << " lacks a write at " << time;
      ASSERT_LT(StampFor(time + 1).value(), stamps.at(time + 20)) << seed << " has a later write at " << time;
    }
  }
}

TEST_F(LogOfOnePartition, RetainsTheBaseBeforeTheWindowAndThoseThatAreNeeded) {
  for (const WallMicros time : {100u, 200u, 300u, 400u}) {
    Begin(time);
    RunRound(time + 10);
    if (time < 400) RunRound(time + 60);
    state_.set_next_round(state_.next_round() + 2 * kRoundsPerFolder);
  }
  const auto expired = [this](WallMicros from, WallMicros now) {
    return ExpiredBases(state_, from * kSecond, now * kSecond);
  };
  EXPECT_TRUE(Retain(expired(350, 410), {"100"}, &state_));
  EXPECT_THAT(Window(), ElementsAre(Pair(300, 410)));
  EXPECT_EQ(state_.bases_size(), 3);
  EXPECT_TRUE(IsFolderNeeded(state_, 2));
  EXPECT_FALSE(IsFolderNeeded(state_, 3));
  EXPECT_TRUE(IsFolderNeeded(state_, 4));
  EXPECT_FALSE(Retain(expired(350, 410), {"100"}, &state_));
  EXPECT_EQ(expired(9000, 9999), 0) << "the log stands still";

  RunRound(420);
  EXPECT_TRUE(Retain(expired(415, 420), {}, &state_));
  EXPECT_THAT(Window(), ElementsAre(Pair(400, 420)));
}

TEST_F(LogOfOnePartition, RetainsNoBaseForTimesOfClocksThatWereAhead) {
  Begin(100);
  RunRound(110);
  Begin(90'000);
  RunRounds(120, 200);
  MakeBase(200);
  RunRounds(210, 300);
  EXPECT_TRUE(Retain(ExpiredBases(state_, 250 * kSecond, 300 * kSecond), {}, &state_));
  EXPECT_THAT(Window(), ElementsAre(Pair(200, 300)));
  EXPECT_EQ(state_.bases_size(), 1);
  EXPECT_LE(state_.spans_size(), 1);
}

TEST(LogNames, TellTheirRoundAndSortByIt) {
  EXPECT_EQ(RoundFileOf("rounds", 725, 0xab), "rounds/000000002/000000000725-00000000000000ab");
  EXPECT_EQ(RoundInName("manifests/" + NewBaseId(725, UINT64_MAX)), 725u);
  EXPECT_EQ(RoundInName("manifests/20270104T170841Z-9b42"), std::nullopt);
  EXPECT_TRUE(IsPinId(NewPinId(1'799'082'510'562'503, UINT64_MAX)));
  EXPECT_FALSE(IsPinId("../folder"));
  EXPECT_EQ(LogUrlOf("s3://bucket/prefix//"), "s3://bucket/prefix/log");
}

}  // namespace
}  // namespace dynamo

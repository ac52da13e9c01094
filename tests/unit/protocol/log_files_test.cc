#include "node/protocol/log_files.h"

#include <gmock/gmock.h>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

// A log of one partition, whose stamps are its times, and whose versions are the numbers of its rounds.
class LogOfOnePartition : public ::testing::Test {
 protected:
  LogOfOnePartition() { BeginReader(1); }

  void BeginReader(uint64_t reader) {
    EndReader(&state_);
    state_.set_reader(reader);
    state_.set_has_begun(true);
  }

  void MakeBase(WallMicros time) {
    peer::LogBase& base = *state_.mutable_new_base();
    base.set_id(std::to_string(time));
    base.set_reader(state_.reader());
    base.set_first_round(state_.next_round());
    base.set_cut(time);
    base.set_closed(time);
    base.set_earliest_us(time);
    base.set_latest_us(time);
  }

  void RunRound(WallMicros time, WallMicros ahead = 0) {
    peer::LogRound& round = rounds_.emplace_back();
    round.set_number(state_.next_round());
    round.set_reader(state_.reader());
    round.set_time_us(time);
    round.set_clock(time + ahead);
    round.set_ahead_us(ahead);
    peer::FeedPiece& piece = *round.add_pieces();
    piece.set_after(round.number());
    piece.set_through(round.number() + 1);
    piece.set_closed(round.clock());
    AddRound(round, piece.closed(), &state_);
  }

  Result<peer::TableCut> CutFor(WallMicros time) const {
    const peer::LogBase* const base = BaseFor(state_, time);
    if (base == nullptr) return Fail(Errc::kNotFound, "");
    peer::TableCut of_base;
    of_base.set_stamp(base->cut());
    of_base.add_versions(base->first_round());
    CutExtension cut(*base, of_base, 0, time, /*leap_min=*/Duration(20));
    for (const peer::LogRound& round : rounds_) {
      if (round.number() >= base->first_round() && !cut.is_whole()) cut.Add(round);
    }
    return std::move(cut).Finish();
  }

  peer::LogState state_;
  std::vector<peer::LogRound> rounds_;
};

TEST_F(LogOfOnePartition, HasAWindowOnlyOnceARoundNamesTheBase) {
  EXPECT_TRUE(NeedsBase(state_, 100, Duration(2400)));
  MakeBase(100);
  EXPECT_THAT(WindowOf(state_), ElementsAre());
  RunRound(110);
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(100, 110)));
  EXPECT_FALSE(NeedsBase(state_, 2499, Duration(2400)));
  EXPECT_TRUE(NeedsBase(state_, 2500, Duration(2400)));
}

TEST_F(LogOfOnePartition, RestoresEachTimeOfItsWindowAndNoneOfAHole) {
  MakeBase(100);
  RunRound(110);
  MakeBase(115);
  RunRound(120);
  BeginReader(2);
  EXPECT_FALSE(IsCurrent(state_));
  MakeBase(200);
  RunRound(210);
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(100, 120), Pair(200, 210)));
  for (WallMicros time = 90; time < 220; ++time) {
    const bool is_inside = (time >= 100 && time <= 120) || (time >= 200 && time <= 210);
    EXPECT_EQ(CutFor(time).value_or(peer::TableCut()).stamp(), is_inside ? time : 0);
  }
}

TEST_F(LogOfOnePartition, RefusesACutAfterAMissingRound) {
  MakeBase(100);
  for (const WallMicros time : {110u, 120u, 130u}) RunRound(time);
  rounds_.erase(rounds_.begin() + 1);
  EXPECT_TRUE(CutFor(110));
  EXPECT_THAT(CutFor(125).error().message, HasSubstr("missing or damaged"));
}

TEST_F(LogOfOnePartition, TakesTheClockOfTheNextRoundWhileStampsAreAhead) {
  MakeBase(100);
  RunRound(110);
  RunRound(9000);
  for (const WallMicros time : {130u, 140u, 150u}) RunRound(time, /*ahead=*/8900);
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(100, 140)));
  EXPECT_EQ(CutFor(105).value().stamp(), 105u);
  EXPECT_EQ(CutFor(135).value().stamp(), 9040u);
}

TEST_F(LogOfOnePartition, IgnoresTheRoundsOfClocksThatWereAheadAlsoOnceTheirTimeHasCome) {
  MakeBase(100);
  for (const WallMicros time : {110u, 220u, 230u}) RunRound(time);
  for (WallMicros time = 140; time <= 250; time += 10) RunRound(time, /*ahead=*/std::max<WallMicros>(time, 231) - time);
  EXPECT_EQ(CutFor(115).value().stamp(), 115u) << "just before the jump";
  EXPECT_EQ(CutFor(175).value().stamp(), 231u);
  EXPECT_EQ(CutFor(245).value().stamp(), 245u);
}

TEST_F(LogOfOnePartition, KeepsTheTimesFromBeforeTheClocksFellBehind) {
  MakeBase(100);
  for (WallMicros time = 110; time <= 200; time += 10) RunRound(time);
  for (const WallMicros time : {120u, 130u, 140u}) RunRound(time, /*ahead=*/201 - time);
  for (const WallMicros time : {10u, 20u}) RunRound(time, /*ahead=*/201 - time);
  EXPECT_FALSE(NeedsBase(state_, 20, Duration(240)));
  RunRound(240);
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(100, 240)));
  EXPECT_EQ(CutFor(125).value().stamp(), 125u);
}

TEST_F(LogOfOnePartition, GoesOnWithTheEarlierBaseAfterOneFromTheFuture) {
  MakeBase(100);
  RunRound(110);
  MakeBase(9000);
  RunRound(9010);
  for (const WallMicros time : {130u, 140u, 150u}) RunRound(time, /*ahead=*/8900);
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(100, 140)));
  EXPECT_EQ(CutFor(135).value().stamp(), 9040u);
}

TEST_F(LogOfOnePartition, RetainsTheBaseBeforeTheWindowAndThoseThatAreNeeded) {
  for (const WallMicros time : {100u, 200u, 300u, 400u}) {
    MakeBase(time);
    RunRound(time + 10);
    state_.set_next_round(state_.next_round() + 2 * kRoundsOfAFolder);
  }
  EXPECT_TRUE(Retain(/*window_begins=*/350, {"100"}, &state_));
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(300, 410)));
  EXPECT_EQ(state_.bases_size(), 3);
  EXPECT_TRUE(IsFolderNeeded(state_, 2));
  EXPECT_FALSE(IsFolderNeeded(state_, 3));
  EXPECT_TRUE(IsFolderNeeded(state_, 4));
  EXPECT_FALSE(Retain(350, {"100"}, &state_));

  EXPECT_TRUE(Retain(/*window_begins=*/9999, {}, &state_));
  EXPECT_THAT(WindowOf(state_), ElementsAre(Pair(400, 410)));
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

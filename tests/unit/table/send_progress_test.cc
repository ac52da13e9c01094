#include "node/core/table/global/send_progress.h"

#include <gtest/gtest.h>

#include <array>

namespace dynamo::table {
namespace {

class SendProgressTest : public testing::Test {
 protected:
  using State = SendProgress::State;
  using Action = SendProgress::Action;
  using enum SendProgress::State;
  using States = std::array<State, 4>;

  static constexpr States kStates = {kStreaming, kDraining, kBackingOff, kProbing};
  static constexpr TimePoint kStart = TimePoint() + std::chrono::hours(1), kLater = kStart + std::chrono::hours(1);
  static constexpr Duration kFirstPause = std::chrono::milliseconds(50);

  static ReplicationProgress At(uint64_t position) {
    ReplicationProgress progress;
    progress.through = position;
    return progress;
  }

  // The receiver has answered with position 10, and no batch is in flight.
  static SendProgress In(State state) {
    SendProgress progress;
    progress.OnTermBegun(At(10));
    if (state == kBackingOff || state == kProbing) progress.OnFailure({Errc::kTimeout, "late"}, kStart);
    if (state == kStreaming || state == kProbing) progress.Resume();
    progress.TakeProbe();
    EXPECT_EQ(progress.state(), state);
    return progress;
  }

  // The state after the event, from each of kStates.
  static States After(auto event) {
    States states = kStates;
    for (State& state : states) {
      SendProgress progress = In(state);
      event(progress);
      state = progress.state();
    }
    return states;
  }
};

TEST_F(SendProgressTest, ANewTermHoldsEachState) {
  EXPECT_EQ(After([](SendProgress& progress) { progress.OnTermBegun(At(5)); }),
            (States{kDraining, kDraining, kBackingOff, kBackingOff}));
}

TEST_F(SendProgressTest, ARefusalHoldsEachState) {
  EXPECT_EQ(After([](SendProgress& progress) { progress.OnRefused(); }),
            (States{kDraining, kDraining, kBackingOff, kBackingOff}));
}

TEST_F(SendProgressTest, ResumingEndsAHoldButNoFailure) {
  EXPECT_EQ(After([](SendProgress& progress) { progress.Resume(); }),
            (States{kStreaming, kStreaming, kProbing, kProbing}));
}

TEST_F(SendProgressTest, AnAcceptedBatchEndsAFailureButNoHold) {
  EXPECT_EQ(After([](SendProgress& progress) { progress.OnAccepted(At(10), 10); }),
            (States{kStreaming, kDraining, kDraining, kStreaming}));
}

TEST_F(SendProgressTest, EachStateBacksOffAfterAFailure) {
  for (const Errc code : {Errc::kTimeout, Errc::kReadOnly}) {
    EXPECT_EQ(After([code](SendProgress& progress) { progress.OnFailure({code, "failed"}, kStart); }),
              (States{kBackingOff, kBackingOff, kBackingOff, kBackingOff}));
  }
}

TEST_F(SendProgressTest, TooLargeABatchCountsAsARefusalInEachState) {
  EXPECT_EQ(After([](SendProgress& progress) { progress.OnFailure({Errc::kTooLarge, "large"}, kStart); }),
            (States{kDraining, kDraining, kBackingOff, kBackingOff}));
}

TEST_F(SendProgressTest, PagesAndProbesTravelAlone) {
  const auto after_sending = [](State state, bool has_page) {
    SendProgress progress = In(state);
    progress.OnSent(At(20), has_page);
    return progress.state();
  };
  EXPECT_EQ(after_sending(kStreaming, false), kStreaming);
  EXPECT_EQ(after_sending(kStreaming, true), kDraining);
  EXPECT_EQ(after_sending(kProbing, false), kBackingOff);
  EXPECT_EQ(after_sending(kProbing, true), kBackingOff);
}

TEST_F(SendProgressTest, AHeldSenderMustNotSend) {
  EXPECT_DEATH(In(kDraining).OnSent(At(20), false), "is_held");
  EXPECT_DEATH(In(kBackingOff).OnSent(At(20), false), "is_held");
}

TEST_F(SendProgressTest, ABatchThatContinuesNoProgressTravelsAlone) {
  SendProgress progress;
  progress.OnSent(At(20), false);
  EXPECT_EQ(progress.Next(kStart, false), Action::kAwaitAnswer);
}

TEST_F(SendProgressTest, StreamsUntilTheWindowIsFull) {
  SendProgress progress = In(kStreaming);
  for (size_t i = 0; i < SendProgress::kInFlightMax; ++i) {
    ASSERT_EQ(progress.Next(kStart, false), Action::kSend);
    progress.OnSent(At(20 + i), false);
    EXPECT_EQ(progress.Next(kStart, true), Action::kAwaitAnswer);
  }
  EXPECT_EQ(progress.Next(kStart, false), Action::kAwaitAnswer);
  progress.OnReturned();
  EXPECT_EQ(progress.Next(kStart, false), Action::kSend);
}

TEST_F(SendProgressTest, ContinuesTheAnswerOnceAllBatchesHaveReturnedAfterARefusal) {
  SendProgress progress = In(kStreaming);
  progress.OnSent(At(20), false);
  progress.OnSent(At(30), false);
  progress.OnReturned();
  progress.set_answered(At(5));
  progress.OnRefused();
  EXPECT_EQ(progress.Next(kStart, false), Action::kAwaitAnswer);
  progress.OnReturned();
  ASSERT_EQ(progress.Next(kStart, false), Action::kSend);
  progress.Resume();
  EXPECT_EQ(progress.known(), At(5));
  EXPECT_TRUE(progress.TakeProbe());
  EXPECT_FALSE(progress.TakeProbe());
}

TEST_F(SendProgressTest, ThePauseGrowsOnlyWithTheFirstAndTheLastFailureOfAWindow) {
  SendProgress progress = In(kStreaming);
  for (int i = 0; i < 3; ++i) progress.OnSent(At(20), false);
  for (const int pauses : {1, 1, 2}) {
    progress.OnReturned();
    progress.OnFailure({Errc::kTimeout, "late"}, kStart);
    EXPECT_EQ(progress.retry_at(), kStart + pauses * kFirstPause);
  }
  EXPECT_EQ(progress.Next(kStart, false), Action::kPause);
  EXPECT_EQ(progress.Next(progress.retry_at(), false), Action::kSend);
}

TEST_F(SendProgressTest, AFullReceiverGetsOneKeyUntilItAcceptsAnItem) {
  SendProgress progress = In(kStreaming);
  progress.OnFailure({Errc::kReadOnly, "full"}, kStart);
  EXPECT_EQ(progress.retry_at(), kStart + SendProgress::kPauseForAFullReceiver);
  const auto deliver = [&progress](uint64_t position) {
    progress.Resume();
    progress.TakeProbe();
    progress.OnSent(At(position), false);
    EXPECT_EQ(progress.Next(kLater, false), Action::kAwaitAnswer);
    progress.OnReturned();
    progress.set_answered(At(position));
    progress.OnAccepted(At(position), /*outbox_end=*/30);
  };
  deliver(10);
  EXPECT_EQ(progress.keys_max(), 1u);
  EXPECT_EQ(progress.error(), "full");
  deliver(20);
  EXPECT_EQ(progress.keys_max(), 2u);
  EXPECT_EQ(progress.error(), "");
}

TEST_F(SendProgressTest, TooLargeABatchFailsOnlyWithOneKey) {
  SendProgress progress = In(kStreaming);
  while (progress.keys_max() > 1) {
    const size_t before = progress.keys_max();
    progress.OnFailure({Errc::kTooLarge, "large"}, kStart);
    ASSERT_LT(progress.keys_max(), before);
    EXPECT_EQ(progress.error(), "");
  }
  progress.OnFailure({Errc::kTooLarge, "large"}, kStart);
  EXPECT_EQ(progress.state(), kBackingOff);
}

TEST_F(SendProgressTest, BatchesOpenTheTermUntilOneIsAccepted) {
  SendProgress progress = In(kStreaming);
  progress.OnRefused();
  EXPECT_TRUE(progress.opens_term());
  progress.OnAccepted(At(10), 10);
  EXPECT_FALSE(progress.opens_term());
}

}  // namespace
}  // namespace dynamo::table

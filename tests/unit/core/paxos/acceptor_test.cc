#include "node/core/paxos/acceptor.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "common/base/rng.h"

namespace dynamo {
namespace {

constexpr TopologyVersion kAdopted{1, 4}, kNext{1, 5};

Ballot Round(uint64_t round, uint64_t node = 1) { return {round, 1, NodeId{node}}; }

AcceptorState Promised(const Ballot& ballot) { return {kNext, ballot, {}, {}}; }

TEST(Acceptor, ReturnsPromiseAndStateToStoreFirst) {
  const VoterStep step = OnPrepare({}, kAdopted, kNext, Round(1));
  EXPECT_EQ(step.answer.kind, VoterAnswer::Kind::kPromised);
  EXPECT_FALSE(step.answer.accepted);
  ASSERT_TRUE(step.next.has_value());
  EXPECT_EQ(*step.next, Promised(Round(1)));
}

TEST(Acceptor, RepeatsPromiseWithoutStoringItAgain) {
  const VoterStep step = OnPrepare(Promised(Round(2)), kAdopted, kNext, Round(2));
  EXPECT_EQ(step.answer.kind, VoterAnswer::Kind::kPromised);
  EXPECT_FALSE(step.next.has_value());
}

TEST(Acceptor, RefusesLowerBallotAndReturnsPromisedOne) {
  const VoterStep prepare = OnPrepare(Promised(Round(3, 2)), kAdopted, kNext, Round(3, 1));
  EXPECT_EQ(prepare.answer.kind, VoterAnswer::Kind::kOutbid);
  EXPECT_EQ(prepare.answer.highest, Round(3, 2));
  EXPECT_FALSE(prepare.next.has_value());
  const VoterStep accept = OnAccept(Promised(Round(3, 2)), kAdopted, kNext, Round(3, 1), "value");
  EXPECT_EQ(accept.answer.kind, VoterAnswer::Kind::kOutbid);
}

TEST(Acceptor, ReturnsAcceptedProposalToLaterProposer) {
  const VoterStep accepted = OnAccept(Promised(Round(1)), kAdopted, kNext, Round(1), "value");
  ASSERT_TRUE(accepted.next.has_value());
  const VoterStep promised = OnPrepare(*accepted.next, kAdopted, kNext, Round(2));
  EXPECT_EQ(promised.answer.kind, VoterAnswer::Kind::kPromised);
  EXPECT_EQ(promised.answer.accepted, Round(1));
  EXPECT_EQ(promised.answer.value, "value");
  EXPECT_EQ(promised.next->value, "value");
}

TEST(Acceptor, AcceptsWithoutPromiseUnlessOutbid) {
  const VoterStep step = OnAccept({}, kAdopted, kNext, Round(1), "value");
  EXPECT_EQ(step.answer.kind, VoterAnswer::Kind::kAccepted);
  EXPECT_EQ(step.next->promised, Round(1));
}

TEST(Acceptor, RefusesSecondValueForSameBallot) {
  const AcceptorState state{kNext, Round(1), Round(1), "value"};
  EXPECT_EQ(OnAccept(state, kAdopted, kNext, Round(1), "another").answer.kind, VoterAnswer::Kind::kOutbid);
  EXPECT_EQ(OnAccept(state, kAdopted, kNext, Round(1), "value").answer.kind, VoterAnswer::Kind::kAccepted);
}

TEST(Acceptor, TakesPartOnlyInDecisionAfterItsTopology) {
  EXPECT_EQ(OnPrepare({}, kAdopted, kAdopted, Round(1)).answer.kind, VoterAnswer::Kind::kDecided);
  EXPECT_EQ(OnPrepare({}, kAdopted, {1, 6}, Round(1)).answer.kind, VoterAnswer::Kind::kBehind);
  EXPECT_EQ(OnPrepare({}, kAdopted, {2, 5}, Round(1)).answer.kind, VoterAnswer::Kind::kBehind);
  EXPECT_EQ(OnPrepare({}, {2, 1}, kNext, Round(1)).answer.kind, VoterAnswer::Kind::kDecided);
  EXPECT_EQ(OnAccept({}, kAdopted, {1, 6}, Round(1), "value").answer.kind, VoterAnswer::Kind::kBehind);
}

TEST(Acceptor, DropsStateWhenNextDecisionStarts) {
  const AcceptorState state{kAdopted, Round(9), Round(9), "old"};
  const VoterStep step = OnPrepare(state, kAdopted, kNext, Round(1));
  EXPECT_EQ(step.answer.kind, VoterAnswer::Kind::kPromised);
  EXPECT_EQ(*step.next, Promised(Round(1)));
}

TEST(Acceptor, RefusesRoundThatIsTooHigh) {
  const Ballot forged = Round(~uint64_t{0});
  EXPECT_EQ(OnPrepare({}, kAdopted, kNext, forged).answer.kind, VoterAnswer::Kind::kOutbid);
  EXPECT_EQ(OnAccept({}, kAdopted, kNext, forged, "value").answer.kind, VoterAnswer::Kind::kOutbid);
  EXPECT_EQ(OnPrepare({}, kAdopted, kNext, Round(kRoundJumpMax)).answer.kind, VoterAnswer::Kind::kPromised);
}

RC_GTEST_PROP(Acceptor, StateSurvivesTheDisk, (uint64_t seed)) {
  Rng rng(seed);
  AcceptorState state{{rng.Below(9), rng.Next()}, Round(1 + rng.Below(99), rng.Next()), {}, {}};
  if (rng.Chance(0.5)) {
    state.accepted = {1 + rng.Below(state.promised.round), 0, NodeId{}};
    state.value = Bytes(1 + rng.Below(99), 'x');
  }
  const auto decoded = DecodeAcceptorState(EncodeAcceptorState(state));
  RC_ASSERT(decoded.has_value());
  RC_ASSERT(*decoded == state);
}

TEST(Acceptor, RejectsMalformedState) {
  const Bytes sound = EncodeAcceptorState({kNext, Round(2), Round(1), "value"});
  ASSERT_TRUE(DecodeAcceptorState(sound).has_value());
  for (size_t cut = 0; cut < sound.size(); ++cut) EXPECT_FALSE(DecodeAcceptorState(sound.substr(0, cut))) << cut;
  EXPECT_FALSE(DecodeAcceptorState(sound + "x"));
  EXPECT_FALSE(DecodeAcceptorState(EncodeAcceptorState({kNext, Round(1), Round(2), "value"})));
  EXPECT_FALSE(DecodeAcceptorState(EncodeAcceptorState({kNext, Round(2), Round(1), ""})));
  EXPECT_FALSE(DecodeAcceptorState(EncodeAcceptorState({kNext, Round(2), {}, "value"})));
}

}  // namespace
}  // namespace dynamo

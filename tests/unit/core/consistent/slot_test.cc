#include "node/core/consistent/slot.h"

#include <gtest/gtest.h>

#include "node/core/consistent/term.h"

namespace dynamo::consistent {
namespace {

Slot SlotAt(uint64_t round, uint64_t number) { return {{round, 1, NodeId{7}}, {number, 10, 20, 30}}; }

TEST(GroupSlot, NeverGoesBackOrBelowThePromise) {
  const Slot held = SlotAt(2, 7);
  EXPECT_EQ(Judge(held.term, held, SlotAt(1, 9)), Acceptance::kRefuse);
  EXPECT_EQ(Judge(held.term, held, SlotAt(2, 6)), Acceptance::kRefuse);
  EXPECT_EQ(Judge(SlotAt(3, 0).term, held, SlotAt(2, 8)), Acceptance::kRefuse);
  EXPECT_EQ(Judge(held.term, held, held), Acceptance::kRepeated);
}

TEST(GroupSlot, NeedsThePreviousStepUnlessItHasItFromTheSameTerm) {
  const Slot held = SlotAt(2, 7);
  EXPECT_EQ(Judge(held.term, held, SlotAt(2, 8)), Acceptance::kNext);
  for (const Slot& offered : {SlotAt(2, 9), SlotAt(3, 6), SlotAt(3, 7), SlotAt(3, 8)})
    EXPECT_EQ(Judge(held.term, held, offered), Acceptance::kNeedsPrevious);
}

TEST(GroupSlot, KeepsTheTombstonesOfBothSteps) {
  EXPECT_TRUE(MayReap(SlotAt(1, 3), 10));
  EXPECT_FALSE(MayReap(SlotAt(1, 3), 11));
}

TEST(GroupSlot, IsDecodedOnlyWhenWhole) {
  const Bytes encoded = EncodeSlot(SlotAt(300, 70'000));
  EXPECT_EQ(DecodeSlot(encoded).value(), SlotAt(300, 70'000));
  for (size_t length = 0; length < encoded.size(); ++length) EXPECT_FALSE(DecodeSlot(encoded.substr(0, length)));
  EXPECT_FALSE(DecodeSlot(encoded + "x"));
  EXPECT_FALSE(DecodeSlot(EncodeSlot({{}, {1, 30, 20, 10}})));
}

TEST(GroupSlot, HasTheFormatOfRelease020UntilItsClockStarts) {
  Slot slot = SlotAt(1, 2);
  EXPECT_EQ(EncodeSlot(slot), "\1\1\1\7\2\12\24\36");
  slot.head.counters = {1'800'000'000'000'000, 5};
  EXPECT_EQ(DecodeSlot(EncodeSlot(slot)).value(), slot);
}

TEST(GroupTerm, TrustsCopiesOfItsOpeningStepAndFetchedOnes) {
  Term term(SlotAt(2, 7), /*loss_epoch=*/0);
  EXPECT_TRUE(term.Trusts({1, 1}, 21));
  EXPECT_FALSE(term.Trusts({1, 1}, 20));
  term.OnFetched({1, 1});
  EXPECT_TRUE(term.Trusts({1, 1}, 0));
  EXPECT_FALSE(term.Trusts({1, 2}, 0));
  EXPECT_EQ(term.Next(35).head, (StepHead{8, 20, 30, 35}));
}

TEST(GroupTerm, SkipsTheVersionsThatALossMayHaveLeftBehind) {
  const Term term(SlotAt(2, 7), /*loss_epoch=*/1);
  EXPECT_EQ(term.last_version(), 30 + Term::kVersionsLostMax);
  EXPECT_FALSE(term.Trusts({1, 1}, 1000));
}

TEST(GroupTerm, WithoutAnySlotExceedsAllTermsOfEarlierLosses) {
  Slot last;
  for (int terms = 0; terms < 100; ++terms) {
    const Version next = Term(last, /*loss_epoch=*/5).last_version() + 1000;
    EXPECT_GT(next, last.head.last + 1000);
    last.head.last = next;
  }
  EXPECT_GT(Term(Slot(), /*loss_epoch=*/6).last_version(), last.head.last);
}

}  // namespace
}  // namespace dynamo::consistent

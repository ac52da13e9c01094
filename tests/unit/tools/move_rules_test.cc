#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "tools/dynamoctl/moves/move_state.h"
#include "tools/dynamoctl/tables/item_batches.h"

namespace dynamo::ctl {
namespace {

Hash128 DigestOfText(std::string_view item) { return DigestOfItem(boost::json::parse(item)); }

TEST(ItemDigest, IgnoresSpellingAndTheOrderOfAttributesAndSets) {
  EXPECT_EQ(DigestOfText(R"({"a": {"N": "1.50"}, "b": {"SS": ["x", "y"]}, "c": {"M": {"d": {"NS": ["1e2", "3"]}}}})"),
            DigestOfText(R"({"c": {"M": {"d": {"NS": ["3", "100"]}}}, "b": {"SS": ["y", "x"]}, "a": {"N": "1.5"}})"));
}

TEST(ItemDigest, DiffersForDifferentItems) {
  std::set<Hash128> digests;
  for (const char* item :
       {R"({})", R"({"a": {"N": "1"}})", R"({"b": {"N": "1"}})", R"({"a": {"S": "1"}})", R"({"a": {"NS": ["1"]}})",
        R"({"a": {"N": "1.0000000000000000000000000000000000001"}})", R"({"a": {"BOOL": true}})",
        R"({"a": {"BOOL": false}})", R"({"a": {"NULL": true}})", R"({"a": {"L": []}})", R"({"a": {"M": {}}})",
        R"({"N": {"S": "1.0"}})", R"({"N": {"S": "1"}})", R"({"a": {"L": [{"S": "x"}, {"S": "y"}]}})",
        R"({"a": {"L": [{"S": "y"}, {"S": "x"}]}})", R"({"a": {"S": "x"}, "b": {"S": "y"}})",
        R"({"a": {"S": "y"}, "b": {"S": "x"}})"})
    EXPECT_TRUE(digests.insert(DigestOfText(item)).second) << item;
}

class MoveRules : public testing::Test {
 protected:
  using Base = MoveWish::Base;

  void Store(Side source, MoveState::Phase phase) {
    checkpoint_.note = MoveStateText({source, found_.remote_identity, found_.store_identity, phase});
  }
  Result<MoveStep> Next(MoveWish wish) const { return NextStepOfMove(wish, found_, checkpoint_, "orders.move"); }
  std::string Refusal(MoveWish wish) const {
    const Result<MoveStep> step = Next(wish);
    return step ? "" : step.error().message;
  }

  static constexpr MoveWish kImport{Side::kRemote, Base::kScan}, kReplacing{Side::kRemote, Base::kScan, true},
      kWayBack{Side::kStore, Base::kEndedImport};
  MoveSituation found_{"aws", "store", /*source_has_stream=*/true, /*target_has_items=*/true};
  Checkpoint checkpoint_;
};

TEST_F(MoveRules, OverwriteItemsOnlyOnRequest) {
  EXPECT_THAT(Refusal(kImport), testing::HasSubstr("--existing replace"));
  EXPECT_EQ(Next(kReplacing), MoveStep::kBegin);
  found_.target_has_items = false;
  EXPECT_EQ(Next(kImport), MoveStep::kBegin);
}

TEST_F(MoveRules, ResumeTheSameCommand) {
  Store(Side::kRemote, MoveState::Phase::kCopying);
  EXPECT_EQ(Next(kImport), MoveStep::kResume);
  EXPECT_THAT(Refusal({Side::kRemote, Base::kExports}), testing::HasSubstr("has items"));
}

TEST_F(MoveRules, BeginAnewOnceIfTheWishToReplaceIsNew) {
  Store(Side::kRemote, MoveState::Phase::kFollowing);
  EXPECT_EQ(Next(kReplacing), MoveStep::kBegin);
  MoveState state = **MoveStateIn(checkpoint_);
  state.replaces = true;
  checkpoint_.note = MoveStateText(state);
  EXPECT_EQ(Next(kReplacing), MoveStep::kResume);
}

TEST_F(MoveRules, EmptyNoTableForASourceWithoutItems) {
  found_.source_has_items = false;
  EXPECT_THAT(Refusal({Side::kStore, Base::kScan, true}), testing::HasSubstr("not swapped"));
  Store(Side::kRemote, MoveState::Phase::kEnded);
  found_.remote_identity = "another";
  EXPECT_THAT(Refusal({Side::kStore, Base::kScan, true}), testing::HasSubstr("not swapped"));
}

TEST_F(MoveRules, ResumeNothingOfATableThatWasCreatedAgain) {
  Store(Side::kRemote, MoveState::Phase::kFollowing);
  found_.remote_identity = "another";
  EXPECT_THAT(Refusal(kImport), testing::HasSubstr("has items"));
  found_ = {"aws", "another", /*source_has_stream=*/true, /*target_has_items=*/false};
  EXPECT_EQ(Next(kImport), MoveStep::kBegin);
}

TEST_F(MoveRules, NeedANewCopyAfterAGap) {
  Store(Side::kStore, MoveState::Phase::kFollowing);
  checkpoint_.gap_us = 1;
  EXPECT_THAT(Refusal(kWayBack), testing::HasSubstr("--existing replace and without --changes-only"));
  EXPECT_EQ(Next({Side::kStore, Base::kScan, true}), MoveStep::kBegin);
}

TEST_F(MoveRules, TurnBackOnlyAfterTheEndOfAnImport) {
  EXPECT_THAT(Refusal(kWayBack), testing::HasSubstr("there is none"));
  Store(Side::kRemote, MoveState::Phase::kFollowing);
  EXPECT_THAT(Refusal(kWayBack), testing::HasSubstr("has not ended"));
  Store(Side::kRemote, MoveState::Phase::kEnded);
  EXPECT_EQ(Next(kWayBack), MoveStep::kTurnBack);
  Store(Side::kStore, MoveState::Phase::kFollowing);
  EXPECT_THAT(Refusal(kReplacing), testing::HasSubstr("has not ended"));
}

TEST_F(MoveRules, NeverOverwriteTheTableAfterTheCutOver) {
  Store(Side::kRemote, MoveState::Phase::kEnded);
  EXPECT_THAT(Refusal(kReplacing), testing::HasSubstr("delete the table orders.move"));
  found_.source_has_stream = false;
  EXPECT_EQ(Next(kReplacing), MoveStep::kNothing);
  found_.remote_identity = "another";
  EXPECT_THAT(Refusal(kReplacing), testing::HasSubstr("from another source"));
}

}  // namespace
}  // namespace dynamo::ctl

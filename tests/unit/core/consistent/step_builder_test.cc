#include "node/core/consistent/step_builder.h"

#include <gtest/gtest.h>

#include <string>

#include "node/core/version/object.h"

namespace dynamo::consistent {
namespace {

class Steps : public ::testing::Test {
 protected:
  // Appends to the value, and replies with the result.
  static Procedure Append(const Bytes& text) {
    return [text](View* view) -> Reply {
      Content content = view->Get(0).never_written() ? Content() : view->Get(0).siblings.front().content;
      content.value += text;
      view->Put(0, content);
      return content.value;
    };
  }

  Reply Change(uint64_t count, const Procedure& procedure, uint64_t floor = 1) {
    return step_.Change({NodeId{7}, {1, count}, {1, floor}}, receipt_, {key_}, procedure).value();
  }

  Bytes Writes(StepBuilder::Receipts receipts = StepBuilder::Receipts::kStored) {
    return step_.Writes(receipts, &carried_);
  }

  // Stores the writes, and begins the next step.
  void Decide(Space space = Space::kForValues) {
    const Bytes writes = Writes();
    const auto listed = ReadObjects(writes);
    for (const ListedObject& one : listed.value()) stored_[one.name] = DecodeObject(one.object).value();
    step_ = StepBuilder(stored_, {.last_version = step_.last_version(), .space = space});
  }

  const KeyName key_{"bucket", "key"}, receipt_ = ReceiptName(NodeId{7}, 3, 8);
  Objects stored_{{key_, {}}, {receipt_, {}}};
  StepBuilder step_{stored_, {}};
  CarriedReceipts carried_;
};

TEST_F(Steps, HaveTheLastObjectOfAKeyWithTheVersionOfItsChange) {
  EXPECT_EQ(Change(1, Append("a")).value(), "a");
  EXPECT_EQ(Change(2, Append("b")).value(), "ab");
  EXPECT_EQ(step_.Read({key_}, Append("c")).value(), "abc");
  Decide();
  EXPECT_EQ(stored_[key_].timestamp, 2u);
  EXPECT_EQ(stored_[key_].siblings.front().content.value, "ab");
}

TEST_F(Steps, CarryTheReceiptsOfEarlierStepsUntilOneStoresThem) {
  const KeyName other = ReceiptName(NodeId{8}, 3, 8);
  Receipt earlier;
  earlier.Add({NodeId{8}, {1, 1}, {1, 1}}, Bytes("earlier"));
  carried_.Put(other, earlier.ToObject(1));
  ASSERT_TRUE(Change(1, Append("a")));
  ASSERT_TRUE(Change(2, Append("b")));
  const Bytes carrying = Writes(StepBuilder::Receipts::kCarried);
  EXPECT_EQ(ReadObjects(carrying)->size(), 2u);

  carried_ = CarriedReceipts::OfStep(carrying).value();
  EXPECT_EQ(Receipt::Of(*carried_.Find(other))->Find({1, 1})->value(), "earlier");
  EXPECT_EQ(Receipt::Of(*carried_.Find(receipt_))->Find({1, 2})->value(), "ab");
  Decide();
  EXPECT_EQ(carried_.Find(other), nullptr);
  EXPECT_EQ(Receipt::Of(stored_[other])->Find({1, 1})->value(), "earlier");
  EXPECT_EQ(stored_[other].timestamp, 2u);
}

TEST_F(Steps, StoreLongReceipts) {
  ASSERT_TRUE(Change(1, Append(Bytes(CarriedReceipts::kBytesMax, 'a'))));
  const Bytes writes = Writes(StepBuilder::Receipts::kCarried);
  EXPECT_EQ(ReadObjects(writes)->back().name, receipt_);
  EXPECT_EQ(carried_.Find(receipt_), nullptr);
}

TEST_F(Steps, AnswerARepeatedChangeFromTheReceipt) {
  EXPECT_EQ(Change(1, Append("a")).value(), "a");
  EXPECT_FALSE(Change(2, [](View* view) -> Reply {
    view->Delete(0);
    return Fail(Errc::kConflict, "taken");
  }));
  Decide();
  EXPECT_EQ(Change(1, Append("a")).value(), "a");
  EXPECT_EQ(Change(2, Append("b")).error().message, "taken");
  EXPECT_EQ(Writes(), "");
  EXPECT_FALSE(stored_[key_].deleted());
}

TEST_F(Steps, DropAChangeBelowTheFloor) {
  EXPECT_EQ(Change(2, Append("b"), /*floor=*/2).value(), "b");
  Decide();
  EXPECT_EQ(Change(1, Append("a")).error().code, Errc::kTimeout);
  EXPECT_EQ(Writes(), "");
}

TEST_F(Steps, RunOnlyTheLowestChangeOfAFullReceipt) {
  const Procedure long_reply = [](View*) { return Reply(Bytes(Receipt::kFullBytes, 'r')); };
  EXPECT_TRUE(Change(2, long_reply));
  Decide();
  EXPECT_EQ(step_.Change({NodeId{7}, {1, 3}, {1, 1}}, receipt_, {key_}, Append("late")), std::nullopt);
  EXPECT_TRUE(Change(2, long_reply));
  EXPECT_EQ(Change(1, Append("a")).value(), "a");
  EXPECT_EQ(Change(4, Append("b"), /*floor=*/3).value(), "ab");
}

TEST_F(Steps, CountALongReplyAsWritten) {
  EXPECT_FALSE(Change(1, Append(Bytes(kCallBytesMax / 2, 'a'))));
  EXPECT_EQ(Change(2, Append("b")).value(), "b");
}

TEST_F(Steps, RefuseValuesWithoutSpaceOrPastTheLimit) {
  EXPECT_EQ(Change(1, Append(Bytes(kCallBytesMax, 'a'))).error().code, Errc::kTooLarge);
  EXPECT_EQ(Change(2, Append("b")).value(), "b");
  Decide(Space::kForDeletions);
  EXPECT_EQ(Change(3, Append("c")).error().code, Errc::kReadOnly);
  EXPECT_TRUE(Change(4, [](View* view) {
    view->Delete(0);
    return Reply();
  }));
  Decide();
  EXPECT_TRUE(stored_[key_].deleted());
}

TEST_F(Steps, KeepOnlyBookkeepingOnceTheReserveIsUsedUp) {
  EXPECT_TRUE(Change(1, Append("a")));
  Decide(Space::kForBookkeeping);
  const auto erase = [](View* view) {
    view->Delete(0);
    return Reply();
  };
  EXPECT_EQ(Change(2, erase).error().code, Errc::kReadOnly);
  EXPECT_TRUE(Change(3, [&erase](View* view) {
    view->UseReserve();
    return erase(view);
  }));
}

}  // namespace
}  // namespace dynamo::consistent

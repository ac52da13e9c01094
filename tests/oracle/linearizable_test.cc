#include "tests/oracle/linearizable.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo::oracle {
namespace {

class GroupHistoryTest : public ::testing::Test {
 protected:
  ExecutionId Write(uint64_t call, ExecutionId after) {
    const ExecutionId id = history_.next_execution();
    return history_.Add({call, after, {{"x", after}}, {{"x", id}}, id});
  }
  ExecutionId Acknowledged(ExecutionId after) {
    const uint64_t call = history_.Begin();
    const ExecutionId id = Write(call, after);
    history_.OnReply(call, id);
    return id;
  }
  void Read(uint64_t call, ExecutionId ledger, ExecutionId x) {
    history_.OnReply(call, history_.Add({call, ledger, {{"x", x}}}));
  }

  GroupHistory history_;
};

TEST_F(GroupHistoryTest, AllowsOldValuesOnlyToOverlappingAndStaleReads) {
  const uint64_t overlapping = history_.Begin();
  const ExecutionId write = Acknowledged(0);
  Read(overlapping, 0, 0);
  Read(history_.Begin(/*stale=*/true), 0, 0);
  EXPECT_EQ(history_.Check(write), "");
  Read(history_.Begin(), 0, 0);
  EXPECT_THAT(history_.Check(write), ::testing::HasSubstr("missed a write"));
}

TEST_F(GroupHistoryTest, AllowsEitherOutcomeUntilAWriteIsSeen) {
  const ExecutionId write = Write(history_.Begin(), 0);
  EXPECT_EQ(history_.Check(0), "");
  EXPECT_EQ(history_.Check(write), "");
  Read(history_.Begin(/*stale=*/true), 0, write);
  EXPECT_THAT(history_.Check(0), ::testing::HasSubstr("never decided"));
}

TEST_F(GroupHistoryTest, FindsALostWrite) {
  Acknowledged(0);
  EXPECT_THAT(history_.Check(Acknowledged(0)), ::testing::HasSubstr("is lost"));
}

TEST_F(GroupHistoryTest, FindsHalfOfAChange) {
  const ExecutionId write = Acknowledged(0);
  Read(history_.Begin(), write, 0);
  EXPECT_THAT(history_.Check(write), ::testing::HasSubstr("has found 0 in x"));
}

TEST_F(GroupHistoryTest, FindsARepeatedAndARefusedWrite) {
  const uint64_t call = history_.Begin();
  const ExecutionId first = Write(call, 0);
  EXPECT_THAT(history_.Check(Write(call, first)), ::testing::HasSubstr("twice"));
  history_.OnRefusal(call);
  EXPECT_THAT(history_.Check(first), ::testing::HasSubstr("denies"));
}

}  // namespace
}  // namespace dynamo::oracle

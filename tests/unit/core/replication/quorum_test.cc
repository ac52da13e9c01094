#include "node/core/replication/quorum.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

using Which = QuorumShortfall::Which;

TEST(Quorum, ResolvesWordsAgainstN) {
  for (uint32_t n = 1; n <= 9; ++n) {
    EXPECT_EQ(Resolve(QuorumValue::One(), {}, n), 1u);
    EXPECT_EQ(Resolve(QuorumValue::All(), {}, n), n);
    EXPECT_EQ(Resolve(QuorumValue::Quorum(), {}, n), n / 2 + 1);
    EXPECT_GT(2 * Resolve(QuorumValue::Quorum(), {}, n), n);
    EXPECT_EQ(Resolve(QuorumValue::Number(7), QuorumValue::One(), n), 7u);
  }
}

TEST(Quorum, DefaultsToTheBucketThenToAMajority) {
  EXPECT_EQ(Resolve({}, QuorumValue::All(), 5), 5u);
  EXPECT_EQ(Resolve({}, QuorumValue::Number(2), 5), 2u);
  EXPECT_EQ(Resolve({}, {}, 5), 3u);
}

TEST(Quorum, ValidatesReadsAgainstN) {
  EXPECT_TRUE(Validate(ReadQuorum{3, 2, 0, 0}));
  EXPECT_TRUE(Validate(ReadQuorum{3, 3, 3, 3}));
  for (const ReadQuorum& bad : {ReadQuorum{0, 1, 0, 0}, {3, 0, 0, 0}, {3, 4, 0, 0}, {3, 2, 4, 0}, {3, 2, 0, 4}}) {
    const Status status = Validate(bad);
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, Errc::kInvalidArgument);
  }
}

TEST(Quorum, ValidatesWritesAgainstN) {
  EXPECT_TRUE(Validate(WriteQuorum{3, 2, 0, 0, 0}));
  EXPECT_TRUE(Validate(WriteQuorum{3, 1, 3, 3, 3}));
  for (const WriteQuorum& bad : {WriteQuorum{0, 1, 0, 0, 0},
                                 {3, 0, 0, 0, 0},
                                 {3, 4, 0, 0, 0},
                                 {3, 2, 4, 0, 0},
                                 {3, 2, 0, 4, 0},
                                 {3, 2, 0, 0, 4}}) {
    EXPECT_FALSE(Validate(bad));
  }
}

TEST(Quorum, ErrorsNameTheValueAndCarryN) {
  EXPECT_EQ(Validate(WriteQuorum{3, 5, 0, 0, 0}).error().As<NViolation>()->n, 3u);
  EXPECT_EQ(Validate(WriteQuorum{3, 5, 0, 0, 0}).error().message, "w is 5, but n_val is only 3");
  EXPECT_EQ(Validate(ReadQuorum{3, 0, 0, 0}).error().message, "r is 0, but must be at least 1");
}

}  // namespace
}  // namespace dynamo

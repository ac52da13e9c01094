#include "common/base/headroom.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "common/base/largest_value.h"
#include "common/base/rng.h"
#include "tests/lib/fake_memory.h"

namespace dynamo {
namespace {

class HeadroomTest : public ::testing::Test {
 protected:
  using Rank = Headroom::Rank;

  std::optional<Headroom::Reservation> Ask(Rank rank, uint64_t percent) const {
    return memory_.headroom.TryReserve(rank, percent * memory_.percent);
  }

  FakeMemory memory_{10u << 20};
};

TEST_F(HeadroomTest, CountsTheUseAndThePromises) {
  memory_.used_percent = 30;
  auto first = Ask(Rank::kValues, 20);
  EXPECT_TRUE(first && Ask(Rank::kValues, 15));
  EXPECT_FALSE(Ask(Rank::kValues, 16));
  first.reset();
  EXPECT_TRUE(Ask(Rank::kValues, 16));
  memory_.used_percent = 50;
  EXPECT_FALSE(Ask(Rank::kValues, 16));
}

TEST_F(HeadroomTest, SmallAndBegunWorkGoOnWhenLargeNewWorkWaits) {
  memory_.used_percent = 66;
  EXPECT_FALSE(Ask(Rank::kRequests, 1));
  EXPECT_TRUE(memory_.headroom.is_short());
  EXPECT_TRUE(memory_.headroom.TryReserve(Rank::kRequests, 1u << 20));
  EXPECT_TRUE(Ask(Rank::kMessages, 15));
}

TEST_F(HeadroomTest, NoRankWaitsForAnEarlierOne) {
  memory_.used_percent = 20;
  const auto body = Ask(Rank::kRequests, 35), value = Ask(Rank::kValues, 35), read = Ask(Rank::kReads, 15);
  EXPECT_TRUE(body && value && read);
  EXPECT_FALSE(Ask(Rank::kValues, 1) || Ask(Rank::kReads, 1) || Ask(Rank::kScans, 1));
}

TEST_F(HeadroomTest, AGrowingPromiseDoesNotCountItsOwnMemoryTwice) {
  memory_.used_percent = 30;
  auto scan = Ask(Rank::kReads, 20);
  memory_.used_percent = 45;
  EXPECT_TRUE(memory_.headroom.Grow(&*scan, Rank::kReads, 45 * memory_.percent));
  memory_.used_percent = 85;
  EXPECT_FALSE(memory_.headroom.Grow(&*scan, Rank::kReads, 50 * memory_.percent));
}

TEST_F(HeadroomTest, FreesMemoryBeforeItRefuses) {
  memory_.freed_percent = 60;
  EXPECT_TRUE(Ask(Rank::kValues, 5));
  EXPECT_EQ(memory_.freed_percent, 60u);
  EXPECT_TRUE(Ask(Rank::kValues, 20));
  EXPECT_EQ(memory_.freed_percent, 0u);
}

TEST_F(HeadroomTest, AValueAboveItsRankNeedsAnIdleNode) {
  memory_.used_percent = 35;
  EXPECT_TRUE(Ask(Rank::kValues, 50));
  memory_.used_percent = 36;
  EXPECT_FALSE(Ask(Rank::kReads, 70));
  memory_.used_percent = 35;
  EXPECT_TRUE(Ask(Rank::kReads, 70));
  EXPECT_TRUE(memory_.headroom.CheckEverFits(60 * memory_.percent));
  EXPECT_THAT(memory_.headroom.CheckEverFits(120 * memory_.percent).error().message,
              ::testing::HasSubstr("at least 2001 MiB, and this node has 1000 MiB"));
}

TEST_F(HeadroomTest, ThePromisesOfOneRankNeverTakeTheUseAboveTheHighestCeiling) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    Rng rng(seed);
    const auto rank = static_cast<Rank>(rng.Next() % 6);
    memory_.used_percent = rng.Next() % 85;
    memory_.headroom.Measure();
    std::vector<Headroom::Reservation> reservations(20);
    for (int step = 0; step < 300; ++step) {
      Headroom::Reservation& reservation = reservations[rng.Next() % reservations.size()];
      if (rng.Chance(0.3)) reservation = {};
      memory_.headroom.Grow(&reservation, rank, (50 * memory_.percent) >> (rng.Next() % 12));
      ASSERT_LE(memory_.headroom.Measure() + memory_.headroom.promised_bytes(),
                Headroom::kHighestCeiling * memory_.percent)
          << seed;
    }
    reservations.clear();
    ASSERT_EQ(memory_.headroom.promised_bytes(), 0u);
  }
}

TEST(LargestValue, TheAdviceNamesTheLeastBudget) {
  EXPECT_EQ(BudgetAdvice(30'000'000, 50u << 20),
            "; a value of 30000000 bytes needs a memory budget of 608 MiB (memory-budget-bytes)");
  EXPECT_GE(LargestValueIn(608u << 20), 30'000'000u);
  EXPECT_LT(LargestValueIn(607u << 20), 30'000'000u);
  EXPECT_EQ(BudgetAdvice(30'000'000, 1u << 20), "");
}

}  // namespace
}  // namespace dynamo

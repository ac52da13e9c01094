#include "node/resources/memory_guard.h"

#include <gtest/gtest.h>

#include <vector>

namespace dynamo {
namespace {

class MemoryGuardTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kPercent = 10u << 20;

  MemoryGuardTest() {
    guard_.SetCaches([this](bool shrunk) { changes_.push_back(shrunk); });
  }
  std::chrono::milliseconds LookAt(uint64_t live_percent, uint64_t freed_percent = 0) {
    live_ = live_percent * kPercent;
    freed_ = freed_percent * kPercent;
    now_ += std::chrono::seconds(1);
    return guard_.Look();
  }
  uint64_t Actions() { return metrics_.counter("dynamo_memory_guard_total", "").value(); }

  uint64_t live_ = 0, freed_ = 0;
  MemoryGuard::Time now_;
  std::vector<bool> changes_;
  Metrics metrics_;
  MemoryGuard guard_{100 * kPercent,
                     {[this] { return live_ + freed_; }, [this] { freed_ = 0; }, [this] { return now_; }},
                     &metrics_,
                     Logger()};
};

TEST_F(MemoryGuardTest, ActsOnceUntilTheUseHasFallenWell) {
  for (const uint64_t percent : {91, 93, 99, 86, 93}) LookAt(percent);
  EXPECT_TRUE(guard_.headroom().is_exhausted());
  EXPECT_EQ(changes_, std::vector(5, true));
  EXPECT_EQ(Actions(), 1u);
  for (const uint64_t percent : {84, 93}) LookAt(percent);
  EXPECT_EQ(Actions(), 2u);
}

TEST_F(MemoryGuardTest, ReusesAMeasurementOnlyBrieflyAndFarBelowTheBudget) {
  LookAt(10);
  live_ = 59 * kPercent;
  EXPECT_EQ(guard_.headroom().Measure(), 10 * kPercent);
  now_ += std::chrono::milliseconds(20);
  EXPECT_EQ(guard_.headroom().Measure(), 59 * kPercent);
  live_ = 70 * kPercent;
  EXPECT_EQ(guard_.headroom().Measure(), 70 * kPercent);
}

TEST_F(MemoryGuardTest, ReturnsFreedMemoryInsteadOfActing) {
  LookAt(30, 30);
  EXPECT_NE(freed_, 0u);
  LookAt(30, 65);
  EXPECT_EQ(freed_, 0u);
  EXPECT_TRUE(changes_.empty());
  EXPECT_EQ(Actions(), 0u);
}

TEST_F(MemoryGuardTest, LendsTheCachesToALargeValueForSomeSeconds) {
  LookAt(50);
  EXPECT_FALSE(guard_.headroom().TryReserve(Headroom::Rank::kValues, 20 * kPercent));
  LookAt(30);
  EXPECT_EQ(changes_, std::vector{true});
  for (int i = 0; i < 10; ++i) LookAt(30);
  EXPECT_EQ(changes_, (std::vector{true, false}));
  EXPECT_EQ(Actions(), 0u);
}

TEST_F(MemoryGuardTest, LooksMoreOftenNearTheLimit) { EXPECT_GT(LookAt(5), 10 * LookAt(69)); }

}  // namespace
}  // namespace dynamo

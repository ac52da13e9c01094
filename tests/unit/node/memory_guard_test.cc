#include "node/memory_guard.h"

#include <gtest/gtest.h>

#include <vector>

namespace dynamo {
namespace {

constexpr uint64_t kPercent = 10u << 20;

class MemoryGuardTest : public ::testing::Test {
 protected:
  std::chrono::milliseconds LookAt(uint64_t live_percent, uint64_t freed_percent = 0) {
    live_ = live_percent * kPercent;
    freed_ = freed_percent * kPercent;
    return guard_.Look();
  }

  uint64_t live_ = 0, freed_ = 0;
  std::vector<bool> changes_;
  Metrics metrics_;
  MemoryGuard guard_{
      100 * kPercent,
      {[this] { return live_ + freed_; }, [this] { freed_ = 0; }, [this](bool tight) { changes_.push_back(tight); }},
      &metrics_,
      Logger()};
};

TEST_F(MemoryGuardTest, ActsOnceUntilTheUseHasFallenWell) {
  for (const uint64_t percent : {79, 81, 90, 78, 81}) LookAt(percent);
  EXPECT_EQ(changes_, std::vector{true});
  LookAt(74);
  EXPECT_EQ(changes_, (std::vector{true, false}));
  EXPECT_EQ(metrics_.counter("dynamo_memory_guard_total", "").value(), 1u);
}

TEST_F(MemoryGuardTest, ReturnsFreedMemoryInsteadOfActing) {
  LookAt(30, 30);
  EXPECT_NE(freed_, 0u);
  LookAt(30, 60);
  EXPECT_EQ(freed_, 0u);
  EXPECT_TRUE(changes_.empty());
}

TEST_F(MemoryGuardTest, LooksMoreOftenNearTheLimit) { EXPECT_GT(LookAt(5), 10 * LookAt(69)); }

}  // namespace
}  // namespace dynamo

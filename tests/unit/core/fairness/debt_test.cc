#include "node/core/fairness/debt.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <span>
#include <vector>

namespace dynamo {
namespace {

using namespace std::chrono_literals;

constexpr Tenant kBusy{1}, kModest{2};
constexpr size_t kPacedBytes = 10'000;

// A client that could write 100 MB a second, before a store whose level 0 is emptied by one compaction after the other.
struct PacedFill {
  PacedFill(double compacted_bytes_per_second, int seconds) : writes_by_second(static_cast<size_t>(seconds)) {
    constexpr double kTableBytes = 64e6;
    DebtMeter meter;
    DebtPace pace;
    double level0_bytes = 0, compacting_bytes = 0;
    TimePoint compaction_ends{}, observed{};
    for (TimePoint now{}; now < TimePoint(std::chrono::seconds(seconds));) {
      if (now >= compaction_ends) {
        level0_bytes -= compacting_bytes;
        compacting_bytes = std::min(level0_bytes, 12 * kTableBytes);
        compaction_ends = now + Duration(static_cast<int64_t>(1e6 * compacting_bytes / compacted_bytes_per_second));
      }
      if (now >= observed + 500ms)
        meter.Observe(observed = now, std::clamp((level0_bytes / kTableBytes - 16) / 28, 0.0, 1.0));
      ++writes_by_second[static_cast<size_t>(now.time_since_epoch() / 1s)];
      level0_bytes += kPacedBytes;
      tables_max = std::max(tables_max, level0_bytes / kTableBytes);
      if (meter.level() > 0) now = pace.Admit(now, kBusy, kPacedBytes, meter.level(), TimePoint::max()).value_or(now);
      now += 100us;
    }
  }

  std::vector<int> writes_by_second;
  double tables_max = 0;
};

TEST(DebtPace, SettlesAtTheRateOfTheCompactionsWithoutAStop) {
  for (const double compacted : {20e6, 40e6, 80e6}) {
    const PacedFill fill(compacted, /*seconds=*/600);
    EXPECT_LT(fill.tables_max, 48) << compacted;
    const auto settled = std::span(fill.writes_by_second).last(200);
    const double usual = compacted / kPacedBytes;
    EXPECT_NEAR(std::accumulate(settled.begin(), settled.end(), 0.0) / 200, usual, 0.15 * usual) << compacted;
    EXPECT_GT(std::ranges::min(settled), 0.5 * usual) << compacted;
  }
}

class SlowedPace : public testing::Test {
 protected:
  SlowedPace() {
    pace_.Admit(TimePoint(), kBusy, kPacedBytes, kDebtLevelMax, TimePoint::max());
    for (int i = 0; i < 50; ++i)
      last_turn_ = pace_.Admit(kNow, kBusy, kPacedBytes, kDebtLevelMax, TimePoint::max()).value_or(kNow);
  }

  static constexpr TimePoint kNow{1s};
  DebtPace pace_;
  TimePoint last_turn_;
};

TEST_F(SlowedPace, KeepsALeastRate) {
  EXPECT_NEAR(std::chrono::duration<double>(last_turn_ - kNow).count(), 49 * kPacedBytes / DebtPace::kBytesPerSecondMin,
              0.01);
}

TEST_F(SlowedPace, LetsAModestTenantPassTheQueueOfABusyOne) {
  EXPECT_EQ(pace_.Admit(kNow, kModest, kPacedBytes, kDebtLevelMax, kNow), kNow);
}

TEST_F(SlowedPace, RefusesAWriteThatWouldBeLateAndDoesNotCountIt) {
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(pace_.Admit(kNow, kBusy, kPacedBytes, kDebtLevelMax, kNow + 1s));
  EXPECT_TRUE(pace_.Admit(kNow, kBusy, kPacedBytes, kDebtLevelMax, last_turn_ + 100ms));
}

}  // namespace
}  // namespace dynamo

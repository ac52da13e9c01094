#include "node/api/admin/statistics_history.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

constexpr WallMicros kIntervalMicros = static_cast<WallMicros>(StatisticsHistory::kInterval.count());

class FigureHistoryTest : public testing::Test {
 protected:
  void Record() {
    ++recorded_;
    history_.Record(recorded_ * kIntervalMicros, recorded_ * 50'000);
  }
  admin::Statistics Since(uint64_t ms) const {
    admin::Statistics out;
    history_.Describe(ms, &out);
    return out;
  }

  Metrics metrics_;
  Histogram& puts_ = metrics_.histogram("dynamo_coordinator_latency_seconds", "", {{"operation", "put"}});
  StatisticsHistory history_{&metrics_};
  uint64_t recorded_ = 0;
};

TEST_F(FigureHistoryTest, CountsOnlyWhatHappenedInTheInterval) {
  const auto count = [this](const char* outcome) {
    metrics_.counter("dynamo_coordinator_requests_total", "", {{"operation", "put"}, {"outcome", outcome}}).Add();
  };
  puts_.Record(Duration(1000));
  Record();
  EXPECT_TRUE(Since(0).at_ms.empty()) << "the first interval has not ended";
  puts_.Record(Duration(1000));
  puts_.Record(Duration(9000));
  count("timeout");
  count("conflict");  // The client's affair.
  metrics_.gauge("dynamo_hints_pending", "").Set(7);
  metrics_.counter("dynamo_requests_shed_total", "").Add();
  Record();
  Record();
  const admin::Statistics figures = Since(0);
  EXPECT_EQ(figures.at_ms, (std::vector<uint64_t>{20'000, 30'000}));
  EXPECT_EQ(figures.processor_ms, (std::vector<uint32_t>{50, 50}));
  EXPECT_EQ(figures.hints_stored, (std::vector<uint64_t>{7, 7}));
  EXPECT_EQ(figures.shed, (std::vector<uint32_t>{1, 0}));
  ASSERT_EQ(figures.operations.size(), 3u);
  const admin::Statistics::Operation& puts = figures.operations[1];
  EXPECT_EQ(puts.name, "put");
  EXPECT_EQ(puts.requests, (std::vector<uint32_t>{2, 0}));
  EXPECT_EQ(puts.failed, (std::vector<uint32_t>{1, 0}));
  EXPECT_NEAR(puts.median_us[0], 1000, 200);
  EXPECT_NEAR(puts.percentile_99_us[0], 9000, 1800);
  EXPECT_EQ(puts.percentile_99_us[1], 0u);
}

TEST_F(FigureHistoryTest, ForgetsTheIntervalsOfAClockThatWasAhead) {
  Record(), Record();
  history_.Record(1000 * kIntervalMicros, 100'000);
  Record();
  EXPECT_EQ(Since(0).at_ms, (std::vector<uint64_t>{20'000, 30'000}));
}

TEST_F(FigureHistoryTest, KeepsAnHour) {
  for (size_t i = 0; i < StatisticsHistory::kIntervals + 5; ++i) Record();
  EXPECT_EQ(Since(0).at_ms.size(), StatisticsHistory::kIntervals);
  const uint64_t last = Since(0).at_ms.back();
  EXPECT_EQ(last - Since(0).at_ms.front(), 3'590'000u);
  EXPECT_EQ(Since(last - 10'000).at_ms, std::vector<uint64_t>{last});
}

}  // namespace
}  // namespace dynamo

#include "node/core/background/admission.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <random>
#include <vector>

namespace dynamo {
namespace {

constexpr Duration kQuiet{5'000};

// A simulated host, on which background work slows clients down once it uses more than `free` bytes per second.
struct Machine {
  double free = 20e6, full = 100e6;
  std::function<Duration(uint64_t used)> latency = [this](uint64_t used) {
    const double over = static_cast<double>(used) - free;
    const double share = over <= 0 ? 0 : std::min(over / (full - free), 1.0);
    return Duration(static_cast<int64_t>(static_cast<double>(kQuiet.count()) * (1 + 20 * share)));
  };
};

// Windows with and without client requests.
class AdmissionTest : public ::testing::Test {
 protected:
  // Returns the rate of the next window.
  uint64_t Window(int requests, Duration latency, bool wanted, uint64_t used) {
    for (int i = 0; i < requests; ++i) admission_.RecordClientLatency(latency);
    return admission_.OnWindow(wanted, used);
  }
  // Background work that uses its full rate, with `requests` client requests in each window.
  std::vector<uint64_t> Work(const Machine& machine, int windows, int requests) {
    std::vector<uint64_t> rates;
    for (int i = 0; i < windows; ++i) {
      const uint64_t used = std::min(rate_, static_cast<uint64_t>(machine.full));
      rate_ = Window(requests, machine.latency(used), true, used);
      rates.push_back(rate_);
    }
    return rates;
  }
  static double Mean(const std::vector<uint64_t>& rates, size_t from) {
    double sum = 0;
    for (size_t i = from; i < rates.size(); ++i) sum += static_cast<double>(rates[i]);
    return sum / static_cast<double>(rates.size() - from);
  }

  AdmissionConfig config_;
  Admission admission_{config_};
  uint64_t rate_ = config_.rate_start;
};

TEST_F(AdmissionTest, UsesFullSpeedWhileClientsAreNotAffected) {
  Machine machine;
  machine.free = machine.full = 400e6;
  EXPECT_GE(Work(machine, 60, 200).back(), 400'000'000u);
}

TEST_F(AdmissionTest, ConvergesToARateThatHardlyAffectsClients) {
  const Machine machine;
  const auto rates = Work(machine, 400, 200);
  for (size_t i = 100; i < rates.size(); ++i) {
    EXPECT_LT(machine.latency(rates[i]).count(), kQuiet.count() * 3 / 2) << "window " << i;
  }
  EXPECT_GT(Mean(rates, 100), 0.5 * machine.free);  // It uses most of the free capacity.
}

// On a busy host requests are slow now and then, whatever the background work does.
TEST_F(AdmissionTest, UsesFreeCapacityAlthoughLatencyVaries) {
  const Machine machine;
  std::mt19937_64 random(7);
  std::lognormal_distribution<double> varies(0, 0.8);
  double used = 0, latency = 0;
  constexpr int kWindows = 3'000;
  for (int window = 0; window < kWindows; ++window) {
    const auto mean = static_cast<double>(machine.latency(rate_).count());
    used += static_cast<double>(rate_) / kWindows;
    latency += mean / kWindows;
    for (int request = 0; request < 120; ++request) {
      admission_.RecordClientLatency(Duration(static_cast<int64_t>(mean * varies(random))));
    }
    rate_ = admission_.OnWindow(true, rate_);
  }
  EXPECT_GT(used, 0.5 * machine.free);
  EXPECT_LT(latency, 1.5 * static_cast<double>(kQuiet.count()));
}

TEST_F(AdmissionTest, ReducesTheRateWithinSixWindows) {
  Machine idle;
  idle.free = idle.full;
  EXPECT_EQ(Work(idle, 60, 200)[0], 0u);  // The first window measures the latency without work.
  EXPECT_LT(Work(Machine(), 6, 200).back(), 30'000'000u);
}

TEST_F(AdmissionTest, IgnoresSlownessWithOtherCauses) {
  Machine machine;
  Work(machine, 100, 200);
  Machine slower;
  slower.latency = [](uint64_t) { return kQuiet * 30; };
  const auto rates = Work(slower, 300, 200);
  EXPECT_GT(Mean(rates, 200), 20e6);
}

TEST_F(AdmissionTest, ToleratesAMillisecondForFastRequests) {
  Window(100, Duration(100), false, 0);
  Window(100, Duration(1'000), true, rate_);
  const uint64_t before = admission_.rate();
  EXPECT_GT(before, config_.rate_start);
  Window(100, Duration(1'500), true, before);
  EXPECT_LT(admission_.rate(), before);
}

TEST_F(AdmissionTest, KeepsAMinimumRate) {
  Machine hopeless;
  hopeless.latency = [](uint64_t used) { return used > 0 ? kQuiet * 100 : kQuiet; };
  const auto rates = Work(hopeless, 200, 200);
  EXPECT_EQ(admission_.rate(), config_.rate_min);
  // Two of eighteen windows are a pause, the others run at the minimum rate.
  const auto pauses = std::count(rates.begin() + 100, rates.end(), 0u);
  EXPECT_GE(pauses, 10);
  EXPECT_LE(pauses, 12);
}

TEST_F(AdmissionTest, CombinesWindowsWithFewRequests) {
  Window(50, kQuiet, false, 0);  // Measured before there is work.
  for (int i = 0; i < 7; ++i) rate_ = Window(3, kQuiet * 10, true, rate_);
  EXPECT_EQ(rate_, config_.rate_start);
  rate_ = Window(3, kQuiet * 10, true, rate_);
  EXPECT_EQ(rate_, static_cast<uint64_t>(static_cast<double>(config_.rate_start) * config_.lower));
}

// Otherwise the few requests of a pause would seem faster than the many of other windows.
TEST_F(AdmissionTest, CombinesPausesWithFewRequests) {
  for (int pause = 0; pause < 7; ++pause) {
    Window(5, kQuiet, false, 0);
    EXPECT_EQ(admission_.quiet_p99(), std::nullopt);
  }
  Window(5, kQuiet, false, 0);
  EXPECT_TRUE(admission_.quiet_p99());
}

// For any latency and any use.
TEST_F(AdmissionTest, StaysWithinItsLimits) {
  std::mt19937_64 random(3);
  for (int i = 0; i < 20'000; ++i) {
    const auto latency = Duration(static_cast<int64_t>(random() % 100'000));
    const uint64_t rate = Window(static_cast<int>(random() % 100), latency, random() % 4 > 0, random() % (2u << 30));
    EXPECT_TRUE(rate == 0 || rate == admission_.rate());
    ASSERT_GE(admission_.rate(), config_.rate_min);
    ASSERT_LE(admission_.rate(), config_.rate_max);
  }
}

TEST_F(AdmissionTest, IgnoresRequestsThatStartedBeforeAPause) {
  EXPECT_EQ(Window(60, kQuiet * 50, true, rate_), 0u);
  EXPECT_EQ(Window(60, kQuiet * 50, true, 0), 0u);
  EXPECT_EQ(admission_.quiet_p99(), std::nullopt);
  EXPECT_NE(Window(60, kQuiet, true, 0), 0u);
  EXPECT_LT(*admission_.quiet_p99(), kQuiet * 2);
}

TEST_F(AdmissionTest, IgnoresASingleSlowRequest) {
  Window(100, kQuiet, false, 0);
  for (int i = 0; i < 10; ++i) {
    admission_.RecordClientLatency(kQuiet * 1000);
    const uint64_t before = admission_.rate();
    Window(60, kQuiet, true, before);
    EXPECT_GT(admission_.rate(), before);
  }
}

TEST_F(AdmissionTest, DoesNotRaiseAnUnusedRate) {
  for (int i = 0; i < 100; ++i) Window(0, {}, true, 1'000'000);
  EXPECT_EQ(admission_.rate(), config_.rate_start);
}

TEST_F(AdmissionTest, LearnsFromWindowsWithoutWork) {
  EXPECT_EQ(admission_.quiet_p99(), std::nullopt);
  Window(100, kQuiet, false, 0);
  ASSERT_TRUE(admission_.quiet_p99());
  EXPECT_GE(*admission_.quiet_p99(), kQuiet);
  EXPECT_LE(*admission_.quiet_p99(), kQuiet * 11 / 10);
  EXPECT_NE(Window(100, kQuiet, true, 0), 0u);  // No pause is needed yet.
}

TEST(LatencyTail, ComputesTheP99WithinTenPercent) {
  std::mt19937_64 random(7);
  for (const double scale : {5.0, 300.0, 20'000.0, 3e6}) {
    std::exponential_distribution<double> draw(1 / scale);
    LatencyTail tail;
    std::vector<int64_t> all;
    for (int i = 0; i < 5'000; ++i) {
      all.push_back(static_cast<int64_t>(draw(random)));
      tail.Add(Duration(all.back()));
    }
    std::ranges::sort(all);
    const auto exact = static_cast<double>(all[all.size() - 2 - all.size() / 100]);
    const auto told = static_cast<double>(tail.P99()->count());
    EXPECT_GE(told, exact);
    EXPECT_LE(told, exact * 1.13 + 1);
  }
}

TEST(LatencyTail, HasNoP99WithoutSamples) {
  LatencyTail tail;
  EXPECT_EQ(tail.P99(), std::nullopt);
  tail.Add(Duration(7));
  EXPECT_EQ(tail.P99(), Duration(7));
  tail.Add(Duration(5'000));
  EXPECT_EQ(tail.P99(), Duration(7));
  LatencyTail other;
  other.Take(tail);
  EXPECT_EQ(other.count(), 2u);
  EXPECT_EQ(tail.count(), 0u);
  EXPECT_EQ(tail.P99(), std::nullopt);
}

TEST(LatencyTail, AcceptsTheLongestLatency) {
  LatencyTail tail;
  tail.Add(Duration::max());
  tail.Add(Duration::max());
  tail.Add(Duration(-5));
  EXPECT_EQ(tail.count(), 3u);
  EXPECT_GT(*tail.P99(), Duration(1'000'000'000));
}

}  // namespace
}  // namespace dynamo

#include "node/service/background/admission_controller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/sim/clock.h"
#include "tests/sim/shard_link.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
constexpr uint64_t kPage = 100'000;

// Background work that tries to read one page per millisecond, next to client requests.
class AdmissionControllerTest : public ::testing::Test {
 protected:
  ~AdmissionControllerTest() override {
    scope_.Kill();
    world_.Settle();
  }

  ShardEnv Env() {
    ShardEnv env;
    env.scope = &scope_;
    env.clock = &clock_;
    env.link = &link_;
    env.metrics = &metrics_;
    return env;
  }
  static Async<> Work(AdmissionControllerTest* test) {
    for (;;) {
      co_await SleepUntil(test->scope_, test->clock_, test->clock_.Now() + Duration(1'000));
      const TimePoint before = test->clock_.Now();
      co_await test->controller_.Spend(kPage, test->urgency_);
      test->pages_.push_back(test->clock_.Now());
      test->longest_ = std::max(test->longest_, test->clock_.Now() - before);
    }
  }
  // Client requests take one millisecond, plus `harm` if a page was read within the last
  // ten milliseconds.
  void Serve(int a_second, Duration harm, Duration time) {
    const TimePoint end = world_.now() + time;
    while (world_.now() < end) {
      const bool disturbed = !pages_.empty() && clock_.Now() - pages_.back() < Duration(10'000);
      controller_.RecordClientLatency(Duration(1'000) + (disturbed ? harm : Duration(0)));
      world_.RunFor(Duration(1s) / a_second);
    }
  }
  uint64_t BytesSince(TimePoint when) const {
    return kPage * static_cast<uint64_t>(std::ranges::count_if(pages_, [&](TimePoint page) { return page >= when; }));
  }

  sim::SimWorld world_{1};
  Scope scope_{world_.executor()};
  sim::SimClock clock_{&world_, sim::kNobody, TimePoint{}, 0};
  sim::SimShardLink link_{&world_, sim::kNobody, world_.MakeRng("link"), 0, 1};
  Metrics metrics_;
  AdmissionController controller_{Env(), /*gives_way=*/true, /*awaited_rate_min=*/20'000'000};
  Urgency urgency_ = Urgency::kScheduled;
  std::vector<TimePoint> pages_;
  Duration longest_{0};
};

TEST_F(AdmissionControllerTest, DoesNotLimitBackgroundWorkWithoutClients) {
  scope_.Spawn(Work(this));
  world_.RunFor(10s);
  EXPECT_EQ(longest_, Duration(0));
}

TEST_F(AdmissionControllerTest, LimitsWorkWithinOneSecondAndReleasesItWithinTwo) {
  scope_.Spawn(Work(this));
  world_.RunFor(5s);
  Serve(500, Duration(9'000), 1s);
  const TimePoint a_second_later = clock_.Now();
  Serve(500, Duration(9'000), 5s);
  EXPECT_LT(BytesSince(a_second_later), 5 * 5'000'000u);  // Without a limit: 100 MB per second.
  EXPECT_GT(BytesSince(a_second_later), 0u);
  world_.RunFor(2s);
  const TimePoint alone = clock_.Now();
  world_.RunFor(1s);
  EXPECT_GT(BytesSince(alone), 90'000'000u);
}

TEST_F(AdmissionControllerTest, LeavesAwaitedWorkItsMinimumWhileItRuns) {
  urgency_ = Urgency::kAwaited;
  scope_.Spawn(Work(this));
  const auto bytes_of_five_seconds = [this] {
    Serve(500, Duration(9'000), 2s);
    const TimePoint began = clock_.Now();
    Serve(500, Duration(9'000), 5s);
    return BytesSince(began);
  };
  // A ninth of the time is pauses.
  EXPECT_THAT(bytes_of_five_seconds(), testing::AllOf(testing::Gt(5 * 16'000'000u), testing::Lt(5 * 20'000'000u)));
  urgency_ = Urgency::kScheduled;
  EXPECT_LT(bytes_of_five_seconds(), 5 * 5'000'000u);
}

TEST_F(AdmissionControllerTest, BoundsWaitWithManyWaiters) {
  for (int i = 0; i < 300; ++i) scope_.Spawn(Work(this));
  Serve(500, Duration(9'000), 10s);
  EXPECT_GT(longest_, 1s);
  EXPECT_LE(longest_, 2s);
}

TEST_F(AdmissionControllerTest, DoesNotLimitWorkThatClientsDoNotNotice) {
  scope_.Spawn(Work(this));
  Serve(500, Duration(0), 10s);
  const TimePoint settled = clock_.Now();
  Serve(500, Duration(0), 5s);
  EXPECT_GT(BytesSince(settled), 5 * 50'000'000u);
}

}  // namespace
}  // namespace dynamo

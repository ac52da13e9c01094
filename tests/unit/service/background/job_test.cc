#include "node/env/async/job.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "tests/sim/clock.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

// Each turn takes a second, and ends as the next of `outcomes_` says.
class JobTest : public ::testing::Test {
 protected:
  ~JobTest() override {
    scope_.Kill();
    world_.Settle();
  }

  ShardEnv Env() {
    ShardEnv env;
    env.scope = &scope_;
    env.clock = &clock_;
    env.log = Logger(LogLevel::kInfo, [this](LogLevel, std::string_view line) { lines_.emplace_back(line); });
    return env;
  }
  Async<Result<Duration>> Turn() {
    NoteSecond();
    co_await env_.Sleep(1s);
    if (outcomes_.empty()) co_return Job::kUntilWoken;
    Result<Duration> outcome = std::move(outcomes_.front());
    outcomes_.pop_front();
    co_return outcome;
  }
  void NoteSecond() { seconds_.push_back((clock_.Now() - began_) / 1s); }

  const Result<Duration> failed_ = Fail(Errc::kUnavailable, "down");
  sim::SimWorld world_{1};
  Scope scope_{world_.executor()};
  sim::SimClock clock_{&world_, sim::kNobody, TimePoint{}, 0};
  const TimePoint began_ = clock_.Now();
  const ShardEnv env_ = Env();
  FailureLog failures_{LogLevel::kWarn, "work_waits"};
  Job job_{env_, {{10s, 30s}, &failures_}, [this] { return Turn(); }};
  std::deque<Result<Duration>> outcomes_;
  std::vector<int64_t> seconds_;  // At which the turns began.
  std::vector<std::string> lines_;
};

TEST_F(JobTest, WakesDuringATurnCauseOneMore) {
  job_.Wake();
  world_.RunFor(500ms);
  job_.Wake();
  job_.Wake();
  EXPECT_TRUE(job_.running());
  world_.RunFor(1min);
  EXPECT_THAT(seconds_, ElementsAre(0, 1));
  EXPECT_FALSE(job_.running());
}

TEST_F(JobTest, NoTurnRunsInsideTheCallThatWakesIt) {
  Job::Every(&scope_, &clock_, 1h, [this] {
    job_.Wake();
    EXPECT_TRUE(seconds_.empty());
  });
  world_.RunFor(1min);
  EXPECT_THAT(seconds_, ElementsAre(0));
}

TEST_F(JobTest, OnlyHurryEndsAPause) {
  outcomes_ = {10s, 10s};
  job_.Wake(2s);
  world_.RunFor(5s);
  job_.Wake();
  world_.RunFor(10s);
  job_.Hurry();
  world_.RunFor(1min);
  EXPECT_THAT(seconds_, ElementsAre(2, 13, 15));
}

TEST_F(JobTest, BacksOffUntilATurnSucceeds) {
  outcomes_ = {failed_, failed_, failed_, Job::kNoPause, failed_};
  job_.Wake();
  world_.RunFor(10min);
  EXPECT_THAT(seconds_, ElementsAre(0, 11, 32, 63, 64, 75));
  EXPECT_THAT(lines_, ::testing::IsSupersetOf({"work_waits error=\"down\"", "work_waits_over failures=3"}));
}

TEST_F(JobTest, HurryBeginsTheBackoffAgain) {
  outcomes_ = {failed_, failed_, failed_};
  job_.Wake();
  world_.RunFor(15s);
  job_.Hurry();
  world_.RunFor(10min);
  EXPECT_THAT(seconds_, ElementsAre(0, 11, 15, 26));
}

TEST_F(JobTest, EveryRepeatsAfterTheInterval) {
  Job::Every(&scope_, &clock_, 2s, [this] { NoteSecond(); });
  world_.RunFor(5s);
  EXPECT_THAT(seconds_, ElementsAre(0, 2, 4));
}

}  // namespace
}  // namespace dynamo

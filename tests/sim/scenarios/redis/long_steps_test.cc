#include "node/env/handler/long_steps.h"

#include <gtest/gtest.h>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Each reading is later than the one before by kMs.
template <int kMs>
Duration ThreadTimeThatAdvances() {
  static Duration time{0};
  return time += std::chrono::milliseconds(kMs);
}

Duration jumping_time;

// Only the first reading after a reset is earlier than the others.
Duration ThreadTimeThatJumpsOnce() { return std::exchange(jumping_time, 10ms); }

class LongStepsTest : public ::testing::Test {
 protected:
  using Commands = std::vector<redis::Command>;

  static Commands ScriptOf(const char* text) { return {{std::string(redis::kScriptCommand), "key", text}}; }
  void Run(const Commands& commands, Clock::ThreadTime thread_time = ThreadTimeThatAdvances<100>) {
    redis::ExecContext context;
    context.thread_time = thread_time;
    context.value_bytes_max = 1u << 20;
    redis::KeyState none({}, context.now);
    ASSERT_TRUE(steps_.Run(cluster_.client_clock(), commands, context, &none));
  }
  bool MustWait(const Commands& commands) { return steps_.MustWait(commands, cluster_.client_clock().Now()); }
  Status Await(const Commands& commands, Duration limit) {
    Clock& clock = cluster_.client_clock();
    return cluster_.Await(steps_.Await(&cluster_.clients(), &clock, &commands, clock.Now() + limit));
  }

  TestCluster cluster_{SimClusterConfig()};
  LongSteps steps_;
};

TEST_F(LongStepsTest, OnlyStepsOfTheSameKindWaitAfterALongOne) {
  const Commands random{{"srandmember", "key", "-5"}};
  Run(random, ThreadTimeThatAdvances<0>);
  EXPECT_FALSE(MustWait(random));
  Run(random);
  EXPECT_TRUE(MustWait(random));
  EXPECT_FALSE(MustWait(ScriptOf("return 1")));

  const TimePoint began = cluster_.client_clock().Now();
  EXPECT_EQ(Await(random, 50ms).error().code, Errc::kOverloaded);
  EXPECT_TRUE(Await(random, 1s));
  EXPECT_GE(cluster_.client_clock().Now() - began, 100ms);
  EXPECT_FALSE(MustWait(random));
}

TEST_F(LongStepsTest, TheRestIsAlsoForStoringNewFields) {
  const Commands adds = ScriptOf(
      "local t = {} for n = 0, 99 do for i = 1, 1000 do t[i] = 1000 * n + i end redis.call('sadd', KEYS[1], unpack(t)) "
      "end");
  jumping_time = {};
  Run(adds, ThreadTimeThatJumpsOnce);
  EXPECT_FALSE(Await(adds, 700ms));
  EXPECT_TRUE(Await(adds, 2s));
}

TEST_F(LongStepsTest, AllScriptsWaitAfterLongOnesWithDifferentTexts) {
  for (const char* text : {"return 1", "return 2", "return 3"}) {
    EXPECT_FALSE(MustWait(ScriptOf("return 4")));
    Run(ScriptOf(text));
  }
  EXPECT_TRUE(MustWait(ScriptOf("return 4")));
  EXPECT_FALSE(MustWait({{"get", "key"}}));

  ASSERT_TRUE(Await(ScriptOf("return 4"), 1min));
  cluster_.RunFor(1min);
  Run(ScriptOf("return 4"));
  EXPECT_FALSE(MustWait(ScriptOf("return 1")));
}

TEST_F(LongStepsTest, AScriptThatWasShortPassesUntilOneOfThemIsLong) {
  for (const char* text : {"return 4", "return 5"}) Run(ScriptOf(text), ThreadTimeThatAdvances<0>);
  for (const char* text : {"return 1", "return 2", "return 3"}) Run(ScriptOf(text));
  EXPECT_FALSE(MustWait(ScriptOf("return 4")));
  EXPECT_FALSE(steps_.MayBeLong(ScriptOf("return 4")));
  EXPECT_TRUE(steps_.MayBeLong(ScriptOf("return 1")));
  EXPECT_FALSE(steps_.MayBeLong({{"hmget", "key", "field"}}));
  Run(ScriptOf("return 5"));
  EXPECT_TRUE(MustWait(ScriptOf("return 4")));
}

TEST_F(LongStepsTest, TheEarliestDeadlineHasTheNextTurn) {
  const Commands script = ScriptOf("return 1");
  Run(script);
  Clock& clock = cluster_.client_clock();
  const auto later = cluster_.Begin(steps_.Await(&cluster_.clients(), &clock, &script, clock.Now() + 4s));
  ASSERT_TRUE(Await(script, 1s));
  EXPECT_FALSE(later->has_value());
  EXPECT_TRUE(cluster_.RunUntil([&] { return later->has_value(); }));
}

TEST_F(LongStepsTest, CountsTheKindsAlsoWithAPartOfACore) {
  const auto slowly = [this] { cluster_.RunFor(400ms); };
  for (const char* text : {"return 1", "return 2", "return 3"})
    steps_.Measure(cluster_.client_clock(), ThreadTimeThatAdvances<100>, text, slowly);
  cluster_.RunFor(1100ms);
  EXPECT_TRUE(MustWait(ScriptOf("return 4")));
}

TEST_F(LongStepsTest, PatternsAndSeveralReadsOfOneValueMayBeLong) {
  for (const Commands& commands : {Commands{{"sscan", "key", "0"}}, Commands(2, redis::Command{"get", "key"})}) {
    Run(commands);
    EXPECT_TRUE(MustWait(commands));
  }
  EXPECT_FALSE(MustWait(Commands(1, redis::Command{"get", "key"})));
}

}  // namespace
}  // namespace dynamo::sim

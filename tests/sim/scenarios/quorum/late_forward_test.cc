// A write that is forwarded to a node that is held up does not run after its client has been told of the timeout.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using std::chrono::seconds;

// `late` times out at the first owner, and then another value is acknowledged.
std::string ValueAfterPause(const redis::Command& late, Duration owner_is_ahead, std::string_view bug) {
  RedisCluster cluster(bug);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.node(walk[0]).SetSkew(owner_is_ahead);
  cluster.Do(walk[4], kKeyName, {{"set", "", "first"}});
  cluster.node(walk[0]).Pause();
  EXPECT_EQ(cluster.Await(cluster.Send(walk[4], kKeyName, {late})).error().code, Errc::kTimeout);
  cluster.RunFor(seconds(20));
  cluster.Do(walk[4], kKeyName, {{"set", "", "new"}});
  cluster.node(walk[0]).Resume();
  cluster.RunFor(seconds(20));
  return cluster.Do(walk[4], kKeyName, {{"get", ""}});
}

TEST(LateForward, AWriteThatHasTimedOutDoesNotUndoTheNext) {
  for (const redis::Command& late : {redis::Command{"set", "", "old"}, redis::Command{"del", ""}}) {
    EXPECT_EQ(ValueAfterPause(late, seconds(0), kNoBug), "$3\r\nnew\r\n");
    EXPECT_EQ(ValueAfterPause(late, seconds(4), kNoBug), "$3\r\nnew\r\n");
    EXPECT_NE(ValueAfterPause(late, seconds(0), "late-forward-runs"), "$3\r\nnew\r\n");
  }
}

TEST(LateForward, AWriteRunsOnceIfItsClientStillWaits) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.node(walk[0]).Pause();
  const auto answer = cluster.Begin(cluster.Send(walk[4], kKeyName, {{"incr", ""}}));
  cluster.RunFor(ServiceConfig().request_timeout * 7 / 8);
  cluster.node(walk[0]).Resume();
  ASSERT_TRUE(cluster.RunUntil([&] { return answer->has_value(); }));
  EXPECT_EQ(Must(answer->value()).replies.at(0), redis::Reply::Integer(1));
  EXPECT_EQ(cluster.Do(walk[4], kKeyName, {{"get", ""}}), "$1\r\n1\r\n");
}

TEST(LateForward, AClockThatIsAheadLeavesAWriteItsTime) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  const Duration timeout = ServiceConfig().request_timeout;
  cluster.node(walk[0]).SetSkew(timeout * 7 / 10);
  for (size_t i = 1; i < 4; ++i) cluster.node(walk[i]).Pause();
  const auto answer = cluster.Begin(cluster.Send(walk[4], kKeyName, {{"set", "", "v"}}));
  // The forwarding node is the last one that could store a copy.
  cluster.RunFor(timeout / 100);
  cluster.node(walk[4]).Pause();
  cluster.RunFor(timeout * 4 / 10);
  for (size_t i = 1; i < 5; ++i) cluster.node(walk[i]).Resume();
  ASSERT_TRUE(cluster.RunUntil([&] { return answer->has_value(); }));
  EXPECT_EQ(Must(answer->value()).replies.at(0), redis::Reply::Ok());
}

TEST(LateForward, NoClockOfTheForwardingNodeFailsAWrite) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  int sum = 0;
  for (const int ahead : {-7200, -10, -5, -4, -3, 3, 7200}) {
    cluster.node(walk[4]).SetSkew(seconds(ahead));
    EXPECT_EQ(cluster.Do(walk[4], kKeyName, {{"incr", ""}}), ":" + std::to_string(++sum) + "\r\n");
    cluster.RunFor(seconds(20));
    EXPECT_EQ(cluster.Do(walk[4], kKeyName, {{"incr", ""}}), ":" + std::to_string(++sum) + "\r\n");
  }
}

}  // namespace
}  // namespace dynamo::sim

// Sessions of the Redis API that run at the same time, at several nodes.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/redis_connection.h"
#include "tests/sim/cluster/redis_races.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

class SessionCluster : public TestCluster {
 public:
  explicit SessionCluster(std::string_view bug = kNoBug, size_t nodes = 7) : TestCluster(ConfigWith(bug, nodes)) {
    Must(CreateType(this, {"redis", {.policy = ConflictPolicy::kSiblings, .n_val = 3}}));
  }

  size_t CoordinatorOf(std::string_view key) { return WalkOf(redis::ObjectOf(kDatabaseOfRaces, key)).front(); }

 private:
  static SimClusterConfig ConfigWith(std::string_view bug, size_t nodes) {
    SimClusterConfig config;
    config.nodes = nodes;
    config.planted = bug;
    return config;
  }
};

std::string WrongAfter(Race race, std::string_view bug) {
  SessionCluster cluster(bug);
  return RunRace(&cluster, race);
}

// The data takes longer to write than the lock.
std::string WrongWithSlowData(Race race, std::string_view bug) {
  for (const size_t nodes : {9, 8, 6, 5}) {
    SessionCluster cluster(bug, nodes);
    if (cluster.CoordinatorOf(kRacedKey) == cluster.CoordinatorOf(kRacedLock)) continue;
    cluster.node(cluster.CoordinatorOf(kRacedKey)).SetLag(std::chrono::milliseconds(50));
    return RunRace(&cluster, race);
  }
  return "one node coordinates both keys in each ring";
}

TEST(RedisSessions, GetEachNumberOnce) {
  EXPECT_EQ(WrongAfter(Race::kNumbers, kNoBug), "");
  EXPECT_EQ(WrongAfter(Race::kNumbers, "redis-commands-anywhere"), "a number is given twice");
}

TEST(RedisSessions, WatchGuardsAScript) {
  EXPECT_EQ(WrongAfter(Race::kWatchedScript, kNoBug), "");
  EXPECT_EQ(WrongAfter(Race::kWatchedScript, "redis-watch-ends-at-script"), "updates are lost");
}

TEST(RedisSessions, WatchGuardsWhatFollowsACommandWithoutAKey) {
  EXPECT_EQ(WrongAfter(Race::kWatchedAfterPing, kNoBug), "");
  EXPECT_EQ(WrongAfter(Race::kWatchedAfterPing, "redis-watch-ends-at-keyless"), "updates are lost");
}

TEST(RedisSessions, APipelineWritesBeforeItUnlocks) {
  EXPECT_EQ(WrongWithSlowData(Race::kLockedPipeline, kNoBug), "");
  EXPECT_EQ(WrongWithSlowData(Race::kLockedPipeline, "redis-keys-run-at-once"), "updates are lost");
}

TEST(RedisSessions, ATransactionWritesBeforeItUnlocks) {
  EXPECT_EQ(WrongWithSlowData(Race::kLockedTransaction, kNoBug), "");
  EXPECT_EQ(WrongWithSlowData(Race::kLockedTransaction, "redis-keys-run-at-once"), "updates are lost");
}

TEST(RedisSessions, RenameLosesNoMemberThatIsAddedMeanwhile) {
  EXPECT_EQ(WrongAfter(Race::kRename, kNoBug), "");
  EXPECT_EQ(WrongAfter(Race::kRename, "redis-rename-deletes-unchecked"), "members are lost");
}

TEST(RedisSessions, FlushDbNeedsAMajorityOfOwnersUnlessOneIsEnoughToRead) {
  constexpr Duration kLimit = std::chrono::seconds(10);
  for (const QuorumValue r : {QuorumValue::Number(2), QuorumValue::One()}) {
    SessionCluster cluster(kNoBug, 3);
    SimCluster::BucketChange quorums{"redis", redis::BucketOf(0), {}};
    quorums.change.r = r;
    Must(cluster.Await(cluster.SetProperties(0, quorums, kLimit)));
    RedisConnection client(&cluster, 0, cluster.world().MakeRng("client"));
    const auto flushes_without = [&](size_t node) {
      cluster.Crash({node});
      cluster.RunFor(kLimit);
      return !Must(cluster.Await(client.Send({{"flushdb"}}, kLimit))).front().is_error();
    };
    EXPECT_TRUE(flushes_without(1));
    EXPECT_EQ(flushes_without(2), r == QuorumValue::One());
  }
}

TEST(RedisSessions, InfoNamesTheDatabasesWhoseReadsMayMissWrites) {
  constexpr Duration kLimit = std::chrono::seconds(10);
  SessionCluster cluster(kNoBug, 3);
  SimCluster::BucketChange quorums{"redis", redis::BucketOf(1), {}};
  quorums.change.r = QuorumValue::One();
  Must(cluster.Await(cluster.SetProperties(0, quorums, kLimit)));
  RedisConnection client(&cluster, 0, cluster.world().MakeRng("client"));
  const std::string info = Must(cluster.Await(client.Send({{"info", "replication"}}, kLimit))).front().text();
  EXPECT_EQ(info.find("stale_reads_db0"), std::string::npos);
  EXPECT_NE(info.find("stale_reads_db1:1"), std::string::npos);
}

TEST(RedisSessions, FlushAllDeletesEachKeyThatHasAQuorum) {
  constexpr Duration kLimit = std::chrono::seconds(30);
  SessionCluster cluster(kNoBug, 5);
  RedisConnection client(&cluster, 0, cluster.world().MakeRng("client"));
  const auto ask = [&](std::vector<redis::Command> commands) {
    return Must(cluster.Await(client.Send(std::move(commands), kLimit)));
  };
  std::vector<redis::Command> sets, gets;
  for (const char* database : {"0", "1"}) {
    for (auto* commands : {&sets, &gets}) commands->push_back({"select", database});
    for (int key = 0; key < 200; ++key) {
      sets.push_back({"set", std::to_string(key), "value"});
      gets.push_back({"get", std::to_string(key)});
    }
  }
  ask(sets);
  cluster.Crash({1, 2});
  cluster.RunFor(kLimit);
  EXPECT_NE(ask({{"info", "keyspace"}}).front().text().find("keyspace_no_majority:1"), std::string::npos);
  EXPECT_TRUE(ask({{"flushall"}}).front().is_error());
  const std::vector<redis::Reply> left = ask(gets);
  EXPECT_EQ(std::ranges::count(left, redis::Reply::Bulk("value")), 0);
  EXPECT_GT(std::ranges::count(left, redis::Reply::Null()), 0);
}

TEST(RedisSessions, InfoTellsOnceOfAListingWithoutAMajorityAlsoAfterTheOwnersAreBack) {
  constexpr Duration kLimit = std::chrono::seconds(30);
  SessionCluster cluster(kNoBug, 5);
  RedisConnection client(&cluster, 0, cluster.world().MakeRng("client"));
  const auto ask = [&](redis::Command command) { return Must(cluster.Await(client.Send({command}, kLimit))).front(); };
  cluster.Crash({1, 2});
  cluster.RunFor(kLimit);
  EXPECT_FALSE(ask({"scan", "0"}).is_error());
  for (const size_t node : {1, 2}) cluster.node(node).Start();
  cluster.RunFor(kLimit);
  EXPECT_NE(ask({"info", "keyspace"}).text().find("keyspace_no_majority:1"), std::string::npos);
  EXPECT_EQ(ask({"info", "keyspace"}).text().find("keyspace_no_majority"), std::string::npos);
}

TEST(RedisSessions, ATransactionEndsWithItsNode) {
  constexpr Duration kLimit = std::chrono::seconds(10);
  SessionCluster cluster;
  RedisConnection before(&cluster, 0, cluster.world().MakeRng("before"));
  Must(cluster.Await(before.Send({{"multi"}, {"set", "key", "value"}}, kLimit)));
  cluster.Crash({0});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_FALSE(cluster.Await(before.Send({{"exec"}}, kLimit)));
  RedisConnection after(&cluster, 0, cluster.world().MakeRng("after"));
  EXPECT_TRUE(Must(cluster.Await(after.Send({{"get", "key"}}, kLimit))).front() == redis::Reply::Null());
}

}  // namespace
}  // namespace dynamo::sim

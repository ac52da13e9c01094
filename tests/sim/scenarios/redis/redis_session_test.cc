// Sessions of the Redis API that run at the same time, at several nodes.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/core/redis/key_name.h"
#include "node/core/redis/resp_writer.h"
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
  // As when the hold has ended too early.
  EXPECT_EQ(WrongAfter(Race::kRename, "redis-rename-without-hold"), "");
}

using Pipeline = std::vector<redis::Command>;
constexpr Duration kLimitOfAPipeline = std::chrono::seconds(30);

Async<> SendAfter(SimCluster* cluster, size_t node, Duration wait, Pipeline commands, Bytes* replies, size_t* ended) {
  RedisConnection client(cluster, node, cluster->world().MakeRng("client"));
  co_await SleepUntil(cluster->clients(), cluster->client_clock(), cluster->client_clock().Now() + wait);
  const auto answered = co_await client.Send(std::move(commands), kLimitOfAPipeline);
  for (const redis::Reply& reply : Must(answered)) redis::WriteResp(reply.view(), /*version=*/2, replies);
  ++*ended;
}

struct RenameRace {
  Pipeline before, other, rename = {{"rename", "a", "b"}};
};

// The replies to the RENAME, to the pipeline that another client sends `later`, and to reads afterwards.
Bytes OutcomeOfRename(SessionCluster* cluster, const RenameRace& race, Duration later) {
  const auto& [before, other, rename] = race;
  std::array<Bytes, 4> replies;
  size_t ended = 0;
  const auto send = [&](size_t at, Duration wait, Pipeline commands) {
    cluster->clients().Spawn(SendAfter(cluster, at, wait, std::move(commands), &replies.at(at), &ended));
  };
  const auto await = [&](size_t count) { EXPECT_TRUE(cluster->RunUntil([&] { return ended == count; })); };
  Pipeline start{{"del", "a", "b", "c", "d"}};
  start.insert(start.end(), before.begin(), before.end());
  send(0, Duration(0), start);
  await(1);
  send(1, std::max(-later, Duration(0)), rename);
  send(2, std::max(later, Duration(0)), other);
  await(3);
  send(3, Duration(0), {{"dump", "a"}, {"dump", "b"}, {"dump", "c"}, {"dump", "d"}});
  await(4);
  return replies[1] + replies[2] + replies[3];
}

// The other clients whose outcome can be that of no order of the two.
std::set<size_t> RacesThatDivideARename(std::string_view bug) {
  const Pipeline sets{{"sadd", "a", "new"}, {"sadd", "b", "old"}}, counter{{"hset", "a", "n", "5"}};
  const Pipeline counters{{"mset", "a", "5", "b", "6"}};
  const auto transaction = [](Pipeline commands) {
    commands.insert(commands.begin(), {"multi"});
    commands.push_back({"exec"});
    return commands;
  };
  const Pipeline collect = transaction({{"rename", "b", "a"}, {"getdel", "a"}, {"set", "b", "0"}});
  const Pipeline rebuild = transaction({{"del", "c"}, {"sadd", "c", "x"}, {"rename", "c", "a"}});
  const std::vector<RenameRace> races{
      {counter, {{"hincrby", "a", "n", "1"}}},
      {counter, {{"hset", "b", "n", "mine"}}},
      {counters, {{"incr", "a"}}, transaction({{"rename", "a", "b"}, {"set", "a", "0"}})},
      {{}, {{"incr", "a"}}, transaction({{"rename", "a", "b"}, {"set", "a", "0"}})},
      {counters, {{"incr", "a"}}, transaction({{"copy", "a", "c"}, {"del", "a"}})},
      {counters, {{"incr", "a"}}, transaction({{"rename", "a", "c"}, {"rename", "b", "d"}, {"set", "a", "0"}})},
      {counters, collect, collect},
      {sets, rebuild, rebuild},
      {counters, transaction({{"rename", "b", "d"}, {"incr", "a"}, {"set", "b", "0"}}),
       transaction({{"rename", "a", "c"}, {"incr", "b"}, {"set", "a", "0"}})},
      {sets, {{"spop", "a"}}},
      {sets, {{"rename", "b", "c"}}},
      {sets, {{"rename", "b", "a"}}},
      {sets, {{"rename", "a", "c"}}},
      {sets, transaction({{"del", "a"}, {"sadd", "a", "again"}})}};
  SessionCluster cluster(bug);
  std::set<size_t> divided;
  for (size_t race = 0; race < races.size(); ++race) {
    const auto outcome = [&](Duration later) { return OutcomeOfRename(&cluster, races[race], later); };
    const std::set<Bytes> in_turn{outcome(std::chrono::seconds(-1)), outcome(std::chrono::seconds(1))};
    for (int ms = -20; ms <= 20; ++ms) {
      const TimePoint began = cluster.now();
      if (!in_turn.contains(outcome(std::chrono::milliseconds(ms)))) divided.insert(race);
      EXPECT_LT(cluster.now() - began, std::chrono::seconds(1)) << "waited for the end of a hold in race " << race;
    }
  }
  return divided;
}

TEST(RedisSessions, RenameIsOneStepForOtherWriters) {
  EXPECT_EQ(RacesThatDivideARename(kNoBug), std::set<size_t>());
  EXPECT_TRUE(RacesThatDivideARename("redis-rename-without-hold").contains(0));
}

TEST(RedisSessions, RandomKeyGivesDifferentKeysOfOneHashTag) {
  SessionCluster cluster(kNoBug, 3);
  Pipeline commands{{"mset", "{app}a", "1", "{app}b", "1", "{app}c", "1"}};
  commands.insert(commands.end(), 40, {"randomkey"});
  Bytes replies;
  size_t ended = 0;
  cluster.clients().Spawn(SendAfter(&cluster, 0, Duration(0), commands, &replies, &ended));
  ASSERT_TRUE(cluster.RunUntil([&] { return ended == 1; }));
  for (const char* key : {"{app}a", "{app}b", "{app}c"}) EXPECT_NE(replies.find(key), Bytes::npos) << key;
}

TEST(RedisSessions, ManyRenamesToOneKeyTakeTurns) {
  SessionCluster cluster;
  std::vector<Bytes> replies(100);
  size_t ended = 0;
  for (size_t i = 0; i < replies.size(); ++i) {
    const std::string source = "new" + std::to_string(i);
    cluster.clients().Spawn(SendAfter(&cluster, i % cluster.size(), Duration(0),
                                      {{"set", source, "v"}, {"rename", source, "live"}}, &replies[i], &ended));
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return ended == replies.size(); }));
  EXPECT_EQ(replies, std::vector<Bytes>(replies.size(), "+OK\r\n+OK\r\n"));
}

TEST(RedisSessions, AHoldWhoseHolderHasFailedEndsBeforeWritesTimeOut) {
  SessionCluster cluster;
  const auto run = [&](redis::Command command) {
    const CommandsRequest request{redis::ObjectOf(0, "a"), {std::move(command)}, 2, {}};
    return Must(cluster.Await(cluster.node(0).service().redis_requests(0).Execute(request))).replies.at(0);
  };
  run({std::string(redis::kHoldCommand), "", "token"});
  const TimePoint began = cluster.now();
  EXPECT_EQ(run({"get", ""}), redis::Reply::Null());
  EXPECT_LT(cluster.now() - began, std::chrono::seconds(1));
  EXPECT_EQ(run({"incr", ""}), redis::Reply::Integer(1));
  EXPECT_GT(cluster.now() - began, std::chrono::seconds(1));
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

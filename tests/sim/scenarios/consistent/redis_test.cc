// What Redis clients get from a consistent bucket type.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <set>

#include "node/core/consistent/carried_receipts.h"
#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/consistent/consistent_redis.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST_F(ConsistentRedis, GivesEachNumberAndEachLockOnce) {
  EXPECT_THAT(Race({{"incr", "n"}}), ::testing::ElementsAre(":1\r\n", ":2\r\n", ":3\r\n", ":4\r\n", ":5\r\n"));
  EXPECT_EQ(Race({{"set", "lock", "mine", "nx"}}).count("+OK\r\n"), 1u);
  EXPECT_EQ(Race({{"msetnx", "{t}a", "1", "{t}b", "2"}}).count(":1\r\n"), 1u);
}

TEST_F(ConsistentRedis, RenamesAKeyOnceWithItsExpiry) {
  Do(0, {{"hset", "{t}a", "field", "value"}, {"expireat", "{t}a", "4000000000"}});
  EXPECT_EQ(Race({{"rename", "{t}a", "{t}b"}}).count("+OK\r\n"), 1u);
  EXPECT_EQ(Do(1, {{"hget", "{t}b", "field"}}), "$5\r\nvalue\r\n");
  EXPECT_EQ(Do(1, {{"expiretime", "{t}b"}}), ":4000000000\r\n");
}

TEST_F(ConsistentRedis, RunsATransactionOrScriptOfOneHashTagAsOneStep) {
  EXPECT_EQ(Race({{"multi"}, {"incr", "{t}a"}, {"get", "{t}b"}, {"incr", "{t}b"}, {"del", "{t}a", "{t}b"}, {"exec"}})
                .count("*4\r\n:1\r\n$-1\r\n:1\r\n:2\r\n"),
            5u);
  const std::string script = "return redis.call('incr', KEYS[1]) + redis.call('decr', KEYS[2])";
  EXPECT_EQ(Race({{"eval", script, "2", "{t}a", "{t}b"}}).count(":0\r\n"), 5u);
  EXPECT_EQ(Race({{"eval", script, "2", "a", "b"}}).count(":0\r\n"), 5u);
  EXPECT_EQ(Do(0, {{"mset", "a", "1", "b", "2"}, {"exists", "a", "b"}}), ":2\r\n");
}

TEST_F(ConsistentRedis, WatchesSeveralKeysOfOneHashTag) {
  for (size_t node = 0; node < cluster_.size(); ++node) EXPECT_EQ(Do(node, {{"watch", "{t}a", "{t}b"}}), "+OK\r\n");
  EXPECT_EQ(Race({{"multi"}, {"incr", "{t}b"}, {"incr", "{t}c"}, {"exec"}}).count("*-1\r\n"), 4u);
  Do(0, {{"watch", "{t}a"}});
  Do(1, {{"set", "{t}a", "for a moment"}});
  Do(1, {{"del", "{t}a"}});
  EXPECT_EQ(Do(0, {{"multi"}, {"incr", "{t}c"}, {"exec"}}), "*-1\r\n");
  EXPECT_EQ(Do(0, {{"get", "{t}c"}}), "$1\r\n1\r\n");
}

TEST_F(ConsistentRedis, DoesNotShowAnExpiredKeyAgainAtALeaderWithASlowerClock) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "lock"));
  Do(walk[3], {{"set", "lock", "mine", "px", "100"}});
  cluster_.RunFor(200ms);
  EXPECT_EQ(Do(walk[3], {{"exists", "lock"}}), ":0\r\n");
  for (size_t node = 0; node < cluster_.size(); ++node) cluster_.node(node).SetSkew(-1h);
  cluster_.Crash({walk[0]});
  EXPECT_EQ(Do(walk[3], {{"exists", "lock"}}), ":0\r\n");
}

TEST_F(ConsistentRedis, RenamesAKeyOnceAcrossHashSlots) {
  Do(0, {{"set", "from", "value"}});
  EXPECT_EQ(Race({{"rename", "from", "to"}}).count("+OK\r\n"), 1u);
  EXPECT_EQ(Do(1, {{"mget", "from", "to"}}), "*2\r\n$-1\r\n$5\r\nvalue\r\n");
}

TEST_F(ConsistentRedis, WritesLargeValuesOfManyGroupsInTurns) {
  std::deque<RedisConnection> writers;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t key = 0; key < 16; ++key) {
    writers.emplace_back(&cluster_, 0, Rng(key));
    answers.push_back(cluster_.Begin(writers.back().Send({{"setrange", std::to_string(key), "5000000", "x"}}, 20s)));
  }
  cluster_.RunFor(10s);
  for (const auto& answer : answers) EXPECT_EQ(redis::RespOf(Must(answer->value())), ":5000001\r\n");
}

TEST_F(ConsistentRedis, KeepsALeaderThatLargeValuesDelay) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "key"));
  Do(walk[3], {{"setrange", "key", "1100000", "x"}});
  const auto forwards = [&] { return ShardOf(cluster_, walk[3]).context().metrics->forwards.value(); };
  const auto before = forwards();
  // Each read is a round of its own, so the last one waits for two seconds.
  constexpr size_t kReads = 20;
  cluster_.network().config().delay_min = cluster_.network().config().delay_max = 50ms;
  std::deque<RedisConnection> readers;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t read = 0; read < kReads; ++read) {
    readers.emplace_back(&cluster_, walk[3], Rng(read));
    answers.push_back(cluster_.Begin(readers.back().Send({{"exists", "key"}}, 20s)));
  }
  cluster_.RunFor(4s);
  for (const auto& answer : answers) EXPECT_EQ(redis::RespOf(Must(answer->value())), ":1\r\n");
  EXPECT_EQ(forwards() - before, kReads);
}

TEST_F(ConsistentRedis, WritesLongRepliesOfManyClientsOnlyAFewTimes) {
  constexpr size_t kClients = 300, kValueBytes = 60'000;
  Do(0, {{"set", "key", std::string(kValueBytes, 'v')}});
  const uint64_t before = cluster_.network().counts().bytes;
  std::deque<RedisConnection> writers;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t client = 0; client < kClients; ++client) {
    writers.emplace_back(&cluster_, 0, Rng(client));
    answers.push_back(cluster_.Begin(writers.back().Send({{"set", "key", "x", "nx", "get"}}, 20s)));
  }
  cluster_.RunFor(5s);
  for (const auto& answer : answers) ASSERT_EQ(Must(answer->value()).front().text().size(), kValueBytes);
  // To two other owners, and perhaps to the client's node.
  EXPECT_LT(cluster_.network().counts().bytes - before, 3 * (3 * kClients * kValueBytes));
}

TEST_F(ConsistentRedis, ForgetsTheReplyWithADeletedValue) {
  const auto is_stored = [this] {
    const auto& objects =
        cluster_.node(cluster_.WalkOf(redis::ObjectOf(0, "token"))[1]).disk().applied(ColumnFamily::kObjects);
    return std::ranges::any_of(objects, [](const auto& object) { return object.second.find("secret") != Bytes::npos; });
  };
  // A step only carries a shorter receipt.
  const std::string value = "secret" + std::string(consistent::CarriedReceipts::kBytesMax, '.');
  Do(0, {{"set", "token", value}, {"getdel", "token"}});
  cluster_.RunFor(1s);
  EXPECT_TRUE(is_stored());
  cluster_.RunFor(10s);
  EXPECT_FALSE(is_stored());
}

TEST_F(ConsistentRedis, TakesAStringOfEightMebibytesWithAnExpiry) {
  const std::string last = std::to_string(consistent::kValueBytesMax - 1);
  EXPECT_EQ(Do(0, {{"setrange", "key", last, "x"}, {"expire", "key", "100"}}), ":1\r\n");
  EXPECT_THAT(Do(0, {{"append", "key", "x"}}), StartsWith("-ERR"));
}

TEST_F(ConsistentRedis, WatchesAnExpiredKeyAsAnAbsentOne) {
  Do(0, {{"set", "lock", "old", "px", "10"}});
  cluster_.RunFor(20ms);
  EXPECT_EQ(Do(0, {{"watch", "lock"}, {"get", "lock"}, {"multi"}, {"set", "lock", "new"}, {"exec"}}), "*1\r\n+OK\r\n");
}

TEST_F(ConsistentRedis, WatchesAKeyThatComesAndGoesInOneStep) {
  Do(0, {{"watch", "key"}});
  Do(1, {{"multi"}, {"set", "key", "value"}, {"del", "key"}, {"exec"}});
  EXPECT_EQ(Do(0, {{"multi"}, {"set", "key", "value"}, {"exec"}}), "*-1\r\n");
}

TEST_F(ConsistentRedis, NamesTheLimitThatARequestExceeds) {
  redis::Command add{"sadd", "{t}large"};
  for (int element = 0; element < 150'000; ++element) add.push_back(std::to_string(element));
  EXPECT_EQ(Do(0, {add}), ":150000\r\n");
  EXPECT_THAT(Do(0, {{"sadd", "{t}large", "more"}}), HasSubstr("at most 150000 elements"));
  EXPECT_THAT(Do(0, {{"copy", "{t}large", "{t}copy"}}), HasSubstr("at most 150000 elements"));
  const redis::Command there{"rename", "{t}large", "{t}other"}, back{"rename", "{t}other", "{t}large"};
  EXPECT_THAT(Do(0, {{"multi"}, there, back, {"exec"}}), HasSubstr("more than 16777216 bytes"));
  EXPECT_THAT(Do(0, {{"multi"}, {"del", "{t}large", "{t}a"}, add, {"sadd", "{t}large", "0"}, {"exec"}}),
              HasSubstr("100000 elements or more"));
  EXPECT_THAT(Do(0, {{"multi"}, add, add, {"exec"}}), HasSubstr("at most 160000 words"));
  redis::Command of_one_set(100, "{t}large");
  of_one_set[0] = "sdiff";
  EXPECT_EQ(Do(0, {of_one_set}), "*0\r\n");
  EXPECT_EQ(Do(0, {there, back}), "+OK\r\n");
  EXPECT_EQ(Do(0, {{"sadd", "{t}small", "more"}}), ":1\r\n");
  EXPECT_THAT(Do(0, {{"eval", "return 1", "2", "{t}large", "{t}small"}}), HasSubstr("at most 150000 elements"));
  const std::string script = "redis.call('set', KEYS[1], 1) return redis.call('setrange', KEYS[2], 9000000, 'x')";
  EXPECT_THAT(Do(0, {{"eval", script, "2", "{t}a", "{t}b"}}), HasSubstr("maximum allowed size"));
  const std::string catching = "redis.call('set', KEYS[1], 1) redis.pcall('setrange', KEYS[2], 9000000, 'x') return 1";
  EXPECT_THAT(Do(0, {{"eval", catching, "2", "{t}a", "{t}b"}}), HasSubstr("exceeds a limit"));
  EXPECT_EQ(Do(0, {{"exists", "{t}a"}}), ":0\r\n");
  redis::Command get_all{"mget"};
  for (int key = 0; key < 2000; ++key) get_all.push_back(std::string(1000, 'k') + "{t}" + std::to_string(key));
  EXPECT_THAT(Do(0, {get_all}), StartsWith("*2000\r\n"));
  get_all.insert(get_all.begin() + 1, {"return 1", "2000"});
  get_all.front() = "eval";
  EXPECT_THAT(Do(0, {get_all}), HasSubstr("at most 1048576 bytes"));
}

TEST_F(ConsistentRedis, DoesNotListTheKeyThatItHasJustDeleted) {
  for (size_t node = 0; node < cluster_.size(); ++node) {
    EXPECT_EQ(Do(node, {{"set", "key", "value"}, {"keys", "*"}}), "*1\r\n$3\r\nkey\r\n");
    cluster_.RunFor(1s);
    EXPECT_EQ(Do(node, {{"del", "key"}, {"keys", "*"}}), "*0\r\n");
  }
}

TEST_F(ConsistentRedis, FlushesWhatALeaderHasAcknowledgedJustBeforeItsEnd) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "key"));
  Do(walk[3], {{"set", "key", "value"}});
  cluster_.node(walk[0]).Crash();
  EXPECT_EQ(Do(walk[3], {{"flushdb"}}), "+OK\r\n");
  EXPECT_EQ(Do(walk[3], {{"exists", "key"}}), ":0\r\n");
}

TEST_F(ConsistentRedis, ListsAfterATakeoverThatOutlastsTheTimeoutOfAReplica) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "key"));
  Do(walk[3], {{"set", "key", "value"}});
  cluster_.node(walk[0]).Crash();
  cluster_.network().config().delay_min = cluster_.network().config().delay_max = 120ms;
  EXPECT_EQ(Do(walk[3], {{"dbsize"}}), ":1\r\n");
}

TEST_F(ConsistentRedis, SaysThatNoKeyHasChangedWithoutAMajority) {
  Do(0, {{"mset", "a", "1", "b", "2", "c", "3"}});
  cluster_.Crash({1, 2, 3, 4});
  cluster_.RunFor(10s);
  EXPECT_THAT(Do(0, {{"del", "a", "b", "c"}}), StartsWith("-CLUSTERDOWN"));
}

TEST_F(ConsistentRedis, DoesNotListOrFlushWithoutAMajority) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "key"));
  cluster_.Crash({walk[0], walk[1]});
  cluster_.RunFor(10s);
  EXPECT_THAT(Do(walk[2], {{"keys", "*"}}), HasSubstr("no majority"));
  EXPECT_THAT(Do(walk[2], {{"flushdb"}}), HasSubstr("no majority"));
}

TEST(FirstRedisCommand, CreatesAConsistentDatabaseButInfoDoesNot) {
  TestCluster cluster(Nodes(3));
  std::deque<RedisConnection> clients;
  for (size_t node = 0; node < 6; ++node) clients.emplace_back(&cluster, node % 3, Rng(node));
  const redis::Reply info = Must(cluster.Await(clients[0].Send({{"ping"}, {"info"}}, 20s))).back();
  EXPECT_THAT(info.text(), ::testing::Not(HasSubstr("keyspace_count_failed")));
  EXPECT_EQ(ShardOf(cluster, 0).context().topology().FindType("redis"), nullptr);

  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  answers.reserve(clients.size());
  for (RedisConnection& client : clients)
    answers.push_back(cluster.Begin(client.Send({{"msetnx", "a", "1", "b", "2"}}, 20s)));
  cluster.RunFor(10s);
  std::multiset<std::string> replies;
  for (const auto& answer : answers) replies.insert(redis::RespOf(Must(answer->value())));
  EXPECT_THAT(replies, ::testing::ElementsAre(":0\r\n", ":0\r\n", ":0\r\n", ":0\r\n", ":0\r\n", ":1\r\n"));
  const BucketType type = *ShardOf(cluster, 0).context().topology().FindType("redis");
  EXPECT_TRUE(type.consistent());
  EXPECT_EQ(type.n_val, 3u);
}

TEST(RedisOfBothKinds, HasConsistentDatabasesFrom100On) {
  TestCluster cluster(Nodes(3));
  RedisConnection client(&cluster, 1, Rng(1));
  const auto last_reply = [&](std::vector<redis::Command> commands) {
    return redis::RespOf({Must(cluster.Await(client.Send(std::move(commands), 20s))).back()});
  };
  const redis::Command of_two_keys{"msetnx", "{t}a", "1", "{t}b", "2"};
  Must(CreateType(&cluster, {"redis", {ConflictPolicy::kSiblings, 3}}));
  cluster.RunFor(1s);  // A new cluster collects the names of its keys.
  EXPECT_THAT(last_reply({{"select", "116"}}), StartsWith("-ERR DB index"));
  EXPECT_THAT(last_reply({{"select", "100"}, {"get", "a"}}), ::testing::HasSubstr("create redis-consistent --policy"));
  EXPECT_EQ(last_reply({{"flushall"}}), "+OK\r\n");

  Must(CreateType(&cluster, {"redis-consistent", {ConflictPolicy::kConsistent, 3}}));
  EXPECT_EQ(last_reply({of_two_keys}), ":1\r\n");
  EXPECT_EQ(last_reply({{"copy", "{t}a", "copy", "db", "0"}}), ":1\r\n");
  EXPECT_THAT(last_reply({{"select", "0"}, of_two_keys}), StartsWith("-ERR msetnx can have one key at most"));
  cluster.RunFor(1s);
  EXPECT_THAT(last_reply({{"info", "keyspace"}}), ::testing::ContainsRegex("db0:keys=1,.*db100:keys=2,"));
  EXPECT_EQ(last_reply({{"flushall"}, {"select", "100"}, {"exists", "{t}a", "{t}b"}}), ":0\r\n");
}

}  // namespace
}  // namespace dynamo::sim

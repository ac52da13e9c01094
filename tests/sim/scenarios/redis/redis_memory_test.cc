// Redis commands take the memory that their values need, and wait while other commands have it.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "node/service/base/memory_quota.h"
#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using redis::Command;

// Twenty clients of a node without a copy read a value of 2 MiB. Returns the most bytes that were on their way at once.
uint64_t BytesUnderWay(std::string_view bug, const std::vector<Command>& fill, const Command& read, Duration delay) {
  constexpr uint64_t kClients = 20;
  RedisCluster cluster(bug);
  const size_t at = cluster.WalkOf(redis::ObjectOf(0, kKeyName))[4];
  cluster.Do(at, kKeyName, fill);
  const std::string expected = cluster.Do(at, kKeyName, {read});
  cluster.RunFor(std::chrono::seconds(5));
  cluster.network().config().delay_min = cluster.network().config().delay_max = delay;
  const uint64_t before = cluster.network().counts().bytes;
  std::vector<Answer<Result<CommandsReply>>> answers(kClients);
  for (auto& answer : answers) answer = cluster.Begin(cluster.Send(at, kKeyName, {read}));
  uint64_t most = 0;
  EXPECT_TRUE(cluster.RunUntil([&] {
    const auto done =
        static_cast<uint64_t>(std::ranges::count_if(answers, [](const auto& a) { return a->has_value(); }));
    const uint64_t sent = cluster.network().counts().bytes - before;
    most = std::max(most, sent - std::min(sent, done * expected.size()));
    return done == kClients;
  }));
  for (const auto& answer : answers) EXPECT_TRUE(redis::RespOf(Must(answer->value()).replies) == expected);
  return most;
}

TEST(RedisMemory, OwnersSendOnlyWhatTheAskingNodeHasRoomFor) {
  const std::string value(2u << 20, 'v');
  const std::vector<Command> text{{"set", "", value}}, hash{{"hset", "", "f", value, "g", "w"}};
  const Command get{"get", ""}, hget{"hget", "", "f"};
  // On a slow network, hedged reads would fetch a string several times.
  constexpr Duration kFast{500}, kSlow{40'000};
  constexpr uint64_t kMost = 2 * MemoryQuota::kBytesMin;
  EXPECT_LE(BytesUnderWay(kNoBug, text, get, kFast), kMost);
  EXPECT_GT(BytesUnderWay("redis-answers-without-room", text, get, kFast), kMost);
  EXPECT_LE(BytesUnderWay(kNoBug, hash, hget, kSlow), kMost);
  EXPECT_GT(BytesUnderWay("redis-answers-without-room", hash, hget, kSlow), kMost);
  EXPECT_LE(BytesUnderWay(kNoBug, hash, {"hvals", ""}, kSlow), kMost);
}

TEST(RedisMemory, AnOwnerWithASlowDiskFetchesNoSecondCopyOfALargeHash) {
  RedisCluster cluster;
  const size_t at = cluster.WalkOf(redis::ObjectOf(0, kKeyName))[0];
  const std::string value(2u << 20, 'v');
  cluster.Do(at, kKeyName, {{"hset", "", "f", value, "g", "w"}});
  cluster.RunFor(std::chrono::seconds(5));
  cluster.node(at).disk().SetSlowness(300);
  const uint64_t before = cluster.network().counts().bytes;
  for (int i = 0; i < 5; ++i) EXPECT_EQ(cluster.Do(at, kKeyName, {{"hkeys", ""}}), "*2\r\n$1\r\nf\r\n$1\r\ng\r\n");
  EXPECT_LT(cluster.network().counts().bytes - before, value.size());
}

// An owner has restarted, and the other nodes do not answer. Returns the bytes of the values whose reads have begun.
size_t BytesReadAtOnce(size_t value_bytes) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.nodes = 3;
  RedisCluster cluster(config);
  const size_t keys = 2 * MemoryQuota::kBytesMin / value_bytes;
  for (size_t i = 0; i < keys; ++i) cluster.Do(0, std::to_string(i), {{"set", "", std::string(value_bytes, 'v')}});
  cluster.RunFor(std::chrono::seconds(5));
  cluster.Crash({0});
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.CutOff({0});
  std::vector<Answer<Result<CommandsReply>>> answers(keys);
  for (size_t i = 0; i < keys; ++i) answers[i] = cluster.Begin(cluster.Send(0, std::to_string(i), {{"exists", ""}}));
  const uint64_t before = cluster.network().counts().messages;
  cluster.RunFor(std::chrono::milliseconds(100));
  // Each read asks two other owners. A few messages are those of the membership.
  return (cluster.network().counts().messages - before) / 2 * value_bytes;
}

TEST(RedisMemory, ValuesCountThatTheNodeHasNotUsedSinceItsStart) {
  const size_t bytes = BytesReadAtOnce(100'000);
  EXPECT_GT(bytes, MemoryQuota::kBytesMin / 2);
  EXPECT_LT(bytes, MemoryQuota::kBytesMin * 3 / 2);
}

// Eight keys of one partition are written and expire together. Returns the numbers of them that an owner has meanwhile.
std::set<ptrdiff_t> CountsWhileKeysExpire(const Command& write) {
  RedisCluster cluster;
  const std::string at =
      std::to_string(cluster.node(0).service().shard(0).context().CorrectedWallTime() / 1'000'000 + 20);
  std::vector<ObjectKey> keys;
  for (int i = 0; i < 8; ++i) {
    const std::string name = "{one partition}" + std::to_string(i);
    cluster.Do(0, name, {write, {"expireat", "", at}});
    keys.push_back(redis::ObjectOf(0, name));
  }
  const size_t first = cluster.WalkOf(keys.front())[0];
  const auto left = [&] {
    return std::ranges::count_if(keys, [&](const ObjectKey& key) { return cluster.StoredAt(first, key) != nullptr; });
  };
  // A round takes longer than two steps of this loop, and its removals less than one.
  cluster.network().config().delay_min = cluster.network().config().delay_max = std::chrono::milliseconds(40);
  std::set<ptrdiff_t> counts;
  for (int step = 0; step < 600 && !counts.contains(0); ++step) {
    const ptrdiff_t before = left();
    cluster.RunFor(std::chrono::milliseconds(100));
    if (left() == before) counts.insert(before);
  }
  return counts;
}

TEST(RedisMemory, LargeValuesThatExpireTogetherAreRemovedInSeveralRounds) {
  Command many_members{"sadd", ""};
  for (int i = 0; i < 11'000; ++i) many_members.push_back(std::to_string(i));
  EXPECT_EQ(CountsWhileKeysExpire({"set", "", std::string(4u << 20, 'v')}), (std::set<ptrdiff_t>{0, 4, 8}));
  EXPECT_EQ(CountsWhileKeysExpire(many_members), (std::set<ptrdiff_t>{0, 4, 8}));
}

class KeyAboveTheLimitOfAStep : public testing::TestWithParam<size_t> {
 protected:
  KeyAboveTheLimitOfAStep() : cluster_(Config()), at_(cluster_.WalkOf(redis::ObjectOf(0, kKeyName))[GetParam()]) {
    for (int part = 0; part < 10; ++part) {
      Command add{"sadd", ""};
      for (int i = 0; i < 200; ++i) add.push_back(std::to_string(1000 * part + i));
      Do({add});
    }
    EXPECT_EQ(cluster_.Await(cluster_.Send(at_, kKeyName, {{"smembers", ""}})).error().code, Errc::kTooLarge);
  }
  static SimClusterConfig Config() {
    SimClusterConfig config = FiveNodes(kNoBug);
    config.service.step_memory_bytes_max = 200'000;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }
  std::string Do(std::vector<Command> commands) { return cluster_.Do(at_, kKeyName, std::move(commands)); }

  RedisCluster cluster_;
  size_t at_;
};

TEST_P(KeyAboveTheLimitOfAStep, IsAbsentOnceItHasExpired) {
  Do({{"pexpire", "", "50"}});
  cluster_.RunFor(std::chrono::milliseconds(100));
  EXPECT_EQ(Do({{"smembers", ""}, {"srandmember", "", "5000"}}), "*0\r\n*0\r\n");
  EXPECT_EQ(Do({{"sadd", "", "new"}, {"smembers", ""}}), ":1\r\n*1\r\n$3\r\nnew\r\n");
  EXPECT_EQ(Do({{"smembers", ""}}), "*1\r\n$3\r\nnew\r\n");
}

TEST_P(KeyAboveTheLimitOfAStep, CanBeReplacedAndReadInOneStep) {
  EXPECT_EQ(Do({{"scard", ""}, {"del", ""}, {"sadd", "", "new"}, {"smembers", ""}, {"spop", ""}}),
            ":2000\r\n:1\r\n:1\r\n*1\r\n$3\r\nnew\r\n$3\r\nnew\r\n");
}

TEST_P(KeyAboveTheLimitOfAStep, IsNotSentWholeWhenOwnersAreSlow) {
  cluster_.RunFor(std::chrono::seconds(5));
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.node(i).disk().SetSlowness(40);
  const uint64_t before = cluster_.network().counts().bytes;
  static_cast<void>(cluster_.Await(cluster_.Send(at_, kKeyName, {{"srandmember", "", "60"}})));
  EXPECT_LT(cluster_.network().counts().bytes - before, 15'000u);
}

TEST_P(KeyAboveTheLimitOfAStep, CountsTheNamesThatAReadLooksFor) {
  const auto read = cluster_.Await(cluster_.Send(at_, kKeyName, {{"sismember", "", Bytes(40'000, 'x')}}));
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, Errc::kTooLarge);
  EXPECT_EQ(Do({{"sismember", "", Bytes(20'000, 'x')}}), ":0\r\n");
}

TEST_P(KeyAboveTheLimitOfAStep, IsNotReadAsAnObjectByAReadWithALimit) {
  ReadOptions options;
  options.bytes_max = 1000;
  const auto read =
      cluster_.Await(cluster_.node(at_).service().requests(0).Get({redis::ObjectOf(0, kKeyName), options}));
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, Errc::kTooLarge);
}

// At the first owner, another owner, and a node without a copy.
INSTANTIATE_TEST_SUITE_P(RedisMemory, KeyAboveTheLimitOfAStep, testing::Values(0, 1, 4));

TEST(RedisMemory, AnOwnerBoundsTheBytesOfForwardedWritesAndTakesShortOnes) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.service.step_memory_bytes_max = 1'000'000;
  RedisCluster cluster(config);
  const auto walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  const auto accepted = [&](size_t writes, size_t bytes) {
    std::vector<Answer<Result<CommandsReply>>> answers;
    answers.reserve(writes);
    for (size_t i = 0; i < writes; ++i)
      answers.push_back(cluster.Begin(cluster.Send(walk[1 + i % 4], kKeyName, {{"getset", "", Bytes(bytes, 'x')}})));
    EXPECT_TRUE(
        cluster.RunUntil([&] { return std::ranges::all_of(answers, [](const auto& a) { return a->has_value(); }); }));
    return std::ranges::count_if(
        answers, [](const auto& a) { return a->value() || a->value().error().code != Errc::kOverloaded; });
  };
  EXPECT_LT(accepted(40, 60'000), 20);
  EXPECT_EQ(accepted(4, 60'000), 4);
  EXPECT_EQ(accepted(200, 3000), 200);
}

}  // namespace
}  // namespace dynamo::sim

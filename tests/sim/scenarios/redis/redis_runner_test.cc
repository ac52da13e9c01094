// Commands of Redis while the key's first owner recovers, or its owners become fewer.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Each node increments the key at the same moment. Returns the numbers of the commands that succeed.
std::set<int64_t> IncrementAtEachNode(RedisCluster* cluster) {
  std::vector<Answer<Result<CommandsReply>>> answers;
  answers.reserve(cluster->size());
  for (size_t at = 0; at < cluster->size(); ++at)
    answers.push_back(cluster->Begin(cluster->Send(at, kKeyName, {{"incr", ""}})));
  cluster->RunUntil([&] { return std::ranges::all_of(answers, [](const auto& one) { return one->has_value(); }); });
  std::set<int64_t> numbers;
  for (const auto& answer : answers) {
    if (answer->value()) numbers.insert(answer->value()->replies.at(0).number());
  }
  return numbers;
}

bool OneOwnerRunsTheCommandsSoonAfterItsClockIsRight(std::string_view bug, bool restarts) {
  SimClusterConfig config = WithoutAntiEntropy(12, 0, bug);
  config.partitions = 16;
  RedisCluster cluster(config);
  const size_t owner = cluster.WalkOf(redis::ObjectOf(0, kKeyName)).front();
  SimNode& first = cluster.node(owner);
  cluster.RunFor(15s);
  first.SetSkew(2h);
  cluster.RunFor(30s);
  if (restarts) cluster.Crash({owner});
  first.SetSkew(0s);
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(300ms);
  for (int round = 0; round < 20; ++round) {
    if (IncrementAtEachNode(&cluster).size() != cluster.size()) return false;
  }
  return true;
}

TEST(RedisRunner, AllNodesLearnAtOnceThatTheFirstOwnerHasRecovered) {
  for (const bool restarts : {false, true})
    EXPECT_TRUE(OneOwnerRunsTheCommandsSoonAfterItsClockIsRight(kNoBug, restarts));
  EXPECT_FALSE(OneOwnerRunsTheCommandsSoonAfterItsClockIsRight("health-not-announced", /*restarts=*/false));
}

Async<> IncrementUntil(RedisCluster* cluster, size_t at, std::string key, const bool* stop, int* acknowledged,
                       int* failed) {
  while (!*stop) {
    const Result<CommandsReply> reply = co_await cluster->Send(at, key, std::vector(1, redis::Command{"incr", ""}));
    ++*(reply ? acknowledged : failed);
  }
}

// Also expects that the keys have each acknowledged increment.
int WritesThatFailWhileNFallsFromFiveToTwo(std::string_view bug) {
  constexpr size_t kCounters = 20;
  RedisCluster cluster(bug);
  Must(cluster.Change(0, ChangeBucketType{"redis", 5}));
  EXPECT_EQ(cluster.AwaitRest(), "");
  bool stop = false;
  int acknowledged = 0, failed = 0;
  for (size_t i = 0; i < kCounters; ++i)
    cluster.clients().Spawn(IncrementUntil(&cluster, i % 5, std::to_string(i), &stop, &acknowledged, &failed));
  Must(cluster.Change(0, ChangeBucketType{"redis", 2}));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->types.at("redis").n_val == 2; }));
  cluster.RunFor(500ms);
  stop = true;
  cluster.RunFor(10s);
  int64_t sum = 0;
  for (size_t i = 0; i < kCounters; ++i)
    sum += Must(cluster.Await(cluster.Send(0, std::to_string(i), {{"incrby", "", "0"}}))).replies.at(0).number();
  EXPECT_GE(sum, acknowledged);
  EXPECT_LE(sum, acknowledged + failed);
  return failed;
}

TEST(RedisRunner, NoWriteFailsWhileNFallsBelowItsQuorum) {
  EXPECT_EQ(WritesThatFailWhileNFallsFromFiveToTwo(kNoBug), 0);
  EXPECT_GT(WritesThatFailWhileNFallsFromFiveToTwo("quorum-outlasts-n"), 0);
}

}  // namespace
}  // namespace dynamo::sim

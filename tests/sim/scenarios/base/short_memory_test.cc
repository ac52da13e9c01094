// Nodes that lack memory delay or refuse large values, and lose none that they have acknowledged.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "common/base/rng.h"
#include "tests/lib/fake_memory.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

constexpr size_t kLargeValueBytes = 300'000;

SimClusterConfig WithMemory(const FakeMemory& memory) {
  SimClusterConfig config;
  config.service.headroom = memory.headroom;
  return config;
}

TEST(ShortMemory, ALargeWriteWaitsWhileSmallOnesGoOn) {
  FakeMemory memory(1u << 20);
  TestCluster cluster(WithMemory(memory));
  memory.used_percent = 70;
  PutRequest request{kKey, {}, {}, {}, {}};
  request.content.value = std::string(kLargeValueBytes, 'v');
  const auto large = cluster.Begin(cluster.Put(0, request, std::chrono::seconds(10)));
  cluster.RunFor(std::chrono::seconds(2));
  Must(cluster.Put(0, {"siblings", "bucket", "small"}, "small"));
  EXPECT_FALSE(large->has_value());
  memory.used_percent = 0;
  ASSERT_TRUE(cluster.RunUntil([&] { return large->has_value(); }));
  Must(large->value());
}

TEST(ShortMemory, ASmallWriteBesideALargeSiblingNeedsItsMemory) {
  FakeMemory memory(1u << 20);
  TestCluster cluster(WithMemory(memory));
  Must(cluster.Put(0, kKey, std::string(kLargeValueBytes, 'v'), {}, WithW(QuorumValue::All())));
  memory.used_percent = 70;
  EXPECT_EQ(cluster.Put(0, kKey, "small").error().code, Errc::kOverloaded);
  memory.used_percent = 0;
  EXPECT_EQ(cluster.Read(0, kKey).size(), 1u);
}

TEST(ShortMemory, LimitsTheGrowthOfHashesAndSets) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.service.elements_max = 2;
  config.service.element_name_bytes_max = 100'000;
  RedisCluster cluster(config);
  EXPECT_THAT(cluster.Await(cluster.Send(0, kKeyName, {{"sadd", "", std::string(100'001, 'm')}})).error().message,
              ::testing::HasSubstr("has 100001 bytes; the limit is 100000"));
  EXPECT_EQ(cluster.Do(0, kKeyName, {{"sadd", "", "a", "b"}}), ":2\r\n");
  EXPECT_THAT(cluster.Do(0, kKeyName, {{"sadd", "", "c"}}),
              ::testing::HasSubstr("would have 3 fields; the limit is 2"));
  EXPECT_EQ(cluster.Do(0, kKeyName, {{"sadd", "", "a"}}), ":0\r\n");
}

TEST(ShortMemory, HintsBeyondTheListInMemoryAreReadAndDelivered) {
  SimClusterConfig config;
  config.nodes = 2;
  config.n_val = 1;
  config.service.hinted_keys_max = 3;
  config.service.anti_entropy_interval = Duration(0);
  TestCluster cluster(config);
  cluster.node(1).Crash();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(0).service().view()->up.size() == 1; }));
  const auto key = [](int number) { return ObjectKey{"siblings", "bucket", std::to_string(number)}; };
  const auto read_all = [&] {
    for (int i = 0; i < 60; ++i) EXPECT_EQ(cluster.Read(0, key(i)), std::vector<std::string>{"value"}) << i;
  };
  for (int i = 0; i < 60; ++i) Must(cluster.Put(0, key(i), "value"));
  EXPECT_GT(cluster.HintsAt(0), 10u);
  read_all();
  cluster.node(1).Start();
  ASSERT_TRUE(cluster.AwaitDelivered());
  read_all();
}

TEST(ShortMemory, AcknowledgedWritesStayAndRefusedOnesHaveNoEffect) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    FakeMemory memory(1u << 20);
    TestCluster cluster(WithMemory(memory), seed);
    Rng rng(seed);
    std::map<std::string, std::pair<std::string, Answer<Result<PutReply>>>> writes;
    for (int i = 0; i < 40; ++i) {
      if (i % 10 == 0) memory.used_percent = i == 10 ? 90 : rng.Next() % 70;
      PutRequest request{{"siblings", "bucket", std::to_string(i)}, {}, {}, {}, {}};
      request.content.value = std::string(kLargeValueBytes >> (rng.Next() % 6), 'v');
      writes[request.key.key] = {request.content.value, cluster.Begin(cluster.Put(rng.Next() % cluster.size(), request,
                                                                                  std::chrono::seconds(10)))};
      cluster.RunFor(std::chrono::seconds(1));
    }
    memory.used_percent = 0;
    cluster.RunFor(std::chrono::seconds(20));
    size_t refused = 0;
    for (const auto& [name, write] : writes) {
      const Result<PutReply>& answer = write.second->value();
      const auto found = cluster.Read(0, {"siblings", "bucket", name}, WithR(QuorumValue::All()));
      if (!answer && answer.error().code != Errc::kOverloaded) continue;
      refused += answer ? 0 : 1;
      EXPECT_TRUE(answer ? found == std::vector{write.first} : found.empty()) << seed << ", key " << name;
    }
    EXPECT_GT(refused, 0u);
    cluster.RunFor(std::chrono::seconds(5));
    EXPECT_EQ(memory.headroom.promised_bytes(), 0u);
  }
}

}  // namespace
}  // namespace dynamo::sim

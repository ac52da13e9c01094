#include "node/sizing.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "node/adapter/host/machine.h"

namespace dynamo {
namespace {

NodeConfig WithMemory(uint64_t bytes) {
  NodeConfig config;
  config.memory_budget_bytes = bytes;
  return config;
}

TEST(Sizing, ThreeNodesFitOnOneHostByDefault) {
  const uint64_t host = PhysicalMemoryBytes();
  const uint64_t budget = MemoryBudget(NodeConfig());
  EXPECT_EQ(budget, std::min(MemoryLimitBytes().value_or(host / 4), host));
  EXPECT_EQ(MemoryBudget(WithMemory(1u << 30)), 1u << 30);
}

TEST(Sizing, RedisStepsGetWhatAnIdleNodeLeaves) {
  EXPECT_EQ(MemoryForRedisSteps(WithMemory(512u << 20)), 480u << 20);
  EXPECT_EQ(MemoryForRedisSteps(WithMemory(32u << 20)), 16u << 20);
}

TEST(Sizing, TheVclockCacheGrowsWithTheMemoryWithinBounds) {
  const size_t standard = ServiceConfig().vclock_cache_entries;
  EXPECT_EQ(VclockCacheEntries(WithMemory(128u << 20), 1), standard);
  EXPECT_EQ(VclockCacheEntries(WithMemory(uint64_t{4} << 30), 1), 1u << 20);
  EXPECT_EQ(VclockCacheEntries(WithMemory(uint64_t{4} << 30), 4), 1u << 18);
  EXPECT_EQ(VclockCacheEntries(WithMemory(uint64_t{1} << 40), 4), 1u << 20);
}

TEST(Sizing, UsesTheGivenSizeOfTheVclockCache) {
  NodeConfig config = WithMemory(uint64_t{4} << 30);
  config.service.vclock_cache_entries = 1000;
  EXPECT_EQ(VclockCacheEntries(config, 1), 1000u);
  config.service.vclock_cache_entries = 0;
  EXPECT_EQ(VclockCacheEntries(config, 1), 0u);
}

TEST(Sizing, TheDefaultPodHasTheLimitsOfTheManual) {
  const NodeConfig pod = WithMemory(1u << 30);
  EXPECT_EQ(ClientConnectionsMax(pod, /*tls=*/false), 4096u);
  EXPECT_EQ(ClientConnectionsMax(pod, /*tls=*/true), 1170u);
  EXPECT_EQ(HeaderFieldsMax(pod), 4096u);
  EXPECT_GT(MemoryForArrivingFrames(pod), 2 * pod.service.object_bytes_max) << "one from each other owner";
}

TEST(Sizing, OneObjectOfTheMaximumSizeAlwaysFits) {
  EXPECT_GT(MemoryForBodies(WithMemory(1u << 20)), NodeConfig().service.object_bytes_max);
}

}  // namespace
}  // namespace dynamo

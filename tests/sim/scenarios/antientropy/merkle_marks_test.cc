// Merkle trees match the disk while writes and scans overlap.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/service/shard/shard.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/cluster/trees.h"

namespace dynamo::sim {
namespace {

using ::testing::IsEmpty;

Async<> WriteOften(TestCluster* cluster, uint64_t seed, TimePoint until) {
  Rng rng(seed);
  while (cluster->client_clock().Now() < until) {
    PutRequest request;
    request.key = {"lww", "b", "key" + std::to_string(rng.Below(20))};
    request.content.value = std::to_string(rng.Next());
    static_cast<void>(co_await cluster->Put(rng.Below(cluster->size()), std::move(request), std::chrono::seconds(30)));
  }
}

Async<> HashOften(TestCluster* cluster, size_t node, TimePoint until) {
  Shard& shard = cluster->node(node).service().shard(0);
  for (PartitionId partition = 0; cluster->now() < until; ++partition) {
    static_cast<void>(co_await shard.anti_entropy().Roots(partition % cluster->config().partitions));
    co_await shard.context().env.Sleep(std::chrono::milliseconds(5));
  }
}

// Slow scans, constant writes and crashes; then the differences between trees and disks at rest.
std::vector<std::string> WriteWhileTreesAreScanned(std::string_view planted, uint64_t seed) {
  SimClusterConfig config;
  config.partitions = 8;
  config.service.anti_entropy_interval = std::chrono::milliseconds(200);
  config.disk.read_min = std::chrono::milliseconds(5);
  config.disk.read_max = std::chrono::milliseconds(20);
  config.planted = planted;
  TestCluster cluster(config, seed);
  for (size_t round = 0; round < 3; ++round) {
    const TimePoint until = cluster.client_clock().Now() + std::chrono::seconds(8);
    for (uint64_t client = 0; client < 4; ++client) {
      cluster.clients().Spawn(WriteOften(&cluster, 10 * round + client, until));
    }
    for (size_t node = 0; node < cluster.size(); ++node)
      cluster.node(node).scope(0).Spawn(HashOften(&cluster, node, cluster.now() + std::chrono::seconds(10)));
    cluster.RunFor(std::chrono::seconds(4));
    // Marks are in memory only, so a start must mark everything again.
    cluster.node(round).Crash();
    cluster.RunFor(std::chrono::seconds(2));
    cluster.node(round).Start();
    cluster.RunFor(std::chrono::seconds(20));
  }
  EXPECT_TRUE(cluster.AwaitDelivered());
  cluster.RunFor(std::chrono::seconds(10));
  return CompareTrees(cluster);
}

TEST(MerkleMarks, KeepsMarksDuringScansWritesAndCrashes) {
  for (uint64_t seed = 1; seed <= 3; ++seed) EXPECT_THAT(WriteWhileTreesAreScanned(kNoBug, seed), IsEmpty());
  bool found = false;
  for (uint64_t seed = 1; seed <= 30 && !found; ++seed) {
    found = !WriteWhileTreesAreScanned("merkle-mark-forgotten", seed).empty();
  }
  EXPECT_TRUE(found) << "a mark that was cleared despite a newer write";
}

}  // namespace
}  // namespace dynamo::sim

#include "tests/sim/scenarios/redis/redis_cluster.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

SimClusterConfig WithSlotMaps(size_t nodes, size_t spares = 0) {
  SimClusterConfig config = Nodes(nodes, /*shards=*/2);
  config.spares = spares;
  config.service.membership.redis_address = {"fd00::1", 6379};
  return config;
}

Result<redis::SlotMap> SlotMapAt(TestCluster& cluster, size_t node) {
  return cluster.node(node).service().slot_map(1)();
}

// Writes keys at the primaries that the map of node 0 names.
uint64_t ForwardsWithSlotMap(RedisCluster& cluster) {
  const redis::SlotMap map = Must(SlotMapAt(cluster, 0));
  uint64_t forwards = 0;
  for (int number = 0; number < 100; ++number) {
    const std::string key = std::to_string(number);
    const auto range = std::ranges::lower_bound(map.ranges, uint32_t{redis::SlotOf(key)}, {}, &redis::SlotRange::last);
    const size_t primary = cluster.FindNode(range->nodes.front()).value();
    const Counter& counter = ShardOf(cluster, primary).context().metrics->forwards;
    const uint64_t before = counter.value();
    cluster.Do(primary, key, {{"incr", ""}});
    forwards += counter.value() - before;
  }
  return forwards;
}

TEST(SlotOwners, PrimaryRunsTheWritesAlsoBesideFaults) {
  RedisCluster cluster(WithSlotMaps(6));
  cluster.RunFor(15s);
  EXPECT_EQ(ForwardsWithSlotMap(cluster), 0u);
  cluster.node(1).SetSkew(2h);
  cluster.RunFor(30s);
  EXPECT_EQ(ForwardsWithSlotMap(cluster), 0u);
  cluster.node(2).Crash();
  cluster.RunFor(30s);
  EXPECT_FALSE(Must(SlotMapAt(cluster, 0)).addresses.contains(cluster.IdOf(2)));
  EXPECT_EQ(ForwardsWithSlotMap(cluster), 0u);
}

TEST(SlotOwners, NodeKnowsAllAddressesRightAfterAQuickRestart) {
  RedisCluster cluster(WithSlotMaps(12));
  cluster.RunFor(15s);
  cluster.node(0).Crash();
  cluster.node(0).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(300ms);
  EXPECT_EQ(Must(SlotMapAt(cluster, 0)).addresses.size(), 12u);
}

TEST(SlotOwners, RestartedNodeNeverGivesAMapOfAMinority) {
  RedisCluster cluster(WithSlotMaps(9));
  cluster.RunFor(15s);
  cluster.node(0).Crash();
  cluster.node(0).Start();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(0).started() && SlotMapAt(cluster, 0).has_value(); }));
  EXPECT_GE(Must(SlotMapAt(cluster, 0)).addresses.size(), 5u);
}

TEST(SlotOwners, MemberThatFewOthersReachStaysInTheMap) {
  RedisCluster cluster(WithSlotMaps(9));
  cluster.RunFor(15s);
  for (size_t node = 0; node < 6; ++node) cluster.CutLink(node, 8);
  cluster.RunFor(30s);
  for (size_t look = 0; look < 120; ++look) {
    cluster.RunFor(250ms);
    ASSERT_TRUE(Must(SlotMapAt(cluster, look % 6)).addresses.contains(cluster.IdOf(8))) << look;
  }
}

TEST(SlotOwners, MemberThatAnnouncesNoValidAddressLeavesTheMap) {
  RedisCluster cluster(WithSlotMaps(3));
  for (const char* address : {"", "two words:1"}) {
    cluster.RunFor(15s);
    EXPECT_EQ(Must(SlotMapAt(cluster, 0)).addresses.at(cluster.IdOf(1)), (HostPort{"fd00::1", 6379}));
    peer::Request request;
    request.mutable_ping()->set_redis_address(address);
    Must(SendAs(cluster, cluster.IdOf(1), 0, request));
    EXPECT_TRUE(cluster.RunUntil([&] { return Must(SlotMapAt(cluster, 0)).addresses.size() == 2; }, 1s));
  }
}

TEST(SlotOwners, MemberWithAStaleVolumeLeavesTheMap) {
  RedisCluster cluster(WithSlotMaps(4));
  SimNode& stale = cluster.node(1);
  stale.disk().TakeSnapshot();
  for (const bool restores : {false, true}) {
    stale.Crash();
    if (restores) stale.disk().RestoreSnapshot();
    stale.Start();
    cluster.RunFor(30s);
    EXPECT_EQ(Must(SlotMapAt(cluster, 0)).addresses.contains(cluster.IdOf(1)), !restores);
  }
}

TEST(SlotOwners, NonMemberHasNoMapAndIsInNone) {
  TestCluster cluster(WithSlotMaps(4, /*spares=*/1));
  cluster.RunFor(15s);
  EXPECT_EQ(Must(SlotMapAt(cluster, 0)).addresses.size(), 3u);
  EXPECT_FALSE(SlotMapAt(cluster, 3).has_value());
}

TEST(SlotOwners, OnlyTheLargeSideOfAPartitionGivesAMap) {
  RedisCluster cluster(WithSlotMaps(5));
  cluster.RunFor(15s);
  cluster.CutOff({3, 4});
  cluster.RunFor(30s);
  for (size_t node = 0; node < 5; ++node) EXPECT_EQ(SlotMapAt(cluster, node).has_value(), node < 3);
}

}  // namespace
}  // namespace dynamo::sim

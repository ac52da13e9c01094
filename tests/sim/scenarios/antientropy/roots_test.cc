// The roots by which an administrator compares the owners of a partition.
#include "node/service/antientropy/roots.h"

#include "tests/sim/cluster/trees.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::IsEmpty;
using ::testing::SizeIs;

Result<std::vector<TreeRoot>> RootsAt(TestCluster& cluster, size_t node) {
  const PartitionId partition = PlaceOnRing(kKey, *cluster.NewestTopology())->partition;
  return cluster.world().Await(cluster.node(node).scope(0), cluster.node(node).admin().TreeRoots(partition));
}

Hash128 OnlyRootAt(TestCluster& cluster, size_t node) { return Must(RootsAt(cluster, node)).at(0).root; }

TEST(Roots, MatchTheDiskForEachNOverManyPages) {
  SimClusterConfig config = Nodes(3, /*shards=*/2);
  config.service.background_page_bytes = 100;
  TestCluster cluster(config);
  Must(cluster.Change(0, CreateBucketType{"pairs", {.policy = ConflictPolicy::kSiblings, .n_val = 2}}));
  ASSERT_TRUE(cluster.AwaitAgreed());
  for (int i = 0; i < 100; ++i) {
    Must(cluster.Put(0, NumberedKey(i), "milk", {}, kByAll));
    Must(cluster.Put(0, {"pairs", "cart", std::to_string(i)}, "eggs", {}, kByAll));
  }
  EXPECT_THAT(Must(RootsAt(cluster, cluster.WalkOf(kKey)[0])), SizeIs(2));
  EXPECT_THAT(Must(RootsAt(cluster, cluster.WalkOf(kKey)[2])), SizeIs(1));
  EXPECT_THAT(CompareTrees(cluster), IsEmpty());
}

TEST(Roots, DifferWhereAnObjectIsDamaged) {
  TestCluster cluster(WithoutAntiEntropy());
  Must(cluster.Put(0, kKey, "milk", {}, kByAll));
  cluster.RunFor(2s);
  ASSERT_TRUE(cluster.node(1).disk().SpoilOne());
  EXPECT_NE(OnlyRootAt(cluster, 1), OnlyRootAt(cluster, 0));
  cluster.RunFor(10s);
  EXPECT_EQ(OnlyRootAt(cluster, 1), OnlyRootAt(cluster, 0)) << "the scan has led to a repair";
}

TEST(Roots, DifferBetweenTwoOwnersThatCannotReadTheSameBlock) {
  TestCluster cluster(WithoutAntiEntropy());
  Must(cluster.Put(0, kKey, "milk", {}, kByAll));
  cluster.RunFor(2s);
  const Bytes key = cluster.StorageKey(kKey);
  for (const size_t node : {1, 2}) cluster.node(node).disk().Rot(ColumnFamily::kObjects, key, key + '\0');
  EXPECT_NE(OnlyRootAt(cluster, 1), OnlyRootAt(cluster, 2));
}

TEST(Roots, AreNotReadBeyondTheDeadline) {
  SimClusterConfig config = WithoutAntiEntropy(Nodes(1));
  config.partitions = 8;
  config.service.background_page_bytes = 1;
  config.service.anti_entropy_timeout = 100ms;
  config.disk.read_min = config.disk.read_max = 20ms;
  TestCluster cluster(config);
  for (int i = 0; i < 200; ++i) Must(cluster.Put(0, NumberedKey(i), "milk"));
  const TimePoint began = cluster.now();
  EXPECT_EQ(RootsAt(cluster, 0).error().code, Errc::kTimeout);
  EXPECT_LT(cluster.now() - began, 200ms);
}

}  // namespace
}  // namespace dynamo::sim

// Two disks are lost for good, and with them the majority of the voters. The administrator's commands restore the
// cluster with everything that has survived.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;

// Writes 60 keys to all owners.
std::vector<ObjectKey> PutToAllOwners(TestCluster& cluster) {
  std::vector<ObjectKey> keys;
  for (int i = 0; i < 60; ++i) {
    keys.push_back({"siblings", "bucket", "key" + std::to_string(i)});
    Must(cluster.Put(2, keys.back(), "value", {}, WithW(QuorumValue::All())));
  }
  return keys;
}

// Partitions that cannot move without these nodes.
std::vector<PartitionWait> WaitsSeen(TestCluster& cluster, const std::vector<NodeId>& lost) {
  return WaitsOf(*cluster.NewestTopology(),
                 [&lost](NodeId node) { return std::ranges::find(lost, node) == lost.end(); });
}

// A spare replaces the first lost node. It waits for what only the second one may have, until that loss is accepted.
// Then another spare replaces that.
void ReplaceBoth(TestCluster& cluster, const std::vector<NodeId>& lost, size_t first_spare) {
  const ClusterId id = cluster.NewestTopology()->cluster;
  cluster.Decide(ReplaceMember{lost[0], cluster.MemberOf(first_spare)});
  cluster.RunFor(std::chrono::minutes(2));
  AcceptLoss accept{{id, {lost[1]}, "ada", 0}, {}};
  for (const PartitionWait& wait : WaitsSeen(cluster, lost)) {
    EXPECT_THAT(wait.owners, ElementsAre(lost[1]));
    accept.partitions.push_back(wait.partition);
  }
  ASSERT_THAT(accept.partitions, Not(IsEmpty()));
  cluster.Decide(accept);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->change_since == 0; }));
  cluster.Decide(ReplaceMember{lost[1], cluster.MemberOf(first_spare + 1)});
  EXPECT_EQ(cluster.AwaitRest(), "");
}

TEST(Disaster, RecoversFromTheLastOwnerAfterTheLossIsAccepted) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(SlowlyMoving(5, 2), seed);
    const std::vector<ObjectKey> keys = PutToAllOwners(cluster);
    const std::vector<NodeId> lost{cluster.IdOf(0), cluster.IdOf(1)};
    cluster.Crash({0, 1});
    cluster.Decide(ForceTopology{{cluster.NewestTopology()->cluster, lost, "ada", 0}});
    ASSERT_EQ(cluster.NewestTopology()->version.generation, 2u);
    EXPECT_THAT(cluster.NewestTopology()->losses[0].partitions, IsEmpty()) << "the third has a copy of all";
    ASSERT_NO_FATAL_FAILURE(ReplaceBoth(cluster, lost, 3));
    for (const ObjectKey& key : keys) EXPECT_EQ(cluster.Copies(key), 3u) << key.key;
    EXPECT_EQ(cluster.NewestTopology()->losses.size(), 2u) << "both are on record";

    // A disk that was declared lost returns. It is refused and brings nothing back, although no node remembers its
    // name.
    cluster.Decide(ForgetMember{lost[0]});
    cluster.node(0).Start();
    EXPECT_TRUE(cluster.AwaitState({0}, "removed"));
    EXPECT_EQ(cluster.AwaitRest(), "");
  }
}

// The disk of a node is lost that has to receive partitions, whether the change goes on or is cancelled.
TEST(Disaster, ChangeEndsWithoutALostReceiverAfterTheLossIsAccepted) {
  enum Way { kNGrows, kNGrowsAndIsCancelled, kJoinIsCancelled, kOtherLeaves };
  for (const Way way : {kNGrows, kNGrowsAndIsCancelled, kJoinIsCancelled, kOtherLeaves}) {
    SCOPED_TRACE(way);
    SimClusterConfig config = SlowlyMoving(7, 2);
    config.service.transfer_bytes_per_second = 100;
    TestCluster cluster(config, 1 + way);
    std::vector<ObjectKey> keys;
    for (int i = 0; i < 200; ++i) {
      keys.push_back({"siblings", "bucket", "key" + std::to_string(i)});
      Must(cluster.Put(2, keys.back(), "value"));
    }
    if (way == kJoinIsCancelled) cluster.Decide(ChangeMembers{{cluster.MemberOf(5)}, {}, {}});
    if (way == kOtherLeaves) cluster.Decide(ChangeMembers{{}, {cluster.IdOf(4)}, {}});
    if (way == kNGrows || way == kNGrowsAndIsCancelled) cluster.Decide(ChangeBucketType{"siblings", 4});
    if (way == kNGrowsAndIsCancelled || way == kJoinIsCancelled) {
      ASSERT_TRUE(cluster.RunUntil([&] { return ProgressOf(*cluster.NewestTopology()).moved > 1; }));
      cluster.Decide(CancelChange{});
    }
    const auto receives = [&cluster](size_t node) {
      return std::ranges::any_of(WaitsSeen(cluster, {cluster.IdOf(node)}),
                                 [](const PartitionWait& wait) { return !wait.receivers.empty(); });
    };
    size_t victim = 0;
    while (victim < 4 && !receives(victim)) ++victim;
    const NodeId lost = cluster.IdOf(victim);
    cluster.Crash({victim});
    cluster.RunFor(std::chrono::minutes(2));
    AcceptLoss accept{{cluster.NewestTopology()->cluster, {lost}, "ada", 0}, {}};
    for (const PartitionWait& wait : WaitsSeen(cluster, {lost})) accept.partitions.push_back(wait.partition);
    ASSERT_TRUE(receives(victim));
    cluster.Decide(accept);
    EXPECT_THAT(WaitsSeen(cluster, {lost}), IsEmpty());
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->pending.empty(); }));
    for (const ObjectKey& key : keys) EXPECT_THAT(cluster.Read((victim + 1) % 4, key), ElementsAre("value")) << key.key;
    cluster.Decide(ReplaceMember{lost, cluster.MemberOf(6)});
    EXPECT_EQ(cluster.AwaitRest(), "");
    for (const ObjectKey& key : keys) EXPECT_EQ(cluster.Copies(key), way == kNGrows ? 4u : 3u) << key.key;
  }
}

// N = 2. Only the partitions that lose both owners lose data.
TEST(Disaster, ServesLostPartitionsEmptyAfterTheLossIsAccepted) {
  SimClusterConfig config = SlowlyMoving(6, 2);
  config.n_val = 2;
  TestCluster cluster(config);
  const std::vector<ObjectKey> keys = PutToAllOwners(cluster);
  const std::vector<NodeId> lost{cluster.IdOf(0), cluster.IdOf(1)};
  cluster.Crash({0, 1});
  const std::vector<PartitionId> gone = PartitionsLostWith(*cluster.NewestTopology(), {lost[0], lost[1]});
  ASSERT_THAT(gone, Not(IsEmpty()));
  // Four members have three voters, so one or two of them are left.
  const TopologyChange force{"force", {}, ForceTopology{{cluster.NewestTopology()->cluster, lost, "ada", 0}}};
  if (ApplyChange(*cluster.NewestTopology(), force)) {
    cluster.Decide(force.what);
    EXPECT_EQ(cluster.NewestTopology()->losses[0].partitions, gone);
  }
  ASSERT_NO_FATAL_FAILURE(ReplaceBoth(cluster, lost, 4));
  for (const ObjectKey& key : keys) {
    const Hash128 position = PositionOf(key, cluster.NewestTopology()->ring_seed);
    const PartitionId partition = PartitionOf(position, cluster.NewestTopology()->partitions);
    EXPECT_EQ(cluster.Read(2, key).empty(), std::ranges::binary_search(gone, partition)) << key.key;
  }
}

}  // namespace
}  // namespace dynamo::sim

#include "node/core/topology/ready_owners.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

#include "node/core/topology/preference_list.h"
#include "tests/unit/core/topology/ring_changing.h"

namespace dynamo {
namespace {

using ::testing::Each;
using ::testing::Field;
using ::testing::IsEmpty;

std::set<NodeId> Nodes(std::initializer_list<uint64_t> ids) {
  std::set<NodeId> nodes;
  for (const uint64_t id : ids) nodes.insert(NodeId{id});
  return nodes;
}

TEST(SafetyOf, IsEmptyIfAllOwnersAreReady) {
  EXPECT_THAT(SafetyOf(ClusterOf(4, 16), Nodes({1, 2, 3, 4}), {}), IsEmpty());
}

TEST(SafetyOf, CountsOwnersWithoutOneMoreNode) {
  const auto weak = SafetyOf(ClusterOf(3, 16), Nodes({1, 3}), Nodes({1}));
  ASSERT_EQ(weak.size(), 16u) << "three members own everything";
  EXPECT_THAT(weak, Each(Field(&PartitionSafety::owners, 3u)));
  EXPECT_THAT(weak, Each(Field(&PartitionSafety::ready, 2u)));
  EXPECT_THAT(weak, Each(Field(&PartitionSafety::ready_without, 1u)));
}

TEST(SafetyOf, IgnoresADeletedType) {
  Topology topology = ClusterOf(3, 16);
  BucketType& single = topology.types["single"];
  single.n_val = 1;
  EXPECT_EQ(SafetyOf(topology, Nodes({1, 2, 3}), Nodes({1})).front().ready_without, 0u);
  single.deleted_at = 5;
  EXPECT_EQ(SafetyOf(topology, Nodes({1, 2, 3}), Nodes({1})).front().ready_without, 2u);
}

TEST(SafetyOf, SortsTheWeakestFirst) {
  const auto weak = SafetyOf(ClusterOf(6, 16), Nodes({1, 2, 3, 4, 5}), Nodes({1}));
  ASSERT_FALSE(weak.empty());
  EXPECT_TRUE(std::ranges::is_sorted(weak, {}, &PartitionSafety::ready_without));
  EXPECT_LT(weak.size(), 16u) << "some partitions have neither node as an owner";
}

TEST(SafetyOf, IgnoresANodeWithoutPartitions) {
  EXPECT_THAT(SafetyOf(ClusterOf(3, 16), Nodes({1, 2, 3}), Nodes({9})), IsEmpty());
}

TEST(SafetyOf, ReportsEachN) {
  Topology topology = ClusterOf(3, 16, 1, /*n_val=*/2);
  topology.types["all"] = {ConflictPolicy::kSiblings, 3};
  std::set<uint32_t> ns;
  for (const PartitionSafety& weak : SafetyOf(topology, Nodes({1, 2}), {})) ns.insert(weak.n_val);
  EXPECT_EQ(ns, (std::set<uint32_t>{2, 3}));
}

RC_GTEST_PROP(SafetyOf, MatchesTheWalk, (uint64_t seed)) {
  Rng rng(seed);
  const Topology topology = RandomTopology(rng);
  std::set<NodeId> ready;
  for (const Member& member : topology.members) {
    if (rng.Chance(0.7)) ready.insert(member.id);
  }
  std::set<NodeId> without;
  for (const Member& member : topology.members) {
    if (rng.Chance(0.3)) without.insert(member.id);
  }
  for (const PartitionSafety& weak : SafetyOf(topology, ready, without)) {
    const std::vector<NodeId> owners = WalkRing(topology, weak.partition, weak.n_val).owners;
    RC_ASSERT(owners.size() == weak.owners);
    const auto up = [&](NodeId owner) { return ready.contains(owner); };
    RC_ASSERT(std::ranges::count_if(owners, up) == weak.ready);
    const auto stays = [&](NodeId owner) { return up(owner) && !without.contains(owner); };
    RC_ASSERT(std::ranges::count_if(owners, stays) == weak.ready_without);
    RC_ASSERT(weak.ready_without < weak.owners);
  }
}

}  // namespace
}  // namespace dynamo

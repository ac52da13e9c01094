// What administrators can rely on when members change, without other faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "node/core/topology/preference_list.h"
#include "node/core/values/key_text.h"
#include "tests/lib/pending_owners.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;

// A key that was acknowledged since a change began and that a pending owner lacks, although all nodes were up for long;
// empty: none.
std::string NotSentToPending(TestCluster& cluster, const std::vector<ObjectKey>& keys) {
  const auto topology = cluster.TopologyAt(0);
  for (const ObjectKey& key : keys) {
    const KeyLocation location = Must(cluster.Await(cluster.node(0).admin().Locate(key)));
    for (const NodeId node : PendingOwners(*topology, location.partition, location.n_val)) {
      const auto holder = std::ranges::find(location.holders, node, &KeyLocation::Holder::node);
      if (holder == location.holders.end() || !holder->has_object) return ToString(key);
    }
  }
  return "";
}

// Nodes learn of a join one after another, one of them last and from nodes that it writes to.
std::string WriteWhileAJoinIsHeardOf(uint64_t seed, std::string_view planted) {
  SimClusterConfig config = WithoutTransfers(4, 1);
  config.planted = planted;
  TestCluster cluster(config, seed);
  const size_t last = 3;
  cluster.CutOff({last});
  Must(cluster.Change(0, cluster.Joining({4})));
  EXPECT_TRUE(cluster.AwaitAgreed({0, 1, 2, 4}));
  cluster.network().HealAll();
  std::vector<ObjectKey> keys;
  for (size_t i = 0; i < 12; ++i) {
    const ObjectKey key{"siblings", "bucket", "key" + std::to_string(i)};
    if (cluster.Put(i < 6 ? last : i % 3, key, "value").has_value()) keys.push_back(key);
  }
  EXPECT_GE(keys.size(), 6u);
  EXPECT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3, 4}));
  cluster.RunFor(std::chrono::seconds(30));
  return NotSentToPending(cluster, keys);
}

TEST(RingChanges, NonMemberJoinsOnRequestOnly) {
  TestCluster cluster(WithoutTransfers(3, 1), 1);
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_EQ(cluster.node(3).admin().Identity().state, "empty") << "no node joins by itself";
  Must(cluster.Change(1, cluster.Joining({3})));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  EXPECT_NE(cluster.TopologyAt(0)->Find(cluster.IdOf(3))->state, MemberState{});
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.node(3).admin().Ready(); }, std::chrono::seconds(10)));
  Must(cluster.Put(3, kKey, "by a node that joins"));
}

TEST(RingChanges, SecondAdministratorIsToldAboutTheRunningChange) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(5, 1), seed);
    const auto one = cluster.BeginChange(0, {"join", {}, cluster.Joining({5})});
    const auto other = cluster.BeginChange(4, {"leave", {}, cluster.Leaving({1})});
    ASSERT_TRUE(cluster.RunUntil([&] { return one->has_value() && other->has_value(); }, std::chrono::seconds(60)));
    ASSERT_NE((*one)->has_value(), (*other)->has_value());
    const Error& told = (*one)->has_value() ? (*other)->error() : (*one)->error();
    EXPECT_EQ(told.code, Errc::kConflict) << told.message;
    EXPECT_NE(told.message.find((*one)->has_value() ? "'join'" : "'leave'"), std::string::npos) << told.message;
  }
}

TEST(RingChanges, NoWriteFailsWhileAChangeSpreads) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(4, 2, /*shards=*/1 + seed % 3), seed);
    LetVotersConfirm(cluster);
    const auto joined = cluster.BeginChange(0, {"join", {}, cluster.Joining({4, 5})});
    for (size_t i = 0; i < 60; ++i) {
      const ObjectKey key{"siblings", "bucket", "key" + std::to_string(i)};
      Must(cluster.Put(i % 4, key, "value", {}, WithW(QuorumValue::All())));
      EXPECT_THAT(cluster.Read((i + 1) % 4, key), ElementsAre("value"));
    }
    ASSERT_TRUE(joined->has_value() && (*joined)->has_value());
    ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3, 4, 5}));
  }
}

TEST(RingChanges, AcknowledgedWritesReachPendingOwners) {
  // A bug shows only if the owners answer before the last node has heard of the join.
  const auto missed = [](std::string_view planted) {
    std::string keys;
    for (uint64_t seed = 1; seed <= 50 && keys.empty(); ++seed) keys = WriteWhileAJoinIsHeardOf(seed, planted);
    return keys;
  };
  EXPECT_EQ(missed(kNoBug), "");
  EXPECT_NE(missed("pending-not-written"), "");
  EXPECT_NE(missed("epoch-unchecked"), "");
}

TEST(RingChanges, EarlyCancelledJoinChangesNoOwner) {
  TestCluster cluster(WithoutTransfers(3, 1), 3);
  const auto before = cluster.TopologyAt(0);
  Must(cluster.Change(0, cluster.Joining({3})));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  Must(cluster.Change(2, CancelChange{}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2}));
  EXPECT_EQ(cluster.TopologyAt(0)->current, before->current);
  EXPECT_TRUE(cluster.TopologyAt(0)->pending.empty());
  Must(cluster.Put(0, kKey, "value", {}, WithW(QuorumValue::All())));
}

TEST(RingChanges, VolumeOfAFormerMemberIsRefused) {
  TestCluster cluster(WithoutTransfers(3, 1), 6);
  Must(cluster.Change(0, cluster.Joining({3})));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  const Member newcomer = cluster.MemberOf(3);
  Must(cluster.Change(0, CancelChange{}));
  // It owns nothing and has no hints, so it leaves by itself, after clients had time to switch to other nodes.
  // Until then it serves them.
  EXPECT_TRUE(cluster.AwaitState({3}, "leaving"));
  EXPECT_FALSE(cluster.node(3).admin().Ready());
  Must(cluster.Put(3, kKey, "by one that leaves"));
  EXPECT_TRUE(cluster.AwaitState({3}, "removed"));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.TopologyAt(0)->change_since == 0; }));
  EXPECT_FALSE(cluster.Put(3, kKey, "value"));
  const auto again = cluster.Change(0, ChangeMembers{{newcomer}, {}, {}});
  ASSERT_FALSE(again);
  EXPECT_NE(again.error().message.find("empty its volume"), std::string::npos) << again.error().message;
}

TEST(RingChanges, VoterThatLeavesIsReplacedByAMember) {
  TestCluster cluster(WithoutTransfers(4, 0), 4);
  const auto before = cluster.TopologyAt(0);
  size_t voter = 0;
  while (!std::ranges::binary_search(before->voters, cluster.IdOf(voter))) ++voter;
  Must(cluster.Change(0, cluster.Leaving({voter})));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  const auto after = cluster.TopologyAt(0);
  EXPECT_EQ(after->voters.size(), 3u);
  EXPECT_FALSE(std::ranges::binary_search(after->voters, cluster.IdOf(voter)));
  // The others decide without it.
  cluster.node(voter).Crash();
  const size_t asked = voter == 0 ? 1 : 0;
  Must(cluster.Change(asked, CancelChange{}));
}

TEST(RingChanges, ReplacedMemberIsRefused) {
  TestCluster cluster(WithoutTransfers(4, 1), 5);
  Must(cluster.Put(0, kKey, "value", {}, WithW(QuorumValue::All())));
  const NodeId lost = cluster.IdOf(2);
  cluster.node(2).Crash();
  cluster.RunFor(std::chrono::seconds(30));
  Member with = cluster.MemberOf(4);
  with.name = "node3";
  Must(cluster.Change(0, ReplaceMember{lost, with}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 3, 4}));
  EXPECT_EQ(cluster.TopologyAt(0)->StatusOf(lost), MembershipStatus::kRemoved);
  EXPECT_TRUE(cluster.Put(1, kKey, "more").has_value()) << "a fallback takes its place";
  // It was not lost, and learns that it is no member any more.
  cluster.node(2).Start();
  EXPECT_TRUE(cluster.AwaitState({2}, "removed"));
  EXPECT_FALSE(cluster.Put(2, kKey, "too late"));
}

}  // namespace
}  // namespace dynamo::sim

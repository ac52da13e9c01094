// What each node reports to an administrator about all others.
#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include "node/core/topology/preference_list.h"
#include "tests/lib/pending_owners.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

std::vector<MemberReport> ReportsAt(TestCluster& cluster, size_t at) {
  return cluster.Await(cluster.node(at).admin().Reports());
}

ObjectKey NumberedKey(int number) { return {"siblings", "bucket", "key" + std::to_string(number)}; }

uint64_t Sum(const std::vector<HintCount>& hints) {
  return std::accumulate(hints.begin(), hints.end(), uint64_t{0},
                         [](uint64_t sum, const HintCount& count) { return sum + count.hints; });
}

const MemberReport& ReportOf(const std::vector<MemberReport>& reports, NodeId node) {
  static const MemberReport kNoReport;
  const auto found = std::ranges::find(reports, node, &MemberReport::node);
  return found == reports.end() ? kNoReport : *found;
}

// Writes until a node keeps a hint, and returns that node.
size_t KeepOneHint(TestCluster& cluster) {
  for (int i = 0; i < 100; ++i) {
    Must(cluster.Put(0, NumberedKey(i), "value"));
    cluster.RunFor(std::chrono::seconds(3));
    for (size_t reloader = 0; reloader < 4; ++reloader) {
      if (Sum(cluster.node(reloader).admin().Hints()) > 0) return reloader;
    }
  }
  ADD_FAILURE() << "no node keeps a hint";
  return 0;
}

TEST(Reports, ReportsHintsOfOtherMembersAndSilentMembers) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(WithoutTransfers(5, 0, /*shards=*/2), seed);
    const NodeId down = cluster.IdOf(4);
    cluster.node(4).Crash();
    cluster.RunFor(std::chrono::seconds(20));
    const size_t reloader = KeepOneHint(cluster);
    const NodeId reloader_id = cluster.IdOf(reloader);
    for (size_t asked = 0; asked < 4; ++asked) {
      const TimePoint began = cluster.now();
      const auto reports = ReportsAt(cluster, asked);
      EXPECT_LE(cluster.now() - began, std::chrono::seconds(2));
      ASSERT_EQ(reports.size(), 5u);
      if (asked != reloader) EXPECT_EQ(Sum(cluster.node(asked).admin().Hints()), 0u) << "it keeps none itself";
      ASSERT_EQ(ReportOf(reports, reloader_id).hints.size(), 1u) << "asked " << asked << ", kept by " << reloader;
      EXPECT_EQ(ReportOf(reports, reloader_id).hints[0].owner, down);
      for (const MemberReport& report : reports) EXPECT_EQ(report.answered, report.node != down);
    }
    cluster.node(4).Start();
    cluster.RunFor(std::chrono::seconds(60));
    for (const MemberReport& report : ReportsAt(cluster, 0)) {
      EXPECT_TRUE(report.answered);
      EXPECT_EQ(Sum(report.hints), 0u);
    }
  }
}

// Members that report unowned objects, as on their disks.
std::vector<std::string> SaidToHoldUnowned(TestCluster& cluster) {
  std::vector<std::string> said;
  const auto reports = ReportsAt(cluster, 1);
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.node(i).started()) continue;
    const auto unowned = ReportOf(reports, cluster.IdOf(i)).unowned;
    EXPECT_TRUE(unowned.has_value()) << "node " << i;
    if (unowned.value_or(0) > 0) said.push_back("node " + std::to_string(i) + " has an unowned object");
  }
  return said;
}

TEST(Reports, ReportsUnownedObjectsUntilAllOwnersHaveThem) {
  size_t unowned = 0;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    SimClusterConfig config = WithoutTransfers(5, 1, /*shards=*/2);
    config.service.transfer_max_concurrent = 2;
    TestCluster cluster(config, seed);
    for (int i = 0; i < 60; ++i) Must(cluster.Put(0, NumberedKey(i), "value"));
    // An owner that now lacks the objects, so that no node may drop them.
    cluster.node(0).Crash();
    Must(cluster.Change(1, cluster.Joining({5})));
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.TopologyAt(1)->change_since == 0; }, std::chrono::minutes(5)));
    cluster.RunFor(std::chrono::seconds(20));
    // Node 0 has not looked yet.
    std::vector<std::string> on_disks = Unowned(cluster);
    std::erase(on_disks, "node 0 has an unowned object");
    unowned += on_disks.size();
    EXPECT_EQ(SaidToHoldUnowned(cluster), on_disks);
    cluster.node(0).Start();
    cluster.RunFor(std::chrono::seconds(60));
    EXPECT_TRUE(Unowned(cluster).empty());
    EXPECT_TRUE(SaidToHoldUnowned(cluster).empty());
  }
  EXPECT_GT(unowned, 0u);  // Where the absent node owns what others hold.
}

TEST(Reports, NonMemberIsNeitherAskedNorCounted) {
  TestCluster cluster(WithoutTransfers(3, 1), 1);
  EXPECT_TRUE(ReportsAt(cluster, 3).empty());
  EXPECT_EQ(ReportsAt(cluster, 0).size(), 3u);
}

TEST(Reports, ReceiverReportsItsPartitionsAndTheirChange) {
  TestCluster cluster(WithoutTransfers(3, 1, /*shards=*/2), 1);
  const uint64_t epoch = Must(cluster.Change(0, cluster.Joining({3})));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(3).admin().Ready(); }, std::chrono::seconds(10)));
  const auto reports = ReportsAt(cluster, 1);
  ASSERT_EQ(reports.size(), 4u);
  const MemberReport& joining = ReportOf(reports, cluster.IdOf(3));
  EXPECT_EQ(joining.change_since, epoch);
  double to_copy = 0;
  for (const auto& [n_val, share] : joining.copies) {
    to_copy += share.to_copy;
    EXPECT_EQ(share.copied, 0) << "transfers wait here";
  }
  const auto topology = cluster.TopologyAt(0);
  double to_own = 0;
  for (PartitionId partition = 0; partition < topology->partitions; ++partition) {
    for (const auto& [n_val, share] : joining.copies) {
      const auto owners = PendingOwners(*topology, partition, n_val);
      to_own += std::ranges::find(owners, joining.node) == owners.end() ? 0 : 1;
    }
  }
  EXPECT_GT(to_own, 0);
  EXPECT_EQ(to_copy, to_own);
}

Async<AdminReply> AnswerAs(NodeId node, AdminCall call) {
  co_return AdminReply{200, ToString(node) + " " + call.method + " " + call.target + " " + call.body};
}

TEST(Reports, PassesCallsOnToTheAdminApisOfMembers) {
  TestCluster cluster(WithoutTransfers(4, 0), 1);
  for (size_t i = 0; i < 3; ++i) {
    cluster.node(i).admin().SetAdminApi(
        [id = cluster.IdOf(i)](AdminCall call) { return AnswerAs(id, std::move(call)); });
  }
  cluster.node(2).Crash();
  const std::vector<NodeId> members = {cluster.IdOf(1), cluster.IdOf(0), cluster.IdOf(2), cluster.IdOf(3)};
  const auto replies = cluster.Await(cluster.node(0).admin().CallMembers(members, {"PUT", "/x?y", "body"}));
  ASSERT_EQ(replies.size(), 4u);
  for (const size_t up : {0, 1}) {
    ASSERT_TRUE(replies[up]) << replies[up].error().message;
    EXPECT_EQ(replies[up]->status, 200u);
    EXPECT_EQ(replies[up]->body, ToString(members[up]) + " PUT /x?y body");
  }
  EXPECT_FALSE(replies[2]) << "the node is down";
  EXPECT_FALSE(replies[3]) << "its API has not started";
}

TEST(Reports, ANodeNamesTheMembersThatOnlyOthersReach) {
  SimClusterConfig config;
  config.nodes = 3;
  TestCluster cluster(config);
  cluster.CutLink(0, 1);
  const auto unreached = [&cluster](size_t node) { return cluster.node(node).admin().Identity().unreached.size(); };
  cluster.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(unreached(0), 0u) << "not for a moment";
  cluster.RunFor(std::chrono::seconds(20));
  EXPECT_EQ(unreached(0), 1u);
  EXPECT_EQ(unreached(2), 0u);
}

}  // namespace
}  // namespace dynamo::sim

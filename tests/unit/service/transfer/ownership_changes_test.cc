// Topology changes that shard 0 proposes by itself: changes of ownership, and the node's own leaving.
#include "node/service/transfer/ownership_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "node/service/transfer/decommission.h"
#include "tests/sim/clock.h"
#include "tests/sim/world.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Decides after a tenth of a second, or rejects.
class OwnershipChangesTest : public testing::Test {
 protected:
  ~OwnershipChangesTest() override {
    scope_.Kill();
    world_.Settle();
  }

  Async<Result<uint64_t>> Decide(TopologyChange change) {
    co_await SleepUntil(scope_, clock_, clock_.Now() + Duration(100'000));
    asked_.push_back(std::move(change));
    if (refuse_) co_return Fail(Errc::kQuorumUnmet, "2 of 5 voters answered");
    co_return uint64_t{10};
  }
  // In the change that began at epoch 5.
  static std::shared_ptr<const Topology> Moving(uint32_t partitions) {
    Topology topology;
    topology.partitions = partitions;
    topology.pending = TokenMap(std::vector<NodeId>(partitions, NodeId{7}));
    topology.moved.resize(partitions);
    topology.change_since = 5;
    return std::make_shared<const Topology>(std::move(topology));
  }
  void Move(const std::vector<PartitionId>& partitions) {
    Topology topology = *topology_;
    for (const PartitionId partition : partitions) topology.moved[partition] = true;
    topology_ = std::make_shared<const Topology>(std::move(topology));
  }
  std::vector<PartitionId> TakenOver(size_t at) { return std::get<FinishTransfer>(asked_.at(at).what).partitions; }

  sim::SimWorld world_{1};
  Scope scope_{world_.executor()};
  sim::SimClock clock_{&world_, sim::kNobody, TimePoint{}, 0};
  const ShardEnv env_{.scope = &scope_, .clock = &clock_, .log = {}};
  std::vector<TopologyChange> asked_;
  bool refuse_ = false;
  std::shared_ptr<const Topology> topology_ = Moving(16);
  OwnershipChanges ownership_changes_{&env_, [this] { return topology_; },
                                      [this](TopologyChange change) { return Decide(std::move(change)); }};
  // The node leaves two seconds after it was drained.
  Decommission decommission_{&env_, std::chrono::seconds(2),
                             [this](TopologyChange change) { return Decide(std::move(change)); }};
};

TEST_F(OwnershipChangesTest, ProposesOnceASecondWhatWasReported) {
  ownership_changes_.OnCovered(5, {3, 4});
  world_.RunFor(std::chrono::milliseconds(1200));
  ownership_changes_.OnCovered(5, {1, 3});
  ownership_changes_.OnCovered(5, {2});
  world_.RunFor(std::chrono::milliseconds(800));
  ASSERT_THAT(asked_, SizeIs(1));
  EXPECT_THAT(TakenOver(0), ElementsAre(3u, 4u));
  EXPECT_EQ(std::get<FinishTransfer>(asked_[0].what).since, 5u);
  EXPECT_EQ(asked_[0].operation_id, "");
  world_.RunFor(std::chrono::seconds(1));
  ASSERT_THAT(asked_, SizeIs(2));
  EXPECT_THAT(TakenOver(1), ElementsAre(1u, 2u, 3u));
}

TEST_F(OwnershipChangesTest, FewPartitionsWaitForOthers) {
  ownership_changes_.OnCovered(5, {3});
  world_.RunFor(std::chrono::seconds(4));
  EXPECT_THAT(asked_, IsEmpty());
  world_.RunFor(std::chrono::milliseconds(1200));
  EXPECT_THAT(asked_, SizeIs(1));
}

TEST_F(OwnershipChangesTest, LastPartitionsDoNotWait) {
  topology_ = Moving(3);
  ownership_changes_.OnCovered(5, {0});
  world_.RunFor(std::chrono::milliseconds(1200));
  ASSERT_THAT(asked_, SizeIs(1));
  Move({0});
  ownership_changes_.OnCovered(5, {0, 1, 2});
  world_.RunFor(std::chrono::milliseconds(200));
  ASSERT_THAT(asked_, SizeIs(2));
  EXPECT_THAT(TakenOver(1), ElementsAre(1u, 2u)) << "the first has moved";
}

TEST_F(OwnershipChangesTest, RetriesOnlyAfterANewReport) {
  refuse_ = true;
  ownership_changes_.OnCovered(5, {3, 4});
  world_.RunFor(std::chrono::seconds(5));
  ASSERT_THAT(asked_, SizeIs(1));
  refuse_ = false;
  ownership_changes_.OnCovered(5, {3, 4});
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(asked_, SizeIs(2));
}

TEST_F(OwnershipChangesTest, ForgetsReportsOfAnEarlierChange) {
  ownership_changes_.OnCovered(4, {1, 2});
  ownership_changes_.OnCovered(5, {3, 4});
  ownership_changes_.OnCovered(4, {5});
  world_.RunFor(std::chrono::seconds(8));
  ASSERT_THAT(asked_, SizeIs(1));
  EXPECT_THAT(TakenOver(0), ElementsAre(3u, 4u));
  EXPECT_EQ(std::get<FinishTransfer>(asked_[0].what).since, 5u);
}

TEST_F(OwnershipChangesTest, NodeLeavesOnceAllShardsAreDrained) {
  decommission_.OnDrained(NodeId{7}, 5, 0, 2);
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(asked_, IsEmpty());
  decommission_.OnDrained(NodeId{7}, 5, 1, 2);
  world_.RunFor(std::chrono::seconds(5));
  ASSERT_THAT(asked_, SizeIs(1));
  EXPECT_EQ(std::get<FinishLeaving>(asked_[0].what).node, NodeId{7});
}

TEST_F(OwnershipChangesTest, NodeStaysIfShardsWereDrainedAtDifferentEpochs) {
  decommission_.OnDrained(NodeId{7}, 5, 0, 2);
  decommission_.OnDrained(NodeId{7}, 6, 1, 2);
  decommission_.OnDrained(NodeId{7}, 5, 0, 2);
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(asked_, IsEmpty());
  decommission_.OnDrained(NodeId{7}, 6, 0, 2);
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(asked_, SizeIs(1));
}

TEST_F(OwnershipChangesTest, RetriesUndecidedLeaving) {
  refuse_ = true;
  decommission_.OnDrained(NodeId{7}, 5, 0, 1);
  world_.RunFor(std::chrono::milliseconds(4500));
  EXPECT_THAT(asked_, SizeIs(3));
  refuse_ = false;
  world_.RunFor(std::chrono::seconds(10));
  EXPECT_THAT(asked_, SizeIs(4));
}

TEST_F(OwnershipChangesTest, NodeLeavesAfterTheGracePeriod) {
  decommission_.OnDrained(NodeId{7}, 5, 0, 1);
  world_.RunFor(std::chrono::milliseconds(1900));
  decommission_.OnDrained(NodeId{7}, 5, 0, 1);
  EXPECT_THAT(asked_, IsEmpty());
  world_.RunFor(std::chrono::milliseconds(300));
  EXPECT_THAT(asked_, SizeIs(1)) << "another report does not extend the grace period";
}

TEST_F(OwnershipChangesTest, NewEpochRestartsTheGracePeriod) {
  decommission_.OnDrained(NodeId{7}, 5, 0, 2);
  decommission_.OnDrained(NodeId{7}, 5, 1, 2);
  world_.RunFor(std::chrono::seconds(1));
  decommission_.OnDrained(NodeId{7}, 6, 0, 2);
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(asked_, IsEmpty()) << "one shard has not reported for this epoch";
  decommission_.OnDrained(NodeId{7}, 6, 1, 2);
  world_.RunFor(std::chrono::milliseconds(1900));
  EXPECT_THAT(asked_, IsEmpty());
  world_.RunFor(std::chrono::milliseconds(300));
  EXPECT_THAT(asked_, SizeIs(1));
}

TEST_F(OwnershipChangesTest, AcceptsReportsOfANewerEpochDuringTheGracePeriod) {
  decommission_.OnDrained(NodeId{7}, 5, 0, 1);
  world_.RunFor(std::chrono::seconds(1));
  decommission_.OnDrained(NodeId{7}, 6, 0, 1);
  world_.RunFor(std::chrono::seconds(10));
  EXPECT_THAT(asked_, SizeIs(1)) << "reports are not repeated";
}

}  // namespace
}  // namespace dynamo

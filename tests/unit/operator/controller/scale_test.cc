// Scaling through the whole operator, with a simulated Kubernetes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::IsEmpty;

constexpr char kShopSets[] = "/apis/apps/v1/namespaces/shop/statefulsets/";
constexpr char kShopClaims[] = "/api/v1/namespaces/shop/persistentvolumeclaims";

class Scale : public ::testing::Test {
 protected:
  Scale() { EXPECT_TRUE(world_.RunUntilReady()); }
  ~Scale() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  // Runs until an operation reaches this step; false: it never did.
  bool RunUntil(const std::string& step) {
    for (int i = 0; i < 60 && world_.OperationStep() != step; ++i) world_.Pass(), world_.Act();
    return world_.OperationStep() == step;
  }
  std::string ReasonOf(const char* type) {
    const auto conditions = kube::Conditions::FromStatus(world_.Cluster());
    return conditions.Get(type) == nullptr ? "" : conditions.Get(type)->reason;
  }
  size_t Claims() { return world_.api.List(kShopClaims).size(); }

  World world_;
};

TEST_F(Scale, FillsRacksInTurnAndEmptiesThemInReverse) {
  world_.ScaleTo(5);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
  EXPECT_EQ(world_.StateOf("demo-b-1"), "normal");
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.replicas"), 5);
  world_.ScaleTo(3);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
  EXPECT_EQ(world_.OperationStep(), "");
}

TEST_F(Scale, AddsManyNodesInOneChangeOfTheRing) {
  world_.ScaleTo(9);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.readyReplicas"), 9);
  EXPECT_EQ(world_.ring_changes(), 1) << "each partition moves once";
  EXPECT_EQ(world_.StateOf("demo-c-2"), "normal");
}

TEST_F(Scale, RemovesManyNodesInOneChangeOfTheRing) {
  world_.ScaleTo(9);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.ScaleTo(3);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.ring_changes(), 2) << "each partition moves once there and once back";
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.replicas"), 3);
  EXPECT_EQ(Claims(), 3u);
  EXPECT_EQ(world_.EventsOf("Decommissioned"), 1);
}

TEST_F(Scale, MovesARackInOneChangeOfTheRing) {
  const auto racks = [](int a, int b) {
    return kube::json::array{Object{{"name", "a"}, {"replicas", a}}, Object{{"name", "b"}, {"replicas", b}},
                             Object{{"name", "c"}, {"replicas", 1}}};
  };
  world_.Apply({{"replicas", 4}, {"racks", racks(2, 1)}});
  ASSERT_TRUE(world_.RunUntilReady());
  world_.Apply({{"racks", racks(0, 3)}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.ring_changes(), 2);
  EXPECT_EQ(world_.StateOf("demo-b-2"), "normal");
  EXPECT_EQ(kube::IntAt(world_.api.Get(std::string(kShopSets) + "demo-a"), "spec.replicas"), 0);
  EXPECT_EQ(Claims(), 4u);
}

TEST_F(Scale, WaitsForAllNewPodsThatMayAnswer) {
  world_.set_node_silent("demo-b-1", true);
  world_.ScaleTo(5);
  world_.Turn(3);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "") << "it may answer at any moment";
  world_.set_node_silent("demo-b-1", false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.ring_changes(), 1);
}

TEST_F(Scale, KeepsVolumeIfRequested) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.Apply({{"replicas", 3}, {"storage", {{"retention", {{"whenScaled", "Retain"}}}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 4u);
  // The volume of a removed node needs manual intervention if a new pod gets it.
  world_.ScaleTo(4);
  EXPECT_FALSE(world_.RunUntilReady(20));
  EXPECT_EQ(ReasonOf("Degraded"), "VolumeHasLeft");
}

TEST_F(Scale, KeepsNodeIfOthersLackSpace) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_disk({1000 << 20, 150 << 20, 96 << 20, 300 << 20, false});
  world_.ScaleTo(3);
  ASSERT_TRUE(RunUntil("ScaleDown/Leave"));
  world_.Turn(10);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
  EXPECT_EQ(ReasonOf("Degraded"), "InsufficientSpace");
  world_.set_disk({2000 << 20, 1150 << 20, 96 << 20, 300 << 20, false});
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
}

TEST_F(Scale, KeepsNodeWhoseRemovalIsNotKnownToBeSafe) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_ready_without(1);
  world_.ScaleTo(3);
  ASSERT_TRUE(RunUntil("ScaleDown/Leave"));
  for (int i = 0; i < 10; ++i) world_.Pass(), world_.Act();
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.ring.underReplicated"), 1);
  EXPECT_FALSE(world_.RunUntilReady(3));
  world_.set_ready_without(2);
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
}

TEST_F(Scale, CancelsLeaveIfSizeIsSetBack) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_nodes_slow(true);
  world_.ScaleTo(3);
  for (int i = 0; i < 10 && world_.StateOf("demo-a-1") != "leaving"; ++i) world_.Pass(), world_.Act();
  ASSERT_EQ(world_.StateOf("demo-a-1"), "leaving");
  world_.ScaleTo(4);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
  EXPECT_EQ(Claims(), 4u);
}

TEST_F(Scale, DeletesVolumeOfNodeThatNeverJoined) {
  world_.set_node_silent("demo-a-1", true);
  world_.ScaleTo(4);
  world_.Turn(6);
  ASSERT_EQ(Claims(), 4u);
  world_.ScaleTo(3);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
}

TEST_F(Scale, MovesNewNodeWhoseKubeNodeIsLost) {
  world_.set_node_silent("demo-a-1", true);
  world_.ScaleTo(4);
  world_.Turn(6);
  const std::string volume = world_.VolumeAt("demo-a-1");
  ASSERT_NE(volume, "");
  world_.RenewKubeNode("demo-a-1");
  world_.set_node_silent("demo-a-1", false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_NE(world_.VolumeAt("demo-a-1"), volume);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
}

// The ring continues without the node, and a new one joins if it is requested.
TEST_F(Scale, ContinuesWithoutNodeThatLostItsVolume) {
  world_.set_nodes_slow(true);
  world_.ScaleTo(4);
  for (int i = 0; i < 10 && world_.StateOf("demo-a-1") != "joining"; ++i) world_.Turn(1);
  const std::string first = world_.NodeIdAt("demo-a-1");
  world_.LoseVolume("demo-a-1");
  world_.Turn(5);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_NE(world_.NodeIdAt("demo-a-1"), first);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");

  world_.set_nodes_slow(true);
  world_.ScaleTo(3);
  for (int i = 0; i < 10 && world_.StateOf("demo-a-1") != "leaving"; ++i) world_.Turn(1);
  world_.LoseVolume("demo-a-1");
  world_.Turn(5);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.replicas"), 3);
}

TEST_F(Scale, ReplacesVolumeLostDuringLeaveFirst) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_nodes_slow(true);
  world_.ScaleTo(3);
  for (int i = 0; i < 10 && world_.StateOf("demo-a-1") != "leaving"; ++i) world_.Turn(1);
  world_.LoseVolume("demo-b-0");
  world_.Turn(1);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_EQ(world_.EventsOf("DecommissionPostponed"), 1);
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 1);
  EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.replicas"), 3);
}

TEST_F(Scale, CancelsJoinThatCannotComplete) {
  world_.set_nodes_slow(true);
  world_.ScaleTo(4);
  for (int i = 0; i < 10 && world_.StateOf("demo-a-1") != "joining"; ++i) world_.Turn(1);
  world_.set_node_silent("demo-a-1", true);
  world_.ScaleTo(3);
  world_.Turn(2);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "leaving");
  world_.set_nodes_slow(false);
  world_.Turn(3);
  EXPECT_THAT(world_.GetCondition("Ready").message, ::testing::HasSubstr("dynamoctl cluster forget"))
      << "it may store hints";
  world_.set_node_silent("demo-a-1", false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
}

TEST_F(Scale, CancelsJoinWhoseSecondNodeIsDownOrLost) {
  world_.set_nodes_slow(true);
  world_.ScaleTo(5);
  for (int i = 0; i < 10 && world_.StateOf("demo-b-1") != "joining"; ++i) world_.Turn(1);
  world_.Turn(1);
  world_.set_node_silent("demo-b-1", true);
  world_.ScaleTo(3);
  world_.Turn(2);
  EXPECT_EQ(world_.StateOf("demo-b-1"), "leaving");
  world_.set_node_silent("demo-b-1", false);
  world_.LoseVolume("demo-b-1");
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Claims(), 3u);
}

TEST_F(Scale, RestoresSizeOfStatefulSetScaledByOthers) {
  const auto scale = [&](const char* set, int replicas) {
    world_.api.Do("PATCH", std::string(kShopSets) + set, {{"spec", {{"replicas", replicas}}}});
    world_.Act();
    ASSERT_TRUE(world_.RunUntilReady()) << set << " to " << replicas;
    EXPECT_EQ(kube::IntAt(world_.Cluster(), "status.replicas"), 3) << set << " to " << replicas;
  };
  const std::string before = world_.EndState();
  for (const char* set : {"demo-a", "demo-b", "demo-c"})
    world_.api.Do("PATCH", std::string(kShopSets) + set, {{"spec", {{"replicas", 0}}}});
  world_.Act();
  world_.Apply({{"paused", true}});
  world_.Pass();
  EXPECT_EQ(world_.GetCondition("Available").status, "False") << "no node is ready";
  world_.Apply({{"paused", false}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("ScalingUndone"), 3);
  scale("demo-b", 0);
  scale("demo-b", 3);
  EXPECT_EQ(world_.EndState(), before);
  // The size was raised since, so the extra pod joins.
  world_.api.Do("PATCH", std::string(kShopSets) + "demo-b", {{"spec", {{"replicas", 2}}}});
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.StateOf("demo-b-1"), "normal");
}

TEST_F(Scale, BeginsNothingWhileNodeIsUnresponsive) {
  world_.set_node_silent("demo-b-0", true);
  world_.ScaleTo(4);
  EXPECT_FALSE(world_.RunUntilReady(10));
  EXPECT_EQ(world_.OperationStep(), "");
  EXPECT_EQ(ReasonOf("Progressing"), "NodeDown");
  world_.set_node_silent("demo-b-0", false);
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(Scale, PausesRunningOperation) {
  world_.set_nodes_slow(true);
  world_.ScaleTo(4);
  ASSERT_TRUE(RunUntil("ScaleUp/Join"));
  world_.Apply({{"paused", true}});
  world_.set_nodes_slow(false);
  world_.Pass();
  const int writes = world_.writes();
  for (int i = 0; i < 5; ++i) world_.Pass();
  EXPECT_EQ(world_.OperationStep(), "ScaleUp/Join");
  EXPECT_EQ(world_.writes(), writes);
  world_.Apply({{"paused", false}});
  EXPECT_TRUE(world_.RunUntilReady());
}

}  // namespace
}  // namespace dynamo::op

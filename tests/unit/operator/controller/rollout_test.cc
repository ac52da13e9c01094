// Rollouts through the whole operator, with a simulated Kubernetes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kPlaces[] = {"demo-a-0", "demo-b-0", "demo-c-0"};

class Rollout : public ::testing::Test {
 protected:
  Rollout() {
    EXPECT_TRUE(world_.RunUntilReady());
    Remember();
  }
  ~Rollout() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  void Remember() {
    for (const char* pod : kPlaces) uids_[pod] = world_.PodUidAt(pod), ids_[pod] = world_.NodeIdAt(pod);
  }
  // Racks whose pods were recreated, such as "abc".
  std::string Restarted() {
    std::string out;
    for (const char* pod : kPlaces) out += world_.PodUidAt(pod) == uids_[pod] ? "" : std::string(1, pod[5]);
    return out;
  }
  bool RunUntilDegraded(const std::string& reason) {
    for (int i = 0; i < 60 && world_.GetCondition("Degraded").reason != reason; ++i) world_.Pass(), world_.Act();
    return world_.GetCondition("Degraded").reason == reason;
  }

  World world_;
  std::map<std::string, std::string> uids_, ids_;
};

TEST_F(Rollout, RestartsEveryNodeOnceForNewImage) {
  world_.Apply({{"version", "1.1.0"}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
  for (const char* pod : kPlaces) {
    EXPECT_EQ(world_.ImageAt(pod), "dynamo:1.1.0");
    EXPECT_EQ(world_.NodeIdAt(pod), ids_[pod]);
  }
  EXPECT_EQ(world_.EventsOf("NodeRestarted"), 3);
  EXPECT_EQ(world_.GetCondition("UpdatePending").status, "False");
  Remember();
  world_.Turn(10);
  EXPECT_EQ(Restarted(), "");
}

TEST_F(Rollout, RestartsNodesForSettingsAndRestartTokenOnly) {
  world_.Apply({{"config", {{"siblings-max", "50"}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
  Remember();
  world_.Apply({{"restartToken", "again"}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
  Remember();
  world_.Apply({{"storage", {{"retention", {{"whenScaled", "Retain"}}}}}, {"update", {{"minReadySeconds", 5}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  world_.Turn(5);
  EXPECT_EQ(Restarted(), "");
}

TEST_F(Rollout, StopsNoPodWhoseVolumeIsOutsideItsZone) {
  const auto racks = [](const char* zone) {
    return kube::json::array{kube::Object{{"name", "a"}, {"zone", zone}}, kube::Object{{"name", "b"}},
                             kube::Object{{"name", "c"}}};
  };
  world_.Apply({{"racks", racks("elsewhere")}, {"hibernated", true}});
  world_.Turn(10);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "ZoneMismatch");
  world_.set_node_silent("demo-a-0", true);
  world_.Turn(3);
  world_.set_node_silent("demo-a-0", false);
  EXPECT_EQ(Restarted(), "");
  world_.Apply({{"racks", racks("")}, {"hibernated", false}});
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(Rollout, CorrectsTheImageOfAPodThatHasNotJoined) {
  world_.Apply({{"image", "broken:1"}, {"replicas", 4}});
  world_.Turn(6);
  world_.Apply({{"image", "dynamo:1.0.0"}, {"replicas", 4}});
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
}

TEST_F(Rollout, RestartsNothingAfterOperatorUpgrade) {
  world_.StartOperator(Plan, "registry.example/dynamo");
  world_.Turn(10);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "");
  EXPECT_EQ(world_.GetCondition("UpdatePending").status, "True");
  EXPECT_EQ(world_.GetCondition("UpdatePending").reason, "PodsOfOlderTemplate");
  world_.Apply({{"restartToken", "now"}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
  EXPECT_EQ(world_.ImageAt("demo-a-0"), "registry.example/dynamo:1.0.0");
  EXPECT_EQ(world_.GetCondition("UpdatePending").status, "False");
}

TEST_F(Rollout, RestartsPodsWithoutHashOnlyAfterNextChange) {
  for (const char* pod : kPlaces) {
    world_.api.Do("PATCH", std::string("/api/v1/namespaces/shop/pods/") + pod,
                  {{"metadata", {{"annotations", nullptr}}}});
  }
  world_.Turn(10);
  EXPECT_EQ(Restarted(), "");
  world_.Apply({{"version", "1.1.0"}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
}

TEST_F(Rollout, StopsAtFirstPodWithBrokenImageAndRecovers) {
  world_.Apply({{"image", "broken:1"}});
  ASSERT_TRUE(RunUntilDegraded("PodsBlocked"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("demo-c-0: ErrImagePull"));
  world_.Turn(30);
  EXPECT_EQ(Restarted(), "c");
  EXPECT_EQ(world_.GetCondition("Available").status, "True");
  world_.Apply({{"image", ""}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "c");
  EXPECT_EQ(world_.ImageAt("demo-c-0"), "dynamo:1.0.0");
  EXPECT_EQ(world_.GetCondition("Degraded").status, "False");
}

TEST_F(Rollout, PartitionKeepsOldPods) {
  world_.Apply({{"version", "1.1.0"}, {"update", {{"partition", 2}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  world_.Turn(5);
  EXPECT_EQ(Restarted(), "c");
  EXPECT_EQ(world_.GetCondition("UpdatePending").reason, "RolloutPending");
  EXPECT_THAT(world_.GetCondition("UpdatePending").message, HasSubstr("2 of 3 pods"));
  world_.Apply({{"update", {{"partition", 0}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
}

TEST_F(Rollout, ReportsPartitionThatBlocksRestartAfterDeadline) {
  world_.set_ready_without(1);
  world_.Apply({{"version", "1.1.0"}, {"update", {{"progressDeadline", "60s"}}}});
  ASSERT_TRUE(RunUntilDegraded("RolloutBlocked"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("partition 5 has 1 ready owners and needs 2"));
  world_.Turn(10);
  EXPECT_EQ(Restarted(), "");
  EXPECT_EQ(world_.EventsOf("RolloutBlocked"), 1);
  world_.set_ready_without(2);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
}

TEST_F(Rollout, MinReadySecondsDoNotCountTowardsTheDeadline) {
  world_.Apply({{"version", "1.1.0"}, {"update", {{"progressDeadline", "60s"}, {"minReadySeconds", 200}}}});
  ASSERT_TRUE(world_.RunUntilReady(200));
  EXPECT_EQ(Restarted(), "abc");
  EXPECT_EQ(world_.EventsOf("OperationBlocked") + world_.EventsOf("RolloutBlocked"), 0);
}

TEST_F(Rollout, RestartsUnresponsiveNodeFirstAndWaitsForIt) {
  world_.set_node_silent("demo-a-0", true);
  world_.Apply({{"version", "1.1.0"}});
  world_.Turn(20);
  EXPECT_EQ(Restarted(), "a");
  world_.set_node_silent("demo-a-0", false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "abc");
}

TEST_F(Rollout, ReplacesLostVolumeFirst) {
  world_.Apply({{"version", "1.1.0"}});
  for (int i = 0; i < 20 && world_.OperationStep() != "Rollout/AwaitReady"; ++i) world_.Pass(), world_.Act();
  ASSERT_EQ(world_.OperationStep(), "Rollout/AwaitReady");
  world_.LoseVolume("demo-c-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("RolloutInterrupted"), 1);
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 1);
  EXPECT_NE(world_.NodeIdAt("demo-c-0"), ids_["demo-c-0"]);
  EXPECT_EQ(world_.NodeIdAt("demo-b-0"), ids_["demo-b-0"]);
  EXPECT_EQ(Restarted(), "abc");
}

class RolloutOfRacks : public ::testing::Test {
 protected:
  RolloutOfRacks() {
    world_.Apply({{"replicas", 9}, {"update", {{"maxUnavailable", 3}}}});
    EXPECT_TRUE(world_.RunUntilReady());
  }
  ~RolloutOfRacks() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  World world_;
};

TEST_F(RolloutOfRacks, RestartsNineNodesInThreeSteps) {
  world_.Apply({{"version", "1.1.0"}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("NodeRestarted"), 3);
  for (const char* pod : {"demo-a-0", "demo-b-1", "demo-c-2"}) EXPECT_EQ(world_.ImageAt(pod), "dynamo:1.1.0");
}

TEST_F(RolloutOfRacks, KeepsToPartitionAndLimit) {
  world_.Apply({{"version", "1.1.0"}, {"update", {{"maxUnavailable", 2}, {"partition", 3}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("NodeRestarted"), 3) << "two of each rack together";
  EXPECT_EQ(world_.ImageAt("demo-a-0"), "dynamo:1.0.0");
  EXPECT_EQ(world_.ImageAt("demo-a-1"), "dynamo:1.1.0");
}

TEST_F(RolloutOfRacks, StopsAtTheFirstRackWithBrokenImage) {
  world_.Apply({{"image", "broken:1"}});
  world_.Turn(30);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "PodsBlocked");
  EXPECT_EQ(world_.GetCondition("Available").status, "True");
  EXPECT_EQ(world_.ImageAt("demo-c-0"), "broken:1");
  EXPECT_EQ(world_.ImageAt("demo-b-2"), "dynamo:1.0.0");
  world_.Apply({{"image", ""}});
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(Rollout, DeletesNoPodBasedOnOutdatedView) {
  kube::json::array before;
  for (const Object& pod : world_.api.List("/api/v1/namespaces/shop/pods")) before.push_back(pod);
  const Object stale{{"kind", "PodList"}, {"metadata", {{"resourceVersion", "1"}}}, {"items", before}};
  world_.Apply({{"version", "1.1.0"}});
  ASSERT_TRUE(world_.RunUntilReady());
  Remember();
  world_.api.set_intercept([&](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "GET" || !request.path.ends_with("/pods")) return std::nullopt;
    return testing::FakeReply{200, kube::json::serialize(stale), {}};
  });
  world_.Turn(10);
  EXPECT_EQ(world_.OperationStep(), "Rollout/Restart") << "it considered them outdated";
  EXPECT_EQ(Restarted(), "") << "deletes a pod, not a name";
  world_.api.set_intercept([](const testing::FakeRequest&) { return std::nullopt; });
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Restarted(), "");
}

TEST_F(Rollout, ReplacesBrokenImageOfNewCluster) {
  World fresh;
  fresh.Apply({{"image", "broken:1"}});
  EXPECT_FALSE(fresh.RunUntilReady(10));
  EXPECT_EQ(fresh.OperationStep(), "Create/Objects");
  fresh.Apply({{"image", "dynamo:1.0.0"}});
  EXPECT_TRUE(fresh.RunUntilReady());
  EXPECT_THAT(fresh.violations(), IsEmpty());
}

TEST_F(Rollout, ScalesUpBeforeAndDownAfterRollout) {
  world_.Apply({{"version", "1.1.0"}, {"replicas", 4}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("NodeJoined"), 1);
  EXPECT_EQ(world_.EventsOf("NodeRestarted"), 3) << "the new node has the new template";
  world_.Apply({{"version", "1.2.0"}, {"replicas", 3}});
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_EQ(world_.EventsOf("Decommissioned"), 1);
  EXPECT_EQ(world_.ImageAt("demo-b-0"), "dynamo:1.2.0");
}

}  // namespace
}  // namespace dynamo::op

// Replacement of lost volumes and Kubernetes nodes through the whole operator, with a simulated
// Kubernetes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ReplaceWorld : public ::testing::Test {
 protected:
  ReplaceWorld() {
    world_.Apply({{"replacement", {{"failureDetectionDelay", "40s"}}}});
    EXPECT_TRUE(world_.RunUntilReady());
    // Losses are detected by what the status recorded before.
    old_id_ = world_.NodeIdAt("demo-b-0");
    old_volume_ = world_.VolumeAt("demo-b-0");
  }
  ~ReplaceWorld() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  // Runs until Degraded has this reason; false: it never had.
  bool RunUntilDegraded(const std::string& reason) {
    for (int i = 0; i < 30 && world_.GetCondition("Degraded").reason != reason; ++i) world_.Pass(), world_.Act();
    return world_.GetCondition("Degraded").reason == reason;
  }
  // `lost`: expected number of VolumeLost events.
  void ExpectReplaced(int lost = 1) {
    EXPECT_NE(world_.NodeIdAt("demo-b-0"), old_id_);
    EXPECT_EQ(world_.StateOf("demo-b-0"), "normal");
    for (const char* event :
         {"ReplacementStarted", "AntiEntropyStarted", "AntiEntropyCompleted", "ReplacementCompleted"}) {
      EXPECT_EQ(world_.EventsOf(event), 1) << event;
    }
    EXPECT_EQ(world_.EventsOf("VolumeLost"), lost);
    const Object compared = *kube::Find(world_.Cluster(), "status.antiEntropy")->if_object();
    EXPECT_EQ(kube::StringAt(compared, "lastReplacement.nodeID"), world_.NodeIdAt("demo-b-0"));
    EXPECT_EQ(kube::IntAt(compared, "lastReplacement.keysRepaired"), 17);
    EXPECT_EQ(kube::StringAt(compared, "lastCompleted"), "") << "one node's comparison is not that of all";
    EXPECT_EQ(world_.OperationStep(), "");
    EXPECT_EQ(kube::StringAt(world_.Cluster(), "status.suspicion.node"), "");
  }

  World world_;
  std::string old_id_, old_volume_;
};

TEST_F(ReplaceWorld, ReplacesNodeWithDeletedVolume) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  ExpectReplaced();
}

TEST_F(ReplaceWorld, ReplacesNodeWhileAFieldIsRefused) {
  const std::string other = world_.PodUidAt("demo-a-0");
  world_.Apply({{"config", {{"hint-retry-ms", "soon"}}}});
  world_.LoseVolume("demo-b-0");
  for (int i = 0; i < 60 && world_.EventsOf("ReplacementCompleted") == 0; ++i) world_.Act(), world_.Pass();
  world_.Turn(2);
  ExpectReplaced();
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "SpecInvalid");
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("spec.config.hint-retry-ms"));
  EXPECT_EQ(world_.GetCondition("Available").status, "True");
  EXPECT_EQ(world_.PodUidAt("demo-a-0"), other);
  world_.Apply({{"config", {{"hint-retry-ms", "90s"}}}});
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(ReplaceWorld, ReplacesNodeWhileAnObjectIsRefused) {
  world_.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "PATCH" || !request.path.ends_with("/statefulsets/demo-a")) return std::nullopt;
    return testing::FakeReply{422, R"({"kind":"Status","reason":"Invalid","message":"tolerations[0].operator"})", {}};
  });
  world_.Apply({{"pod", {{"tolerations", kube::json::array{Object{{"operator", "Like"}}}}}}});
  world_.LoseVolume("demo-b-0");
  for (int i = 0; i < 60 && world_.EventsOf("ReplacementCompleted") == 0; ++i) world_.Act(), world_.Pass();
  world_.Turn(2);
  ExpectReplaced();
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "ObjectRefused");
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("tolerations[0].operator"));
}

TEST_F(ReplaceWorld, ReplacesNewNodeWhoseVolumeIsLostBeforeComparison) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  for (int i = 0; i < 40 && world_.OperationStep() != "Replace/Repair"; ++i) world_.Act(), world_.Pass();
  ASSERT_EQ(world_.OperationStep(), "Replace/Repair");
  const std::string second = world_.NodeIdAt("demo-b-0");
  world_.LoseVolume("demo-b-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_NE(world_.NodeIdAt("demo-b-0"), second);
  EXPECT_EQ(world_.StateOf("demo-b-0"), "normal");
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 2);
}

TEST_F(ReplaceWorld, ReplacesNewNodeWhoseVolumeIsLostBeforeRebuild) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  world_.set_nodes_slow(true);
  for (int i = 0; i < 40 && world_.StateOf("demo-b-0") != "joining"; ++i) world_.Turn(1);
  world_.Turn(2);
  const std::string second = world_.NodeIdAt("demo-b-0");
  world_.LoseVolume("demo-b-0");
  for (int i = 0; i < 40 && world_.EventsOf("ReplacementStarted") < 2; ++i) world_.Turn(1);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_NE(world_.NodeIdAt("demo-b-0"), second);
  EXPECT_EQ(world_.StateOf("demo-b-0"), "normal");
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 1);
}

TEST_F(ReplaceWorld, KeepsNodeWhosePodRestartsOnItsVolume) {
  world_.api.Do("DELETE", "/api/v1/namespaces/shop/pods/demo-b-0");
  world_.Turn(10);
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.NodeIdAt("demo-b-0"), old_id_);
  EXPECT_EQ(world_.EventsOf("VolumeLost"), 0);
}

TEST_F(ReplaceWorld, MovesPodOfRemovedKubeNodeAndReplacesItsNode) {
  world_.RemoveKubeNode("demo-b-0");
  world_.Act();
  for (int i = 0; i < 40 && world_.EventsOf("ReplacementCompleted") == 0; ++i) world_.Pass(), world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_NE(world_.VolumeAt("demo-b-0"), old_volume_);
  ExpectReplaced();
}

TEST_F(ReplaceWorld, DetectsReinstalledKubeNodeOfSameName) {
  world_.RenewKubeNode("demo-b-0");
  world_.Act();
  for (int i = 0; i < 40 && world_.EventsOf("ReplacementCompleted") == 0; ++i) world_.Pass(), world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_NE(world_.VolumeAt("demo-b-0"), old_volume_);
  ExpectReplaced();
}

TEST_F(ReplaceWorld, KeepsNodeOnUnavailableKubeNode) {
  world_.PowerOff("demo-b-0");
  ASSERT_TRUE(RunUntilDegraded("MachineAway"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("kubectl delete node machine-of-" + old_volume_));
  world_.Turn(5);
  EXPECT_EQ(world_.VolumeAt("demo-b-0"), old_volume_);
  world_.PowerOn("demo-b-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.NodeIdAt("demo-b-0"), old_id_);
  EXPECT_EQ(world_.EventsOf("VolumeLost"), 0);
}

TEST_F(ReplaceWorld, KeepsNodeWhoseKubeNodeReturnsInTime) {
  world_.PowerOff("demo-b-0");
  world_.Turn(3);
  EXPECT_EQ(world_.GetCondition("Progressing").reason, "MachineAway");
  EXPECT_EQ(world_.GetCondition("Degraded").status, "False");
  world_.PowerOn("demo-b-0");
  world_.Act();
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.VolumeAt("demo-b-0"), old_volume_);
}

TEST_F(ReplaceWorld, ReportsCommandsWithPolicyManual) {
  world_.Apply({{"replacement", {{"policy", "Manual"}}}});
  world_.LoseVolume("demo-b-0");
  world_.Act();
  ASSERT_TRUE(RunUntilDegraded("VolumeLost"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("dynamoctl cluster replace " + old_id_));
  EXPECT_EQ(world_.OperationStep(), "");
  EXPECT_EQ(world_.StateOf("demo-b-0"), "");
  world_.Apply({{"replacement", {{"policy", "Automatic"}}}});
  EXPECT_TRUE(world_.RunUntilReady());
  ExpectReplaced(/*lost=*/2);
}

TEST_F(ReplaceWorld, DeletesNothingIfTwoOfThreeVolumesAreLost) {
  const std::string other = world_.NodeIdAt("demo-c-0");
  world_.LoseVolume("demo-b-0");
  world_.LoseVolume("demo-c-0");
  world_.Act();
  ASSERT_TRUE(RunUntilDegraded("DataAtRisk"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("force-topology"));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr(old_id_ + "," + other));
  const int writes = world_.writes();
  world_.Turn(6);
  EXPECT_LE(world_.writes() - writes, 2) << "only the status";
  EXPECT_EQ(world_.OperationStep(), "");
}

TEST_F(ReplaceWorld, DeletesNothingIfTwoOfThreeKubeNodesAreLost) {
  const std::string other = world_.VolumeAt("demo-c-0");
  world_.RemoveKubeNode("demo-b-0");
  world_.RemoveKubeNode("demo-c-0");
  world_.Turn(20);
  EXPECT_EQ(world_.VolumeAt("demo-b-0"), old_volume_);
  EXPECT_EQ(world_.VolumeAt("demo-c-0"), other);
  EXPECT_EQ(world_.GetCondition("Ready").status, "False");
}

TEST_F(ReplaceWorld, ReplacesSeveralNodesOneAfterTheOther) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  world_.LoseVolume("demo-c-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 2);
  EXPECT_EQ(world_.StateOf("demo-c-0"), "normal");
}

TEST_F(ReplaceWorld, ReportsANodeThatIsCutOffAlsoInACalmCluster) {
  for (const char* pod : {"demo-a-0", "demo-c-0"}) {
    world_.Pass();
    world_.set_cut_off(pod);
    world_.PassUndisturbed();
    EXPECT_EQ(world_.GetCondition("Ready").message,
              std::string("NodeCutOff: other members do not reach ") + pod + " on port 8099");
    world_.set_cut_off("");
    world_.PassUndisturbed();
    EXPECT_EQ(world_.GetCondition("Ready").status, "True");
  }
}

TEST_F(ReplaceWorld, NamesTheSmallerSideOfACutInALargeCluster) {
  world_.ScaleTo(15);
  ASSERT_TRUE(world_.RunUntilReady(400));
  world_.set_cut_off("demo-a-");
  world_.Pass();
  EXPECT_THAT(world_.GetCondition("Ready").message, HasSubstr("other members do not reach demo-a-0, demo-a-1"));
}

constexpr char kDisruptionBudget[] = "/apis/policy/v1/namespaces/shop/poddisruptionbudgets/demo";

int64_t EvictionsIn(World* world) { return kube::IntAt(world->api.Get(kDisruptionBudget), "spec.maxUnavailable"); }

TEST_F(ReplaceWorld, ReportsABrokenLinkAndRestartsNoNodeBesideIt) {
  const int pods = world_.pods_made();
  world_.set_unreached("demo-b-0", {"demo-c-0"});
  world_.PassUndisturbed();
  EXPECT_EQ(world_.GetCondition("Ready").message, "NodeCutOff: demo-b-0 does not reach demo-c-0 on port 8099");
  EXPECT_THAT(world_.GetCondition("Available").message, HasSubstr("requests to some nodes can fail"));
  EXPECT_EQ(EvictionsIn(&world_), 0);
  world_.Apply({{"restartToken", "now"}});
  world_.Turn(5);
  EXPECT_EQ(world_.pods_made(), pods);
  world_.set_unreached("demo-b-0", {});
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_GT(world_.pods_made(), pods);
  EXPECT_EQ(EvictionsIn(&world_), 1);
}

TEST_F(ReplaceWorld, DisruptionBudgetFollowsTheNodesDuringAPause) {
  world_.Apply({{"paused", true}});
  world_.set_cut_off("demo-b-0");
  world_.Pass();
  EXPECT_EQ(EvictionsIn(&world_), 0);
  world_.set_cut_off("");
  world_.api.Do("DELETE", kDisruptionBudget);
  world_.Pass();
  EXPECT_EQ(EvictionsIn(&world_), 1);
}

TEST_F(ReplaceWorld, AllowsNoEvictionBesideAReadyPodThatDoesNotAnswer) {
  world_.set_node_silent("demo-b-0", true);
  world_.Pass();
  EXPECT_EQ(EvictionsIn(&world_), 0);
  EXPECT_THAT(world_.GetCondition("Available").message, HasSubstr("the operator gets no answer from demo-b-0"));
}

TEST_F(ReplaceWorld, AddsNoNodeBesideOneThatIsCutOff) {
  world_.set_cut_off("demo-b-0");
  world_.ScaleTo(4);
  world_.Turn(2);
  EXPECT_EQ(world_.OperationStep(), "");
}

TEST_F(ReplaceWorld, CountsNoOwnerThatWasRolledBack) {
  world_.set_rolled_back("demo-b-0");
  world_.Act();
  world_.set_ready_without(1);
  world_.Pass();
  EXPECT_THAT(world_.GetCondition("Degraded").message, ::testing::HasSubstr("demo-b-0 reports \"rolled back\""));
  EXPECT_EQ(world_.GetCondition("Available").status, "False");
}

TEST_F(ReplaceWorld, FailedRequestDoesNotRestartTheDeadline) {
  world_.set_node_silent("demo-b-0", true);
  world_.Turn(2);
  const std::string since = kube::StringAt(world_.Cluster(), "status.progress.since");
  ASSERT_NE(since, "");
  world_.api.set_intercept([](const testing::FakeRequest& request) {
    return request.path.ends_with("/pods") ? std::optional(testing::FakeReply{500, "", {}}) : std::nullopt;
  });
  world_.Pass();
  world_.api.set_intercept(nullptr);
  world_.Turn(2);
  EXPECT_EQ(kube::StringAt(world_.Cluster(), "status.progress.since"), since);
}

TEST_F(ReplaceWorld, ReplacesTwoVolumesThatAreLostTogether) {
  world_.ScaleTo(6);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_ready_without(2);
  world_.LoseVolume("demo-b-0"), world_.LoseVolume("demo-b-1");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady(120)) << world_.GetCondition("Ready").message;
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 2);
}

TEST_F(ReplaceWorld, ReplacesLostVolumeBeforeNodeLeaves) {
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  world_.set_ready_without(1);
  world_.ScaleTo(3);
  world_.Turn(5);
  ASSERT_EQ(world_.OperationStep(), "ScaleDown/Leave");
  world_.LoseVolume("demo-b-0");
  world_.Act();
  world_.set_ready_without(2);
  ASSERT_TRUE(world_.RunUntilReady(90));
  EXPECT_EQ(world_.EventsOf("DecommissionPostponed"), 1);
  ExpectReplaced();
  EXPECT_EQ(world_.EventsOf("Decommissioned"), 1);
}

TEST_F(ReplaceWorld, ReplacesVolumeLostTwiceOnce) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  world_.LoseVolume("demo-b-0");
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  ExpectReplaced();
}

TEST_F(ReplaceWorld, RestartsConfirmationIfVolumeIsLostAgain) {
  world_.LoseVolume("demo-b-0");
  world_.Act(), world_.Pass();
  const std::string first = kube::StringAt(world_.Cluster(), "status.suspicion.since");
  world_.Act(), world_.Act();
  world_.LoseVolume("demo-b-0");
  world_.Act(), world_.Pass();
  EXPECT_GT(*kube::ParseTime(kube::StringAt(world_.Cluster(), "status.suspicion.since")), *kube::ParseTime(first));
  ASSERT_TRUE(world_.RunUntilReady());
  ExpectReplaced();
}

TEST_F(ReplaceWorld, ContinuesAfterOperatorRestart) {
  world_.LoseVolume("demo-b-0");
  world_.Act();
  world_.Pass();
  const std::string since = kube::StringAt(world_.Cluster(), "status.suspicion.since");
  ASSERT_NE(since, "");
  for (int i = 0; i < 30 && world_.OperationStep().empty(); ++i) {
    world_.StartOperator();
    world_.Pass();
    world_.clock.Advance(std::chrono::seconds(7));
  }
  EXPECT_EQ(world_.OperationStep().substr(0, 8), "Replace/");
  const auto begun = kube::ParseTime(kube::StringAt(world_.Cluster(), "status.operation.startedAt"));
  EXPECT_GE(*begun, *kube::ParseTime(since) + 30'000'000);
  EXPECT_LE(*begun, *kube::ParseTime(since) + 40'000'000);
}

TEST_F(ReplaceWorld, KeepsRecordOfLostNodeUntilItIsReplaced) {
  world_.LoseVolume("demo-b-0");
  world_.Act(), world_.Pass();
  const Object cluster = world_.Cluster();
  const Object& b = kube::Find(cluster, "status.nodes")->get_array().at(1).get_object();
  EXPECT_EQ(kube::StringAt(b, "nodeID"), old_id_);
  EXPECT_EQ(kube::StringAt(b, "volumeUID"), old_volume_);
  EXPECT_EQ(kube::StringAt(b, "state"), "Lost");
  ASSERT_TRUE(world_.RunUntilReady());
  const Object after = world_.Cluster();
  const Object& now = kube::Find(after, "status.nodes")->get_array().at(1).get_object();
  EXPECT_EQ(kube::StringAt(now, "nodeID"), world_.NodeIdAt("demo-b-0"));
  EXPECT_EQ(kube::StringAt(now, "volumeUID"), world_.VolumeAt("demo-b-0"));
}

TEST_F(ReplaceWorld, ReportsMissingPermissionForKubeNodes) {
  world_.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.path.find("/api/v1/nodes") == std::string::npos) return std::nullopt;
    return testing::FakeReply{
        403, "{\"kind\":\"Status\",\"reason\":\"Forbidden\",\"message\":\"cannot list resource nodes\"}", {}};
  });
  world_.set_node_silent("demo-b-0", true);
  world_.Pass();
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "PermissionMissing");
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("cannot list resource nodes"));
}

// Planted bug: treats an unavailable Kubernetes node as gone. The final check, without caches,
// still prevents the deletion.
Action TakesAwayForGone(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  Observed believed = observed;
  for (NodeView& node : believed.nodes) {
    if (node.kube_node.state == KubeNodeView::State::kNotReady) node.kube_node.state = KubeNodeView::State::kGone;
  }
  return Plan(spec, status, believed);
}

TEST_F(ReplaceWorld, DeletesNoVolumeIfPlannerIsWrongAboutKubeNode) {
  world_.StartOperator(TakesAwayForGone);
  world_.PowerOff("demo-b-0");
  world_.Turn(15);
  EXPECT_EQ(world_.OperationStep(), "Replace/DropVolume");
  EXPECT_EQ(world_.VolumeAt("demo-b-0"), old_volume_);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "MachineBack");
}

}  // namespace
}  // namespace dynamo::op

// Hibernate and Wake operations, in the planner and through the whole operator.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/cluster/report.h"
#include "tests/unit/operator/plan/lost_scene.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Step = Operation::Step;
using Type = Operation::Type;

void RequestHibernation(LostScene& s) { s.spec.hibernated = true; }
void RecordSizes(LostScene& s) { s.status.hibernation.emplace().replicas = {{"a", 1}, {"b", 1}, {"c", 1}}; }
void Stopped(LostScene& s) {
  for (RackView& rack : s.observed.racks) rack.replicas = 0, rack.ready = 0;
  for (NodeView& node : s.observed.nodes) {
    node.expected = node.pod_exists = node.pod_ready = false;
    node.identity.reset(), node.topology.reset();
  }
}
void AfterHibernate(LostScene& s) { RequestHibernation(s), RecordSizes(s), Stopped(s); }
void InHibernate(LostScene& s) {
  RequestHibernation(s), RecordSizes(s);
  s.status.operation = Operation{"op", Type::kHibernate, Step::kStopPods, "", "", "", "", "", 5, SecondsAgo(9), ""};
}
void InWake(LostScene& s) {
  RecordSizes(s);
  s.status.operation = Operation{"op", Type::kWake, Step::kStartPods, "", "", "", "", "", 5, SecondsAgo(9), ""};
}

TEST(HibernatePlan, WakesWithoutANewPodThatCannotStart) {
  LostScene s;
  InWake(s);
  s.observed.racks[0].replicas = s.status.hibernation.value().replicas["a"] = 2;
  NodeView& added = s.AddNode("a", 1, "");
  added.identity.reset(), added.pod_ready = false, added.trouble = "Unschedulable: memory";
  s.status.nodes.push_back({"demo-a-1", "", ""});
  EXPECT_EQ(s.Next(), "Finish(Woken)");
}

TEST(HibernatePlan, RestartsAPodWhoseSidecarWasCorrected) {
  LostScene s;
  InWake(s);
  NodeView& node = s.Node("demo-b-0");
  node.pod_ready = false, node.pod_template = "older";
  EXPECT_EQ(s.Next(), "RestartPod(demo-b-0)");
}

TEST(HibernatePlan, BeginsWhenNoOperationIsRunning) {
  CheckPlans<LostScene>({
      {"not requested", [](LostScene&) {}, "Settled"},
      {"nothing to do", RequestHibernation, "Record(Hibernate/StopPods"},
      {"a volume would go with its pod",
       [](LostScene& s) { RequestHibernation(s), s.Node("demo-b-0").volume_deleting = true; }, "Wait(VolumeDeleting"},
      {"before the size", [](LostScene& s) { RequestHibernation(s), s.spec.replicas = 4; },
       "Record(Hibernate/StopPods"},
      {"before a rollout", [](LostScene& s) { RequestHibernation(s), s.Node("demo-b-0").pod_template = "older"; },
       "Record(Hibernate/StopPods"},
      {"a node is down",
       [](LostScene& s) { RequestHibernation(s), s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); },
       "Record(Hibernate/StopPods"},
      {"a lost volume takes precedence", [](LostScene& s) { RequestHibernation(s), s.Empty("demo-b-0"); },
       "Suspect(demo-b-0)"},
      {"the ring changes", [](LostScene& s) { RequestHibernation(s), s.SetState("demo-b-0", "joining"); },
       "Wait(RingChanging"},
      {"changed by another client",
       [](LostScene& s) { RequestHibernation(s), s.ring.change = "a node leaves", s.Share(); }, "Wait(RingChanging"},
      {"no agreed ring",
       [](LostScene& s) {
         RequestHibernation(s);
         for (NodeView& node : s.observed.nodes) node.topology.reset();
       },
       "Wait(RingNotConverged"},
      {"a set is missing", [](LostScene& s) { RequestHibernation(s), s.observed.racks[1].replicas.reset(); },
       "Wait(StatefulSetMissing"},
      {"paused", [](LostScene& s) { RequestHibernation(s), s.spec.paused = true; }, "Wait(Paused"},
      {"no ring", [](LostScene& s) { RequestHibernation(s), Stopped(s), s.status.ring_epoch = 0; }, "Settled"},
  });
}

TEST(HibernatePlan, CompletesRingChangesAndInterruptsOtherOperations) {
  const auto in = [](Type type, Step step, const char* state) {
    return [=](LostScene& s) { s.InOperation(type, step, state), RequestHibernation(s); };
  };
  CheckPlans<LostScene>({
      {"a node joins", in(Type::kScaleUp, Step::kJoin, "joining"), "Wait(NodeJoining"},
      {"a node leaves", in(Type::kScaleDown, Step::kLeave, "leaving"), "Wait(NodeLeaving"},
      {"a replacement", [](LostScene& s) { s.Replacing(Step::kRebuild, "joining", "replaced"), RequestHibernation(s); },
       "Wait(NodeRebuilding"},
      {"a rollout", in(Type::kRollout, Step::kAwaitReady, "normal"), "Finish(RolloutInterrupted"},
      {"a comparison", in(Type::kAntiEntropy, Step::kRepair, "normal"), "Finish(AntiEntropyInterrupted"},
  });
}

TEST(HibernatePlan, StopsAllPodsTogetherAndThenDoesNothing) {
  CheckPlans<LostScene>({
      {"the first rack", InHibernate, "ScaleRack(a 0)"},
      {"the next one", [](LostScene& s) { InHibernate(s), s.observed.racks[0].replicas = 0; }, "ScaleRack(b 0)"},
      {"pods stop", [](LostScene& s) { InHibernate(s), Stopped(s), s.Node("demo-c-0").pod_exists = true; },
       "Wait(PodStopping: waiting for demo-c-0"},
      {"stopped", [](LostScene& s) { InHibernate(s), Stopped(s); }, "Finish(Hibernated)"},
      {"cancelled", [](LostScene& s) { InHibernate(s), s.spec.hibernated = false; }, "Finish(HibernationCancelled)"},
      {"a broken pod is stopped, not restarted",
       [](LostScene& s) {
         InHibernate(s), s.Unresponsive("demo-c-0", KubeNodeView::State::kReady);
         s.Node("demo-c-0").trouble = "ErrImagePull", s.Node("demo-c-0").pod_template = "older";
       },
       "ScaleRack(a 0)"},
      {"hibernated", AfterHibernate, "Settled"},
      {"hibernated, another size", [](LostScene& s) { AfterHibernate(s), s.spec.replicas = 5; }, "Settled"},
      {"hibernated, a volume is missing", [](LostScene& s) { AfterHibernate(s), s.Node("demo-b-0").volume_uid = ""; },
       "Settled"},
      {"hibernated, a rack was scaled", [](LostScene& s) { AfterHibernate(s), s.observed.racks[2].replicas = 1; },
       "Record(Hibernate/StopPods"},
      {"hibernated, a StatefulSet was deleted",
       [](LostScene& s) {
         AfterHibernate(s), s.observed.racks[0].replicas.reset(), s.observed.objects_current = false;
       },
       "ApplyObjects(0,0,0)"},
  });
}

TEST(HibernatePlan, WakesSameNodesAtSameSizes) {
  CheckPlans<LostScene>({
      {"requested", [](LostScene& s) { AfterHibernate(s), s.spec.hibernated = false; }, "Record(Wake/StartPods"},
      {"the first rack", [](LostScene& s) { InWake(s), Stopped(s); }, "ScaleRack(a 1)"},
      {"the last rack", [](LostScene& s) { InWake(s), s.observed.racks[2].replicas = 0; }, "ScaleRack(c 1)"},
      {"a pod starts", [](LostScene& s) { InWake(s), s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); },
       "Wait(NodesWaking: waiting for demo-b-0"},
      {"a pod cannot start", [](LostScene& s) { InWake(s), s.Node("demo-b-0").trouble = "Unschedulable: no room"; },
       "Wait(PodsBlocked"},
      {"no agreed ring", [](LostScene& s) { InWake(s), s.Node("demo-b-0").topology.reset(); }, "Wait(RingNotConverged"},
      {"another node in the pod", [](LostScene& s) { InWake(s), s.status.nodes[1].node_id = "id-of-before", s.Hear(); },
       "Wait(NodeUnknown"},
      {"all ready", InWake, "Finish(Woken)"},
      {"a volume was lost", [](LostScene& s) { InWake(s), s.Empty("demo-b-0"); }, "Finish(Woken)"},
      {"hibernation requested again", [](LostScene& s) { InWake(s), RequestHibernation(s); },
       "Finish(WakingCancelled)"},
  });
}

TEST(HibernatePlan, RecordsSizesOnceAndKeepsThemUntilAllNodesAreReady) {
  LostScene scene;
  RequestHibernation(scene);
  const Action begun = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_EQ(std::get<Record>(begun).hibernation->replicas, (std::map<std::string, int>{{"a", 1}, {"b", 1}, {"c", 1}}));
  AfterHibernate(scene);
  scene.observed.racks[0].replicas = 1;
  const Action again = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_FALSE(std::get<Record>(again).hibernation) << "recorded sizes are kept";
  LostScene back;
  InWake(back);
  const Action woken = Plan(back.spec, back.status, back.observed);
  EXPECT_TRUE(std::get<Finish>(woken).awake);
  RequestHibernation(back);
  const Action cancelled = Plan(back.spec, back.status, back.observed);
  EXPECT_FALSE(std::get<Finish>(cancelled).awake);
}

TEST(HibernatePlan, StatusSurvivesRoundTrip) {
  const Hibernation written{"2026-01-02T03:04:05Z", {{"a", 2}, {"b", 1}}};
  const auto status = ParseStatus({{"status", {{"hibernation", ToJson(written)}}}});
  ASSERT_TRUE(status);
  EXPECT_EQ(*status->hibernation, written);
  EXPECT_FALSE(ParseStatus({{"status", {{"hibernation", nullptr}}}})->hibernation);
}

class Hibernate : public ::testing::Test {
 protected:
  Hibernate() {
    world_.ScaleTo(4);
    EXPECT_TRUE(world_.RunUntilReady());
    for (const char* pod : kSleepers) ids_[pod] = world_.NodeIdAt(pod), volumes_[pod] = world_.VolumeAt(pod);
  }
  ~Hibernate() override { EXPECT_THAT(world_.violations(), IsEmpty()); }
  void Sleep() {
    world_.Apply({{"hibernated", true}});
    ASSERT_TRUE(world_.RunUntilTrue("Hibernated"));
  }
  void Wake() {
    world_.Apply({{"hibernated", false}});
    ASSERT_TRUE(world_.RunUntilReady());
  }
  size_t Pods() { return world_.api.List("/api/v1/namespaces/shop/pods").size(); }
  void ExpectTheSameNodes() {
    for (const char* pod : kSleepers) {
      EXPECT_EQ(world_.NodeIdAt(pod), ids_[pod]);
      EXPECT_EQ(world_.VolumeAt(pod), volumes_[pod]);
    }
  }

  static constexpr const char* kSleepers[] = {"demo-a-0", "demo-a-1", "demo-b-0", "demo-c-0"};
  World world_;
  std::map<std::string, std::string> ids_, volumes_;
};

TEST_F(Hibernate, StopsPodsKeepsVolumesAndWakesSameNodes) {
  Sleep();
  EXPECT_EQ(Pods(), 0u);
  ExpectTheSameNodes();
  EXPECT_EQ(world_.GetCondition("Ready").reason, "Hibernated");
  EXPECT_EQ(world_.GetCondition("Available").status, "False");
  EXPECT_EQ(world_.GetCondition("Degraded").status, "False");
  EXPECT_EQ(world_.GetCondition("Progressing").status, "False");
  EXPECT_EQ(world_.GetCondition("VolumesReady").status, "True");
  EXPECT_THAT(world_.GetCondition("Hibernated").message, HasSubstr("4 nodes"));
  const int writes = world_.writes();
  world_.Turn(60);
  EXPECT_EQ(world_.writes(), writes) << "no write for missing pods";
  Wake();
  EXPECT_EQ(Pods(), 4u);
  ExpectTheSameNodes();
  EXPECT_EQ(world_.EventsOf("Woken"), 1);
  EXPECT_EQ(world_.EventsOf("VolumeLost"), 0);
  EXPECT_EQ(world_.GetCondition("Hibernated").reason, "Awake");
}

TEST_F(Hibernate, AppliesChangesMadeDuringHibernationAfterWaking) {
  Sleep();
  world_.Apply({{"version", "1.1.0"}, {"replicas", 3}});
  world_.Turn(5);
  EXPECT_EQ(Pods(), 0u);
  Wake();
  EXPECT_EQ(world_.ImageAt("demo-b-0"), "dynamo:1.1.0");
  EXPECT_EQ(world_.EventsOf("NodeRestarted"), 0);
  EXPECT_EQ(world_.EventsOf("Decommissioned"), 1) << "after waking, like any other";
  EXPECT_EQ(Pods(), 3u);
}

TEST_F(Hibernate, ReportsVolumeLostDuringHibernationAndReplacesIt) {
  Sleep();
  world_.api.Do("DELETE", "/api/v1/namespaces/shop/persistentvolumeclaims/data-demo-b-0");
  world_.Turn(3);
  EXPECT_EQ(world_.GetCondition("VolumesReady").reason, "VolumeMissing");
  EXPECT_THAT(world_.GetCondition("VolumesReady").message, HasSubstr("data-demo-b-0"));
  EXPECT_EQ(Pods(), 0u);
  Wake();
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 1);
  EXPECT_NE(world_.NodeIdAt("demo-b-0"), ids_["demo-b-0"]);
  EXPECT_EQ(world_.NodeIdAt("demo-c-0"), ids_["demo-c-0"]);
}

TEST_F(Hibernate, WaitsForJoiningNodeAndReportsIt) {
  world_.set_nodes_slow(true);
  world_.ScaleTo(5);
  for (int i = 0; i < 10 && world_.StateOf("demo-b-1") != "joining"; ++i) world_.Pass(), world_.Act();
  ASSERT_EQ(world_.StateOf("demo-b-1"), "joining");
  world_.Apply({{"hibernated", true}});
  world_.Turn(5);
  EXPECT_EQ(world_.GetCondition("Hibernated").reason, "Hibernating");
  EXPECT_THAT(world_.GetCondition("Hibernated").message, HasSubstr("ScaleUp of demo-b-1 is completed first"));
  EXPECT_EQ(Pods(), 5u);
  world_.set_nodes_slow(false);
  ASSERT_TRUE(world_.RunUntilTrue("Hibernated"));
  EXPECT_EQ(Pods(), 0u);
  Wake();
  EXPECT_EQ(world_.StateOf("demo-b-1"), "normal");
}

TEST_F(Hibernate, HibernatesDuringBrokenRollout) {
  world_.Apply({{"image", "broken:1"}});
  world_.Turn(12);
  ASSERT_EQ(world_.OperationStep(), "Rollout/AwaitReady");
  Sleep();
  EXPECT_EQ(Pods(), 0u);
  world_.Apply({{"image", ""}});
  Wake();
  ExpectTheSameNodes();
}

TEST(HibernateRefused, IsReportedAlthoughTheSpecHasAnError) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply({{"hibernated", true}, {"podTemplate", {{"spec", {{"nodeName", "n1"}}}}}});
  EXPECT_TRUE(world.RunUntilTrue("Hibernated", 10));
  EXPECT_EQ(world.GetCondition("Degraded").reason, "SpecInvalid");
}

TEST_F(Hibernate, CanBeCancelledWithoutLosingNodes) {
  world_.Apply({{"hibernated", true}});
  world_.StopAfterWrites(5);
  world_.Pass();
  world_.StartOperator();
  ASSERT_EQ(world_.OperationStep(), "Hibernate/StopPods");
  world_.Act();
  EXPECT_LT(Pods(), 4u);
  Wake();
  EXPECT_EQ(Pods(), 4u);
  ExpectTheSameNodes();
}

TEST_F(Hibernate, CanBeRepeatedWhileWaking) {
  Sleep();
  world_.Apply({{"hibernated", false}});
  world_.Turn(1);
  ASSERT_EQ(world_.OperationStep(), "Wake/StartPods");
  Sleep();
  EXPECT_EQ(Pods(), 0u);
  Wake();
  ExpectTheSameNodes();
}

TEST_F(Hibernate, CreatesNothingForNewCluster) {
  World fresh;
  fresh.Apply({{"hibernated", true}});
  ASSERT_TRUE(fresh.RunUntilTrue("Hibernated"));
  EXPECT_THAT(fresh.api.List("/apis/apps/v1/namespaces/shop/statefulsets"), IsEmpty());
  fresh.Apply({{"hibernated", false}});
  EXPECT_TRUE(fresh.RunUntilReady());
}

}  // namespace
}  // namespace dynamo::op

// GrowVolumes operations, in the planner and through the whole operator.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/operator/plan/lost_scene.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Step = Operation::Step;
using Type = Operation::Type;

// Volumes of 10Gi, with 20Gi requested.
struct GrowScene : LostScene {
  GrowScene() {
    spec.storage_size = "20Gi";
    for (NodeView& node : observed.nodes) {
      node.volume_requested = node.volume_size = "10Gi";
      node.volume_class = "fast";
      node.volume_can_grow = true;
    }
    for (RackView& rack : observed.racks) rack.volume_size = "10Gi";
  }
  void Grown(const std::string& name) { Node(name).volume_requested = Node(name).volume_size = "20Gi"; }
  void AllGrown() {
    for (NodeView& node : observed.nodes) Grown(node.name);
  }
  void Growing(Step step, const std::string& node = "demo-b-0") {
    status.operation =
        Operation{"op", Type::kGrowVolumes, step, "b", node, "id-" + node, "pod-" + node, "volume-" + node,
                  5,    SecondsAgo(65),     ""};
    status.operation->replicas = 1;
  }
};

void ForbidAll(GrowScene& s) {
  for (NodeView& node : s.observed.nodes) node.volume_can_grow = false;
}

TEST(GrowPlan, ExpandsClaimsBeforeStatefulSets) {
  CheckPlans<GrowScene>({
      {"larger size requested", [](GrowScene&) {}, "Record(GrowVolumes/Resize demo-a-0"},
      {"same size in another notation", [](GrowScene& s) { s.spec.storage_size = "10240Mi"; }, "Settled"},
      {"one has grown", [](GrowScene& s) { s.Grown("demo-a-0"); }, "Record(GrowVolumes/Resize demo-b-0"},
      {"one was asked and has not grown", [](GrowScene& s) { s.AllGrown(), s.Node("demo-c-0").volume_size = "10Gi"; },
       "Record(GrowVolumes/Resize demo-c-0"},
      {"all claims have", [](GrowScene& s) { s.AllGrown(); }, "Record(GrowVolumes/Recreate demo-a)"},
      {"all nodes trust it",
       [](GrowScene& s) {
         s.AllGrown();
         for (RackView& rack : s.observed.racks) rack.volume_size = "20Gi";
       },
       "Settled"},
      {"one has more than that", [](GrowScene& s) { s.AllGrown(), s.Node("demo-a-0").volume_size = "30Gi"; },
       "Record(GrowVolumes/Recreate demo-a)"},
      {"one volume is pending",
       [](GrowScene& s) { s.Node("demo-a-0").volume_bound = false, s.Node("demo-a-0").volume_size = ""; },
       "Record(GrowVolumes/Resize demo-b-0"},
      {"unknown size", [](GrowScene& s) { s.Node("demo-a-0").volume_requested = ""; },
       "Record(GrowVolumes/Resize demo-b-0"},
      {"a lost volume takes precedence", [](GrowScene& s) { s.Empty("demo-b-0"); }, "Suspect("},
      {"scale up takes precedence", [](GrowScene& s) { s.spec.replicas = 4; }, "Record(ScaleUp"},
      {"before a rollout", [](GrowScene& s) { s.Node("demo-b-0").pod_template = "older"; },
       "Record(GrowVolumes/Resize"},
      {"smaller size requested", [](GrowScene& s) { s.spec.storage_size = "5Gi"; }, "Wait(ResizeRejected"},
      {"class without expansion", ForbidAll, "Wait(ResizeRejected: volume data-demo-a-0 has storage class fast"},
      {"no class", [](GrowScene& s) { ForbidAll(s), s.Node("demo-a-0").volume_class = ""; },
       "Wait(ResizeRejected: volume data-demo-a-0 has no storage class"},
      {"one class without expansion", [](GrowScene& s) { s.Node("demo-c-0").volume_can_grow = false; },
       "Wait(ResizeRejected"},
      {"rejected, a rollout continues", [](GrowScene& s) { ForbidAll(s), s.Node("demo-b-0").pod_template = "older"; },
       "Record(Rollout/Restart demo-b-0"},
      {"rejected, anti-entropy runs", [](GrowScene& s) { ForbidAll(s), s.spec.repair_token = "now"; },
       "Record(AntiEntropy/Repair demo-a-0"},
      {"no permission to read classes", [](GrowScene& s) { s.observed.classes_forbidden = "no right"; },
       "Wait(PermissionMissing: no right"},
  });
}

TEST(GrowPlan, RequestsEachClaimOnceAndWaits) {
  const auto asked = [](GrowScene& s) {
    s.Growing(Step::kResize);
    s.Node("demo-b-0").volume_requested = s.Node("demo-b-0").volume_asked = "20Gi";
  };
  const auto pending = [asked](GrowScene& s, uint64_t seconds) {
    asked(s), s.Node("demo-b-0").volume_pending_since = kSceneNow - seconds * 1'000'000;
  };
  CheckPlans<GrowScene>({
      {"asked", [](GrowScene& s) { s.Growing(Step::kResize); }, "GrowVolume(demo-b-0 20Gi)"},
      {"even larger size requested", [](GrowScene& s) { s.Growing(Step::kResize), s.spec.storage_size = "40Gi"; },
       "GrowVolume(demo-b-0 40Gi)"},
      {"the class no longer allows expansion", [](GrowScene& s) { s.Growing(Step::kResize), ForbidAll(s); },
       "Finish(VolumeResizeInterrupted"},
      {"unknown whether it can be expanded",
       [](GrowScene& s) { s.Growing(Step::kResize), s.Node("demo-b-0").volume_can_grow.reset(); },
       "Wait(VolumeResizing"},
      {"waited for", asked, "Wait(VolumeResizing: data-demo-b-0 has 10Gi of 20Gi"},
      {"requested by an earlier operator without annotation",
       [asked](GrowScene& s) { asked(s), s.Node("demo-b-0").volume_asked = ""; }, "GrowVolume(demo-b-0 20Gi)"},
      {"deadline exceeded", [asked](GrowScene& s) { asked(s), s.spec.progress_deadline_ms = 60'000; },
       "Wait(ResizeBlocked"},
      {"has grown", [](GrowScene& s) { s.Growing(Step::kResize), s.Grown("demo-b-0"); },
       "Record(GrowVolumes/Resize demo-a-0"},
      {"file system expansion pending", [pending](GrowScene& s) { pending(s, 119); }, "Wait(VolumeResizing"},
      {"file system needs a restart", [pending](GrowScene& s) { pending(s, 120); },
       "Record(GrowVolumes/Restart demo-b-0"},
      {"a volume is lost", [asked](GrowScene& s) { asked(s), s.Empty("demo-c-0"); }, "Finish(VolumeResizeInterrupted"},
      {"another volume", [asked](GrowScene& s) { asked(s), s.Node("demo-b-0").volume_uid = "other"; },
       "Finish(VolumeResizeInterrupted"},
      {"hibernation requested", [asked](GrowScene& s) { asked(s), s.spec.hibernated = true; },
       "Finish(VolumeResizeInterrupted"},
  });
}

TEST(GrowPlan, ReducesUnfulfilledRequestAndBlocksNothing) {
  const auto stuck = [](GrowScene& s) {
    s.spec.storage_size = "100Ti";
    s.Node("demo-a-0").volume_requested = s.Node("demo-a-0").volume_asked = "100Ti";
  };
  const auto waiting = [stuck](GrowScene& s) { stuck(s), s.Growing(Step::kResize, "demo-a-0"); };
  const auto back = [](const char* size, auto arrange) {
    return [=](GrowScene& s) { arrange(s), s.spec.storage_size = size; };
  };
  CheckPlans<GrowScene>({
      {"waited for", stuck, "Record(GrowVolumes/Resize demo-a-0"},
      {"a rollout takes precedence", [=](GrowScene& s) { stuck(s), s.Node("demo-b-0").pod_template = "older"; },
       "Record(Rollout/Restart demo-b-0"},
      {"a rollout interrupts it", [=](GrowScene& s) { waiting(s), s.Node("demo-b-0").pod_template = "older"; },
       "Finish(VolumeResizeInterrupted"},
      {"scale up interrupts it", [=](GrowScene& s) { waiting(s), s.spec.replicas = 4; },
       "Finish(VolumeResizeInterrupted"},
      {"reduced to more than the current size", back("11Gi", waiting), "GrowVolume(demo-a-0 11Gi)"},
      {"reduced to the current size, which the API server rejects", back("10Gi", waiting),
       "GrowVolume(demo-a-0 10241Mi)"},
      {"the same at rest", back("10Gi", stuck), "Record(GrowVolumes/Resize demo-a-0"},
      {"reduced",
       [=](GrowScene& s) {
         back("10Gi", stuck)(s);
         s.Node("demo-a-0").volume_requested = s.Node("demo-a-0").volume_asked = "10241Mi";
       },
       "Settled"},
      {"expanded manually", [=](GrowScene& s) { back("10Gi", stuck)(s), s.Node("demo-a-0").volume_asked = ""; },
       "Settled"},
  });
}

TEST(GrowPlan, RestartsPodOnlyIfItsNodeMayBeUnavailable) {
  const auto restart = [](GrowScene& s) { s.Growing(Step::kRestart); };
  CheckPlans<GrowScene>({
      {"allowed", restart, "RestartPod(demo-b-0)"},
      {"not allowed",
       [restart](GrowScene& s) { restart(s), s.observed.safety_without->partitions = {{5, 3, 3, 2, 1}}; },
       "Wait(QuorumAtRisk"},
      {"unknown", [restart](GrowScene& s) { restart(s), s.observed.safety_without.reset(); }, "Wait(SafetyUnknown"},
      {"expanded since", [restart](GrowScene& s) { restart(s), s.Grown("demo-b-0"); },
       "Record(GrowVolumes/Resize demo-b-0"},
      {"restarted", [restart](GrowScene& s) { restart(s), s.Node("demo-b-0").pod_uid = "new"; },
       "Record(GrowVolumes/AwaitReady demo-b-0"},
      {"stops", [](GrowScene& s) { s.Growing(Step::kAwaitReady); }, "Wait(PodStopping"},
      {"back, for a moment", [](GrowScene& s) { s.Growing(Step::kAwaitReady), s.Node("demo-b-0").pod_uid = "new"; },
       "Wait(NodeRestarting"},
      {"back",
       [](GrowScene& s) {
         s.Growing(Step::kAwaitReady), s.Node("demo-b-0").pod_uid = "new";
         s.Node("demo-b-0").pod_ready_since = kSceneNow - 10'000'000;
       },
       "Record(GrowVolumes/Resize demo-b-0"},
  });
}

TEST(GrowPlan, RecreatesStatefulSetWithSameSizeAndPods) {
  const auto recreate = [](GrowScene& s) { s.AllGrown(), s.Growing(Step::kRecreate, "demo-b"); };
  CheckPlans<GrowScene>({
      {"alone", recreate, "OrphanPods(b)"},
      {"being deleted", [recreate](GrowScene& s) { recreate(s), s.observed.racks[1].deleting = true; },
       "Wait(StatefulSetMissing"},
      {"gone",
       [recreate](GrowScene& s) {
         recreate(s), s.observed.racks[1].replicas.reset(), s.observed.objects_current = false;
         // The leftover volume of a removed node does not count.
         s.AddNode("b", 1).expected = false;
       },
       "ApplyObjects(1,1,1)"},
      {"scaled by another client", [recreate](GrowScene& s) { recreate(s), s.observed.racks[1].replicas = 2; },
       "Record(GrowVolumes/Recreate demo-a)"},
      {"recreated", [recreate](GrowScene& s) { recreate(s), s.observed.racks[1].volume_size = "20Gi"; },
       "Record(GrowVolumes/Recreate demo-a)"},
      {"a lost volume waits for the recreation", [recreate](GrowScene& s) { recreate(s), s.Empty("demo-c-0"); },
       "OrphanPods(b)"},
      {"all recreated",
       [recreate](GrowScene& s) {
         recreate(s);
         for (RackView& rack : s.observed.racks) rack.volume_size = "20Gi";
       },
       "Finish(VolumesResized"},
  });
}

class Grow : public ::testing::Test {
 protected:
  Grow() {
    EXPECT_TRUE(world_.RunUntilReady());
    for (const char* pod : kGrowing) pods_[pod] = world_.PodUidAt(pod), volumes_[pod] = world_.VolumeAt(pod);
  }
  ~Grow() override { EXPECT_THAT(world_.violations(), IsEmpty()); }
  void AskFor(const char* size) { world_.Apply({{"storage", {{"size", size}}}}); }
  std::string Sizes() {
    std::string out;
    for (const char* pod : kGrowing) out += world_.VolumeSizeAt(pod) + " ";
    return out;
  }
  int Restarted() {
    return static_cast<int>(
        std::ranges::count_if(kGrowing, [this](const char* pod) { return world_.PodUidAt(pod) != pods_[pod]; }));
  }
  void ExpectTheSameVolumes() {
    for (const char* pod : kGrowing) EXPECT_EQ(world_.VolumeAt(pod), volumes_[pod]);
  }
  std::string Requested(const std::string& pod) {
    return kube::StringAt(world_.api.Get("/api/v1/namespaces/shop/persistentvolumeclaims/data-" + pod),
                          "spec.resources.requests.storage");
  }
  // Size in the claim templates.
  std::string TemplateSize(const std::string& set) {
    const Object found = world_.api.Get("/apis/apps/v1/namespaces/shop/statefulsets/" + set);
    return kube::StringAt(kube::ArrayAt(found, "spec.volumeClaimTemplates")[0].get_object(),
                          "spec.resources.requests.storage");
  }

  static constexpr const char* kGrowing[] = {"demo-a-0", "demo-b-0", "demo-c-0"};
  World world_;
  std::map<std::string, std::string> pods_, volumes_;
};

TEST_F(Grow, QuotaThatRefusesALargerClaimHoldsUpNothingElse) {
  world_.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "PATCH" || request.path.find("/persistentvolumeclaims/") == std::string::npos)
      return std::nullopt;
    return testing::FakeReply{
        403, R"({"kind": "Status", "reason": "Forbidden", "message": "exceeded quota: storage"})", {}};
  });
  AskFor("20Gi");
  world_.Turn(3);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "ResizeBlocked");
  world_.Apply({{"restartToken", "now"}});
  world_.Turn(30);
  EXPECT_EQ(Restarted(), 3);
  world_.Apply({{"antiEntropy", {{"requestToken", "now"}}}});
  for (int turn = 0; turn < 20; ++turn) {
    world_.Turn(1);
    EXPECT_NE(world_.GetCondition("Ready").status, "True");
  }
  EXPECT_EQ(world_.EventsOf("AntiEntropyCompleted"), 1);
}

TEST_F(Grow, TakesBackASizeThatOnlyAClaimTemplateGot) {
  world_.AllowExpansion(false);
  AskFor("20Gi");
  world_.api.Do("DELETE", "/apis/apps/v1/namespaces/shop/statefulsets/demo-a");
  world_.Pass(), world_.Turn(4);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "ResizeRejected");
  AskFor("10Gi");
  EXPECT_TRUE(world_.RunUntilReady());
  ExpectTheSameVolumes();
}

TEST_F(Grow, ExpandsAllVolumesWithoutRestarts) {
  AskFor("20Gi");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Sizes(), "20Gi 20Gi 20Gi ");
  EXPECT_EQ(Restarted(), 0);
  ExpectTheSameVolumes();
  for (const char* set : {"demo-a", "demo-b", "demo-c"}) EXPECT_EQ(TemplateSize(set), "20Gi");
  EXPECT_EQ(world_.EventsOf("VolumesResized"), 1);
  EXPECT_EQ(world_.GetCondition("UpdatePending").status, "False");
  EXPECT_EQ(kube::StringAt(kube::ArrayAt(world_.Cluster(), "status.nodes")[1].get_object(), "volumeSize"), "20Gi");
  world_.ScaleTo(4);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.VolumeSizeAt("demo-a-1"), "20Gi");
}

TEST_F(Grow, ExpandsOneClaimAfterTheOtherAndReportsProgress) {
  world_.set_volumes_slow(true);
  AskFor("20Gi");
  world_.Turn(5);
  EXPECT_EQ(world_.OperationStep(), "GrowVolumes/Resize");
  EXPECT_EQ(world_.GetCondition("VolumesReady").reason, "VolumeResizing");
  EXPECT_THAT(world_.GetCondition("VolumesReady").message, HasSubstr("data-demo-a-0 has 10Gi of 20Gi"));
  const Object next = world_.api.Get("/api/v1/namespaces/shop/persistentvolumeclaims/data-demo-b-0");
  EXPECT_EQ(kube::StringAt(next, "spec.resources.requests.storage"), "10Gi");
  world_.set_volumes_slow(false);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.GetCondition("VolumesReady").status, "True");
}

TEST_F(Grow, RestartsPodsForOfflineFileSystemExpansion) {
  world_.set_file_systems_stiff(true);
  AskFor("20Gi");
  ASSERT_TRUE(world_.RunUntilReady(120));
  EXPECT_EQ(Sizes(), "20Gi 20Gi 20Gi ");
  EXPECT_EQ(Restarted(), 3);
  ExpectTheSameVolumes();
}

TEST_F(Grow, ReducesUnfulfilledRequestAndContinuesOtherOperations) {
  world_.set_volumes_slow(true);
  AskFor("100Ti");
  world_.Turn(5);
  EXPECT_EQ(world_.OperationStep(), "GrowVolumes/Resize");
  world_.Apply({{"version", "1.1.0"}, {"replicas", 4}});
  world_.Turn(60);
  EXPECT_EQ(Restarted(), 3);
  EXPECT_EQ(world_.StateOf("demo-a-1"), "normal");
  AskFor("10Gi");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Requested("demo-a-0"), "10241Mi");
  EXPECT_EQ(Requested("demo-b-0"), "10Gi") << "never requested";
}

TEST_F(Grow, KeepsRequestThatKubernetesDoesNotReduce) {
  world_.set_volumes_slow(true);
  AskFor("100Ti");
  world_.Turn(5);
  world_.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "PATCH" || request.body.find("10241Mi\"}") == std::string::npos) return std::nullopt;
    return testing::FakeReply{422, R"({"kind":"Status","reason":"Invalid","message":"less than previous value"})", {}};
  });
  AskFor("10Gi");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Requested("demo-a-0"), "100Ti");
}

TEST_F(Grow, ReportsStorageClassWithoutExpansion) {
  world_.AllowExpansion(false);
  AskFor("20Gi");
  EXPECT_FALSE(world_.RunUntilReady(10));
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "ResizeRejected");
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("storage class standard"));
  EXPECT_EQ(world_.GetCondition("VolumesReady").reason, "ResizeRejected");
  EXPECT_EQ(world_.EventsOf("ResizeRejected"), 1);
  EXPECT_EQ(Sizes(), "10Gi 10Gi 10Gi ");
  world_.Apply({{"version", "1.1.0"}});
  world_.Turn(40);
  EXPECT_EQ(Restarted(), 3) << "other operations continue";
  world_.AllowExpansion(true);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(Sizes(), "20Gi 20Gi 20Gi ");
}

TEST_F(Grow, RejectsSmallerSize) {
  AskFor("5Gi");
  EXPECT_FALSE(world_.RunUntilReady(10));
  EXPECT_THAT(world_.GetCondition("Degraded").message, HasSubstr("spec.storage.size is 5Gi"));
  AskFor("10Gi");
  EXPECT_TRUE(world_.RunUntilReady());
}

TEST_F(Grow, KeepsOwnedVolumesWhenStatefulSetIsRecreated) {
  world_.Apply({{"storage", {{"retention", {{"whenDeleted", "Delete"}}}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  AskFor("20Gi");
  ASSERT_TRUE(world_.RunUntilReady());
  ExpectTheSameVolumes();
}

TEST_F(Grow, ReplacesLostVolumeFirst) {
  world_.set_volumes_slow(true);
  AskFor("20Gi");
  world_.Turn(4);
  ASSERT_EQ(world_.OperationStep(), "GrowVolumes/Resize");
  world_.LoseVolume("demo-c-0");
  world_.set_volumes_slow(false);
  world_.Act();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.EventsOf("ReplacementCompleted"), 1);
  EXPECT_EQ(Sizes(), "20Gi 20Gi 20Gi ");
}

}  // namespace
}  // namespace dynamo::op

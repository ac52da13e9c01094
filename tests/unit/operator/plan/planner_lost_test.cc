// Detection of lost volumes, and the steps of a Replace operation.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/admin/json.h"
#include "operator/cluster/plan/plan_shared.h"
#include "tests/unit/operator/plan/lost_scene.h"

namespace dynamo::op {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using KubeNode = KubeNodeView::State;
using Step = Operation::Step;

TEST(LostVolume, IsConfirmedWhenObservedAgain) {
  const auto lost = [](LostScene& s) { s.Empty("demo-b-0"), s.Suspected("demo-b-0", 31); };
  CheckPlans<LostScene>({
      {"idle", [](LostScene&) {}, "Settled"},
      {"first observation", [](LostScene& s) { s.Empty("demo-b-0"); }, "Suspect(demo-b-0)"},
      {"too early", [](LostScene& s) { s.Empty("demo-b-0"), s.Suspected("demo-b-0", 29); }, "Wait(VolumeSuspected"},
      {"observed again", lost, "Record(Replace/AwaitPod demo-b-0"},
      {"before scaling", [&](LostScene& s) { lost(s), s.spec.replicas = 5; }, "Record(Replace/AwaitPod"},
      {"another volume: starts again", [&](LostScene& s) { lost(s), s.Node("demo-b-0").volume_uid = "third"; },
       "Suspect(demo-b-0)"},
      {"another node: starts again", [&](LostScene& s) { lost(s), s.Node("demo-b-0").identity->node_id = "third"; },
       "Suspect(demo-b-0)"},
      {"another pod was suspected", [](LostScene& s) { s.Empty("demo-b-0"), s.Suspected("demo-c-0", 99); },
       "Suspect(demo-b-0)"},
      {"the node is back", [](LostScene& s) { s.Suspected("demo-b-0", 99); }, "Suspect()"},
      {"no longer a member",
       [](LostScene& s) {
         s.Unresponsive("demo-b-0", KubeNode::kUnknown), s.Suspected("demo-b-0", 99), s.SetState("demo-b-0", "left");
       },
       "Suspect()"},
      {"no response disproves nothing",
       [](LostScene& s) { s.Unresponsive("demo-b-0", KubeNode::kUnknown), s.Suspected("demo-b-0", 99); },
       "Wait(NodeDown"},
      {"policy Manual", [&](LostScene& s) { lost(s), s.spec.replace_lost_volumes = false; },
       "Wait(VolumeLost: the volume of node id-demo-b-0 in pod demo-b-0 is lost, and the pod has a new, empty one. "
       "With "
       "spec.replacement.policy Manual: dynamoctl cluster replace id-demo-b-0 new-id-demo-b-0"},
      {"clock was set back",
       [](LostScene& s) {
         s.Empty("demo-b-0"), s.Suspected("demo-b-0", 0), s.status.suspicion->since = kube::Time(kSceneNow + 5'000'000);
       },
       "Wait(VolumeSuspected"},
  });
}

TEST(LostVolume, RequiresKnownNodeAndVolume) {
  CheckPlans<LostScene>({
      {"silent", [](LostScene& s) { s.Unresponsive("demo-b-0", KubeNode::kUnknown); }, "Wait(NodeDown"},
      {"not bound", [](LostScene& s) { s.Empty("demo-b-0"), s.Node("demo-b-0").volume_bound = false; },
       "Wait(NodeDown"},
      {"no claim", [](LostScene& s) { s.Empty("demo-b-0"), s.Node("demo-b-0").volume_uid = ""; }, "Wait(NodeDown"},
      {"same volume, but empty",
       [](LostScene& s) { s.Empty("demo-b-0"), s.Node("demo-b-0").volume_uid = "volume-demo-b-0"; },
       "Wait(VolumeEmpty"},
      {"volume was never recorded", [](LostScene& s) { s.Empty("demo-b-0"), s.status.nodes[1].volume_uid = ""; },
       "Wait(NodeUnrecorded"},
      {"node was never recorded", [](LostScene& s) { s.Empty("demo-b-0"), s.status.nodes.clear(); },
       "Wait(NodeUnrecorded"},
      {"empty, and never a member",
       [](LostScene& s) { s.Empty("demo-b-0"), s.status.nodes.clear(), s.SetState("demo-b-0", "left"); },
       "Wait(NodeDown"},
      {"the node runs in another pod",
       [](LostScene& s) { s.Empty("demo-b-0"), s.AddNode("b", 1).identity->node_id = "id-demo-b-0"; }, "Wait(NodeDown"},
      {"no cluster, but not empty",
       [](LostScene& s) { s.Empty("demo-b-0"), s.Node("demo-b-0").identity->empty_volume = false; }, "Wait(NodeDown"},
      {"the new one is a member already",
       [](LostScene& s) { s.Empty("demo-b-0"), s.Node("demo-b-0").identity->node_id = "id-demo-c-0"; },
       "Wait(NodeDown"},
  });
}

TEST(LostVolume, WithKubeNodeWaitsForFailureDetectionDelay) {
  const auto gone = [](LostScene& s, uint64_t seconds) {
    s.Unresponsive("demo-b-0", KubeNode::kGone), s.Suspected("demo-b-0", seconds, true);
  };
  CheckPlans<LostScene>({
      {"first observation", [](LostScene& s) { s.Unresponsive("demo-b-0", KubeNode::kNotReady); }, "Suspect(demo-b-0)"},
      {"not ready for a while",
       [](LostScene& s) { s.Unresponsive("demo-b-0", KubeNode::kNotReady), s.Suspected("demo-b-0", 599, true); },
       "Wait(MachineAway: Kubernetes node m-demo-b-0 with volume data-demo-b-0 is not ready (for 9m59s"},
      {"not ready for long",
       [](LostScene& s) { s.Unresponsive("demo-b-0", KubeNode::kNotReady), s.Suspected("demo-b-0", 700, true); },
       "Wait(MachineAway: Kubernetes node m-demo-b-0 with volume data-demo-b-0 has not been ready since"},
      {"removed a while ago", [&](LostScene& s) { gone(s, 599); }, "Wait(MachineAway"},
      {"removed for long enough", [&](LostScene& s) { gone(s, 601); }, "Record(Replace/DropVolume demo-b-0"},
      {"never at the first observation", [&](LostScene& s) { gone(s, 20), s.spec.failure_detection_delay_ms = 0; },
       "Wait(MachineAway"},
      {"policy Manual", [&](LostScene& s) { gone(s, 601), s.spec.replace_lost_volumes = false; },
       "Wait(VolumeLost: Kubernetes node"},
      {"another claim", [&](LostScene& s) { gone(s, 601), s.Node("demo-b-0").volume_uid = "new"; }, "Wait(NodeDown"},
      {"claim was never recorded", [&](LostScene& s) { gone(s, 601), s.status.nodes.clear(); }, "Wait(NodeDown"},
      {"the node responds", [&](LostScene& s) { s.Node("demo-b-0").kube_node = {"m", KubeNode::kGone, 0}; }, "Settled"},
      {"no permission to read Kubernetes nodes",
       [](LostScene& s) {
         s.Unresponsive("demo-b-0", KubeNode::kUnknown), s.observed.kube_nodes_forbidden = "nodes is forbidden";
       },
       "Wait(PermissionMissing: nodes is forbidden"},
  });
}

TEST(LostVolume, NeedsInterventionIfTooMuchIsLost) {
  const auto lost = [](LostScene& s) { s.Empty("demo-b-0"), s.Suspected("demo-b-0", 31); };
  const auto two = [&](LostScene& s) { lost(s), s.Empty("demo-c-0"); };
  CheckPlans<LostScene>({
      {"two of three owners ready", [&](LostScene& s) { lost(s), s.WeakPartition(2); }, "Record(Replace/AwaitPod"},
      {"fewer than a read asks for", [&](LostScene& s) { lost(s), s.WeakPartition(1); },
       "Wait(DataAtRisk: partition 9 has 1 of 3 owners ready and needs 2"},
      {"none", [&](LostScene& s) { lost(s), s.WeakPartition(0); }, "Wait(DataAtRisk"},
      {"the only owner of all: nothing can be rebuilt",
       [&](LostScene& s) { lost(s), s.observed.safety->partitions = {{9, 1, 1, 0, 0}}; }, "Wait(DataAtRisk"},
      {"of two owners one is left, and both had every write",
       [&](LostScene& s) { lost(s), s.observed.safety->partitions = {{9, 2, 2, 1, 1}}; }, "Record(Replace/AwaitPod"},
      {"too few of five owners", [&](LostScene& s) { lost(s), s.observed.safety->partitions = {{9, 5, 5, 2, 2}}; },
       "Wait(DataAtRisk"},
      {"ready owners unknown", [&](LostScene& s) { lost(s), s.observed.safety.reset(); }, "Wait(SafetyUnknown"},
      {"reported for another ring", [&](LostScene& s) { lost(s), s.observed.safety->epoch = 6; }, "Wait(SafetyUnknown"},
      {"members unknown", [&](LostScene& s) { lost(s), s.observed.members.reset(); }, "Wait(SafetyUnknown"},
      {"others report it as alive", [&](LostScene& s) { lost(s), s.observed.members->members[1].liveness = "alive"; },
       "Wait(NodeAlive"},
      {"the ring is changing", [&](LostScene& s) { lost(s), s.ring.pending_owners = {"x"}, s.Share(); },
       "Wait(VolumeLost: the volume of demo-b-0 is lost, and is replaced only after a change of the ring"},
      {"two of three volumes: no majority", two,
       "Wait(DataAtRisk: the volumes of 2 nodes are lost (id-demo-b-0, id-demo-c-0), and the remaining members have "
       "no majority; nothing was changed. Run dynamoctl cluster force-topology --cluster "
       "11111111-1111-1111-1111-111111111111 --lost id-demo-b-0,id-demo-c-0 --by YOU"},
      {"one lost, one does not respond", [&](LostScene& s) { lost(s), s.Unresponsive("demo-c-0", KubeNode::kUnknown); },
       "Wait(RingNotConverged"},
      {"all volumes", [&](LostScene& s) { two(s), s.Empty("demo-a-0"); },
       "Wait(DataAtRisk: the volumes of 3 nodes are lost, and no node has data"},
      {"two machines are off",
       [](LostScene& s) {
         s.Unresponsive("demo-a-0", KubeNode::kNotReady), s.Unresponsive("demo-b-0", KubeNode::kNotReady);
       },
       "Wait(MachineAway"},
      {"a pod of a corrected template is broken beside a machine that is off",
       [](LostScene& s) {
         s.Unresponsive("demo-b-0", KubeNode::kNotReady), s.Unresponsive("demo-a-0", KubeNode::kReady);
         s.Node("demo-a-0").trouble = "ErrImagePull: x", s.Node("demo-a-0").pod_template = "older";
       },
       "RestartPod(demo-a-0)"},
      {"two empty, one does not respond", [&](LostScene& s) { two(s), s.Unresponsive("demo-a-0", KubeNode::kUnknown); },
       "Wait(RingNotConverged"},
  });
}

TEST(LostVolume, AdviceFollowsTheVotersAndWhatWasDoneByHand) {
  CheckPlans<LostScene>({
      {"the only voter is lost", [](LostScene& s) { s.ring.voters = {"id-demo-b-0"}, s.Share(), s.Empty("demo-b-0"); },
       "Wait(DataAtRisk: the volumes of 1 nodes are lost (id-demo-b-0), and the remaining members have no majority"},
      {"the only voter is left",
       [](LostScene& s) { s.ring.voters = {"id-demo-a-0"}, s.Share(), s.Empty("demo-b-0"), s.Empty("demo-c-0"); },
       "Wait(DataAtRisk: the volumes of 2 nodes are lost; nothing was changed. Bring back"},
      {"two disks that may be unmounted",
       [](LostScene& s) {
         s.Empty("demo-b-0"), s.Empty("demo-c-0"), s.Node("demo-c-0").volume_uid = "volume-demo-c-0";
       },
       "Wait(VolumeEmpty"},
      {"the majority is lost during a replacement",
       [](LostScene& s) { s.Replacing(Step::kReplace), s.Empty("demo-c-0"); }, "Wait(DataAtRisk"},
      {"the new node was replaced by hand",
       [](LostScene& s) {
         s.Replacing(Step::kRebuild, "joining", "replaced"), s.status.operation.value().node_id = "forgotten";
       },
       "Record(Replace/Rebuild"},
  });
}

TEST(LostVolume, RebuildNamesASecondLoss) {
  LostScene scene;
  scene.Replacing(Operation::Step::kRebuild, "joining", "replaced");
  scene.Empty("demo-c-0");
  EXPECT_THAT(scene.Next(), ::testing::ContainsRegex("the volume of demo-c-0 is lost too.*accept-loss"));
}

TEST(LostVolume, DeclaredLostManuallyIsReplacedIfEnoughOwnersRemain) {
  LostScene scene;
  scene.Empty("demo-b-0"), scene.Suspected("demo-b-0", 31), scene.SetState("demo-b-0", "lost");
  EXPECT_THAT(scene.Next(), StartsWith("Record(Replace/AwaitPod demo-b-0"));
}

TEST(LostVolume, IsRecordedWithItsNodeAndWarningEvent) {
  LostScene scene;
  scene.Empty("demo-b-0"), scene.Suspected("demo-b-0", 31);
  const Action action = Plan(scene.spec, scene.status, scene.observed);
  const Record& record = std::get<Record>(action);
  EXPECT_EQ(record.event, "VolumeLost");
  EXPECT_TRUE(record.warning);
  EXPECT_EQ(record.operation.lost, (Operation::Lost{"id-demo-b-0", "volume-demo-b-0", ""}));
  EXPECT_EQ(record.operation.ring_epoch, 7);
  EXPECT_EQ(record.operation.node_id, "") << "the new node is determined later";
}

TEST(Replacement, FollowsItsSteps) {
  const auto in = [](Step step, const char* ringwise = "", const char* lost = "normal") {
    return [=](LostScene& s) { s.Replacing(step, ringwise, lost); };
  };
  CheckPlans<LostScene>({
      {"records the new node", in(Step::kAwaitPod), "Record(Replace/Replace demo-b-0"},
      {"no response yet", [&](LostScene& s) { in(Step::kAwaitPod)(s), s.Node("demo-b-0").identity.reset(); },
       "Wait(PodsStarting"},
      {"it cannot start",
       [&](LostScene& s) {
         in(Step::kAwaitPod)(s), s.Node("demo-b-0").identity.reset(), s.Node("demo-b-0").trouble = "Unschedulable: x";
       },
       "Wait(PodsBlocked: waiting for demo-b-0 Unschedulable"},
      {"the volume is not empty",
       [&](LostScene& s) { in(Step::kAwaitPod)(s), s.Node("demo-b-0").identity->empty_volume = false; },
       "Wait(VolumeNotEmpty"},
      {"the old volume, but empty",
       [&](LostScene& s) { in(Step::kAwaitPod)(s), s.Node("demo-b-0").volume_uid = "volume-demo-b-0"; },
       "Wait(VolumeNotEmpty"},
      {"the old node is back",
       [&](LostScene& s) { in(Step::kAwaitPod)(s), s.Node("demo-b-0").identity->node_id = "id-demo-b-0"; },
       "Finish(ReplacementCancelled"},
      {"requested from a member", in(Step::kReplace), "AskNode(replace demo-b-0)"},
      {"the members do not know the new node",
       [&](LostScene& s) { in(Step::kReplace)(s), s.observed.members->members.pop_back(); }, "Wait(NodeUnheard"},
      {"the old node is still alive",
       [&](LostScene& s) { in(Step::kReplace)(s), s.observed.members->members[1].liveness = "alive"; },
       "Wait(NodeAlive"},
      {"more was lost since", [&](LostScene& s) { in(Step::kReplace)(s), s.WeakPartition(1); }, "Wait(DataAtRisk"},
      {"another volume", [&](LostScene& s) { in(Step::kReplace)(s), s.Node("demo-b-0").identity->node_id = "third"; },
       "Record(Replace/AwaitPod"},
      {"the old node is back before the request",
       [&](LostScene& s) { in(Step::kReplace)(s), s.Node("demo-c-0").identity->node_id = "id-demo-b-0"; },
       "Finish(ReplacementCancelled"},
      {"replaced", in(Step::kReplace, "joining", "replaced"), "Record(Replace/Rebuild"},
      {"replaced manually by another node",
       [&](LostScene& s) {
         in(Step::kReplace, "joining", "replaced")(s), s.ring.members.back().id = "third",
                                                       s.Node("demo-b-0").identity->node_id = "third", s.Share();
       },
       "Finish(ReplacementCancelled"},
      {"rebuilding", in(Step::kRebuild, "joining", "replaced"), "Wait(NodeRebuilding"},
      {"rebuilt beside another lost volume",
       [&](LostScene& s) { in(Step::kRebuild, "normal", "replaced")(s), s.Empty("demo-c-0"); },
       "Record(Replace/Repair"},
      {"rebuilt", in(Step::kRebuild, "normal", "replaced"), "Record(Replace/Repair"},
      {"rebuilt, not recorded yet",
       [&](LostScene& s) { in(Step::kRebuild, "normal", "replaced")(s), s.status.nodes.clear(); },
       "Wait(NodeRebuilding"},
      {"rebuilt, without comparison",
       [&](LostScene& s) { in(Step::kRebuild, "normal", "replaced")(s), s.spec.repair_after_replacement = false; },
       "Record(Replace/Forget"},
      {"rebuilt, not all members agree",
       [&](LostScene& s) { in(Step::kRebuild, "normal", "replaced")(s), s.Node("demo-c-0").topology.reset(); },
       "Wait(RingNotConverged"},
  });
}

TEST(Replacement, ComparesNewNodeAndThenForgetsLostOne) {
  const auto forget = [](LostScene& s) { s.Replacing(Step::kForget, "normal", "replaced"); };
  CheckPlans<LostScene>({
      {"comparison requested", [](LostScene& s) { s.Repair(""); }, "AskNode(repair demo-b-0)"},
      {"comparison running", [](LostScene& s) { s.Repair("running"); }, "Wait(NodeRepairing"},
      {"unknown", [](LostScene& s) { s.Repair("running"), s.observed.repair.reset(); }, "Wait(NodeDown"},
      {"done", [](LostScene& s) { s.Repair("done"); }, "Record(Replace/Forget"},
      {"its volume is lost: replaced next",
       [](LostScene& s) { s.Repair("running"), s.LoseAgain(), s.observed.repair.reset(); }, "Record(Replace/Forget"},
      {"partly failed: repeated", [](LostScene& s) { s.Repair("done", 3); }, "Record(Replace/Repair"},
      {"partly failed, but a node is down",
       [](LostScene& s) { s.Repair("done", 3), s.Node("demo-c-0").topology.reset(); }, "Wait(NodeDown"},
      {"failed repeatedly: left to background anti-entropy", [](LostScene& s) { s.Repair("done", 3, 3); },
       "Record(Replace/Forget"},
      {"forget requested", forget, "AskNode(forget demo-b-0)"},
      {"still a voter", [&](LostScene& s) { forget(s), s.ring.voters = {"id-demo-b-0"}, s.Share(); },
       "Wait(RingChanging"},
      {"forgotten",
       [&](LostScene& s) {
         forget(s), std::erase_if(s.ring.members, [](auto& m) { return m.id == "id-demo-b-0"; }), s.Share();
       },
       "Finish(ReplacementCompleted"},
      {"forgotten, or an older ring",
       [&](LostScene& s) {
         forget(s), std::erase_if(s.ring.members, [](auto& m) { return m.name == "demo-b-0"; }), s.Share();
       },
       "Wait(RingNotConverged"},
  });
}

TEST(Replacement, StartsAgainIfNewVolumeIsLostBeforeRebuild) {
  const auto lost = [](LostScene& s, uint64_t seconds) {
    s.Replacing(Step::kRebuild, "joining", "replaced");
    s.ring.owners = {"id-demo-a-0", "id-demo-b-0"}, s.ring.pending_owners = {"id-demo-a-0", "new-id-demo-b-0"};
    s.Share(), s.Hear(), s.LoseAgain();
    if (seconds == 0) return;
    s.Suspected("demo-b-0", seconds);
    s.status.suspicion->node_id = "new-id-demo-b-0", s.status.suspicion->volume_uid = "new-volume-demo-b-0";
    s.status.suspicion->new_node_id = "third", s.status.suspicion->new_volume_uid = "third-volume";
  };
  CheckPlans<LostScene>({
      {"first observation", [&](LostScene& s) { lost(s, 0); }, "Suspect(demo-b-0)"},
      {"too early", [&](LostScene& s) { lost(s, 29); }, "Wait(VolumeSuspected"},
      {"observed again", [&](LostScene& s) { lost(s, 31), s.Hear(); }, "Record(Replace/AwaitPod demo-b-0"},
      {"too many nodes down", [&](LostScene& s) { lost(s, 31), s.Hear(), s.WeakPartition(1); }, "Wait(DataAtRisk"},
      {"requested during the running change",
       [&](LostScene& s) {
         lost(s, 31), s.Hear(), s.AddNonMember("third");
         s.status.operation->step = Step::kReplace, s.status.operation->node_id = "third";
         s.status.operation->lost = {"new-id-demo-b-0", "new-volume-demo-b-0", ""};
       },
       "AskNode(replace demo-b-0)"},
      {"lost while another node joins",
       [&](LostScene& s) { lost(s, 31), s.Hear(), s.ring.owners = {"id-demo-a-0"}, s.Share(); }, "Wait(RingChanging"},
  });
}

// A lost node cannot be replaced while partitions are transferred, and a transfer may wait for it.
TEST(LostVolume, TakesPrecedenceOverRunningScaling) {
  const auto during = [](Operation::Type type, Step step, const char* state) {
    return [=](LostScene& s) { s.InOperation(type, step, state), s.Empty("demo-b-0"); };
  };
  const auto leaving = during(Operation::Type::kScaleDown, Step::kLeave, "leaving");
  const auto joining = during(Operation::Type::kScaleUp, Step::kJoin, "joining");
  CheckPlans<LostScene>({
      {"the leave is cancelled", leaving, "Record(ScaleDown/CancelLeave demo-a-1"},
      {"already transferred: the leave completes",
       [&](LostScene& s) { leaving(s), s.ring.pending_owners.clear(), s.Share(); }, "Wait(NodeLeaving"},
      {"the Kubernetes node is not ready",
       [](LostScene& s) {
         s.InOperation(Operation::Type::kScaleDown, Step::kLeave, "leaving"),
             s.Unresponsive("demo-b-0", KubeNode::kNotReady);
       },
       "Wait(NodeLeaving"},
      {"the join continues", joining,
       "Wait(NodeJoining: demo-a-1 is receiving its partitions; the volume of demo-b-0 is lost"},
      {"the join is cancelled if no longer requested", [&](LostScene& s) { joining(s), s.spec.replicas = 3; },
       "AskNode(cancel-leave demo-a-1)"},
  });
}

TEST(Replacement, ReportsNodesDurationAndRepairedKeysAtTheEnd) {
  LostScene scene;
  scene.Repair("done");
  const Action after_repair = Plan(scene.spec, scene.status, scene.observed);
  scene.status.operation = std::get<Record>(after_repair).operation;
  std::erase_if(scene.ring.members, [](const auto& member) { return member.id == "id-demo-b-0"; });
  scene.Share();
  const Action end = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_THAT(
      std::get<Finish>(end).message,
      HasSubstr("demo-b-0 now runs node new-id-demo-b-0 in place of id-demo-b-0, after 1m5s; 17 keys repaired"));
}

TEST(Replacement, DeletesClaimLostWithKubeNode) {
  const auto drop = [](LostScene& s) {
    s.Unresponsive("demo-b-0", KubeNode::kGone);
    Operation operation{"op", Operation::Type::kReplace, Step::kDropVolume, "b", "demo-b-0", "", "", "", 5, "t", ""};
    operation.lost = {"id-demo-b-0", "volume-demo-b-0", "m-demo-b-0"};
    s.status.operation = operation;
  };
  CheckPlans<LostScene>({
      {"claim and pod", drop, "DropVolume(demo-b-0)"},
      {"the claim is being deleted, the pod still uses it",
       [&](LostScene& s) { drop(s), s.Node("demo-b-0").volume_deleting = true; }, "DropVolume(demo-b-0)"},
      {"both are being deleted",
       [&](LostScene& s) { drop(s), s.Node("demo-b-0").volume_deleting = s.Node("demo-b-0").pod_deleting = true; },
       "Wait(PodStopping"},
      {"the claim is deleted, the pod is not", [&](LostScene& s) { drop(s), s.Node("demo-b-0").volume_uid = ""; },
       "DropVolume(demo-b-0)"},
      {"both are deleted",
       [&](LostScene& s) { drop(s), s.Node("demo-b-0").volume_uid = "", s.Node("demo-b-0").pod_exists = false; },
       "Record(Replace/AwaitPod"},
      {"another claim", [&](LostScene& s) { drop(s), s.Node("demo-b-0").volume_uid = "new"; },
       "Record(Replace/AwaitPod"},
      {"the Kubernetes node is back, but not ready",
       [&](LostScene& s) { drop(s), s.Node("demo-b-0").kube_node.state = KubeNode::kNotReady; },
       "Finish(ReplacementCancelled"},
      {"unknown", [&](LostScene& s) { drop(s), s.Node("demo-b-0").kube_node.state = KubeNode::kUnknown; },
       "Wait(MachineUnknown"},
      {"the node responds",
       [&](LostScene& s) {
         drop(s), s.Node("demo-b-0").identity = admin::Identity{"id-demo-b-0", kOwnId, 1, "normal", false};
       },
       "Finish(ReplacementCancelled"},
  });
}

// A Kubernetes node can be lost before a new Dynamo node on it ever responded.
TEST(NewVolume, IsRecreatedIfLostWithKubeNode) {
  const auto grows = [](Step step) {
    return [=](LostScene& s) {
      s.InOperation(Operation::Type::kScaleUp, step, ""), s.Unresponsive("demo-a-1", KubeNode::kGone);
    };
  };
  const auto replaces = [](Step step) {
    return [=](LostScene& s) { s.Replacing(step), s.Unresponsive("demo-b-0", KubeNode::kGone); };
  };
  CheckPlans<LostScene>({
      {"of a joining node", grows(Step::kAddPod), "DropVolume(demo-a-1)"},
      {"of one that responded, before the join", grows(Step::kJoin), "Record(ScaleUp/AddPod demo-a-1"},
      {"of a replacement node", replaces(Step::kAwaitPod), "DropVolume(demo-b-0)"},
      {"of a replacement node that responded", replaces(Step::kReplace), "Record(Replace/AwaitPod demo-b-0"},
      {"the Kubernetes node may come back",
       [&](LostScene& s) { grows(Step::kAddPod)(s), s.Node("demo-a-1").kube_node.state = KubeNode::kNotReady; },
       "Wait(PodsStarting"},
      {"possibly a member's, whose volume is not recorded",
       [&](LostScene& s) { grows(Step::kAddPod)(s), s.status.nodes.pop_back(); }, "Wait(PodsStarting"},
      {"a member's volume",
       [&](LostScene& s) { grows(Step::kAddPod)(s), s.Node("demo-a-1").volume_uid = "volume-demo-b-0"; },
       "Wait(PodsStarting"},
  });
}

// Otherwise the next pod of that name would find the claim.
TEST(NewVolume, IsDeletedIfItsNodeNeverJoined) {
  const auto changed_back = [](LostScene& s) {
    s.InOperation(Operation::Type::kScaleUp, Step::kRemoveVolume, "");
    s.Node("demo-a-1").expected = s.Node("demo-a-1").pod_exists = false;
    s.Node("demo-a-1").identity.reset();
    s.observed.racks[0].replicas = 1, s.spec.replicas = 3;
    s.status.operation->node_id = s.status.operation->volume_uid = "";
  };
  CheckPlans<LostScene>({
      {"deleted by policy", changed_back, "RemoveVolume(demo-a-1)"},
      {"kept by policy", [&](LostScene& s) { changed_back(s), s.spec.delete_volumes_when_scaled = false; },
       "Finish(JoinCancelled"},
      {"possibly a member's", [&](LostScene& s) { changed_back(s), s.status.nodes.pop_back(); },
       "Finish(JoinCancelled"},
      {"no claim", [&](LostScene& s) { changed_back(s), s.Node("demo-a-1").volume_uid = ""; }, "Finish(JoinCancelled"},
  });
}

TEST(Suspicion, SurvivesStatusRoundTrip) {
  LostScene scene;
  scene.Suspected("demo-b-0", 5);
  const auto read = ParseStatus({{"status", {{"suspicion", admin::ToJson(*scene.status.suspicion)}}}});
  EXPECT_EQ(read->suspicion, scene.status.suspicion);
  EXPECT_FALSE(ParseStatus({{"status", {{"suspicion", nullptr}}}})->suspicion);
  scene.Replacing(Step::kRepair, "normal", "replaced");
  scene.status.operation->attempts = 2;
  const auto operation = ParseStatus({{"status", {{"operation", ToJson(*scene.status.operation)}}}})->operation;
  EXPECT_EQ(operation, scene.status.operation);
  EXPECT_EQ(RepairIdOf(*operation), "op-repair-2");
}

TEST(LostPlan, WaitWithoutOperationDegradesAfterTheDeadline) {
  const auto down = [](Scene& s, int64_t minutes) {
    s.observed.now = *kube::ParseTime("2026-01-02T03:00:00Z");
    s.Node("demo-b-0").pod_ready = false;
    s.status.progress = ProgressOf("NodeDown", s.observed);
    s.status.progressed_at = kube::Time(s.observed.now - static_cast<WallMicros>(minutes) * 60'000'000);
  };
  const auto degraded = [&](int64_t minutes, bool progress) {
    Scene scene;
    down(scene, minutes);
    if (progress) scene.ring.moved = 1, scene.Share();
    const Action action = Plan(scene.spec, scene.status, scene.observed);
    EXPECT_EQ(std::get<Wait>(action).reason, "NodeDown");
    return std::get<Wait>(action).degraded;
  };
  EXPECT_FALSE(degraded(29, false));
  EXPECT_TRUE(degraded(30, false));
  EXPECT_FALSE(degraded(30, true));
}

// Its disk is on the network, so the volume is not lost.
TEST(LostPlan, NamesTheMachineThatKeepsAPodFromStopping) {
  const auto hangs = [](Scene& s) {
    NodeView& node = s.Node("demo-b-0");
    node.identity.reset(), node.topology.reset();
    node.pod_ready = false, node.pod_deleting = true;
    node.pod_kube_node = "m2", node.pod_stops_until = 1'000'000, s.observed.now = 62'000'000;
  };
  CheckPlans<Scene>({
      {"idle", hangs, "Wait(MachineAway: pod demo-b-0 was deleted, but Kubernetes node m2 does not confirm"},
      {"during an operation",
       [&](Scene& s) {
         s.status.operation = Operation{"op",
                                        Operation::Type::kRollout,
                                        Step::kAwaitReady,
                                        "b",
                                        "demo-b-0",
                                        "id-demo-b-0",
                                        "pod-demo-b-0",
                                        "",
                                        5,
                                        "t",
                                        ""};
         hangs(s);
       },
       "Wait(MachineAway"},
      {"it still has time", [&](Scene& s) { hangs(s), s.observed.now = 60'000'000; }, "Wait(NodeDown"},
  });
}

}  // namespace
}  // namespace dynamo::op

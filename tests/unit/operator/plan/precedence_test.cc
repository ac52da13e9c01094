// What the planner does about each wish while something else runs: one test for each cell of the table in
// precedence.cc.
#include "operator/cluster/plan/precedence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <string>

#include "tests/unit/operator/plan/lost_scene.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;
using Type = Operation::Type;

struct Wished {
  const char* what;
  std::function<void(LostScene&)> arrange;
  // The action while: nothing runs, replicas are compared, a node joins, a node leaves, a node is rebuilt, a pod
  // restarts, all pods stop.
  std::array<const char*, 7> expected;
};

void Compare(LostScene& s) {
  s.status.operation =
      Operation{"op", Type::kAntiEntropy, Step::kRepair, "a", "demo-a-0", "id-demo-a-0", "", "", 5, SecondsAgo(9), ""};
  s.observed.repair.emplace().state = "running";
}

void Restart(LostScene& s) {
  s.status.operation = Operation{
      "op", Type::kRollout, Step::kAwaitReady, "b", "demo-b-0", "id-demo-b-0", "older-pod", "", 5, SecondsAgo(9), ""};
  s.Node("demo-b-0").pod_ready = false;
}

void StopAll(LostScene& s) {
  s.spec.hibernated = true;
  s.status.hibernation.emplace().replicas = {{"a", 1}, {"b", 1}, {"c", 1}};
  s.status.operation = Operation{"op", Type::kHibernate, Step::kStopPods, "", "", "", "", "", 5, SecondsAgo(9), ""};
}

const std::array<std::function<void(LostScene&)>, 7> kWhatRuns = {
    [](LostScene&) {},
    Compare,
    [](LostScene& s) { s.InOperation(Type::kScaleUp, Step::kJoin, "joining"); },
    [](LostScene& s) { s.InOperation(Type::kScaleDown, Step::kLeave, "leaving"); },
    [](LostScene& s) { s.Replacing(Step::kRebuild, "joining", "replaced"); },
    Restart,
    StopAll};

void AskForLargerVolumes(LostScene& s) {
  s.spec.storage_size = "20Gi";
  for (NodeView& node : s.observed.nodes) {
    node.volume_requested = node.volume_size = "10Gi";
    node.volume_can_grow = true;
  }
}

void BreakPod(LostScene& s) {
  s.Silence("demo-a-0");
  s.Node("demo-a-0").pod_ready = false;
  s.Node("demo-a-0").trouble = "ErrImagePull: x";
  s.Node("demo-a-0").pod_template = "older";
}

constexpr char kJoins[] = "Wait(NodeJoining", kLeaves[] = "Wait(NodeLeaving", kRebuilds[] = "Wait(NodeRebuilding",
               kRestarts[] = "Wait(NodeRestarting", kStops[] = "ScaleRack(a 0)", kMends[] = "RestartPod(demo-a-0)",
               kEndsComparison[] = "Finish(AntiEntropyInterrupted", kEndsRestart[] = "Finish(RolloutInterrupted";

TEST(Precedence, HoldsForEachWishAndWhateverRuns) {
  const std::vector<Wished> table = {
      {"replace a node",
       [](LostScene& s) { s.Empty("demo-c-0"); },
       {"Suspect(demo-c-0)", kEndsComparison, kJoins, "Record(ScaleDown/CancelLeave", kRebuilds, kEndsRestart, kStops}},
      {"hibernate",
       [](LostScene& s) { s.spec.hibernated = true; },
       {"Record(Hibernate/StopPods", kEndsComparison, kJoins, kLeaves, kRebuilds, kEndsRestart, kStops}},
      {"restart a pod that cannot start",
       BreakPod,
       {"Record(Rollout/Restart demo-a-0", kMends, kMends, kMends, kMends, kMends, kStops}},
      {"another size",
       [](LostScene& s) { s.spec.replicas = 5; },
       {"Record(ScaleUp/AddPod", kEndsComparison, kJoins, "Record(ScaleDown/CancelLeave", kRebuilds, kRestarts,
        kStops}},
      {"TLS between nodes",
       [](LostScene& s) { s.spec.tls_peers = ClusterSpec::PeerTls::kOperatorManaged; },
       {"SetPeerMode(optional)", kEndsComparison, kJoins, kLeaves, kRebuilds, kRestarts, kStops}},
      {"larger volumes",
       AskForLargerVolumes,
       {"Record(GrowVolumes/Resize", "GrowVolume(", kJoins, kLeaves, kRebuilds, kRestarts, kStops}},
      {"restart an outdated pod",
       [](LostScene& s) { s.Node("demo-a-0").pod_template = "older"; },
       {"Record(Rollout/Restart demo-a-0", kEndsComparison, kJoins, kLeaves, kRebuilds, kRestarts, kStops}},
      {"compare all nodes",
       [](LostScene& s) { s.spec.repair_token = "now"; },
       {"Record(AntiEntropy/Repair", "Wait(NodeRepairing", kJoins, kLeaves, kRebuilds, kRestarts, kStops}},
  };
  for (const Wished& wished : table) {
    for (size_t runs = 0; runs < kWhatRuns.size(); ++runs) {
      LostScene scene;
      kWhatRuns.at(runs)(scene);
      wished.arrange(scene);
      EXPECT_THAT(scene.Next(), ::testing::StartsWith(wished.expected.at(runs))) << wished.what << ", column " << runs;
    }
  }
}

// No machine has room for the new pod, which may last for ever.
void AddPodWithoutRoom(LostScene& s) {
  s.InOperation(Type::kScaleUp, Step::kAddPod, "");
  s.Silence("demo-a-1");
  s.Node("demo-a-1").pod_ready = false;
  s.Node("demo-a-1").trouble = "Unschedulable: memory";
}

TEST(Precedence, AWaitHoldsUpNothingButItself) {
  const auto lacks_space = [](LostScene& s) {
    s.InOperation(Type::kScaleDown, Step::kLeave, "normal");
    s.TakesOver("demo-b-0", 300, 150);
  };
  const auto lost_by_hand = [](LostScene& s) {
    s.Empty("demo-b-0"), s.Suspected("demo-b-0", 31), s.spec.replace_lost_volumes = false;
  };
  CheckPlans<LostScene>({
      {"a pod without room", AddPodWithoutRoom, "Wait(PodsBlocked"},
      {"a pod without room, and a volume is lost", [](LostScene& s) { AddPodWithoutRoom(s), s.Empty("demo-b-0"); },
       "Finish(JoinPostponed"},
      {"a pod without room, and volumes are to grow",
       [](LostScene& s) { AddPodWithoutRoom(s), AskForLargerVolumes(s); }, "Finish(JoinPostponed"},
      {"then they grow", [](LostScene& s) { AddPodWithoutRoom(s), AskForLargerVolumes(s), s.status.operation.reset(); },
       "Record(GrowVolumes/Resize"},
      {"a pod without room, and another new pod runs",
       [](LostScene& s) {
         AddPodWithoutRoom(s), s.AddNode("b", 1, ""), s.observed.racks[1].replicas = 2, s.spec.replicas = 5;
       },
       "Finish(JoinPostponed"},
      {"which joins",
       [](LostScene& s) {
         AddPodWithoutRoom(s), s.AddNode("b", 1, ""), s.observed.racks[1].replicas = 2, s.spec.replicas = 5;
         s.status.operation.reset();
       },
       "Record(ScaleUp/AddPod demo-b-1"},
      {"too little space for a node to leave", lacks_space, "Wait(InsufficientSpace"},
      {"larger volumes are the remedy", [=](LostScene& s) { lacks_space(s), AskForLargerVolumes(s); },
       "Finish(DecommissionPostponed"},
      {"a lost volume waits for a person", lost_by_hand, "Wait(VolumeLost"},
      {"volumes grow meanwhile", [=](LostScene& s) { lost_by_hand(s), AskForLargerVolumes(s); },
       "Record(GrowVolumes/Resize"},
      {"but the cluster does not hibernate", [=](LostScene& s) { lost_by_hand(s), s.spec.hibernated = true; },
       "Wait(VolumeLost"},
  });
}

// Otherwise two operations would end each other for ever.
TEST(Precedence, WhatEndsAnOperationIsWhatBeginsNext) {
  for (const auto& arrange :
       std::vector<std::function<void(LostScene&)>>{AskForLargerVolumes, [](LostScene& s) { s.Empty("demo-b-0"); },
                                                    [](LostScene& s) { s.Node("demo-b-0").pod_template = "older"; },
                                                    [](LostScene& s) { s.spec.hibernated = true; }}) {
    LostScene scene;
    AddPodWithoutRoom(scene);
    arrange(scene);
    ASSERT_THAT(scene.Next(), ::testing::StartsWith("Finish(JoinPostponed"));
    scene.status.operation.reset();
    EXPECT_THAT(scene.Next(), ::testing::Not(::testing::StartsWith("Record(ScaleUp")));
  }
}

}  // namespace
}  // namespace dynamo::op

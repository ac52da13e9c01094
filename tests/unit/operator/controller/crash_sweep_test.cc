// Stops and restarts the operator after every single write. It must always reach the same final
// state, without violations on the way.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <functional>

#include "tests/lib/test_form.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::IsEmpty;
using ::testing::Not;

constexpr int kFlows = 19, kStopPointsLeast = 290;

class CrashSweep : public ::testing::Test {
 protected:
  static void TearDownTestSuite() {
    std::printf("crash sweep: %d stop points in %d flows\n", stop_points_, flows_);
    if (flows_ == kFlows && CaseStride() == 1) EXPECT_GE(stop_points_, kStopPointsLeast);
  }
  static void Count(int stop_points) { ++flows_, stop_points_ += stop_points; }

 private:
  static inline int flows_ = 0, stop_points_ = 0;
};

// `prepare` starts the operation, which ends when the condition `end` is true.
int Sweep(const char* flow, const std::function<void(World&)>& prepare, const char* end = "Ready") {
  World begin;
  prepare(begin);
  World undisturbed(begin);
  EXPECT_TRUE(undisturbed.RunUntilTrue(end));
  EXPECT_THAT(undisturbed.violations(), IsEmpty());
  const std::string expected = undisturbed.EndState();
  const int writes = undisturbed.writes() - begin.writes();
  int stop_points = 0;
  for (int stop = 1; stop < writes; stop += CaseStride(), ++stop_points) {
    World world(begin);
    world.StopAfterWrites(stop);
    EXPECT_FALSE(world.RunUntilTrue(end)) << "the operator was not stopped after write " << stop;
    world.StartOperator();
    EXPECT_TRUE(world.RunUntilTrue(end)) << "stopped after write " << stop << ", in " << world.OperationStep();
    EXPECT_EQ(world.EndState(), expected) << "stopped after write " << stop;
    EXPECT_THAT(world.violations(), IsEmpty()) << "stopped after write " << stop;
  }
  std::printf("crash sweep of %s: %d stop points, always %s\n", flow, stop_points, expected.c_str());
  return stop_points;
}

TEST_F(CrashSweep, Create) {
  Count(Sweep("create", [](World&) {}));
}

TEST_F(CrashSweep, ScaleUp) {
  Count(Sweep("scale up", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.ScaleTo(5);
  }));
}

TEST_F(CrashSweep, ScaleDown) {
  Count(Sweep("scale down", [](World& world) {
    world.ScaleTo(5);
    ASSERT_TRUE(world.RunUntilReady());
    world.ScaleTo(3);
  }));
}

TEST_F(CrashSweep, MovedRack) {
  Count(Sweep("a rack that moves", [](World& world) {
    const auto racks = [](int a, int b) {
      return kube::json::array{kube::Object{{"name", "a"}, {"replicas", a}},
                               kube::Object{{"name", "b"}, {"replicas", b}},
                               kube::Object{{"name", "c"}, {"replicas", 1}}};
    };
    world.Apply({{"replicas", 4}, {"racks", racks(2, 1)}});
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"racks", racks(0, 3)}});
  }));
}

TEST_F(CrashSweep, CancelledScaleDown) {
  Count(Sweep("cancelled scale down", [](World& world) {
    world.ScaleTo(5);
    ASSERT_TRUE(world.RunUntilReady());
    world.set_nodes_slow(true);
    world.ScaleTo(4);
    for (int i = 0; i < 4; ++i) world.Pass(), world.Act();
    ASSERT_EQ(world.StateOf("demo-b-1"), "leaving");
    world.set_nodes_slow(false);
    world.ScaleTo(5);
  }));
}

TEST_F(CrashSweep, LostVolume) {
  Count(Sweep("a lost volume", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.LoseVolume("demo-b-0");
    world.Act();
  }));
}

TEST_F(CrashSweep, LostKubeNode) {
  Count(Sweep("a lost Kubernetes node", [](World& world) {
    world.Apply({{"replacement", {{"failureDetectionDelay", "40s"}}}});
    ASSERT_TRUE(world.RunUntilReady());
    world.RemoveKubeNode("demo-b-0");
    world.Act();
  }));
}

TEST_F(CrashSweep, Rollout) {
  Count(Sweep("a rollout", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"version", "1.1.0"}});
  }));
}

TEST_F(CrashSweep, RolloutOfRacks) {
  Count(Sweep("a rollout of whole racks", [](World& world) {
    world.Apply({{"replicas", 6}, {"update", {{"maxUnavailable", 2}}}});
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"version", "1.1.0"}});
  }));
}

TEST_F(CrashSweep, CancelledRollout) {
  Count(Sweep("a rollout of a broken image, set back", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"image", "broken:1"}});
    for (int i = 0; i < 12; ++i) world.Pass(), world.Act();
    ASSERT_EQ(world.OperationStep(), "Rollout/AwaitReady");
    world.Apply({{"image", ""}, {"version", "1.1.0"}});
  }));
}

TEST_F(CrashSweep, AntiEntropy) {
  Count(Sweep("a comparison of all nodes", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"antiEntropy", {{"requestToken", "today"}}}});
  }));
}

TEST_F(CrashSweep, Hibernate) {
  const auto prepare = [](World& world) {
    world.ScaleTo(4);
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"hibernated", true}});
  };
  Count(Sweep("hibernation", prepare, "Hibernated"));
}

TEST_F(CrashSweep, Wake) {
  Count(Sweep("waking", [](World& world) {
    world.ScaleTo(4);
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"hibernated", true}});
    ASSERT_TRUE(world.RunUntilTrue("Hibernated"));
    world.Apply({{"hibernated", false}});
  }));
}

TEST_F(CrashSweep, HibernateDuringScaleUp) {
  const auto prepare = [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.set_nodes_slow(true);
    world.ScaleTo(4);
    for (int i = 0; i < 10 && world.StateOf("demo-a-1") != "joining"; ++i) world.Pass(), world.Act();
    ASSERT_EQ(world.StateOf("demo-a-1"), "joining");
    world.set_nodes_slow(false);
    world.Apply({{"hibernated", true}});
  };
  Count(Sweep("hibernation while a node joins", prepare, "Hibernated"));
}

TEST_F(CrashSweep, GrowVolumes) {
  Count(Sweep("larger volumes", [](World& world) {
    world.Apply({{"storage", {{"retention", {{"whenDeleted", "Delete"}}}}}});
    ASSERT_TRUE(world.RunUntilReady());
    world.Act();
    world.Apply({{"storage", {{"size", "20Gi"}}}});
  }));
}

TEST_F(CrashSweep, GrowVolumesWithRestarts) {
  Count(Sweep("larger volumes, with restarts", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.set_file_systems_stiff(true);
    world.Apply({{"storage", {{"size", "20Gi"}}}});
  }));
}

TEST_F(CrashSweep, AuthorityRotation) {
  const auto prepare = [](World& world) {
    world.Apply({{"tls", {{"peers", "OperatorManaged"}, {"clients", "Optional"}}}});
    ASSERT_TRUE(world.RunUntilReady());
    ASSERT_TRUE(world.RunUntilTrue("CertificatesReady"));
    world.Apply({{"tls", {{"rotateToken", "now"}}}});
  };
  Count(Sweep("a new authority", prepare, "CertificatesReady"));
}

TEST_F(CrashSweep, PlaintextToTls) {
  Count(Sweep("plaintext given up", [](World& world) {
    ASSERT_TRUE(world.RunUntilReady());
    world.Apply({{"tls", {{"peers", "OperatorManaged"}}}});
  }));
}

TEST_F(CrashSweep, CertManagerCertificates) {
  const auto prepare = [](World& world) {
    world.InstallCertManager();
    world.Apply({{"tls", {{"peers", "CertManager"}, {"clients", "Optional"}, {"issuerRef", {{"name", "shop-ca"}}}}}});
  };
  Count(Sweep("cert-manager's certificates", prepare));
}

// Planted bug: acts before the operation is recorded.
Action ActsBeforeItRecords(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  Action action = Plan(spec, status, observed);
  const Record* record = std::get_if<Record>(&action);
  if (record == nullptr || record->operation.type != Operation::Type::kCreate || status.operation) return action;
  ClusterStatus pretended = status;
  pretended.operation = record->operation;
  return Plan(spec, pretended, observed);
}

TEST_F(CrashSweep, DetectsPlantedWriteBeforeRecord) {
  World world;
  world.StartOperator(ActsBeforeItRecords);
  world.RunUntilReady(5);
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: scales the StatefulSet down as soon as the leave was requested.
Action ShrinksBeforeItHasLeft(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (status.operation && status.operation->step == Operation::Step::kLeave) {
    Operation next = *status.operation;
    next.step = Operation::Step::kRemovePod;
    return Record{next, "", ""};
  }
  return Plan(spec, status, observed);
}

TEST_F(CrashSweep, DetectsPlantedScaleDownBeforeLeave) {
  World world;
  world.ScaleTo(4);
  ASSERT_TRUE(world.RunUntilReady());
  world.ScaleTo(3);
  world.StartOperator(ShrinksBeforeItHasLeft);
  world.RunUntilReady(5);
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: hibernates at once, even while the ring changes.
Action SleepsAtOnce(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (!spec.hibernated || !status.operation || status.operation->type != Operation::Type::kScaleUp) {
    return Plan(spec, status, observed);
  }
  ClusterStatus pretended = status;
  pretended.operation.reset();
  Observed blind = observed;
  for (NodeView& node : blind.nodes) {
    if (!node.topology) continue;
    for (admin::Member& member : node.topology->members) member.state = "normal";
  }
  return Plan(spec, pretended, blind);
}

TEST_F(CrashSweep, DetectsPlantedHibernationDuringJoin) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.set_nodes_slow(true);
  world.ScaleTo(4);
  for (int i = 0; i < 10 && world.StateOf("demo-a-1") != "joining"; ++i) world.Pass(), world.Act();
  world.Apply({{"hibernated", true}});
  world.StartOperator(SleepsAtOnce);
  for (int i = 0; i < 10; ++i) world.Pass(), world.Act();
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: deletes a StatefulSet before its size is recorded.
Action OrphansAtOnce(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const bool grows = status.operation && status.operation->type == Operation::Type::kGrowVolumes;
  if (grows && observed.racks[0].replicas) return OrphanPods{observed.racks[0].name, observed.racks[0].uid};
  return Plan(spec, status, observed);
}

TEST_F(CrashSweep, DetectsPlantedStatefulSetDeletionBeforeRecord) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply({{"storage", {{"size", "20Gi"}}}});
  world.StartOperator(OrphansAtOnce);
  for (int i = 0; i < 15; ++i) world.Pass(), world.Act();
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: waits for no node.
Action IssuesAtOnce(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  Observed blind = observed;
  if (!blind.certificates) return Plan(spec, status, observed);
  for (UseView& use : blind.certificates->uses) use.behind_with_trust = use.behind_with_leaf = "";
  return Plan(spec, status, blind);
}

TEST_F(CrashSweep, DetectsPlantedIssueBeforeAllNodesTrustAuthority) {
  World world;
  world.Apply({{"tls", {{"peers", "OperatorManaged"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  world.Act();
  world.Apply({{"tls", {{"rotateToken", "now"}}}});
  world.StartOperator(IssuesAtOnce);
  for (int i = 0; i < 10; ++i) world.Pass(), world.Act();
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: skips one step of a Replace operation.
ClusterReconciler::Planner PassesOver(Operation::Step step, Operation::Step instead) {
  return [=](const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) -> Action {
    if (!status.operation || status.operation->step != step) return Plan(spec, status, observed);
    Operation next = *status.operation;
    next.step = instead;
    return Record{next, "", ""};
  };
}

TEST_F(CrashSweep, DetectsPlantedForgetBeforeRebuildOrComparison) {
  for (const auto step : {Operation::Step::kRebuild, Operation::Step::kRepair}) {
    World world;
    ASSERT_TRUE(world.RunUntilReady());
    world.LoseVolume("demo-b-0");
    world.set_nodes_slow(true);
    world.StartOperator(PassesOver(step, Operation::Step::kForget));
    for (int i = 0; i < 20; ++i) world.Pass(), world.Act();
    world.set_nodes_slow(false);
    world.RunUntilReady(5);
    EXPECT_THAT(world.violations(), Not(IsEmpty())) << NameOf(step);
  }
}

// Planted bug: requests the replacement at the first observation, before it is recorded.
Action ReplacesAtOnce(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  Action action = Plan(spec, status, observed);
  const Suspect* suspect = std::get_if<Suspect>(&action);
  if (suspect == nullptr || !suspect->suspicion) return action;
  return DropVolume{suspect->suspicion->node, suspect->suspicion->volume_uid, suspect->suspicion->kube_node};
}

TEST_F(CrashSweep, DetectsPlantedReplacementBeforeRecord) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.RemoveKubeNode("demo-b-0");
  world.Act();
  world.StartOperator(ReplacesAtOnce);
  world.RunUntilReady(5);
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

// Planted bug: restarts the next pod without waiting for the previous one.
Action RestartsAllAtOnce(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (status.operation && status.operation->step == Operation::Step::kAwaitReady) return Finish{1, "", ""};
  Observed blind = observed;
  for (NodeView& node : blind.nodes) {
    if (!node.expected || node.identity) continue;
    node.pod_ready = true;
    node.identity = admin::Identity{status.FindNode(node.name)->node_id, status.cluster_id, 1, "normal", false};
  }
  if (blind.safety_without) blind.safety_without->partitions.clear();
  return Plan(spec, status, blind);
}

TEST_F(CrashSweep, DetectsPlantedRestartBelowQuorum) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply({{"image", "broken:1"}});
  world.StartOperator(RestartsAllAtOnce);
  for (int i = 0; i < 20; ++i) world.Pass(), world.Act();
  EXPECT_THAT(world.violations(), Not(IsEmpty()));
}

}  // namespace
}  // namespace dynamo::op

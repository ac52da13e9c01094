// Order and conditions of restarts in a rollout.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/plan_shared.h"
#include "tests/unit/operator/plan/lost_scene.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;

// All pods have the current template until a test changes that.
struct RolloutScene : LostScene {
  RolloutScene() {
    for (NodeView& node : observed.nodes) {
      node.pod_template = Wanted(node.rack);
      node.pod_ready_since = kSceneNow - 60'000'000;
    }
    observed.safety_without->partitions = {{9, 3, 3, 3, 2}};
  }
  std::string Wanted(const std::string& rack) const {
    return TemplateHashOf(spec, *std::ranges::find(spec.racks, rack, &RackSpec::name));
  }
  void Older(const std::string& name) { Node(name).pod_template = "older"; }
  void AllOlder() {
    for (NodeView& node : observed.nodes) node.pod_template = "older";
  }
  void Broken(const std::string& name) {
    NodeView& node = Node(name);
    node.identity.reset(), node.topology.reset();
    node.pod_ready = false;
    node.trouble = "ErrImagePull: x";
  }
  void In(Step step) {
    const std::string pod = step == Step::kAwaitReady ? "older-pod" : "pod-demo-b-0";
    status.operation = Operation{"op", Operation::Type::kRollout, step, "b", "demo-b-0", "id-demo-b-0", pod, "",
                                 5,    SecondsAgo(100),           ""};
  }
};

TEST(RolloutPlan, ChoosesNextPod) {
  CheckPlans<RolloutScene>({
      {"none", [](RolloutScene&) {}, "Settled"},
      {"the only one", [](RolloutScene& s) { s.Older("demo-a-0"); }, "Record(Rollout/Restart demo-a-0"},
      {"of several the last", [](RolloutScene& s) { s.AllOlder(); }, "Record(Rollout/Restart demo-c-0"},
      {"nodes that are not ready come first", [](RolloutScene& s) { s.AllOlder(), s.Broken("demo-a-0"); },
       "Record(Rollout/Restart demo-a-0"},
      {"a canary", [](RolloutScene& s) { s.AllOlder(), s.spec.update_partition = 2; },
       "Record(Rollout/Restart demo-c-0"},
      {"all are kept", [](RolloutScene& s) { s.AllOlder(), s.spec.update_partition = 3; }, "Settled"},
      {"an updated node that is not ready stops the rollout",
       [](RolloutScene& s) { s.AllOlder(), s.Broken("demo-c-0"), s.Node("demo-c-0").pod_template = s.Wanted("c"); },
       "Wait(NodeDown: demo-c-0 ErrImagePull"},
      {"another node does not respond",
       [](RolloutScene& s) { s.Older("demo-a-0"), s.Node("demo-b-0").identity.reset(); }, "Wait(NodeDown"},
      {"no hash, spec unchanged",
       [](RolloutScene& s) { s.Node("demo-a-0").pod_template = "", s.status.templates["a"] = s.Wanted("a"); },
       "Settled"},
      {"no hash, spec changed",
       [](RolloutScene& s) { s.Node("demo-a-0").pod_template = "", s.status.templates["a"] = "before"; },
       "Record(Rollout/Restart demo-a-0"},
      {"no hash, unknown template", [](RolloutScene& s) { s.Node("demo-a-0").pod_template = ""; }, "Settled"},
  });
}

TEST(RolloutPlan, PartitionCountsTheNodesThatExist) {
  const auto with = [](int partition) {
    RolloutScene scene;
    scene.AddNode("c", 1);
    scene.Share();
    scene.observed.racks[2].replicas = 2;
    scene.spec.replicas = 4;
    scene.spec.update_partition = partition;
    scene.AllOlder();
    return scene.Next();
  };
  EXPECT_EQ(with(3), "Record(Rollout/Restart demo-c-1)");
  EXPECT_EQ(with(4), "Settled");
}

TEST(RolloutPlan, HasItsOrderAmongOtherOperations) {
  const auto broken_joiner = [](RolloutScene& s) {
    s.InOperation(Operation::Type::kScaleUp, Step::kAddPod, ""), s.Broken("demo-a-1"), s.Older("demo-a-1");
  };
  CheckPlans<RolloutScene>({
      {"after scaling up", [](RolloutScene& s) { s.AllOlder(), s.spec.replicas = 4; }, "Record(ScaleUp/AddPod"},
      {"nodes that are not ready are restarted before scaling up",
       [](RolloutScene& s) { s.AllOlder(), s.spec.replicas = 4, s.Broken("demo-b-0"); },
       "Record(Rollout/Restart demo-b-0"},
      {"before scaling down",
       [](RolloutScene& s) { s.observed.racks[0].replicas = 2, s.AddNode("a", 1).pod_template = "older", s.Share(); },
       "Record(Rollout/Restart demo-a-1"},
      {"after a lost volume", [](RolloutScene& s) { s.AllOlder(), s.Empty("demo-b-0"); }, "Suspect(demo-b-0)"},
      {"a pod that cannot start is restarted during an operation", broken_joiner, "RestartPod(demo-a-1)"},
      {"not before the StatefulSet has observed the new template",
       [&](RolloutScene& s) { broken_joiner(s), s.observed.racks[0].template_current = false; }, "Wait(PodsBlocked"},
  });
}

TEST(RolloutPlan, RestartsOnlyNodesThatMayBeUnavailable) {
  const auto restart = [](RolloutScene& s) { s.AllOlder(), s.In(Step::kRestart); };
  const auto weak = [restart](RolloutScene& s, admin::Safety::Partition partition) {
    restart(s), s.observed.safety_without->partitions = {partition};
  };
  const auto fill = [](RolloutScene& s, const char* pod) { s.Node(pod).disk.emplace().read_only = true; };
  CheckPlans<RolloutScene>({
      {"a quorum remains", restart, "RestartPod(demo-b-0)"},
      {"another volume has become full", [&](RolloutScene& s) { restart(s), fill(s, "demo-a-0"); }, "Finish("},
      {"it is full itself", [&](RolloutScene& s) { restart(s), fill(s, "demo-b-0"); }, "RestartPod(demo-b-0)"},
      {"writes may need its space", [&](RolloutScene& s) { s.Older("demo-b-0"), fill(s, "demo-a-0"); },
       "Wait(VolumeFull: no node with space restarts"},
      {"a full node goes first", [&](RolloutScene& s) { s.AllOlder(), fill(s, "demo-a-0"); },
       "Record(Rollout/Restart demo-a-0"},
      {"fewer", [&](RolloutScene& s) { weak(s, {9, 3, 3, 2, 1}); },
       "Wait(QuorumAtRisk: without demo-b-0 partition 9 has 1 ready owners and needs 2"},
      {"too few already, but not because of this node", [&](RolloutScene& s) { weak(s, {9, 3, 3, 1, 1}); },
       "RestartPod"},
      {"five owners: one more than a quorum", [&](RolloutScene& s) { weak(s, {9, 5, 5, 4, 3}); }, "Wait(QuorumAtRisk"},
      {"a type of three keeps its majority in a cluster of factor five",
       [&](RolloutScene& s) {
         weak(s, {9, 3, 3, 2, 1}), s.spec.gate_plus_one = false;
         s.spec.factor = 5, s.spec.read_quorum = s.spec.write_quorum = 3;
       },
       "Wait(QuorumAtRisk: without demo-b-0 partition 9 has 1 ready owners and needs 2"},
      {"five owners, and four left", [&](RolloutScene& s) { weak(s, {9, 5, 5, 5, 4}); }, "RestartPod"},
      {"five owners, gate Quorum", [&](RolloutScene& s) { weak(s, {9, 5, 5, 4, 3}), s.spec.gate_plus_one = false; },
       "RestartPod"},
      {"another pod is being evicted", [&](RolloutScene& s) { restart(s), s.Node("demo-a-0").pod_deleting = true; },
       "Wait(NodeDown: demo-a-0 is stopping"},
      {"another pod is gone, but reported as alive",
       [&](RolloutScene& s) { restart(s), s.Silence("demo-a-0"), s.Node("demo-a-0").pod_exists = false; },
       "Wait(NodeDown"},
      {"another pod is on a dead Kubernetes node, and reported as down",
       [&](RolloutScene& s) { restart(s), s.Silence("demo-a-0"), s.Hear(), s.Node("demo-a-0").pod_deleting = true; },
       "RestartPod"},
      {"a single owner", [&](RolloutScene& s) { weak(s, {9, 1, 1, 1, 0}); }, "RestartPod"},
      {"unknown", [&](RolloutScene& s) { restart(s), s.observed.safety_without.reset(); }, "Wait(SafetyUnknown"},
      {"reported for another ring", [&](RolloutScene& s) { restart(s), s.observed.safety_without->epoch = 6; },
       "Wait(SafetyUnknown"},
      {"the ring changes", [&](RolloutScene& s) { restart(s), s.SetState("demo-a-0", "joining"); },
       "Wait(RingChanging"},
      {"no ring",
       [&](RolloutScene& s) {
         restart(s);
         for (NodeView& node : s.observed.nodes) node.topology.reset();
       },
       "Wait(RingNotConverged"},
      {"the node is not ready anyway",
       [&](RolloutScene& s) { restart(s), s.Broken("demo-b-0"), s.Node("demo-b-0").trouble = ""; }, "RestartPod"},
      {"the StatefulSet has the old template",
       [&](RolloutScene& s) { restart(s), s.observed.racks[1].template_current = false; }, "Wait(StatefulSetBehind"},
      {"spec set back", [&](RolloutScene& s) { s.In(Step::kRestart); }, "Finish(RestartCancelled"},
      {"another pod", [&](RolloutScene& s) { restart(s), s.Node("demo-b-0").pod_uid = "other"; },
       "Record(Rollout/AwaitReady"},
      {"pod is being deleted", [&](RolloutScene& s) { restart(s), s.Node("demo-b-0").pod_deleting = true; },
       "Record(Rollout/AwaitReady"},
      {"another node", [&](RolloutScene& s) { restart(s), s.status.operation->node_id = ""; },
       "Finish(RestartCancelled"},
      {"a required Secret is missing",
       [&](RolloutScene& s) {
         restart(s), s.observed.certificates.emplace().missing = MissingSecret{"SecretMissing", "theirs"};
       },
       "Wait(SecretMissing"},
      {"deadline exceeded: degraded, nothing is forced",
       [&](RolloutScene& s) { weak(s, {9, 3, 3, 2, 1}), s.spec.progress_deadline_ms = 90'000; },
       "Wait(RolloutBlocked: demo-b-0 has waited for 1m40s, and nothing is forced: QuorumAtRisk: without demo-b-0 "
       "partition 9"},
      {"a lost volume takes precedence", [&](RolloutScene& s) { restart(s), s.Empty("demo-c-0"); },
       "Finish(RolloutInterrupted"},
  });
}

// Racks with two nodes each, of which those of rack c restart together.
struct RackScene : RolloutScene {
  explicit RackScene(Step step = Step::kRestart) {
    spec.replicas = 6;
    spec.max_unavailable = 2;
    for (const char* rack : {"a", "b", "c"}) {
      NodeView& node = AddNode(rack, 1);
      node.pod_template = Wanted(rack);
      node.pod_ready_since = kSceneNow - 60'000'000;
      status.nodes.push_back({node.name, node.identity->node_id, node.volume_uid});
    }
    for (RackView& rack : observed.racks) rack.replicas = 2;
    Share();
    Hear();
    AllOlder();
    const std::string pod = step == Step::kAwaitReady ? "older-pod" : "pod-demo-c-";
    status.operation = Operation{"op", Operation::Type::kRollout, step, "c", "demo-c-1", "id-demo-c-1", pod + "1", "",
                                 5,    SecondsAgo(100),           ""};
    status.operation->also = {{"c", "demo-c-0", "id-demo-c-0", pod + "0", ""}};
  }
};
struct BackScene : RackScene {
  BackScene() : RackScene(Step::kAwaitReady) { Back("demo-c-0"), Back("demo-c-1"); }
  void Back(const std::string& name) { Node(name).pod_template = Wanted("c"); }
};

TEST(RolloutPlan, RestartsNodesOfOneRackTogether) {
  const auto stops = [](RackScene& s, const char* name) { s.Silence(name), s.Node(name).pod_exists = false; };
  CheckPlans<RackScene>({
      {"chosen", [](RackScene& s) { s.status.operation.reset(); }, "Record(Rollout/Restart demo-c-1, demo-c-0)"},
      {"limited", [](RackScene& s) { s.status.operation.reset(), s.spec.max_unavailable = 1; },
       "Record(Rollout/Restart demo-c-1)"},
      {"the first", [](RackScene&) {}, "RestartPod(demo-c-1)"},
      {"then the second", [&](RackScene& s) { stops(s, "demo-c-1"); }, "RestartPod(demo-c-0)"},
      {"then they are waited for", [&](RackScene& s) { stops(s, "demo-c-1"), stops(s, "demo-c-0"); },
       "Record(Rollout/AwaitReady demo-c-1, demo-c-0)"},
      {"not both at once: one alone", [](RackScene& s) { s.observed.safety_without->partitions = {{9, 3, 3, 3, 1}}; },
       "Record(Rollout/Restart demo-c-1)"},
      {"the nodes do not know", [](RackScene& s) { s.observed.safety_without.reset(); }, "Wait(SafetyUnknown"},
      {"a passing trouble", [](RackScene& s) { s.Node("demo-a-0").pod_deleting = true; }, "Wait(NodeDown"},
      {"another one fails in between",
       [&](RackScene& s) { stops(s, "demo-c-1"), s.observed.safety_without->partitions = {{9, 3, 3, 2, 1}}; },
       "Record(Rollout/AwaitReady demo-c-1)"},
      {"set back in between",
       [&](RackScene& s) { stops(s, "demo-c-1"), s.Node("demo-c-0").pod_template = s.Wanted("c"); },
       "Record(Rollout/AwaitReady demo-c-1)"},
      {"set back before", [](RackScene& s) { s.Node("demo-c-0").pod_template = s.Wanted("c"); },
       "Finish(RestartCancelled"},
  });
  CheckPlans<BackScene>({
      {"both are back", [](BackScene&) {}, "Finish(NodeRestarted"},
      {"one is not", [](BackScene& s) { s.Node("demo-c-0").pod_ready = false; },
       "Wait(NodeRestarting: waiting for demo-c-0"},
      {"both again", [](BackScene& s) { s.Older("demo-c-0"), s.Older("demo-c-1"); },
       "Record(Rollout/Restart demo-c-1, demo-c-0)"},
  });
}

TEST(RolloutPlan, WaitsUntilSameNodeIsReadyAgain) {
  const auto back = [](RolloutScene& s) { s.In(Step::kAwaitReady); };
  CheckPlans<RolloutScene>({
      {"back", back, "Finish(NodeRestarted"},
      {"the old pod is still there", [&](RolloutScene& s) { back(s), s.status.operation->pod_uid = "pod-demo-b-0"; },
       "Wait(PodStopping"},
      {"no pod", [&](RolloutScene& s) { back(s), s.Node("demo-b-0").pod_exists = false; }, "Wait(PodStopping"},
      {"starting", [&](RolloutScene& s) { back(s), s.Node("demo-b-0").pod_ready = false; }, "Wait(NodeRestarting"},
      {"it cannot start", [&](RolloutScene& s) { back(s), s.Broken("demo-b-0"); },
       "Wait(PodsBlocked: pod demo-b-0: ErrImagePull"},
      {"not for long enough",
       [&](RolloutScene& s) { back(s), s.Node("demo-b-0").pod_ready_since = kSceneNow - 9'000'000; },
       "Wait(NodeRestarting"},
      {"ready time unknown", [&](RolloutScene& s) { back(s), s.Node("demo-b-0").pod_ready_since = 0; },
       "Wait(NodeRestarting"},
      {"hints for it are pending", [&](RolloutScene& s) { back(s), s.Node("demo-a-0").hints_for["id-demo-b-0"] = 3; },
       "Wait(HintsPending: 3 hints"},
      {"it is full, and takes no hints",
       [&](RolloutScene& s) {
         back(s), s.Node("demo-a-0").hints_for["id-demo-b-0"] = 3, s.Node("demo-b-0").disk.emplace().read_only = true;
       },
       "Finish(NodeRestarted"},
      {"hints for another node are pending",
       [&](RolloutScene& s) { back(s), s.Node("demo-a-0").hints_for["id-demo-c-0"] = 3; }, "Finish(NodeRestarted"},
      {"it has an older ring", [&](RolloutScene& s) { back(s), s.Node("demo-b-0").topology->hash = "old"; },
       "Wait(RingNotConverged"},
      {"another node", [&](RolloutScene& s) { back(s), s.status.operation->node_id = "other"; }, "Wait(NodeUnknown"},
      {"spec changed again: restarted again", [&](RolloutScene& s) { back(s), s.AllOlder(); },
       "Record(Rollout/Restart demo-b-0"},
      {"broken, and set back", [&](RolloutScene& s) { back(s), s.Broken("demo-b-0"), s.Older("demo-b-0"); },
       "RestartPod(demo-b-0)"},
      {"deadline exceeded",
       [&](RolloutScene& s) { back(s), s.Node("demo-b-0").pod_ready = false, s.spec.progress_deadline_ms = 90'000; },
       "Wait(RolloutBlocked"},
      {"scaled down by another client", [&](RolloutScene& s) { back(s), s.Node("demo-b-0").expected = false; },
       "ScaleRack(b 1)"},
      {"its own lost volume takes precedence", [&](RolloutScene& s) { back(s), s.Empty("demo-b-0"); },
       "Finish(RolloutInterrupted"},
  });
}

TEST(TemplateHash, CoversAllFieldsOfThePodTemplateOnly) {
  ClusterSpec spec;
  spec.racks = {{"a", "", 1}, {"b", "", 1}};
  const auto differs = [&](const std::function<void(ClusterSpec&)>& change) {
    ClusterSpec other = spec;
    change(other);
    return TemplateHashOf(other, other.racks[0]) != TemplateHashOf(spec, spec.racks[0]);
  };
  const std::vector<std::function<void(ClusterSpec&)>> restarts = {
      [](ClusterSpec& s) { s.version = "2"; },           [](ClusterSpec& s) { s.image = "x"; },
      [](ClusterSpec& s) { s.config["a"] = "1"; },       [](ClusterSpec& s) { s.racks[0].zone = "z"; },
      [](ClusterSpec& s) { s.racks[0].capacity = 2; },   [](ClusterSpec& s) { s.transfer_max_concurrent = 9; },
      [](ClusterSpec& s) { s.resources["limits"] = 1; }, [](ClusterSpec& s) { s.restart_token = "1"; },
      [](ClusterSpec& s) { s.tolerations = {1}; },       [](ClusterSpec& s) { s.anti_entropy_interval_ms = 1; },
      [](ClusterSpec& s) { s.affinity["x"] = 1; },       [](ClusterSpec& s) { s.termination_grace_seconds = 1; }};
  for (size_t i = 0; i < restarts.size(); ++i) EXPECT_TRUE(differs(restarts[i])) << i;
  const std::vector<std::function<void(ClusterSpec&)>> none = {
      [](ClusterSpec& s) { s.replicas = 9; }, [](ClusterSpec& s) { s.racks[1].zone = "z"; },
      [](ClusterSpec& s) { s.racks.push_back({"c", "", 1}); },
      [](ClusterSpec& s) { s.update_partition = 1, s.min_ready_seconds = 1, s.gate_plus_one = false; },
      [](ClusterSpec& s) { s.delete_volumes_when_scaled = false, s.paused = true, s.service_type = "NodePort"; }};
  for (size_t i = 0; i < none.size(); ++i) EXPECT_FALSE(differs(none[i])) << i;
}

// The hash is stored on every pod of every cluster. Another value would restart them all.
TEST(TemplateHash, IsStableAcrossVersions) {
  ClusterSpec spec;
  spec.version = "1.0.0";
  spec.racks = {{"a", "z1", 1}};
  EXPECT_EQ(TemplateHashOf(spec, spec.racks[0]), "9f21da08c0c070096aed3ba31515dd72");
}

TEST(RolloutPlan, AnotherCapacityRestartsNoPod) {
  const auto with = [](int64_t of_pods, int64_t wanted) {
    Scene scene;
    for (NodeView& node : scene.observed.nodes) {
      node.pod_capacity = of_pods;
      node.pod_template = TemplateHashOf(scene.spec, {"", "", std::max<int64_t>(of_pods, 1)});
    }
    for (RackSpec& rack : scene.spec.racks) rack.capacity = wanted;
    return scene.Next();
  };
  EXPECT_EQ(with(1, 2), "Record(ScaleUp/Join demo-a-0)") << "the ring changes it";
  EXPECT_EQ(with(2, 2), "Settled") << "changed by dynamoctl";
  EXPECT_EQ(with(0, 1), "Settled") << "capacity of the pods unknown";
}

// An autoscaler asked for a node that no machine has room for.
TEST(RolloutPlan, GoesBeforeANewPodThatCannotStart) {
  const auto no_room = [](Scene& s) {
    s.InOperation(Operation::Type::kScaleUp, Operation::Step::kAddPod, "");
    NodeView& added = s.Node("demo-a-1");
    added.identity.reset(), added.pod_ready = false, added.trouble = "Unschedulable: memory";
    s.status.nodes.push_back({"demo-a-1", "", ""});
    for (const char* name : {"demo-a-0", "demo-b-0", "demo-c-0"}) {
      s.status.nodes.push_back({name, std::string("id-") + name, std::string("volume-") + name});
      s.Node(name).pod_template = "older";
    }
  };
  CheckPlans<Scene>({
      {"the operation ends", no_room, "Finish(JoinPostponed"},
      {"then a pod restarts", [&](Scene& s) { no_room(s), s.status.operation.reset(); },
       "Record(Rollout/Restart demo-c-0"},
      {"no pod is outdated",
       [&](Scene& s) {
         no_room(s);
         for (NodeView& node : s.observed.nodes) node.pod_template = "";
       },
       "Wait(PodsBlocked: waiting for demo-a-1 Unschedulable"},
      {"it has taken the machine of a member, and is taken back",
       [&](Scene& s) {
         no_room(s), s.spec.replicas = 3;
         s.status.operation = Operation{
             "op", Operation::Type::kRollout, Step::kAwaitReady, "c", "demo-c-0", "id-demo-c-0", "old", "", 5, "t", ""};
         s.Silence("demo-c-0"), s.Node("demo-c-0").trouble = "Unschedulable: memory";
         s.Node("demo-c-0").pod_template = "";
       },
       "Finish(RolloutInterrupted"},
      {"TLS goes on",
       [&](Scene& s) {
         no_room(s), s.status.operation.reset(), s.spec.tls_peers = ClusterSpec::PeerTls::kOperatorManaged;
         for (NodeView& node : s.observed.nodes) node.pod_template = "";
       },
       "SetPeerMode(optional)"},
      {"a member that is down restarts first", [&](Scene& s) { no_room(s), s.Node("demo-b-0").pod_ready = false; },
       "Finish(JoinPostponed"},
  });
}

TEST(RolloutPlan, TakesBackTlsThatNoPodCanStartWith) {
  const auto crashes = [](Scene& s) {
    s.status.tls_peer_mode = s.spec.tls_peer_mode = s.Node("demo-c-0").peer_mode = "optional";
    s.Silence("demo-c-0"), s.Node("demo-c-0").trouble = "CrashLoopBackOff: no name";
  };
  const auto is_new = [&](Scene& s) { crashes(s), s.status.ring_epoch = 0, s.status.tls_peer_mode = "required"; };
  const auto takes_back = [](const std::function<void(Scene&)>& arrange) {
    Scene scene;
    arrange(scene);
    return TakeBackPeerTls(scene.spec, scene.status, scene.observed).has_value();
  };
  CheckPlans<Scene>({{"the spec is set back", crashes, "SetPeerMode(off)"}});
  EXPECT_FALSE(takes_back([&](Scene& s) { crashes(s), s.Node("demo-a-0").peer_mode = "required"; }));
  Scene adopted;
  adopted.status.ring_epoch = 0, adopted.spec.tls_peers = ClusterSpec::PeerTls::kOperatorManaged;
  EXPECT_FALSE(BeginPeerMode(adopted.spec, adopted.status, adopted.observed)) << "its pods run without TLS";
  EXPECT_FALSE(takes_back(is_new)) << "other nodes run";
  EXPECT_TRUE(takes_back([&](Scene& s) { is_new(s), s.Silence("demo-a-0"), s.Silence("demo-b-0"); }));
}

TEST(RolloutPlan, RestartsForALimitThatHasTheHashOfNone) {
  Scene scene;
  scene.spec.transfer_bytes_per_second = 32 << 20;
  NodeView& node = scene.Node("demo-a-0");
  node.pod_transfer_limits.emplace();
  EXPECT_TRUE(IsOutdated(scene.spec, scene.status, node));
  node.pod_transfer_limits.emplace(2, 32 << 20);
  EXPECT_FALSE(IsOutdated(scene.spec, scene.status, node));
}

TEST(RolloutPlan, RestartsNoPodWhoseClaimWasDeleted) {
  Scene scene;
  scene.Node("demo-b-0").volume_deleting = true;
  EXPECT_THAT(scene.Next(), ::testing::StartsWith("Wait(VolumeDeleting"));
  scene.Silence("demo-b-0"), scene.Node("demo-b-0").pod_pending = true, scene.Node("demo-b-0").pod_kube_node = "n1";
  Operation restart;
  restart.node = "demo-b-0";
  EXPECT_EQ(WhyNotRestart(scene.spec, restart, scene.observed).value_or(Wait{}).reason, "VolumeDeleting");
}

TEST(RolloutPlan, PauseSaysThatItBlocksADrain) {
  Scene scene;
  scene.InOperation(Operation::Type::kRollout, Step::kRestart, "normal");
  scene.spec.paused = true;
  EXPECT_THAT(scene.Next(), ::testing::HasSubstr("Rollout is unfinished, so kubectl drain evicts no ready pod"));
}

TEST(RolloutPlan, ChangesCapacityOfMembers) {
  const auto heavier = [](Scene& s) {
    s.spec.racks[1].capacity = 3;
    s.Node("demo-b-0").pod_capacity = 1;
  };
  const auto begun = [&](Scene& s) {
    heavier(s);
    s.status.operation =
        Operation{"op", Operation::Type::kScaleUp, Step::kJoin, "b", "demo-b-0", "id-demo-b-0", "", "", 5, "t", ""};
    s.status.operation->message = "demo-b-0 gets the capacity 3";
  };
  const auto changed = [](Scene& s) { s.ring.members[1].capacity = 3, s.Share(); };
  const auto recorded = [](Scene& s, int64_t capacity) {
    s.status.nodes.push_back({"demo-b-0", "id-demo-b-0", "volume-demo-b-0", "", capacity});
  };
  CheckPlans<Scene>({
      {"recorded first", heavier, "Record(ScaleUp/Join demo-b-0"},
      {"not while a node is down", [&](Scene& s) { heavier(s), s.Node("demo-a-0").pod_ready = false; },
       "Wait(NodeDown"},
      {"the pod has restarted first",
       [&](Scene& s) { heavier(s), recorded(s, 1), s.Node("demo-b-0").pod_capacity = 3; },
       "Record(ScaleUp/Join demo-b-0"},
      {"back to the capacity of the pod",
       [&](Scene& s) { changed(s), recorded(s, 3), s.Node("demo-b-0").pod_capacity = 1; },
       "Record(ScaleUp/Join demo-b-0"},
      {"set by dynamoctl", [&](Scene& s) { changed(s), recorded(s, 1); }, "Settled"},
      {"asked", begun, "AskNode(capacity demo-b-0)"},
      {"data moves", [&](Scene& s) { begun(s), s.ring.pending_owners = {"id-demo-b-0"}, changed(s); },
       "Wait(RingChanging: demo-b-0 gets the capacity 3"},
      {"taken back before the next report",
       [&](Scene& s) { begun(s), changed(s), recorded(s, 1), s.spec.racks[1].capacity = 1; },
       "AskNode(capacity demo-b-0)"},
      {"done", [&](Scene& s) { begun(s), changed(s); }, "Finish(CapacityChanged"},
      {"nothing is left", [&](Scene& s) { heavier(s), changed(s); }, "Settled"},
  });
}

}  // namespace
}  // namespace dynamo::op

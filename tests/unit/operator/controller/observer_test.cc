// What the operator observes of pods, volumes and StatefulSets.
#include "operator/controller/observer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/explain_wait.h"
#include "operator/cluster/spec/job.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

constexpr char kSets[] = "/apis/apps/v1/namespaces/shop/statefulsets";
constexpr char kPods[] = "/api/v1/namespaces/shop/pods";
constexpr char kClaims[] = "/api/v1/namespaces/shop/persistentvolumeclaims";

// A cluster with the racks a and b, whose nodes do not respond.
class ObserverTest : public ::testing::Test {
 protected:
  ObserverTest() {
    kube::RestClientOptions options;
    options.field_manager = "test";
    client_ = *kube::RestClient::Make(api_.config(), &clock_, nullptr, options);
    spec_.name = "demo";
    spec_.namespace_ = "shop";
    spec_.racks = {{"a", "", 1}, {"b", "", 1}};
    options_.nodes.connect = [](const NodeView&, std::chrono::milliseconds) {
      return admin::Client([](const auto&, const auto&, const auto&) -> Result<admin::Client::Reply> {
        return Fail(Errc::kUnavailable, "connection refused");
      });
    };
  }
  Object Labels() const { return SelectorLabels(spec_); }
  void AddSet(const std::string& name, int replicas) {
    Object labels = Labels();
    labels[kManagedByLabel] = kOperatorName;
    api_.Do("POST", kSets, {{"metadata", {{"name", name}, {"labels", labels}}}, {"spec", {{"replicas", replicas}}}});
  }
  void AddPod(const std::string& name, const Object& status) {
    api_.Do("POST", kPods, {{"metadata", {{"name", name}, {"labels", Labels()}}}, {"status", status}});
  }
  void AddClaim(const std::string& name, const std::string& phase) {
    Object labels = Labels();
    labels[kClusterIdLabel] = "c1";
    api_.Do("POST", kClaims, {{"metadata", {{"name", name}, {"labels", labels}}}, {"status", {{"phase", phase}}}});
  }
  kube::Answer<Observed> Look() {
    return Observe(kube::LiveReader(client_.get()), spec_, status_, options_, client_->clock()->Wall());
  }

  testing::FakeApiServer api_;
  testing::ManualClock clock_;
  std::unique_ptr<kube::RestClient> client_;
  ClusterSpec spec_;
  ClusterStatus status_;
  OperatorOptions options_;
};

TEST_F(ObserverTest, ReportsACrashLoopAlsoBetweenTwoBackOffs) {
  AddSet("demo-a", 1);
  const Object container{{"restartCount", 4}, {"lastState", {{"terminated", {{"exitCode", 1}}}}}};
  AddPod("demo-a-0", {{"phase", "Running"}, {"containerStatuses", json::array(1, json::value(container))}});
  EXPECT_TRUE(Look()->nodes.at(0).trouble.starts_with("CrashLoopBackOff"));
}

TEST_F(ObserverTest, ReportsAMountThatKeepsFailing) {
  AddSet("demo-a", 1);
  AddPod("demo-a-0", {{"phase", "Pending"}});
  const std::string pod = std::string(kPods) + "/demo-a-0", events = "/api/v1/namespaces/shop/events";
  api_.Do("PATCH", pod, {{"spec", {{"nodeName", "n1"}}}});
  api_.Do("POST", events,
          {{"metadata", {{"name", "e"}}},
           {"involvedObject", {{"kind", "Pod"}, {"name", "demo-a-0"}, {"uid", kube::UidOf(api_.Get(pod))}}},
           {"reason", "FailedMount"},
           {"message", "no configmap"},
           {"firstTimestamp", "2026-01-02T03:00:00Z"},
           {"lastTimestamp", "2026-01-02T03:00:05Z"}});
  EXPECT_EQ(Look()->nodes.at(0).trouble, "");
  api_.Do("PATCH", events + "/e", {{"lastTimestamp", "2026-01-02T03:01:10Z"}});
  EXPECT_EQ(Look()->nodes.at(0).trouble, "FailedMount: no configmap");
}

TEST_F(ObserverTest, ExpectsEveryOrdinalOfAStatefulSet) {
  AddSet("demo-a", 2);
  AddSet("demo-b", 1);
  AddPod("demo-a-0", {{"phase", "Running"}, {"podIP", "10.0.0.1"}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  ASSERT_EQ(seen->ExpectedNodes().size(), 3u);
  EXPECT_EQ(seen->Replicas(), 3);
  EXPECT_TRUE(seen->FindNode("demo-a-0")->pod_exists);
  EXPECT_FALSE(seen->FindNode("demo-a-1")->pod_exists);
  EXPECT_EQ(seen->FindNode("demo-a-0")->pod_address, "10.0.0.1");
  EXPECT_EQ(seen->FindNode("demo-a-1")->rack, "a");
  EXPECT_EQ(seen->FindNode("demo-a-1")->ordinal, 1);
  EXPECT_FALSE(seen->FindNode("demo-a-0")->identity) << "no response is not an empty response";
  EXPECT_FALSE(seen->safety);
}

TEST_F(ObserverTest, ReportsLeftoverPodsAndVolumesAsUnexpected) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 0);
  AddPod("demo-a-1", {{"phase", "Running"}});
  AddClaim("data-demo-b-0", "Bound");
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_TRUE(seen->FindNode("demo-a-1")->pod_exists);
  EXPECT_FALSE(seen->FindNode("demo-a-1")->expected);
  EXPECT_FALSE(seen->FindNode("demo-b-0")->expected);
  EXPECT_TRUE(seen->FindNode("demo-b-0")->volume_bound);
  EXPECT_EQ(seen->FindNode("demo-b-0")->volume_cluster_id, "c1");
}

TEST_F(ObserverTest, ReadsPendingPods) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  AddPod("demo-a-0", {{"phase", "Pending"}});
  AddPod("demo-b-0", {{"phase", "Running"}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_TRUE(seen->FindNode("demo-a-0")->pod_pending);
  EXPECT_FALSE(seen->FindNode("demo-b-0")->pod_pending);
}

TEST_F(ObserverTest, IgnoresForeignNames) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  for (const char* name :
       {"demo-c-0", "demo-a", "demo-a-x", "demo-a-0x", "demo-a--1", "other-a-0", "demo-a-99999999999"}) {
    AddPod(name, {{"phase", "Running"}});
  }
  AddClaim("demo-a-0", "Bound");
  AddClaim("data-demo-c-0", "Bound");
  const auto seen = Look();
  ASSERT_TRUE(seen);
  ASSERT_EQ(seen->nodes.size(), 2u);
  EXPECT_FALSE(seen->FindNode("demo-a-0")->pod_exists);
  EXPECT_EQ(seen->FindNode("demo-a-0")->volume_uid, "");
}

TEST_F(ObserverTest, ReportsKubernetesReasonForPodThatDoesNotStart) {
  AddSet("demo-a", 3);
  AddSet("demo-b", 1);
  const auto waiting = [](const char* reason) {
    return Object{
        {"containerStatuses", json::array{Object{{"state", {{"waiting", {{"reason", reason}, {"message", "why"}}}}}}}}};
  };
  AddPod("demo-a-0", waiting("ErrImagePull"));
  AddPod("demo-a-1", waiting("ContainerCreating"));
  AddPod("demo-a-2",
         {{"conditions",
           json::array{Object{
               {"type", "PodScheduled"}, {"status", "False"}, {"reason", "Unschedulable"}, {"message", "no room"}}}}});
  AddPod("demo-b-0", {{"conditions", json::array{Object{{"type", "Ready"}, {"status", "True"}}}}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->FindNode("demo-a-0")->trouble, "ErrImagePull: why");
  EXPECT_EQ(seen->FindNode("demo-a-1")->trouble, "") << "normal for a new pod";
  EXPECT_EQ(seen->FindNode("demo-a-2")->trouble, "Unschedulable: no room");
  EXPECT_TRUE(seen->FindNode("demo-b-0")->pod_ready);
  EXPECT_FALSE(seen->FindNode("demo-a-0")->pod_ready);
}

TEST_F(ObserverTest, NamesWhatAPodAwaitsBesideItsNode) {
  AddSet("demo-a", 4);
  const auto running = [](const char* name) {
    return Object{{"containerStatuses", json::array{Object{{"name", name}, {"state", {{"running", Object{}}}}}}}};
  };
  AddPod("demo-a-0", running("node"));
  AddPod("demo-a-1", running("proxy"));
  for (const char* pod : {"demo-a-2", "demo-a-3"}) AddPod(pod, {{"phase", "Pending"}});
  api_.Do("PATCH", std::string(kPods) + "/demo-a-2", {{"spec", {{"schedulerName", "other"}}}});
  api_.Do("PATCH", std::string(kPods) + "/demo-a-3",
          {{"spec", {{"readinessGates", json::array{Object{{"conditionType", "balancer"}}}}}}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->FindNode("demo-a-0")->pod_awaits, "");
  EXPECT_EQ(seen->FindNode("demo-a-2")->pod_awaits, "the scheduler other");
  EXPECT_EQ(seen->FindNode("demo-a-3")->pod_awaits, "its readiness gate balancer");
  const Action action = WithWhatAPodAwaits(*seen, Wait{"NodeDown", "demo-a-0 is not ready"});
  EXPECT_EQ(std::get<Wait>(action).message, "demo-a-0 is not ready; pod demo-a-1 waits for its container proxy");
}

TEST_F(ObserverTest, BudgetCountsFullNodesAndThoseThatServeInUnreadyPods) {
  AddSet("demo-a", 3);
  const json::array ready{Object{{"name", "node"}, {"ready", true}}};
  for (const char* pod : {"demo-a-0", "demo-a-1", "demo-a-2"}) AddPod(pod, {{"containerStatuses", ready}});
  auto seen = Look();
  ASSERT_TRUE(seen);
  const auto budget = [&] { return RenderDisruptionBudget(InputOf(spec_, status_, options_, *seen, {})); };
  for (NodeView& node : seen->nodes) node.identity.emplace();
  EXPECT_EQ(kube::StringAt(budget(), "spec.unhealthyPodEvictionPolicy"), "IfHealthyBudget");
  for (NodeView& node : seen->nodes) node.pod_ready = true;
  EXPECT_EQ(kube::StringAt(budget(), "spec.unhealthyPodEvictionPolicy"), "AlwaysAllow");
  EXPECT_EQ(kube::IntAt(budget(), "spec.maxUnavailable"), 1);
  seen->nodes[0].disk.emplace().read_only = true;
  EXPECT_EQ(kube::IntAt(budget(), "spec.maxUnavailable"), 0);
}

TEST_F(ObserverTest, NamesTheLabelsThatAPodHasLost) {
  AddSet("demo-a", 1);
  api_.Do("POST", kPods, {{"metadata", {{"name", "demo-a-0"}}}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_TRUE(seen->FindNode("demo-a-0")->trouble.starts_with("lacks one of the labels app.kubernetes.io/name=dynamo"));
}

TEST_F(ObserverTest, ReadsTemplateHashAndReadyTimeOfPods) {
  AddSet("demo-a", 2);
  AddSet("demo-b", 0);
  const auto ready = [](const char* status) {
    return Object{
        {"conditions",
         json::array{Object{{"type", "Ready"}, {"status", status}, {"lastTransitionTime", "2026-01-02T03:04:05Z"}}}}};
  };
  AddPod("demo-a-0", ready("True"));
  AddPod("demo-a-1", ready("False"));
  api_.Do("PATCH", std::string(kPods) + "/demo-a-0", {{"metadata", {{"annotations", {{kTemplateAnnotation, "h"}}}}}});
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->FindNode("demo-a-0")->pod_template, "h");
  EXPECT_EQ(seen->FindNode("demo-a-0")->pod_ready_since, *kube::ParseTime("2026-01-02T03:04:05Z"));
  EXPECT_EQ(seen->FindNode("demo-a-1")->pod_template, "");
  EXPECT_EQ(seen->FindNode("demo-a-1")->pod_ready_since, 0u);
}

TEST_F(ObserverTest, StatefulSetIsBehindUntilItObservedNewTemplate) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  const int64_t generation = kube::IntAt(api_.Get(std::string(kSets) + "/demo-a"), "metadata.generation");
  const auto observe = [&](int64_t observed) {
    api_.Do("PATCH", std::string(kSets) + "/demo-a/status", {{"status", {{"observedGeneration", observed}}}});
    return Look()->FindRack("a")->template_current;
  };
  EXPECT_FALSE(Look()->FindRack("a")->template_current);
  EXPECT_FALSE(observe(generation - 1));
  EXPECT_TRUE(observe(generation));
}

TEST_F(ObserverTest, ReadsKubeNodesOnlyAfterRingIsFormed) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  AddClaim("data-demo-a-0", "Bound");
  api_.Do("PATCH", std::string(kClaims) + "/data-demo-a-0", {{"spec", {{"volumeName", "v"}}}});
  ASSERT_TRUE(Look());
  const auto asked = [&] {
    const auto requests = api_.requests();
    return std::ranges::count(requests, "GET /api/v1/persistentvolumes/v");
  };
  EXPECT_EQ(asked(), 0);
  status_.ring_epoch = 3;
  ASSERT_TRUE(Look());
  EXPECT_EQ(asked(), 1);
}

TEST_F(ObserverTest, ReportsTerminationMessageOfCrashingNode) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 0);
  AddPod("demo-a-0",
         {{"containerStatuses",
           json::array{Object{{"state", {{"waiting", {{"reason", "CrashLoopBackOff"}, {"message", "back-off"}}}}},
                              {"lastState", {{"terminated", {{"message", "empty its volume"}}}}}}}}});
  EXPECT_EQ(Look()->FindNode("demo-a-0")->trouble, "CrashLoopBackOff: empty its volume");
}

TEST_F(ObserverTest, ConnectsOnlyToRunningPods) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  AddPod("demo-a-0", {{"phase", "Failed"}, {"podIP", "10.0.0.1"}});
  EXPECT_EQ(Look()->FindNode("demo-a-0")->pod_address, "");
}

TEST_F(ObserverTest, DistinguishesMissingStatefulSetFromSizeZero) {
  AddSet("demo-a", 0);
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->FindRack("a")->replicas, 0);
  EXPECT_EQ(seen->FindRack("b")->replicas, std::nullopt);
  EXPECT_FALSE(seen->objects_current);
}

TEST_F(ObserverTest, FailsIfAnyReadFails) {
  AddSet("demo-a", 1);
  AddSet("demo-b", 1);
  for (const char* what : {"statefulsets", "pods", "persistentvolumeclaims", "configmaps"}) {
    api_.set_intercept([what](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
      if (request.path.find(what) == std::string::npos) return std::nullopt;
      return testing::FakeReply{403, R"({"kind":"Status","reason":"Forbidden","message":"no"})", {}};
    });
    const auto seen = Look();
    ASSERT_FALSE(seen) << what;
    EXPECT_EQ(seen.error().kind, kube::ApiError::Kind::kForbidden) << what;
  }
}

TEST_F(ObserverTest, ReportsStatefulSetEventForPodThatIsNotCreated) {
  AddSet("demo-a", 2);
  AddSet("demo-b", 1);
  AddPod("demo-b-0", {{"phase", "Running"}});
  const std::string uid = kube::UidOf(api_.Get(std::string(kSets) + "/demo-a"));
  const auto tell = [&](const char* name, const char* reason, const std::string& pod, const char* time,
                        const std::string& about) {
    api_.Do("POST", "/api/v1/namespaces/shop/events",
            {{"metadata", {{"name", name}}},
             {"involvedObject", {{"kind", "StatefulSet"}, {"name", "demo-a"}, {"uid", about}}},
             {"reason", reason},
             {"message", "create Pod " + pod + " in StatefulSet demo-a failed error: exceeded quota"},
             {"lastTimestamp", time}});
  };
  tell("1", "FailedCreate", "demo-a-0", "2026-01-02T03:04:05Z", uid);
  tell("2", "FailedCreate", "demo-a-1", "2026-01-02T03:04:05Z", uid);
  tell("3", "SuccessfulCreate", "demo-a-1", "2026-01-02T03:04:06Z", uid);
  tell("4", "FailedCreate", "demo-a-1", "2026-01-02T03:04:07Z", "of one before");
  const auto seen = Look();
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->FindNode("demo-a-0")->trouble,
            "FailedCreate: create Pod demo-a-0 in StatefulSet demo-a failed error: exceeded quota");
  EXPECT_EQ(seen->FindNode("demo-a-1")->trouble, "") << "created since";
  EXPECT_EQ(seen->FindNode("demo-b-0")->trouble, "");
}

TEST_F(ObserverTest, AsksNodesInParallel) {
  AddSet("demo-a", 2);
  AddSet("demo-b", 0);
  for (const char* pod : {"demo-a-0", "demo-a-1"}) AddPod(pod, {{"phase", "Running"}, {"podIP", "127.0.37.1"}});
  std::mutex mutex;
  std::condition_variable changed;
  int asked = 0;
  bool together = true;
  options_.nodes.connect = [&](const NodeView&, std::chrono::milliseconds) {
    return admin::Client([&](const auto&, const auto&, const auto&) -> Result<admin::Client::Reply> {
      std::unique_lock lock(mutex);
      ++asked;
      changed.notify_all();
      // Each request blocks until the other one has arrived.
      together = changed.wait_for(lock, std::chrono::seconds(10), [&] { return asked >= 2; }) && together;
      return Fail(Errc::kUnavailable, "silent");
    });
  };
  ASSERT_TRUE(Look());
  EXPECT_TRUE(together);
}

TEST_F(ObserverTest, KeepsOneWholeTopologyAndOnlyHintsForNodesThatRespond) {
  const std::vector<uint64_t> epochs = {4, 5, 5, 3};
  Observed observed;
  admin::Topology ring;
  ring.cluster_id = "c";
  ring.hash = "h";
  for (size_t i = 0; i < epochs.size(); ++i) {
    NodeView& node = observed.nodes.emplace_back();
    node.ordinal = static_cast<int>(i);
    node.name = node.pod_address = "n" + std::to_string(i);
    node.pod_ready = true;
    ring.members.emplace_back().id = node.name;
    ring.members.back().state = "normal";
    ring.owners.push_back(node.name);
  }
  options_.nodes.connect = [&](const NodeView& node, std::chrono::milliseconds) {
    admin::Topology own = ring;
    own.epoch = epochs[static_cast<size_t>(node.ordinal)];
    const Object answers{{"/identity", {{"nodeID", node.name}, {"clusterID", "c"}}},
                         {"/disk", Object{}},
                         {"/topology", admin::ToJson(own)},
                         {"/hints", admin::ToJson(admin::Hints{3, {{"n0", 1, 1}, {"stranger", 2, 2}}})}};
    return admin::Client([answers](const auto&, const std::string& path, const auto&) -> Result<admin::Client::Reply> {
      return admin::Client::Reply{200, json::serialize(answers.at(path))};
    });
  };
  AskNodesAbout(options_.nodes, &observed.nodes);
  ASSERT_NE(observed.NewestRing(), nullptr);
  EXPECT_EQ(observed.NewestRing()->owners, ring.owners);
  for (const NodeView& node : observed.nodes) {
    const admin::Topology kept = node.topology.value_or(admin::Topology{});
    EXPECT_EQ(kept.members.size(), node.name == "n1" ? 4u : 1u);
    EXPECT_EQ(kept.epoch, epochs[static_cast<size_t>(node.ordinal)]);
    EXPECT_EQ(node.hints, 3u);
    EXPECT_EQ(node.hints_for.size(), 1u);
  }
  EXPECT_EQ(observed.ReadyMemberExcept({"n0", "n1"}), &observed.nodes[2]);
}

TEST_F(ObserverTest, DetectsModifiedObjects) {
  const auto apply = [this] {
    for (const RenderedObject& rendered : RenderAll(InputOf(spec_, status_, options_, Observed{}, {1, 1})))
      ASSERT_TRUE(client_->Apply(rendered.resource, rendered.object));
  };
  apply();
  EXPECT_FALSE(Look()->objects_changed);
  const Object more{{"x", "y"}};
  const std::vector<std::pair<std::string, Object>> changes = {
      {"/api/v1/namespaces/shop/services/demo", {{"spec", {{"selector", {{"app.kubernetes.io/name", "other"}}}}}}},
      {"/api/v1/namespaces/shop/services/demo", {{"spec", {{"ports", nullptr}}}}},
      {"/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo", {{"spec", {{"ingress", json::array{}}}}}},
      {"/apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles/demo-nodes", {{"rules", nullptr}}},
      {"/apis/policy/v1/namespaces/shop/poddisruptionbudgets/demo", {{"spec", {{"maxUnavailable", 3}}}}},
      // Another key selects fewer pods: none gets requests, is protected or evicted one at a time.
      {"/api/v1/namespaces/shop/services/demo", {{"spec", {{"selector", more}}}}},
      {"/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo",
       {{"spec", {{"podSelector", {{"matchLabels", more}}}}}}},
      {"/apis/policy/v1/namespaces/shop/poddisruptionbudgets/demo",
       {{"spec", {{"selector", {{"matchLabels", more}}}}}}},
      {"/apis/policy/v1/namespaces/shop/poddisruptionbudgets/demo",
       {{"spec", {{"selector", {{"matchExpressions", json::array{Object{{"key", "x"}, {"operator", "Exists"}}}}}}}}}},
  };
  for (const auto& [path, change] : changes) {
    api_.Do("PATCH", path, change);
    EXPECT_TRUE(Look()->objects_changed) << path;
    EXPECT_TRUE(Look()->objects_current) << path;
    api_.Do("DELETE", path);
    apply();
    EXPECT_FALSE(Look()->objects_changed) << path;
  }
  // Fields that the API server and others add are no modification.
  api_.Do("PATCH", "/api/v1/namespaces/shop/services/demo",
          {{"metadata", {{"labels", {{"team", "shop"}}}}}, {"spec", {{"clusterIP", "10.0.0.1"}}}});
  api_.Do("PATCH", std::string(kSets) + "/demo-a", {{"spec", {{"replicas", 7}}}});
  EXPECT_FALSE(Look()->objects_changed);
}

TEST_F(ObserverTest, ObjectsAreCurrentIfAppliedUnchanged) {
  const RenderInput input = InputOf(spec_, status_, options_, Observed{}, {1, 1});
  for (const RenderedObject& rendered : RenderAll(input))
    ASSERT_TRUE(client_->Apply(rendered.resource, rendered.object));
  EXPECT_TRUE(Look()->objects_current);
  spec_.version = "2";
  EXPECT_FALSE(Look()->objects_current);
}

TEST_F(ObserverTest, SendsNoRequestForEachOfManyMissingPods) {
  AddSet("demo-a", 1000);
  const size_t before = api_.requests().size();
  ASSERT_EQ(Look()->nodes.size(), 1000u);
  EXPECT_LT(api_.requests().size() - before, 50u);
}

}  // namespace
}  // namespace dynamo::op

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "common/admin/metrics_text.h"
#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

kube::Condition ConditionOf(World& world, const char* type) {
  const auto conditions = kube::Conditions::FromStatus(world.Cluster());
  const kube::Condition* found = conditions.Get(type);
  return found == nullptr ? kube::Condition{} : *found;
}

TEST(Create, BecomesReadyWithOneRingAndBindingSecret) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_THAT(world.violations(), IsEmpty());
  const Object cluster = world.Cluster();
  EXPECT_EQ(kube::IntAt(cluster, "status.readyReplicas"), 3);
  EXPECT_EQ(kube::IntAt(cluster, "status.ring.epoch"), 1);
  EXPECT_EQ(StringAt(cluster, "status.endpoint.host"), "demo.shop.svc");
  EXPECT_EQ(world.OperationStep(), "");
  const Object binding = world.api.Get("/api/v1/namespaces/shop/secrets/demo-binding");
  EXPECT_EQ(Base64Decode(StringAt(binding, "data.uri")), "http://demo.shop.svc:8098");
  for (const char* type : {"Ready", "Available", "RingConverged", "VolumesReady", "ClusterIDMatched"}) {
    EXPECT_EQ(ConditionOf(world, type).status, "True") << type;
  }
  for (const char* type : {"Degraded", "Progressing", "Paused"})
    EXPECT_EQ(ConditionOf(world, type).status, "False") << type;
}

TEST(Create, ReportsVolumeThatIsTooSmall) {
  World world;
  world.AllowExpansion(false);
  world.set_disk({64 << 20, 60 << 20, 96 << 20, 0, true});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "VolumeFull");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("increase spec.storage.size"));
  EXPECT_EQ(ConditionOf(world, "VolumesReady").reason, "VolumeFull");
  world.Apply({{"storage", {{"size", "77Gi"}}}});
  world.Turn(2);
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("delete this resource"));
  world.Apply({{"storage", nullptr}});
  world.set_disk({1000 << 20, 990 << 20, 96 << 20, 0, false});
  EXPECT_TRUE(world.RunUntilReady());
  world.set_disk({1000 << 20, 60 << 20, 96 << 20, 0, true});
  world.Turn(2);
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "VolumeFull");
  EXPECT_EQ(ConditionOf(world, "Ready").status, "False");
  EXPECT_EQ(ConditionOf(world, "Available").status, "False");
}

TEST(Create, ReportsProgressingFirstForNewGeneration) {
  World world;
  world.StopAfterWrites(1);
  world.Pass();
  const Object cluster = world.Cluster();
  EXPECT_EQ(kube::IntAt(cluster, "status.observedGeneration"), kube::IntAt(cluster, "metadata.generation"));
  EXPECT_EQ(ConditionOf(world, "Progressing").status, "True");
  EXPECT_EQ(StringAt(cluster, "status.clusterID"), "");
}

TEST(Create, LeavesSettledClusterUnchanged) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Pass();
  const int writes = world.writes();
  for (int i = 0; i < 5; ++i) world.Pass();
  EXPECT_EQ(world.writes(), writes);
}

TEST(Create, FormsNoRingUntilAllNodesRespond) {
  World world;
  world.set_node_silent("demo-b-0", true);
  EXPECT_FALSE(world.RunUntilReady(8));
  EXPECT_EQ(world.OperationStep(), "Create/Objects");
  EXPECT_THAT(ConditionOf(world, "Progressing").message, HasSubstr("demo-b-0"));
  world.set_node_silent("demo-b-0", false);
  EXPECT_TRUE(world.RunUntilReady());
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(Create, AcceptsCorrectedSizeBeforeRingIsFormed) {
  World world;
  world.Apply({{"replicas", 6}, {"image", "broken:1"}});
  EXPECT_FALSE(world.RunUntilReady(6));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "PodsBlocked");
  world.Apply({{"replicas", 4}, {"image", ""}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(kube::IntAt(world.Cluster(), "status.readyReplicas"), 4);
  EXPECT_EQ(world.OperationStep(), "");
  EXPECT_THAT(world.violations(), IsEmpty());
}

// As the data of a Secret.
std::string UsersFileWith(const std::string& permission) {
  return Base64Encode("users: [{name: ann, password: sesame, grants: [{permissions: [" + permission + "], on: any}]}]");
}

TEST(Create, ReportsMissingUsersSecret) {
  World world;
  world.Apply({{"auth", {{"enabled", true}, {"usersSecret", "shop-users"}}}, {"tls", {{"clients", "Required"}}}});
  EXPECT_FALSE(world.RunUntilReady(6));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "SecretMissing");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("shop-users with the users"));
  world.api.Do("POST", "/api/v1/namespaces/shop/secrets", {{"metadata", {{"name", "shop-users"}}}});
  EXPECT_FALSE(world.RunUntilReady(6));
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("shop-users has no users.yaml"));
  world.api.Do("PATCH", "/api/v1/namespaces/shop/secrets/shop-users",
               {{"data", {{"users.yaml", UsersFileWith("riak_kv.get")}}}});
  EXPECT_TRUE(world.RunUntilReady());

  const std::string pod = world.PodUidAt("demo-a-0") + world.PodUidAt("demo-c-0");
  world.api.Do("PATCH", "/api/v1/namespaces/shop/secrets/shop-users",
               {{"data", {{"users.yaml", UsersFileWith("riak_kv.putt")}}}});
  world.Apply({{"auth", {{"enabled", true}, {"usersSecret", "shop-users"}}},
               {"tls", {{"clients", "Required"}}},
               {"restartToken", "now"}});
  EXPECT_FALSE(world.RunUntilReady(10));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "SecretInvalid");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("riak_kv.putt"));
  EXPECT_EQ(world.PodUidAt("demo-a-0") + world.PodUidAt("demo-c-0"), pod);

  world.api.Do("PATCH", "/api/v1/namespaces/shop/secrets/shop-users",
               {{"data", {{"users.yaml", Base64Encode("{" + std::string(100'000, ',') + "}")}}}});
  world.Turn(2);
  EXPECT_NE(ConditionOf(world, "Degraded").reason, "SecretInvalid") << "so many values are not parsed";
}

TEST(Create, DoesNotWaitForTheSecretOfBackups) {
  World world;
  world.Apply({{"backup", {{"credentialsSecret", "missing"}}}});
  EXPECT_TRUE(world.RunUntilReady());
  world.Turn(2);
  EXPECT_EQ(ConditionOf(world, "Ready").message, "spec.backup.credentialsSecret: the Secret missing does not exist");
  EXPECT_EQ(world.EventsOf("BackupCredentialsMissing"), 1);
  world.api.Do("POST", "/api/v1/namespaces/shop/secrets",
               {{"metadata", {{"name", "missing"}}}, {"data", {{"access-key-id", Base64Encode("me")}}}});
  world.PassUndisturbed();
  EXPECT_THAT(ConditionOf(world, "Ready").message, HasSubstr("has no secret-access-key"));
  world.api.Do("PATCH", "/api/v1/namespaces/shop/secrets/missing",
               {{"data", {{"secret-access-key", Base64Encode("key")}}}});
  world.PassUndisturbed();
  EXPECT_EQ(ConditionOf(world, "Ready").message, "");
}

// From now on the API server refuses, or accepts, changes of StatefulSets.
void RefuseTemplates(World& world, bool refuse) {
  world.api.set_intercept([refuse](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (!refuse || request.method != "PATCH" || request.path.find("/statefulsets/") == std::string::npos)
      return std::nullopt;
    return testing::FakeReply{
        422, R"({"kind": "Status", "code": 422, "reason": "Invalid", "message": "no such field"})", {}};
  });
}

TEST(Binding, FollowsThePodsAndNotARefusedSpec) {
  World world;
  world.api.Do("POST", "/api/v1/namespaces/shop/secrets",
               {{"metadata", {{"name", "theirs"}}},
                {"data", {{"username", Base64Encode("ann")}, {"users.yaml", UsersFileWith("riak_kv.get")}}}});
  ASSERT_TRUE(world.RunUntilReady());
  const auto expect = [&world](bool secured) {
    EXPECT_EQ(world.SecretText("demo-binding", "uri"),
              secured ? "https://demo.shop.svc:8098" : "http://demo.shop.svc:8098");
    EXPECT_EQ(world.SecretText("demo-binding", "ca.crt").empty(), !secured);
    EXPECT_EQ(world.SecretText("demo-binding", "username"), secured ? "ann" : "");
    EXPECT_EQ(world.SecretText("demo-binding", "redisPort"), secured ? "6379" : "");
  };
  for (const bool secured : {true, false}) {
    SCOPED_TRACE(secured);
    world.Apply({{"tls", {{"clients", secured ? "Optional" : "Disabled"}}},
                 {"auth", {{"enabled", secured}, {"usersSecret", "theirs"}}},
                 {"config", {{"redis-port", secured ? 6379 : 0}}}});
    RefuseTemplates(world, true);
    world.Turn(3);
    EXPECT_EQ(ConditionOf(world, "Degraded").status, "True");
    expect(!secured);
    EXPECT_EQ(kube::ArrayAt(world.api.Get("/api/v1/namespaces/shop/services/demo"), "spec.ports").size(), 4u);
    RefuseTemplates(world, false);
    ASSERT_TRUE(world.RunUntilReady(200));
    expect(secured);
  }
}

TEST(Binding, GetsANewLoginWhileAChangeIsRefused) {
  World world;
  const auto login = [](const char* name) {
    return Object{{"metadata", {{"name", "theirs"}}},
                  {"data", {{"username", Base64Encode(name)}, {"users.yaml", UsersFileWith("riak_kv.get")}}}};
  };
  world.api.Do("POST", "/api/v1/namespaces/shop/secrets", login("ann"));
  Object spec{{"tls", {{"clients", "Required"}}}, {"auth", {{"enabled", true}, {"usersSecret", "theirs"}}}};
  world.Apply(spec);
  ASSERT_TRUE(world.RunUntilReady());
  spec["restartToken"] = "again";
  world.Apply(spec);
  RefuseTemplates(world, true);
  world.api.Do("PATCH", "/api/v1/namespaces/shop/secrets/theirs", login("bob"));
  world.Turn(3);
  EXPECT_EQ(ConditionOf(world, "Degraded").status, "True");
  EXPECT_EQ(world.SecretText("demo-binding", "username"), "bob");
}

TEST(Binding, HasTheAddressThatMostPodsTake) {
  World world;
  world.Apply({{"tls", {{"clients", "Required"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  for (const int partition : {2, 1}) {
    world.Apply({{"tls", {{"clients", "Disabled"}}}, {"update", {{"partition", partition}}}});
    world.Turn(1);
    ASSERT_TRUE(world.RunUntilReady(200));
    EXPECT_EQ(world.SecretText("demo-binding", "uri").starts_with("https"), partition == 2);
  }
}

TEST(Binding, GetsANewAuthorityInAPausedCluster) {
  World world;
  world.Apply({{"tls", {{"clients", "Required"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  const std::string before = world.SecretText("demo-binding", "ca.crt");
  world.Apply({{"paused", true}, {"tls", {{"clients", "Required"}, {"rotateToken", "new"}}}});
  world.Turn(5);
  EXPECT_NE(world.SecretText("demo-binding", "ca.crt"), before);
  EXPECT_EQ(world.SecretText("demo-binding", "ca.crt"), world.SecretText("demo-client-tls", "ca.crt"));
}

TEST(Binding, KeepsTheCertificateThatPodsMount) {
  World world;
  world.InstallCertManager();
  const auto ask = [&world](const char* clients) {
    world.Apply({{"tls", {{"peers", "CertManager"}, {"clients", clients}, {"issuerRef", {{"name", "ours"}}}}}});
  };
  const char* certificate = "/apis/cert-manager.io/v1/namespaces/shop/certificates/demo-client-tls";
  ask("Required");
  ASSERT_TRUE(world.RunUntilReady());
  ask("Disabled");
  RefuseTemplates(world, true);
  world.Turn(3);
  EXPECT_FALSE(world.api.Get(certificate).empty());
  RefuseTemplates(world, false);
  ASSERT_TRUE(world.RunUntilReady(200));
  EXPECT_TRUE(world.api.Get(certificate).empty());
}

TEST(Create, PassesThePrivateAuthorityOfS3ToNodes) {
  World world;
  const auto handed_over = [&world] {
    const Object set = world.api.Get("/apis/apps/v1/namespaces/shop/statefulsets/demo-a");
    return kube::json::serialize(*kube::Find(set, "spec.template")).find("/etc/dynamo/backup/ca.crt") !=
           std::string::npos;
  };
  const char* secret = "/api/v1/namespaces/shop/secrets/keys";
  world.api.Do("POST", "/api/v1/namespaces/shop/secrets",
               {{"metadata", {{"name", "keys"}}}, {"data", {{"access-key-id", Base64Encode("me")}}}});
  world.Apply({{"backup", {{"credentialsSecret", "keys"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_FALSE(handed_over());
  const std::string pod = world.PodUidAt("demo-a-0");
  world.api.Do("PATCH", secret, {{"data", {{"ca.crt", Base64Encode("PEM")}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_TRUE(handed_over());
  EXPECT_EQ(world.PodUidAt("demo-a-0"), pod) << "a Secret restarts no node";
}

TEST(Create, ReportsVolumeThatIsNotEmptyAndKeepsIt) {
  World world;
  world.Pass(), world.Act();
  world.FillVolume("demo-c-0");
  EXPECT_FALSE(world.RunUntilReady(5));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "VolumeNotEmpty");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("data-demo-c-0"));
}

TEST(Create, ChangesNothingWhilePaused) {
  World world;
  world.Apply({{"paused", true}});
  EXPECT_FALSE(world.RunUntilReady(3));
  EXPECT_EQ(ConditionOf(world, "Paused").status, "True");
  EXPECT_TRUE(world.api.List("/apis/apps/v1/namespaces/shop/statefulsets").empty());
  world.Apply({{"paused", false}});
  EXPECT_TRUE(world.RunUntilReady());
  EXPECT_EQ(ConditionOf(world, "Paused").status, "False");
}

TEST(Create, ReportsInvalidSpecThatTheCrdAccepted) {
  World world;
  world.Apply({{"replicas", 2}});
  EXPECT_FALSE(world.RunUntilReady(2));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "SpecInvalid");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("spec.replication.factor"));
}

TEST(Create, SetsDegradedMetricUntilDeletion) {
  World world;
  const Gauge& degraded =
      world.metrics.gauge("dynamo_operator_cluster_degraded", "", {{"name", "demo"}, {"namespace", "shop"}});
  world.Apply({{"replicas", 2}});
  world.Pass();
  EXPECT_EQ(degraded.value(), 1);
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  world.Pass();
  EXPECT_THAT(admin::MetricsText(world.metrics), ::testing::Not(HasSubstr("dynamo_operator_cluster_degraded")));
}

TEST(Create, ReportsMissingPermission) {
  World world;
  bool forbid = true;
  world.api.set_intercept([&](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (!forbid || request.path.find("/roles") == std::string::npos || request.method != "PATCH") return std::nullopt;
    return testing::FakeReply{
        403, "{\"kind\":\"Status\",\"reason\":\"Forbidden\",\"message\":\"cannot patch resource roles\"}", {}};
  });
  world.RunUntilReady(2);
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "PermissionMissing");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("cannot patch resource roles"));
  forbid = false;
  EXPECT_TRUE(world.RunUntilReady());
}

TEST(Create, ReportsAvailableUnknownWhenApiServerFails) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.api.set_intercept([&](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.path.find("/pods") == std::string::npos) return std::nullopt;
    return testing::FakeReply{
        500, "{\"kind\":\"Status\",\"reason\":\"InternalError\",\"message\":\"etcd has no leader\"}", {}};
  });
  world.Pass();
  EXPECT_EQ(ConditionOf(world, "Available").status, "True") << "one failure may pass";
  EXPECT_EQ(ConditionOf(world, "Degraded").status, "False");
  world.clock.Advance(std::chrono::seconds(30));
  world.Pass();
  EXPECT_EQ(ConditionOf(world, "Available").status, "Unknown");
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "ApiServerFailed");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("etcd has no leader"));
}

TEST(Create, ReportsUnavailableWhenTooManyOwnersAreDown) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.set_node_silent("demo-a-0", true);
  world.Pass();
  EXPECT_EQ(ConditionOf(world, "Available").status, "True");  // One node may be unavailable.
  EXPECT_EQ(ConditionOf(world, "Ready").status, "False");
  world.set_node_silent("demo-b-0", true);
  world.Pass();
  EXPECT_EQ(ConditionOf(world, "Available").status, "Unknown") << "the operator may be the one that is cut off";
  world.PowerOff("demo-a-0");
  world.PowerOff("demo-b-0");
  world.Act();
  world.Pass();
  EXPECT_EQ(ConditionOf(world, "Available").status, "False");
}

TEST(Delete, DeletesOwnedObjectsAndKeepsVolumes) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  world.Pass();
  EXPECT_TRUE(world.api.List("/apis/apps/v1/namespaces/shop/statefulsets").empty());
  EXPECT_TRUE(world.api.List("/api/v1/namespaces/shop/services").empty());
  const auto volumes = world.api.List("/api/v1/namespaces/shop/persistentvolumeclaims");
  ASSERT_EQ(volumes.size(), 3u);
  EXPECT_NE(kube::LabelOf(volumes[0], kClusterIdLabel), "");
}

TEST(Delete, DeletesVolumesOnlyWithTheClusterIfRequested) {
  constexpr char kRestoreLog[] = "/api/v1/namespaces/shop/configmaps/demo-restores";
  World world;
  world.api.Do(
      "POST", "/api/v1/namespaces/shop/configmaps",
      {{"metadata", {{"name", "demo-restores"}, {"labels", {{"app.kubernetes.io/managed-by", "dynamo-operator"}}}}}});
  for (const char* policy : {"Delete", "Retain", "Delete"}) {
    world.Apply({{"storage", {{"retention", {{"whenDeleted", policy}}}}}});
    ASSERT_TRUE(world.RunUntilReady());
    const size_t owners = std::string(policy) == "Delete" ? 1 : 0;
    for (const Object& claim : world.api.List(kClaimsPath))
      EXPECT_EQ(kube::ArrayAt(claim, "metadata.ownerReferences").size(), owners) << policy;
    const Object log = world.api.Get(kRestoreLog);
    EXPECT_EQ(kube::ArrayAt(log, "metadata.ownerReferences").size(), owners) << policy;
  }
  // Deleted by a client that did not intend to delete the data.
  world.api.Do("DELETE", "/apis/apps/v1/namespaces/shop/statefulsets/demo-a");
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(world.api.List(kClaimsPath).size(), 3u);
  EXPECT_THAT(world.violations(), IsEmpty());
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  EXPECT_TRUE(world.api.List(kClaimsPath).empty());
}

TEST(Delete, KeepsVolumesAlthoughTheLogOfRestoresCannotBeChanged) {
  World world;
  world.api.Do(
      "POST", "/api/v1/namespaces/shop/configmaps",
      {{"metadata", {{"name", "demo-restores"}, {"labels", {{"app.kubernetes.io/managed-by", "dynamo-operator"}}}}}});
  world.Apply({{"storage", {{"retention", {{"whenDeleted", "Delete"}}}}}});
  ASSERT_TRUE(world.RunUntilReady());
  world.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "PATCH" || !request.path.ends_with("/demo-restores")) return std::nullopt;
    return testing::FakeReply{403, R"({"kind":"Status","reason":"Forbidden","message":"no new owner"})", {}};
  });
  world.Apply({{"storage", {{"retention", {{"whenDeleted", "Retain"}}}}}});
  EXPECT_TRUE(world.RunUntilReady(4));
  EXPECT_EQ(world.EventsOf("PermissionMissing"), 1);
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  EXPECT_EQ(world.api.List(kClaimsPath).size(), 3u);
}

TEST(Delete, ClusterIsNeitherReadyNorAvailableWhileAFinalizerHoldsIt) {
  const std::string path = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo";
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.api.Do("PATCH", path, {{"metadata", {{"finalizers", kube::json::array{"example.com/hold"}}}}});
  world.api.Do("DELETE", path);
  world.Pass();
  for (const char* type : {"Ready", "Available"}) {
    EXPECT_EQ(ConditionOf(world, type).status + " " + ConditionOf(world, type).reason, "False Deleting") << type;
  }
}

TEST(Delete, NewClusterWaitsForVolumesOfARackThatItLacks) {
  for (const bool adopts : {false, true}) {
    World world;
    ASSERT_TRUE(world.RunUntilReady());
    const std::string cluster = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo";
    const std::string old_id = StringAt(world.Cluster(), "status.clusterID");
    world.api.Do("DELETE", cluster);
    world.Act();
    world.Apply({{"racks", kube::json::array{Object{{"name", adopts ? "a" : "d"}}, Object{{"name", "e"}}}}});
    if (adopts) world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, old_id}}}}}});
    world.Turn(2);
    EXPECT_EQ(ConditionOf(world, "Degraded").reason, "VolumesOfAnotherCluster");
    EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr("belongs to the rack c"));
    EXPECT_EQ(world.api.List(kClaimsPath).size(), 3u);
  }
}

TEST(Delete, SaysWhereAnAdoptedRingDiffersFromTheSpec) {
  World world;
  world.Apply({{"replication", {{"factor", 1}}}, {"ring", {{"partitions", 16}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(ConditionOf(world, "Ready").message, "");
  const std::string cluster = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo";
  const std::string old_id = StringAt(world.Cluster(), "status.clusterID");
  world.api.Do("DELETE", cluster);
  world.Act();
  world.Apply({{"version", "1.0.0"}});
  world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, old_id}}}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_THAT(ConditionOf(world, "Ready").message, HasSubstr("spec.ring.partitions: the adopted ring has 16"));
  EXPECT_THAT(ConditionOf(world, "Ready").message,
              HasSubstr("factor is 3, but the bucket type default has replicas: 1"));
  EXPECT_EQ(kube::IntAt(world.Cluster(), "status.ring.partitions"), 16);
}

TEST(Delete, AdoptsVolumesAtAnotherSize) {
  for (const int size : {3, 6}) {
    World world;
    world.ScaleTo(5);
    ASSERT_TRUE(world.RunUntilReady());
    const std::string old_id = StringAt(world.Cluster(), "status.clusterID");
    world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
    world.Act();
    world.ScaleTo(size);
    world.api.Do("PATCH", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo",
                 {{"metadata", {{"annotations", {{kAdoptAnnotation, old_id}}}}}});
    ASSERT_TRUE(world.RunUntilReady()) << size;
    EXPECT_EQ(kube::IntAt(world.Cluster(), "status.readyReplicas"), size);
    EXPECT_THAT(world.violations(), IsEmpty()) << size;
  }
}

TEST(Delete, AdoptsVolumesBesidesOneOfARemovedNode) {
  World world;
  world.Apply({{"replicas", 4}, {"storage", {{"retention", {{"whenScaled", "Retain"}}}}}});
  ASSERT_TRUE(world.RunUntilReady());
  world.ScaleTo(3);
  ASSERT_TRUE(world.RunUntilReady());
  const std::string old_id = StringAt(world.Cluster(), "status.clusterID");
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  world.Act();
  world.Apply({{"version", "1.0.0"}});
  world.api.Do("PATCH", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo",
               {{"metadata", {{"annotations", {{kAdoptAnnotation, old_id}}}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(kube::IntAt(world.Cluster(), "status.replicas"), 3);
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(Delete, RecreatesStatefulSetForKnownMember) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.LoseVolume("demo-a-0");
  world.api.Do("DELETE", "/apis/apps/v1/namespaces/shop/statefulsets/demo-a");
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(world.EventsOf("ReplacementCompleted"), 1);
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(Delete, AdoptsVolumesOnlyWithAnnotation) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  const std::string old_id = StringAt(world.Cluster(), "status.clusterID");
  world.api.Do("DELETE", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo");
  world.Apply({{"version", "1.0.0"}});
  EXPECT_FALSE(world.RunUntilReady(4));
  EXPECT_EQ(ConditionOf(world, "Degraded").reason, "VolumesOfAnotherCluster");
  EXPECT_THAT(ConditionOf(world, "Degraded").message, HasSubstr(old_id));
  world.api.Do("PATCH", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo",
               {{"metadata", {{"annotations", {{kAdoptAnnotation, old_id}}}}}});
  EXPECT_TRUE(world.RunUntilReady());
  EXPECT_EQ(StringAt(world.Cluster(), "status.clusterID"), old_id);
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(Monitoring, CreatesPodMonitorOncePrometheusOperatorIsInstalled) {
  constexpr char kMonitor[] = "/apis/monitoring.coreos.com/v1/namespaces/shop/podmonitors/demo";
  World world;
  world.Apply({{"monitoring", {{"podMonitor", true}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(world.GetCondition("Monitored").reason, "PodMonitorUnknown");
  world.InstallPrometheusOperator();
  world.Turn(2);
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(world.GetCondition("Monitored").status, "True");
  EXPECT_EQ(kube::LabelOf(world.api.Get(kMonitor), "app.kubernetes.io/instance"), "demo");
}

TEST(Create, IsNotReadyAfterAPartialRestoreUntilItIsAccepted) {
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  ASSERT_TRUE(world.RunUntilTrue("Available"));
  world.Turn(2);
  world.api.Do("PATCH", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamorestores/demo-initial/status",
               {{"status", {{"state", "Partial"}}}});
  EXPECT_FALSE(world.RunUntilReady(5));
  EXPECT_EQ(world.GetCondition("Degraded").reason, "RestoreIncomplete");
  world.Apply({{"restoreFrom", nullptr}});
  EXPECT_TRUE(world.RunUntilReady());
  EXPECT_EQ(kube::StringAt(world.Cluster(), "status.restore.state"), "Partial");
}

TEST(Create, RestoresObjectModifiedByOthers) {
  static constexpr char kService[] = "/api/v1/namespaces/shop/services/demo";
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  const kube::json::value before = *kube::Find(world.api.Get(kService), "spec.selector");
  world.api.Do("PATCH", kService, {{"spec", {{"selector", {{"app.kubernetes.io/name", "other"}}}}}});
  world.Pass();
  EXPECT_EQ(*kube::Find(world.api.Get(kService), "spec.selector"), before);
  // A client that changes the object after each write does not block the operator.
  world.api.set_on_write([&world](const testing::FakeRequest& request) {
    if (request.path == kService) world.api.Do("PATCH", kService, {{"spec", {{"type", "NodePort"}}}});
  });
  world.api.Do("PATCH", kService, {{"spec", {{"type", "NodePort"}}}});
  world.Pass();
  EXPECT_EQ(world.GetCondition("Ready").status, "True");
}

}  // namespace
}  // namespace dynamo::op

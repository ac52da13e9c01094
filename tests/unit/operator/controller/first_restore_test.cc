// A cluster that begins with a backup.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <optional>
#include <string>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/spec.h"
#include "tests/unit/operator/resource_world.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;
using ::testing::HasSubstr;

bool AdmitsClients(World* world) {
  const Object service = world->api.Get("/api/v1/namespaces/shop/services/demo");
  return !kube::Find(service, "spec.selector")->as_object().contains(kClosedLabel);
}

void CompleteFirstRestore(World* world) {
  world->api.Do("PATCH", ResourceWorld::PathOf("restores", "demo-initial") + "/status",
                {{"status", {{"state", "Complete"}}}});
}

TEST(FirstRestore, KeepsClientsAwayUntilItHasEnded) {
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  for (int turn = 0; turn < 20; ++turn) {
    world.Turn(1);
    ASSERT_FALSE(AdmitsClients(&world)) << turn;
  }
  const int pods = world.pods_made();
  CompleteFirstRestore(&world);
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_TRUE(AdmitsClients(&world));
  EXPECT_EQ(world.pods_made(), pods);
}

Object WithLog() { return {{"backup", {{"log", {{"url", "s3://backups/demo"}, {"whenFound", "Restore"}}}}}}; }

// As the LogReconciler does.
void SetStatus(World* world, const Object& fields) {
  world->api.Do("PATCH", ResourceWorld::PathOf("clusters", "demo") + "/status", {{"status", fields}});
}

TEST(FirstRestore, NewClusterWithALogAdmitsClientsOnlyAfterItsDestinationWasFoundEmpty) {
  World world;
  world.Apply(WithLog());
  for (int turn = 0; turn < 20; ++turn) {
    world.Turn(1);
    ASSERT_FALSE(AdmitsClients(&world)) << turn;
  }
  EXPECT_EQ(world.GetCondition("Progressing").reason, "CheckingDestination");
  EXPECT_TRUE(world.api.Get(ResourceWorld::PathOf("restores", "demo-initial")).empty());
  SetStatus(&world, {{"restore", nullptr}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_TRUE(AdmitsClients(&world));
  EXPECT_EQ(kube::AnnotationOf(world.api.Get(std::string(kClaimsPath) + "/data-demo-a-0"), kUnfilledAnnotation), "");
}

TEST(FirstRestore, ClusterThatGetsALogLaterKeepsItsClients) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply(WithLog());
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_TRUE(AdmitsClients(&world));
}

TEST(FirstRestore, ClusterThatHasFoundALogIsDegradedUntilTheSpecNamesASource) {
  World world;
  world.Apply(WithLog());
  EXPECT_FALSE(world.RunUntilReady(20));
  kube::Conditions conditions = kube::Conditions::FromStatus(world.Cluster());
  conditions.Set("LogCurrent", "False", "LogInUse", "it runs", 1, kube::Time(world.clock.Wall()));
  SetStatus(&world, {{"conditions", conditions.ToJson()}});
  world.Turn(1);
  EXPECT_EQ(world.GetCondition("Degraded").reason, "LogInUse");
  EXPECT_THAT(world.GetCondition("Ready").message, HasSubstr("it runs"));
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  world.Turn(2);
  EXPECT_EQ(StringAt(world.api.Get(ResourceWorld::PathOf("restores", "demo-initial")), "spec.url"), "s3://backups/old");
}

TEST(FirstRestore, OfALostClusterThatFailsAdmitsNoClientsUntilItIsAccepted) {
  const std::string restore = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply(WithLog());
  EXPECT_FALSE(world.RunUntilReady(20));
  SetStatus(&world, {{"restore", {{"url", "s3://backups/demo"}, {"time", "latest"}}}});
  world.Turn(2);
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.time"), "latest");
  world.api.Do("PATCH", restore + "/status", {{"status", {{"state", "Failed"}}}});
  EXPECT_FALSE(world.RunUntilReady(10));
  EXPECT_FALSE(AdmitsClients(&world));
  EXPECT_THAT(world.GetCondition("Degraded").message, HasSubstr("remove spec.backup.log.whenFound"));
  world.Apply({{"backup", {{"log", {{"whenFound", nullptr}}}}}});
  EXPECT_TRUE(world.RunUntilReady());
}

TEST(FirstRestore, WaitForTheDestinationGoesOnWhenItsVolumesAreAdopted) {
  const std::string cluster = ResourceWorld::PathOf("clusters", "demo");
  World world;
  world.Apply(WithLog());
  EXPECT_FALSE(world.RunUntilReady(20));
  const std::string id = StringAt(world.Cluster(), "status.clusterID");
  world.api.Do("DELETE", cluster);
  world.Act();
  world.Apply(WithLog());
  world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, id}}}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(world.GetCondition("Progressing").reason, "CheckingDestination");
  EXPECT_FALSE(AdmitsClients(&world));
}

TEST(FirstRestore, OfAnEarlierReleaseKeepsItsClients) {
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  world.api.Do("PATCH", "/api/v1/namespaces/shop/services/demo", {{"spec", {{"selector", {{kClosedLabel, nullptr}}}}}});
  world.Turn(3);
  EXPECT_TRUE(AdmitsClients(&world));
}

TEST(FirstRestore, GoesOnWhenItsVolumesAreAdopted) {
  const std::string cluster = ResourceWorld::PathOf("clusters", "demo");
  const std::string restore = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}, {"backup", "monday"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  const std::string id = StringAt(world.Cluster(), "status.clusterID");
  const auto adopt = [&] {
    world.api.Do("DELETE", cluster);
    world.Act();
    world.Apply({{"restoreFrom", nullptr}});
    world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, id}}}}}});
  };
  adopt();
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_FALSE(AdmitsClients(&world));
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.url"), "s3://backups/old");
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.backup"), "monday");
  CompleteFirstRestore(&world);
  ASSERT_TRUE(world.RunUntilReady());
  adopt();
  EXPECT_TRUE(world.RunUntilReady()) << "filled volumes are not filled again";
}

TEST(FirstRestore, KeepsItsTimeThroughACorrectionAndAnAdoption) {
  const std::string cluster = ResourceWorld::PathOf("clusters", "demo");
  const std::string restore = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}, {"time", "latest"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.time"), "latest");
  world.Apply({{"restoreFrom", {{"time", "2026-01-14T10:18:00+01:00"}}}});
  world.api.Do("DELETE", restore);
  world.Turn(2);
  const std::string id = StringAt(world.Cluster(), "status.clusterID");
  world.api.Do("DELETE", cluster);
  world.Act();
  world.Apply({{"restoreFrom", nullptr}});
  world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, id}}}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.time"), "2026-01-14T10:18:00+01:00");
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.backup"), "");
}

std::string MarkOfFirstVolume(World* world) {
  return kube::AnnotationOf(world->api.Get("/api/v1/namespaces/shop/persistentvolumeclaims/data-demo-a-0"),
                            kUnfilledAnnotation);
}

TEST(FirstRestore, OfAdoptedVolumesUsesTheBackupThatWasBegun) {
  const std::string cluster = ResourceWorld::PathOf("clusters", "demo");
  const std::string restore = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/typo"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  const auto correct = [&](const std::string& url) {
    world.Apply({{"restoreFrom", {{"url", url}}}});
    world.api.Do("DELETE", restore);
    world.Turn(2);
    EXPECT_EQ(StringAt(world.Cluster(), "status.restore.url"), url);
    EXPECT_EQ(MarkOfFirstVolume(&world), url + " ");
  };
  correct("s3://backups/old");
  const std::string id = StringAt(world.Cluster(), "status.clusterID");
  const Object begun{{"clusterID", id}, {"url", "s3://backups/old"}, {"backup", "monday"}};
  world.api.Do("POST", ResourceWorld::PathOf("configmaps"),
               {{"metadata", {{"name", "demo-restores"}, {"labels", {{kManagedByLabel, kOperatorName}}}}},
                {"data", {{"first", json::serialize(begun)}}}});
  correct("s3://backups/other");
  world.api.Do("DELETE", cluster);
  world.Act();
  world.Apply({{"restoreFrom", nullptr}});
  world.api.Do("PATCH", cluster, {{"metadata", {{"annotations", {{kAdoptAnnotation, id}}}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(StringAt(world.api.Get(restore), "spec.url"), "s3://backups/old");
  EXPECT_EQ(MarkOfFirstVolume(&world), "s3://backups/old monday");
}

TEST(FirstRestore, ThatEndsWhileTheServiceCannotOpenUnmarksTheVolumesAndSaysSo) {
  for (const auto& [field, value] :
       Object{{"paused", true}, {"serviceTemplate", {{"spec", {{"selector", {{"a", "b"}}}}}}}}) {
    World world;
    world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
    EXPECT_FALSE(world.RunUntilReady(20));
    Object change;
    change[field] = value;
    world.Apply(change);
    CompleteFirstRestore(&world);
    world.Turn(2);
    EXPECT_EQ(MarkOfFirstVolume(&world), "") << field;
    EXPECT_FALSE(AdmitsClients(&world)) << field;
    EXPECT_THAT(world.GetCondition("Ready").message, HasSubstr("the Service admits no clients")) << field;
    change[field] = nullptr;
    world.Apply(change);
    EXPECT_TRUE(world.RunUntilReady()) << field;
    EXPECT_TRUE(AdmitsClients(&world)) << field;
  }
}

TEST(FirstRestore, PausedClusterLeavesTheMarksOfVolumesThatItHasNotAdopted) {
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  world.api.Do("DELETE", ResourceWorld::PathOf("clusters", "demo"));
  world.Apply({{"paused", true}});
  world.Turn(2);
  EXPECT_EQ(MarkOfFirstVolume(&world), "s3://backups/old ");
}

TEST(FirstRestore, ThatIsDeletedAtAnyMomentAfterACorrectionGetsTheNewUrl) {
  const std::string path = ResourceWorld::PathOf("restores", "demo-initial");
  World failed;
  failed.Apply({{"restoreFrom", {{"url", "s3://backups/typo"}}}});
  EXPECT_FALSE(failed.RunUntilReady(20));
  // So that the pass applies objects.
  failed.api.Do("DELETE", "/api/v1/namespaces/shop/serviceaccounts/" +
                              kube::NameOf(failed.api.List("/api/v1/namespaces/shop/serviceaccounts").at(0)));
  for (const bool corrected_before : {false, true}) {
    for (int moment = 0, reads = 1; moment < reads; ++moment) {
      World world(failed);
      const auto correct = [&world] { world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}}); };
      if (corrected_before) correct();
      reads = 0;
      world.api.set_intercept([&](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
        if (request.path == path && reads++ == moment) correct(), world.api.Do("DELETE", path);
        return std::nullopt;
      });
      world.Pass(), world.Pass();
      if (moment < reads) {
        world.Pass();
        EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/old") << corrected_before << moment;
      }
    }
  }
}

TEST(FirstRestore, FillsANewClusterOnce) {
  const std::string path = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  EXPECT_EQ(world.GetCondition("Available").status, "True") << "the restore needs it";
  EXPECT_THAT(world.GetCondition("Ready").message, HasSubstr("Restoring: from s3://backups/old"));
  EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/old");
  world.api.Do("PATCH", path + "/status", {{"status", {{"state", "Failed"}}}});
  world.Pass();
  EXPECT_EQ(world.GetCondition("Degraded").reason, "RestoreFailed");
  world.Apply({{"restoreFrom", {{"url", "s3://backups/corrected"}}}});
  world.Pass();
  EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/old") << "its spec cannot be changed";
  world.api.Do("DELETE", path);
  world.Pass();
  EXPECT_EQ(StringAt(world.api.Get(path), "status.state"), "") << "another try";
  EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/corrected");
  world.api.Do("PATCH", path + "/status", {{"status", {{"state", "Complete"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  world.api.Do("DELETE", path);
  world.Turn(3);
  EXPECT_TRUE(world.api.Get(path).empty()) << "what was deleted since would come back";
  World other;
  ASSERT_TRUE(other.RunUntilReady());
  other.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_TRUE(other.RunUntilReady());
  EXPECT_TRUE(other.api.Get(path).empty()) << "the cluster has data of its own";
  EXPECT_THAT(other.GetCondition("Ready").message, HasSubstr("ignored: spec.restoreFrom"));
}

// The first restore of a lost cluster, as an export has it. `cluster_id`: empty in that of an earlier release.
Object ExportedFirstRestore(const std::string& cluster_id, bool annotated) {
  Object labels{{kManagedByLabel, kOperatorName}, {"app.kubernetes.io/instance", "demo"}};
  if (!cluster_id.empty()) labels[kClusterIdLabel] = cluster_id;
  Object restore{{"metadata", {{"name", "demo-initial"}, {"labels", std::move(labels)}}},
                 {"spec", {{"cluster", "demo"}, {"url", "s3://backups/old"}}},
                 {"status", {{"state", "Complete"}}}};
  if (annotated) {
    const std::string run = EncodeRun(ParseJob(restore), {"lost", "b1", "2026-01-01T00:00:00Z", "Complete"});
    restore["metadata"].get_object()["annotations"] = Object{{kRunAnnotation, run}};
  }
  return restore;
}

TEST(FirstRestore, OfAnEarlierClusterIsReplaced) {
  const std::string path = ResourceWorld::PathOf("restores", "demo-initial");
  for (const char* cluster_id : {"earlier", ""}) {
    World world;
    world.api.Do("POST", ResourceWorld::PathOf("restores"), ExportedFirstRestore(cluster_id, /*annotated=*/false));
    world.Apply({{"restoreFrom", {{"url", "s3://backups/new"}}}});
    EXPECT_FALSE(world.RunUntilReady(20)) << cluster_id;
    EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/new");
    world.api.Do("PATCH", path + "/status", {{"status", {{"state", "Complete"}, {"endedAt", "2026-02-03T04:05:06Z"}}}});
    EXPECT_TRUE(world.RunUntilReady());
    EXPECT_EQ(StringAt(world.Cluster(), "status.restore.endedAt"), "2026-02-03T04:05:06Z");
  }
}

TEST(FirstRestore, IsNotEndedByAnExportThatIsAppliedOverIt) {
  const std::string path = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  world.api.Do("PATCH", path, ExportedFirstRestore("", /*annotated=*/true));
  world.api.Do("PATCH", path, {{"metadata", {{"finalizers", json::array{kCancelFinalizer}}}}});
  EXPECT_FALSE(world.RunUntilReady(3));
  EXPECT_TRUE(kube::IsBeingDeleted(world.api.Get(path)));
  world.api.Do("PATCH", path, {{"metadata", {{"finalizers", nullptr}}}});
  EXPECT_FALSE(world.RunUntilReady(3));
  EXPECT_EQ(StringAt(world.api.Get(path), "spec.url"), "s3://backups/old");
  EXPECT_EQ(StringAt(world.api.Get(path), "status.state"), "");
}

TEST(FirstRestore, ThatAnEarlierReleaseHasBegunGoesOn) {
  const std::string path = ResourceWorld::PathOf("restores", "demo-initial");
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  world.api.Do("PATCH", path, {{"metadata", {{"labels", {{kClusterIdLabel, nullptr}}}}}});
  world.api.Do("PATCH", path + "/status", {{"status", {{"state", "Complete"}}}});
  EXPECT_TRUE(world.RunUntilReady());
}

TEST(FirstRestore, ThatHasFailedEndsWhenItsFieldIsRemoved) {
  World world;
  world.Apply({{"restoreFrom", {{"url", "s3://backups/old"}}}});
  EXPECT_FALSE(world.RunUntilReady(20));
  world.api.Do("PATCH", ResourceWorld::PathOf("restores", "demo-initial") + "/status",
               {{"status", {{"state", "Failed"}}}});
  EXPECT_FALSE(world.RunUntilReady(3));
  world.Apply({{"restoreFrom", nullptr}});
  EXPECT_TRUE(world.RunUntilReady());
}

}  // namespace
}  // namespace dynamo::op

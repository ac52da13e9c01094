// Backups and restores as resources.
#include "operator/cluster/spec/job.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/spec.h"
#include "tests/unit/operator/resource_world.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class JobTest : public ::testing::Test, protected ResourceWorld {
 protected:
  void Backup() { Pass("backups", "monday"); }
  void Restore() { Pass("restores", "back"); }
  std::string State(const char* plural = "backups", const char* name = "monday") {
    const Object job = Get(plural, name);
    return StringAt(job, "status.state") + " " + StringAt(job, "status.node");
  }
  void SetClusterStatus(const Object& fields) {
    api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", fields}});
  }
  void AddFirstRestore(const char* cluster_id) {
    Add("restores", "demo-initial", {},
        {{"labels", {{kManagedByLabel, kOperatorName}, {kClusterIdLabel, cluster_id}}}});
  }
};

TEST_F(JobTest, HasTheTokenOfNodesThatAskForOne) {
  api.Do("POST", PathOf("secrets"), {{"metadata", {{"name", "demo-admin"}}}, {"data", {{"token", "bWluZQ=="}}}});
  Add("backups", "monday");
  Backup();
  EXPECT_EQ(token, "");
  const Object variable{{"name", "DYNAMO_ADMIN_TOKEN_FILE"}, {"value", "/etc/dynamo/admin/token"}};
  api.Do("PATCH", "/api/v1/namespaces/shop/pods/demo-a-0",
         {{"spec", {{"containers", json::array{Object{{"name", "node"}, {"env", json::array{variable}}}}}}}});
  Backup();
  EXPECT_EQ(token, "mine");
}

TEST_F(JobTest, RunsOnOneNodeAndIsReadyWhileItsFolderHasIt) {
  Add("backups", "monday");
  Backup();
  EXPECT_EQ(State(), "Running demo-a-0");
  Backup(), EndJobs(), Backup();
  EXPECT_EQ(State(), "Complete demo-a-0");
  EXPECT_EQ(StringAt(Get("backups", "monday"), "status.backup"), "b1");
  RestartNodes();
  RunFor(std::chrono::hours(1));
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
  folder_is_gone = true;
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "False BackupsUnreadable: no folder");
  folder_is_gone = false;
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
  DamageStored("b1");
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "False BackupsUnreadable: cut off");
  DeleteStored("b1");
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "False BackupDeleted: b1 is no longer in s3://b/demo");
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 backup"));
}

TEST_F(JobTest, KeepsAListingUnlessItIsTooLarge) {
  Add("backups", "monday");
  Backup(), EndJobs(), Backup();
  RunFor(std::chrono::hours(1));
  const auto lose = [this] { DeleteStored("b1"); };
  Pass("backups", "monday", lose);
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
  StoreBackup("b1");
  StoreBackup(std::string(size_t{8} << 20, 'x'));
  Pass("backups", "monday", lose);
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False BackupDeleted"));
}

TEST_F(JobTest, ReportsGapsAndFailures) {
  for (const auto& [state, gaps, expected] :
       std::vector<std::tuple<const char*, std::vector<std::string>, const char*>>{
           {"done",
            {"partition 5", "partition 6"},
            "True Incomplete: objects may be missing: partition 5, and 1 more in status.gaps"},
           {"failed", {}, "True JobFailed: disk full"}}) {
    Add("backups", state);
    Pass("backups", state), EndJobs(state, gaps), Pass("backups", state);
    EXPECT_EQ(Said("backups", state, "Stalled"), expected);
    EXPECT_THAT(Said("backups", state), StartsWith("False"));
  }
}

TEST_F(JobTest, RestoreOfNamesThatTheBackupLacksFails) {
  StoreBackup("b1");
  Add("restores", "back", {{"type", "default"}, {"bucket", "none"}});
  Restore(), EndJobs(), Restore();
  EXPECT_EQ(Said("restores", "back"), "False NothingRestored: backup b1 has no objects under default/none");
}

TEST_F(JobTest, RestoreOfATypeThatTheBackupLacksHasRestoredNothing) {
  Job job;
  job.restores = true, job.asks.bucket_type = "sibling";
  admin::Backup progress;
  progress.state = "failed", progress.backup = "b1", progress.error = "backup b1 has no bucket type sibling";
  EXPECT_EQ(StateOf(job, progress).reason, "NothingRestored");
}

TEST_F(JobTest, NamesTheFieldThatIsMissing) {
  admin::Backup progress;
  progress.state = "failed", progress.error = "there are no credentials for S3: set backup-credentials-folder";
  EXPECT_THAT(StateOf({}, progress).message, HasSubstr("spec.backup.credentialsSecret"));
  progress.error = "this node has no folder /backups";
  EXPECT_THAT(StateOf({}, progress).message, HasSubstr("spec.backup.volumeClaim"));
  progress.state = "running";
  EXPECT_THAT(StateOf({}, progress).message, HasSubstr("waiting: this node has no folder"));
}

TEST_F(JobTest, WaitsUntilThePodsHaveTheCredentials) {
  Patch("clusters", "demo", {{"spec", {{"backup", {{"credentialsSecret", "s3"}}}}}});
  Add("backups", "monday"), Backup();
  EXPECT_THAT(Said("backups", "monday"), HasSubstr("has not restarted with spec.backup yet"));
  MountUsers("demo-a-0", "s3"), MountUsers("demo-a-1", "s3"), Backup();
  EXPECT_EQ(State(), "Running demo-a-0");
}

TEST_F(JobTest, RestoreOfAnEarlierReleaseIsNotReadyWithoutItsCluster) {
  Add("restores", "back", {{"cluster", "gone"}});
  api.Do("PATCH", PathOf("restores", "back") + "/status",
         {{"status", {{"state", "Complete"}, {"endedAt", kube::Time(clock.Wall())}}}});
  Restore(), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("Unknown NotChecked"));
}

TEST_F(JobTest, NewBackupIsCompleteAgainAsSoonAsItsClusterServes) {
  Add("backups", "monday"), RunFor({});
  SetAvailable(false), Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("Unknown NotChecked"));
  SetAvailable(true), Backup();
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
}

TEST_F(JobTest, AvoidsANodeThatIsCutOff) {
  cut_off = {"demo-a-0"};
  Add("backups", "monday"), Backup();
  EXPECT_EQ(State(), "Running demo-a-1");
}

TEST_F(JobTest, PrefersTheNodeThatReachesAllMembers) {
  with_broken_link = {"demo-a-0"};
  Add("backups", "monday"), Backup();
  EXPECT_EQ(State(), "Running demo-a-1");
}

TEST_F(JobTest, FullClusterIsBackedUpButNotRestored) {
  const Object available{{"type", "Available"}, {"status", "False"}, {"reason", "VolumeFull"}};
  SetClusterStatus({{"conditions", json::array{available}}});
  StoreBackup("good");
  Add("restores", "back"), Add("backups", "monday");
  RunFor({});
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 backup"));
}

TEST_F(JobTest, StorageThatHangsIsNamedAndAskedOnceForAllBackups) {
  for (const char* name : {"monday", "tuesday"}) Add("backups", name), RunFor({});
  clock.Advance(std::chrono::hours(1));
  storage_hangs = true, listings = 0;
  Pass("backups", "monday", [] {}, "tuesday");
  EXPECT_EQ(listings, 1);
  EXPECT_THAT(Said("backups", "monday"), StartsWith("Unknown NotChecked"));
  Add("restores", "back"), Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  PassAll();
  EXPECT_THAT(Said("restores", "back"), HasSubstr("has not listed s3://b/demo"));
  EXPECT_THAT(Said("backupschedules", "hourly"), HasSubstr("has not listed s3://b/demo"));
}

TEST_F(JobTest, FirstRestoreThatHasBegunNeedsNoAllowedUrl) {
  Patch("clusters", "demo",
        {{"spec", {{"restoreFrom", {{"url", kUrl}}}, {"backup", {{"allowedUrls", json::array{"s3://b/other"}}}}}}});
  SetClusterStatus({{"restore", {{"state", "Pending"}}}});
  StoreBackup("good");
  AddFirstRestore("0123abcd-4567");
  PassAll();
  Patch("clusters", "demo", {{"spec", {{"restoreFrom", nullptr}}}});
  RestartNodes(), PassAll();
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 restore", "demo-a-1 restore"));
  Patch("clusters", "demo", {{"spec", {{"restoreFrom", {{"url", kUrl}}}}}});
  Add("restores", "back"), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False UrlNotAllowed")) << "other restores need one";
}

TEST_F(JobTest, RestoreThatAnEarlierReleaseHasBegunDoesNotRunAgain) {
  StoreBackup("good");
  Add("restores", "back"), Restore();
  Delete("configmaps", "demo-restores");
  Patch("restores", "back", {{"metadata", {{"annotations", nullptr}}}});
  Restore();
  Delete("restores", "back"), Restore(), Restore();
  Add("restores", "back"), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore"));
}

TEST_F(JobTest, RunsWhileOnlyTheOperatorIsStuck) {
  Add("backups", "monday");
  for (const auto& [reason, state] : {std::pair("NodesUnreachable", "Pending"), {"PermissionMissing", "Running"}}) {
    const Object available{{"type", "Available"}, {"status", "Unknown"}, {"reason", reason}};
    SetClusterStatus({{"conditions", json::array{available}}});
    Backup();
    EXPECT_THAT(State(), StartsWith(state));
  }
}

TEST_F(JobTest, AsksAnotherNodeIfOneIsBusyRestartsOrFallsSilent) {
  busy = {"demo-a-0"};
  Add("backups", "monday");
  Backup();
  EXPECT_EQ(State(), "Running demo-a-1");
  busy.clear(), RestartNodes();
  Backup();
  EXPECT_EQ(State(), "Running demo-a-1") << "the second attempt";
  silent = {"demo-a-1"};
  Backup();
  EXPECT_EQ(Asked().size(), 2u) << "it may answer again";
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False NodeDown: demo-a-1 does not answer"));
  clock.Advance(std::chrono::minutes(5));
  Backup();
  EXPECT_EQ(State(), "Running demo-a-0");
  RestartNodes();
  Backup();
  EXPECT_THAT(State(), StartsWith("Failed"));
  EXPECT_THAT(Said("backups", "monday", "Stalled"), HasSubstr("3 attempts were interrupted"));
}

TEST_F(JobTest, WaitsForItsClusterAndForAFreeNode) {
  SetAvailable(false);
  Add("backups", "monday");
  Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False ClusterUnavailable: the cluster demo does not serve"));
  SetAvailable(true);
  busy = {"demo-a-0", "demo-a-1"};
  Backup();
  EXPECT_THAT(State(), StartsWith("Pending"));
  EXPECT_THAT(Said("backups", "monday"), HasSubstr("is running here"));
  busy.clear();
  Backup();
  EXPECT_EQ(State(), "Running demo-a-0") << "a busy node is no attempt";
}

TEST_F(JobTest, UsesOnlyTheUrlsThatItsClusterAllows) {
  Patch("clusters", "demo",
        {{"spec", {{"backup", {{"allowedUrls", json::array{"s3://b/demo/", "file:///backups"}}}}}}});
  const auto said = [this](const std::string& url) {
    const std::string name = std::to_string(Names("backups").size());
    Add("backups", name, {{"url", url}});
    Pass("backups", name), EndJobs();
    return Said("backups", name);
  };
  for (const char* url :
       {"s3://b/demo", "s3://b/demo/weekly", "file:///backups/", "file:///backups/v1..2", "s3://b/demo/..a/b../..."})
    EXPECT_THAT(said(url), StartsWith("False Running")) << url;
  for (const char* url : {"s3://b/demon", "s3://b", "file:///backups/../var/lib/dynamo", "file:///backups/%2e%2E ",
                          "file:///backups/a%2f..%2f..", "s3://b/demo/..\\other"})
    EXPECT_THAT(said(url), StartsWith("False UrlNotAllowed")) << url;
}

TEST_F(JobTest, AllAttemptsOfARestoreUseOneBackup) {
  StoreBackup("good");
  Add("restores", "back", {{"replace", true}});
  Restore();
  StoreBackup("mistaken");
  fate = [](const http::Request& request) {
    return request.target.find("/pods") == std::string::npos ? Fate::kAnswered : Fate::kFails;
  };
  EXPECT_FALSE(Pass("restores", "back"));
  EXPECT_EQ(State("restores", "back"), "Running demo-a-0");
  fate = nullptr;
  RestartNodes();
  Restore();
  ASSERT_EQ(begun.size(), 2u);
  EXPECT_EQ(begun[1].progress.backup, "good");
  EXPECT_FALSE(begun[0].asks.resume_only);
  EXPECT_TRUE(begun[1].asks.resume_only) << "a new beginning would take back what clients have written since";
}

TEST_F(JobTest, BackupWaitsForTheFirstRestoreOfItsCluster) {
  const auto set_state = [this](const char* state) {
    api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"restore", {{"state", state}}}}}});
  };
  set_state("Pending");
  Add("backups", "monday");
  Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False ClusterRestoring"));
  set_state("Complete");
  Backup();
  EXPECT_EQ(State(), "Running demo-a-0");
}

TEST_F(JobTest, ARestoreThatIsCreatedAgainDoesNotRunAgain) {
  Add("restores", "back");
  Restore();
  EXPECT_EQ(Said("restores", "back"), "False JobFailed: there is no backup in s3://b/demo");
  Delete("restores", "back");
  StoreBackup("good");
  Add("restores", "back");
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects") << "the first one has changed nothing";

  const Object exported{{"annotations", *kube::Find(Get("restores", "back"), "metadata.annotations")}};
  Delete("restores", "back");
  Add("restores", "back", {}, exported);
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects");
  Delete("restores", "back");
  Add("restores", "back");
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore: "));
  EXPECT_EQ(begun.size(), 1u);

  Add("restores", "again", {}, exported);
  RunFor({});
  EXPECT_EQ(begun.size(), 2u) << "a copy under another name";
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"clusterID", "other"}}}});
  Delete("restores", "back");
  Add("restores", "back");
  RunFor({});
  EXPECT_EQ(begun.size(), 3u) << "a new cluster of the same name";
}

TEST_F(JobTest, RestoreThatIsOlderThanTheDataOfItsClusterDoesNotRun) {
  StoreBackup("good");
  Add("restores", "unseen");
  Add("restores", "back");
  SetClusterStatus({{"restore", {{"state", "Pending"}}}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False ClusterRestoring"));
  clock.Advance(std::chrono::minutes(1));
  Add("restores", "later");
  Pass("restores", "later");
  SetClusterStatus({{"restore", {{"state", "Complete"}, {"endedAt", kube::Time(clock.Wall())}}}});
  RunFor({});
  for (const char* name : {"unseen", "back"}) EXPECT_THAT(Said("restores", name), StartsWith("False OlderThanData"));
  EXPECT_EQ(Said("restores", "later"), "True Complete: 7 objects");
  Delete("restores", "back");
  Add("restores", "back");
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore")) << "Git brings it back";
  EXPECT_EQ(begun.size(), 1u);
}

TEST_F(JobTest, RestoreThatHasWaitedForTheFirstOneDoesNotRunIfItsEndIsUnknown) {
  StoreBackup("good");
  SetClusterStatus({{"restore", {{"state", "Pending"}}}});
  Add("restores", "back");
  Restore();
  SetClusterStatus({{"restore", {{"state", "Complete"}}}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False OlderThanData"));
}

TEST_F(JobTest, ClusterThatBeginsWithABackupKnowsTheRestoresOfTheEarlierOne) {
  StoreBackup("good");
  Add("restores", "back");
  RunFor({});
  Delete("restores", "back");
  SetClusterStatus(
      {{"clusterID", "other"}, {"restore", {{"state", "Complete"}, {"endedAt", kube::Time(clock.Wall())}}}});
  clock.Advance(std::chrono::minutes(1));
  Add("restores", "back");
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore"));
  EXPECT_EQ(begun.size(), 1u);
}

TEST_F(JobTest, ClusterThatAdoptsRestoredVolumesKnowsTheRestoresOfTheEarlierOne) {
  StoreBackup("good");
  Add("restores", "back");
  RunFor({});
  Delete("restores", "back");
  SetClusterStatus({{"clusterID", "other"}, {"restore", {{"state", "Pending"}}}});
  AddFirstRestore("other");
  RunFor({});
  SetClusterStatus({{"restore", nullptr}});
  Add("restores", "back");
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore"));
  EXPECT_EQ(begun.size(), 2u);
}

TEST_F(JobTest, PassingReasonDoesNotBecomeTheResultWhenTheAnnotationIsLost) {
  Add("backups", "monday");
  RunFor({});
  Add("restores", "back");
  RunFor({});
  SetAvailable(false);
  SetClusterStatus({{"clusterID", nullptr}});
  RunFor(std::chrono::hours(1));
  for (const auto& [plural, name] : {std::pair("backups", "monday"), {"restores", "back"}}) {
    EXPECT_THAT(Said(plural, name), StartsWith("Unknown NotChecked"));
    Patch(plural, name, {{"metadata", {{"annotations", nullptr}}}});
  }
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("Unknown NotChecked"));
  SetAvailable(true);
  RunFor(std::chrono::hours(1));
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects");
  SetClusterStatus({{"clusterID", "other"}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False OtherData"));
}

TEST_F(JobTest, OnlyTheFirstRestoreOfThisDataRuns) {
  StoreBackup("good");
  SetClusterStatus({{"restore", {{"state", "Pending"}}}});
  AddFirstRestore("earlier");
  RunFor({});
  EXPECT_THAT(Asked(), IsEmpty());
  Delete("restores", "demo-initial");
  AddFirstRestore("0123abcd-4567");
  RunFor({});
  EXPECT_EQ(Said("restores", "demo-initial"), "True Complete: 7 objects");
}

TEST_F(JobTest, RestoreThatIsDeletedBeforeANodeBeginsItMayBeCreatedAgain) {
  StoreBackup("good");
  busy = {"demo-a-0", "demo-a-1"};
  Add("restores", "back");
  Restore(), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False NodesBusy"));
  Delete("restores", "back");
  Restore();
  busy.clear();
  Add("restores", "back");
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects");
}

TEST_F(JobTest, RestoreThatIsDeletedBetweenItsAttemptsDoesNotRunAgain) {
  StoreBackup("good");
  for (const std::string name : {"counted", "forgotten"}) {
    Add("restores", name);
    Pass("restores", name);
    RestartNodes();
    if (name == "forgotten") LoseStatus("restores", name);
    busy = {"demo-a-0", "demo-a-1"};
    Pass("restores", name), Pass("restores", name);
    EXPECT_THAT(Said("restores", name), StartsWith("False NodesBusy"));
    Delete("restores", name);
    Pass("restores", name);
    busy.clear();
    Add("restores", name);
    Pass("restores", name);
    EXPECT_THAT(Said("restores", name), StartsWith("False RanBefore")) << name;
  }
}

TEST_F(JobTest, PausedClusterIsBackedUpButNotRestored) {
  StoreBackup("good");
  Patch("clusters", "demo", {{"spec", {{"paused", true}}}});
  Add("restores", "back");
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  EXPECT_THAT(Said("restores", "back"), StartsWith("False ClusterPaused"));
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 backup"));
  Patch("clusters", "demo", {{"spec", {{"paused", false}}}});
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects");
}

TEST_F(JobTest, DeletingAJobCancelsIt) {
  for (const bool answers : {true, false}) {
    Add("backups", "monday");
    Backup();
    if (!answers) silent = {"demo-a-0"};
    Delete("backups", "monday");
    Backup(), Backup();
    EXPECT_EQ(jobs.back().progress.state, answers ? "failed" : "running");
    EXPECT_EQ(Get("backups", "monday").empty(), answers);
  }
  clock.Advance(std::chrono::minutes(5));
  Backup();
  EXPECT_TRUE(Get("backups", "monday").empty());
}

TEST_F(JobTest, FollowsAndCancelsAJobWhosePodIsNotReady) {
  Add("backups", "monday");
  Backup();
  api.Do("PATCH", "/api/v1/namespaces/shop/pods/demo-a-0/status", {{"status", {{"conditions", json::array{}}}}});
  Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False Running"));
  Delete("backups", "monday");
  Backup();
  EXPECT_EQ(jobs.back().progress.state, "failed");
}

TEST_F(JobTest, SilentNodeUsesUpNoAttemptOfARestore) {
  StoreBackup("good");
  silent = {"demo-a-0"};
  Add("restores", "back");
  Restore();
  EXPECT_EQ(State("restores", "back"), "Running demo-a-1");
  EXPECT_THAT(Asked(), ElementsAre("demo-a-1 restore"));
}

TEST_F(JobTest, RestoresOfTheSameObjectsFromDifferentBackupsTakeTurns) {
  StoreBackup("old"), StoreBackup("new");
  Add("restores", "first", {{"backup", "old"}, {"type", "t"}, {"bucket", "carts"}});
  Add("restores", "second", {{"backup", "new"}, {"type", "t"}});
  Add("restores", "third", {{"backup", "new"}, {"type", "t"}, {"bucket", "other"}});
  PassAll();
  EXPECT_THAT(Said("restores", "second"), StartsWith("False NodesBusy: the restore first"));
  EXPECT_THAT(State("restores", "third"), StartsWith("Running"));
  RunFor({});
  EXPECT_THAT(State("restores", "second"), StartsWith("Complete"));
}

TEST_F(JobTest, TheOperatorsLabelDoesNotLetARestoreRunAgain) {
  StoreBackup("good");
  for (const char* name : {"back", "back", "demo-initial"}) {
    Delete("restores", name);
    Add("restores", name, {}, {{"labels", {{kManagedByLabel, kOperatorName}}}});
    RunFor({});
  }
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 restore"));
}

TEST_F(JobTest, RestoreWithAnEmptyNameRestoresNothing) {
  StoreBackup("good");
  for (const char* field : {"type", "bucket", "key"}) {
    Object spec{{"type", "default"}, {"bucket", "carts"}, {"key", "ann"}};
    spec[field] = "";
    Add("restores", field, spec);
    RunFor({});
    EXPECT_THAT(Said("restores", field), StartsWith(std::string("False SpecInvalid: spec.") + field + " is empty"));
  }
  EXPECT_THAT(Asked(), IsEmpty());
  EXPECT_EQ(ParseJob({{"spec", {{"key", nullptr}}}}).empty_name, "spec.key");
}

TEST_F(JobTest, RestoreIsReadyOnlyForTheDataThatItHasRunOn) {
  StoreBackup("good");
  Add("restores", "back");
  RunFor({});
  const Object exported{{"annotations", *kube::Find(Get("restores", "back"), "metadata.annotations")}};
  SetClusterStatus({{"clusterID", "other"}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False OtherData"));
  Delete("restores", "back");
  Add("restores", "back", {}, exported);
  Restore();
  EXPECT_THAT(Said("restores", "back", "Stalled"), StartsWith("True OtherData"));
  SetClusterStatus({{"clusterID", nullptr}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("Unknown NotChecked"));
  SetAvailable(true);
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects") << "its volumes were adopted";
  EXPECT_EQ(begun.size(), 1u);
}

TEST_F(JobTest, RestoreWithOnlyAStatusIsReadyUnlessThatIsOlderThanTheResource) {
  const std::string yesterday = kube::Time(clock.Wall());
  clock.Advance(std::chrono::hours(24));
  for (const std::string name : {"upgraded", "exported"}) {
    Add("restores", name);
    const Object ready{{"type", "Ready"}, {"status", "True"}, {"reason", "Complete"}};
    api.Do("PATCH", PathOf("restores", name) + "/status",
           {{"status",
             {{"state", "Complete"},
              {"endedAt", name == "exported" ? yesterday : kube::Time(clock.Wall())},
              {"conditions", json::array{ready}}}}});
  }
  RunFor({});
  EXPECT_THAT(Said("restores", "upgraded"), StartsWith("True Complete"));
  EXPECT_THAT(Said("restores", "exported"), StartsWith("Unknown NotChecked"));
  EXPECT_THAT(Asked(), IsEmpty());
}

TEST_F(JobTest, BackupThatCannotBeCheckedIsNeitherReadyNorFailed) {
  Add("backupschedules", "daily", {{"schedule", "@daily"}, {"keep", 1}});
  RunFor(std::chrono::hours(2));
  const std::string name = Names("backups").at(0);
  SetAvailable(false);
  RunFor(std::chrono::hours(1));
  EXPECT_THAT(Said("backups", name), StartsWith("Unknown NotChecked"));
  EXPECT_THAT(Said("backups", name, "Stalled"), StartsWith("False"));
  EXPECT_EQ(Said("backupschedules", "daily"), "True Scheduled: ");
  SetAvailable(true);
  RunFor({});
  EXPECT_EQ(Said("backups", name), "True Complete: 7 objects");
  DeleteStored(StoredIds().at(0));
  RunFor({});
  SetAvailable(false);
  RunFor({});
  EXPECT_THAT(Said("backups", name), StartsWith("False BackupDeleted"));
}

TEST_F(JobTest, RestoreSaysWhatItHasLeftOut) {
  StoreBackup("b1");
  Add("restores", "back");
  Restore(), EndJobs();
  jobs.back().progress.kept = 1, jobs.back().progress.younger = 2, jobs.back().progress.expired = 3;
  Restore();
  EXPECT_EQ(
      Said("restores", "back"),
      "True Complete: 7 objects; 1 skipped because the key exists; 2 skipped because clients changed them "
      "during the restore, or in the minute before it if a member did not answer; 3 skipped because they have expired");
  EXPECT_EQ(kube::IntAt(Get("restores", "back"), "status.expired"), 3);
}

TEST_F(JobTest, RestoreThatFoundNothingMayBeCreatedAgain) {
  StoreBackup("b1");
  for (int time = 0; time < 2; ++time) {
    Add("restores", "back", {{"type", "redis"}, {"bucket", "none"}});
    Restore(), EndJobs();
    jobs.back().progress.parts = jobs.back().progress.parts_done = 16, jobs.back().progress.expired = 1;
    Restore();
    EXPECT_EQ(Said("restores", "back"),
              "False NothingRestored: backup b1 has only 1 expired Redis key under redis/none");
    Delete("restores", "back");
  }
}

TEST_F(JobTest, RestoreThatWasCancelledOnItsNodeSaysSoAndDoesNotRunAgain) {
  StoreBackup("b1");
  Add("restores", "back");
  Restore();
  jobs.back().progress.state = "failed", jobs.back().progress.parts = 16;
  Restore();
  EXPECT_THAT(Said("restores", "back"), HasSubstr("cancelled"));
  Delete("restores", "back");
  Add("restores", "back");
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore"));
}

TEST_F(JobTest, RestoreThatWaitsKeepsTheBackupThatWasTheLatest) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  const std::string latest = StoredIds().at(0);
  Patch("clusters", "demo", {{"spec", {{"paused", true}}}});
  SetAvailable(false);
  Add("restores", "back");
  RunFor(std::chrono::hours(1));
  SetAvailable(true);
  Pass("backups", Names("backups").back()), EndJobs();
  for (int hour = 0; hour < 2; ++hour) RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre(latest, ::testing::_));
  Patch("clusters", "demo", {{"spec", {{"paused", false}}}});
  Restore();
  EXPECT_EQ(begun.back().type + " " + begun.back().asks.backup, "restore " + latest);
}

TEST_F(JobTest, FirstRestoresOfAClusterWriteOneBackup) {
  const auto again = [this](const char* url) {
    Delete("restores", "demo-initial");
    PassAll(), PassAll();
    Add("restores", "demo-initial", {{"url", url}},
        {{"labels", {{kManagedByLabel, kOperatorName}, {kClusterIdLabel, "0123abcd-4567"}}}});
    PassAll();
    return Said("restores", "demo-initial");
  };
  SetClusterStatus({{"restore", {{"state", "Pending"}}}});
  StoreBackup("good");
  EXPECT_THAT(again("s3://b/typo"), StartsWith("False Running"));
  jobs.back().progress.state = "failed";
  PassAll();
  EXPECT_THAT(again("s3://b/empty"), StartsWith("False Running")) << "the first one has written nothing";
  jobs.back().progress.state = "done";
  jobs.back().progress.gaps = {"when the backup was made: no owner could write"};
  PassAll();
  EXPECT_THAT(again(kUrl), StartsWith("False Running")) << "that backup had nothing";
  for (int time = 0; time < 2; ++time) EXPECT_THAT(again("s3://b/other"), StartsWith("False OtherBackup"));
  StoreBackup("newer");
  EXPECT_THAT(again(kUrl), StartsWith("False Running"));
  EXPECT_EQ(begun.back().asks.backup, "good");
  EXPECT_THAT(again("s3://b/demo/"), StartsWith("False Running"));
}

TEST_F(JobTest, NewBackupIsNotJudgedByAListingThatMayLackIt) {
  Add("backups", "old");
  RunFor({});
  clock.Advance(std::chrono::hours(1));
  Add("backups", "monday");
  RunFor({});
  SetAvailable(false);
  Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("Unknown NotChecked"));
  SetAvailable(true);
  Pass("backups", "monday", [this] { clock.Advance(std::chrono::minutes(2)); }, "old");
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
}

TEST_F(JobTest, BackupWaitsForTheChoiceOfARestoreWhoseUrlEndsInASlash) {
  Add("restores", "back", {{"url", std::string(kUrl) + "/"}});
  Add("backups", "monday");
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "False NodesBusy: the restore back chooses its backup first");
}

TEST_F(JobTest, BackupPassesARestoreThatGetsNoStatus) {
  Add("restores", "back"), Add("backups", "monday");
  Backup(), clock.Advance(std::chrono::minutes(4)), Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False NodesBusy"));
  clock.Advance(std::chrono::minutes(2)), Backup();
  EXPECT_EQ(State(), "Running demo-a-0");
}

TEST_F(JobTest, NoBackupPassesARestoreThatCannotListTheFolder) {
  StoreBackup("good");
  storage_hangs = true;
  Add("restores", "back");
  RunFor({});
  EXPECT_THAT(Said("restores", "back"), StartsWith("False BackupsUnreadable"));
  storage_hangs = false;
  Add("backups", "monday");
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "False NodesBusy: the restore back chooses its backup first");
  RunFor({});
  EXPECT_EQ(StringAt(Get("restores", "back"), "status.backup"), "good");
}

TEST_F(JobTest, RestoreThatCannotListTheFolderFailsAfterAnHour) {
  storage_hangs = true;
  Add("restores", "back");
  RunFor({});
  RunFor(std::chrono::minutes(59));
  EXPECT_THAT(Said("restores", "back"), StartsWith("False BackupsUnreadable"));
  RunFor(std::chrono::minutes(2));
  EXPECT_THAT(Said("restores", "back"), StartsWith("False JobFailed: the folder could not be listed for an hour"));
}

TEST_F(JobTest, AnnotationWithAStateThatIsNoEndIsIgnored) {
  StoreBackup("good");
  for (const char* plural : {"restores", "backups"}) {
    Add(plural, "forged");
    const std::string run = EncodeRun(ParseJob(Get(plural, "forged")), {"", "", "", "Running", "Running"});
    Patch(plural, "forged", {{"metadata", {{"annotations", {{kRunAnnotation, run}}}}}});
  }
  RunFor({});
  for (const char* plural : {"restores", "backups"}) EXPECT_EQ(Said(plural, "forged"), "True Complete: 7 objects");
}

TEST_F(JobTest, JobFailsIfTheApiServerRefusesTheResultInItsAnnotation) {
  Add("backups", "monday");
  const std::string run = EncodeRun(ParseJob(Get("backups", "monday")), {"", "", "no time", "Complete", "Complete"});
  Patch("backups", "monday", {{"metadata", {{"annotations", {{kRunAnnotation, run}}}}}});
  api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (!request.path.ends_with("/status") || request.body.find("no time") == std::string::npos) return std::nullopt;
    return testing::FakeReply{422, R"({"kind": "Status", "reason": "Invalid", "message": "no date-time"})", {}};
  });
  Backup();
  EXPECT_EQ(Said("backups", "monday", "Stalled"),
            "True JobFailed: the annotation dynamo.internal/run has no valid result");
}

TEST_F(JobTest, RestoreDoesNotRunAgainWithItsSourceInOtherWords) {
  StoreBackup("good");
  Add("restores", "back");
  RunFor({});
  StoreBackup("later");
  for (const Object& spec : {Object{{"url", std::string(kUrl) + "/"}}, Object{{"backup", "good"}}}) {
    Delete("restores", "back");
    Add("restores", "back", spec);
    RunFor({});
    EXPECT_THAT(Said("restores", "back"), StartsWith("False RanBefore"));
  }
  EXPECT_EQ(begun.size(), 1u);
}

TEST_F(JobTest, InterruptedBackupDoesNotGoOnWithOtherData) {
  Add("backups", "monday");
  Backup();
  RestartNodes();
  SetClusterStatus({{"clusterID", "other"}});
  RunFor({});
  EXPECT_THAT(Said("backups", "monday"), HasSubstr("was created again"));
  EXPECT_EQ(begun.size(), 1u);
}

TEST_F(JobTest, RestoreWhoseAnnotationIsRefusedMayBeCreatedAgain) {
  StoreBackup("good");
  Add("restores", "back");
  api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.body.find(kRunAnnotation) == std::string::npos) return std::nullopt;
    return testing::FakeReply{422, R"({"kind": "Status", "reason": "Invalid", "message": "Too long"})", {}};
  });
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False ObjectRefused"));
  Delete("restores", "back");
  Restore();
  api.set_intercept(nullptr);
  Add("restores", "back");
  RunFor({});
  EXPECT_EQ(Said("restores", "back"), "True Complete: 7 objects");
}

TEST_F(JobTest, BackupWithoutItsStatusIsReadyOnlyOnceItsFilesAreChecked) {
  Add("backups", "monday");
  RunFor({});
  LoseStatus("backups", "monday");
  Backup();
  EXPECT_THAT(Said("backups", "monday"), StartsWith("Unknown NotChecked"));
  Backup();
  EXPECT_EQ(Said("backups", "monday"), "True Complete: 7 objects");
}

TEST_F(JobTest, RestoreWaitsUntilADeletedOneOfAnotherBackupIsCancelled) {
  StoreBackup("old"), StoreBackup("new");
  Add("restores", "first", {{"backup", "old"}});
  PassAll();
  Delete("restores", "first");
  Add("restores", "back", {{"backup", "new"}});
  Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False NodesBusy: the restore first"));
  RunFor({});
  EXPECT_THAT(State("restores", "back"), StartsWith("Complete"));
}

}  // namespace
}  // namespace dynamo::op

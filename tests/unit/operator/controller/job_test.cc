// Backups as resources, and what restores share with them.
#include "operator/cluster/spec/job.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/spec.h"
#include "tests/unit/operator/controller/job_fixture.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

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

TEST_F(JobTest, InterruptedBackupDoesNotGoOnWithOtherData) {
  Add("backups", "monday");
  Backup();
  RestartNodes();
  SetClusterStatus({{"clusterID", "other"}});
  RunFor({});
  EXPECT_THAT(Said("backups", "monday"), HasSubstr("was created again"));
  EXPECT_EQ(begun.size(), 1u);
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

}  // namespace
}  // namespace dynamo::op

// Restores as resources.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/spec.h"
#include "tests/unit/operator/controller/job_fixture.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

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

TEST_F(JobTest, RestoreOfAnEarlierReleaseIsNotReadyWithoutItsCluster) {
  Add("restores", "back", {{"cluster", "gone"}});
  api.Do("PATCH", PathOf("restores", "back") + "/status",
         {{"status", {{"state", "Complete"}, {"endedAt", kube::Time(clock.Wall())}}}});
  Restore(), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("Unknown NotChecked"));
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
  const Object applied{
      {"kubectl.kubernetes.io/last-applied-configuration", R"({"spec": {"type": "t", "bucket": null}})"}};
  EXPECT_EQ(ParseJob({{"metadata", {{"annotations", applied}}}, {"spec", {{"type", "t"}}}}).empty_name, "spec.bucket");
  const Object without_id{{"kubectl.kubernetes.io/last-applied-configuration", R"({"spec": {"backup": null}})"}};
  EXPECT_EQ(ParseJob({{"metadata", {{"annotations", without_id}}}, {"spec", {{"backup", ""}}}}).empty_name,
            "spec.backup");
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
  jobs.back().progress.error = "cancelled";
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

TEST_F(JobTest, RestoreThatCannotListTheFolderFailsAfterAnHour) {
  storage_hangs = true;
  Add("restores", "back");
  RunFor({});
  RunFor(std::chrono::minutes(59));
  EXPECT_THAT(Said("restores", "back"), StartsWith("False BackupsUnreadable"));
  RunFor(std::chrono::minutes(2));
  EXPECT_THAT(Said("restores", "back"), StartsWith("False JobFailed: the folder could not be listed for an hour"));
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

// Schedules of backups as resources.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "common/admin/metrics_text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/controller/resource_metrics.h"
#include "tests/unit/operator/resource_world.h"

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

class ScheduleTest : public ::testing::Test, protected ResourceWorld {
 protected:
  int64_t ScheduleGauge(const std::string& name) {
    return metrics.gauge("dynamo_operator_schedule_" + name, "", {{"name", "hourly"}, {"namespace", "shop"}}).value();
  }
};

TEST_F(ScheduleTest, ScheduleKeepsTheBackupsOfAnEarlierClusterWithTheSameName) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"clusterID", "99999999-0000"}}}});
  for (int hour = 0; hour < 2; ++hour) RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre(EndsWith("_hourly_0123abcd"), EndsWith("_hourly_99999999")));
}

TEST_F(ScheduleTest, ScheduleMakesOneBackupAtATime) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  PassAll();
  EXPECT_THAT(Names("backups"), IsEmpty()) << "not due yet";
  clock.Advance(std::chrono::hours(3));
  PassAll(), PassAll();
  ASSERT_EQ(Names("backups").size(), 1u) << "three were missed";
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  clock.Advance(std::chrono::hours(1));
  PassAll();
  EXPECT_EQ(Names("backups").size(), 1u) << "the first one has not ended";
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupLate: "));
  RunFor({});
  ASSERT_EQ(Names("backups").size(), 2u);
  EXPECT_EQ(StringAt(Get("backupschedules", "hourly"), "status.lastComplete"), Names("backups")[1]);
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
}

TEST_F(ScheduleTest, ScheduleTriesItsFolderBeforeItsFirstBackupThere) {
  folder_is_gone = true;
  silent = {"demo-a-0"};
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  PassAll();
  EXPECT_EQ(Said("backupschedules", "hourly"), "False BackupsUnreadable: spec.url: no folder");
  silent = {"demo-a-0", "demo-a-1"};
  PassAll();
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupsUnreadable")) << "silence is no answer";
  silent.clear(), folder_is_gone = false;
  RunFor(std::chrono::hours(1));
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  Patch("backupschedules", "hourly", {{"spec", {{"url", "s3://b/dmeo"}}}});
  folder_is_gone = true;
  Pass("backupschedules", "hourly");
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupsUnreadable"));
}

TEST_F(ScheduleTest, IsNotReadyWhileItsFolderBelongsToAnEarlierCluster) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"clusterID", "99999999-0000"}}}});
  GiveFolderToAnotherCluster();
  Pass("backupschedules", "hourly");
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False FolderTaken: "));
  silent = {"demo-a-0", "demo-a-1"};
  Pass("backupschedules", "hourly");
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False FolderTaken: ")) << "silence is no answer";
  silent.clear();
  Patch("backupschedules", "hourly", {{"spec", {{"share", true}}}});
  Pass("backupschedules", "hourly");
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
}

TEST_F(ScheduleTest, EarlierBackupWithItsLabelCountsOnlyInItsFolder) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  Add("backups", "hourly-2", {{"url", "s3://b/other"}}, {{"labels", {{kScheduleLabel, "hourly"}}}});
  RunFor({});
  EXPECT_EQ(StringAt(Get("backupschedules", "hourly"), "status.lastComplete"), "");
}

TEST_F(ScheduleTest, KeepOfANewFolderDeletesNothingInTheOldOne) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 0}});
  for (int hour = 0; hour < 3; ++hour) RunFor(std::chrono::hours(1));
  Patch("backupschedules", "hourly", {{"spec", {{"keep", 1}, {"url", "s3://b/other"}}}});
  RunFor({});
  EXPECT_EQ(StoredIds().size(), 3u);
}

TEST_F(ScheduleTest, LowerKeepCountsWithoutAnotherBackup) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 4}});
  for (int hour = 0; hour < 4; ++hour) RunFor(std::chrono::hours(1));
  Patch("backupschedules", "hourly", {{"spec", {{"keep", 2}}}});
  RunFor({});
  EXPECT_EQ(StoredIds().size(), 2u);
  Patch("backupschedules", "hourly", {{"spec", {{"keep", 1}, {"url", "s3://b/other"}}}});
  RunFor({});
  EXPECT_EQ(StoredIds().size(), 2u) << "the number is meant for the new folder";
}

TEST_F(ScheduleTest, BackupThatWaitsGetsTheFlagsOfItsSchedule) {
  Add("backupschedules", "daily", {{"schedule", "@daily"}});
  SetAvailable(false);
  RunFor(std::chrono::hours(24));
  Patch("backupschedules", "daily", {{"spec", {{"share", true}}}});
  RunFor({});
  SetAvailable(true);
  RunFor({});
  EXPECT_TRUE(begun.at(0).asks.share);
}

TEST_F(ScheduleTest, DeletesOldBackupsWhileItCannotCreateOne) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 0}});
  for (int hour = 0; hour < 3; ++hour) RunFor(std::chrono::hours(1));
  Patch("backupschedules", "hourly", {{"spec", {{"keep", 1}}}});
  Add("backups", fmt::format("hourly-{}", (clock.Wall() / 3'600'000'000 + 1) * 60), {{"cluster", "other"}});
  RunFor(std::chrono::hours(1));
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False ObjectRefused"));
  EXPECT_EQ(StoredIds().size(), 1u);
}

TEST_F(ScheduleTest, BelievesNoResultThatOnlyAnAnnotationHas) {
  StoreBackup("by-hand");
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  const auto claim = [this](const char* name, const char* backup) {
    Add("backups", name, {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
    Pass("backups", name);
    const Job job = ParseJob(Get("backups", name));
    const std::string run = EncodeRun(job, {job.id, backup, "2099-01-01T00:00:00Z", "Complete", "Complete", ""});
    Patch("backups", name, {{"metadata", {{"annotations", {{kRunAnnotation, run}}}}}});
    RestartNodes(), RunFor({});
  };
  claim("hourly-5", "by-hand"), claim("hourly-6", "none");
  EXPECT_THAT(Said("backups", "hourly-6"), StartsWith("False BackupDeleted"));
  EXPECT_LE(ScheduleGauge("last_complete_timestamp_seconds"), static_cast<int64_t>(clock.Wall() / 1'000'000));
  for (int hour = 0; hour < 2; ++hour) RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre("by-hand", HasSubstr("_hourly_")));
}

TEST_F(ScheduleTest, ScheduleStaysLateWhileItReplacesItsLateBackup) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  SetAvailable(false);
  RunFor(std::chrono::hours(1));
  clock.Advance(std::chrono::hours(1));
  for (int pass = 0; pass < 4; ++pass) {
    PassAll();
    EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupLate")) << pass;
  }
}

TEST_F(ScheduleTest, ScheduleNamesNoDeletedBackupAsItsLastCompleteOne) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  DeleteStored(StoredIds().at(0));
  RunFor(std::chrono::minutes(15));
  EXPECT_EQ(StringAt(Get("backupschedules", "hourly"), "status.lastComplete"), "");
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), 0);
}

TEST_F(ScheduleTest, ScheduleDeletesOnlyItsOwnOldBackups) {
  Add("backups", "by-hand");
  RunFor({});
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 2}});
  Add("backupschedules", "rare", {{"schedule", "0 2 * * *"}, {"keep", 1}});
  // As an earlier release has left it.
  Add("backups", "hourly-1", {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
  api.Do("PATCH", PathOf("backups", "hourly-1") + "/status",
         {{"status", {{"state", "Complete"}, {"node", "demo-a-0"}, {"backup", "earlier"}}}});
  StoreBackup("earlier");
  RunFor(std::chrono::hours(1));
  EXPECT_THAT(StoredIds(), ElementsAre("b1", "earlier", EndsWith("_hourly_0123abcd")));
  for (int hour = 0; hour < 4; ++hour) RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre("b1", HasSubstr("_rare_"), HasSubstr("_hourly_"), HasSubstr("_hourly_")));
  EXPECT_EQ(Names("backups").size(), 4u) << "the resources of deleted backups are gone";
  Delete("backupschedules", "hourly");
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  EXPECT_THAT(StoredIds(), ElementsAre("b1", HasSubstr("_rare_"), HasSubstr("_hourly_")));
}

TEST_F(ScheduleTest, ScheduleKeepsWhatAnEarlierReleaseHasMadeOfAnEarlierCluster) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  Add("backups", "hourly-1", {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
  api.Do("PATCH", PathOf("backups", "hourly-1") + "/status",
         {{"status", {{"state", "Complete"}, {"node", "demo-a-0"}, {"backup", "earlier"}}}});
  StoreBackup("earlier");
  clock.Advance(std::chrono::minutes(1));
  Delete("clusters", "demo");
  api.Do("POST", PathOf("clusters"),
         {{"metadata", {{"name", "demo"}, {"creationTimestamp", kube::Time(clock.Wall())}}}});
  SetAvailable(true);
  for (int hour = 0; hour < 2; ++hour) RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre("earlier", HasSubstr("_hourly_")));
}

TEST_F(ScheduleTest, ScheduleKeepsALimitedNumberOfResourcesAndAllFiles) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 0}});
  for (int minute = 1; minute <= 503; ++minute) {
    const std::string name = "hourly-" + std::to_string(minute);
    Add("backups", name, {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
    // The first one is of a release whose ids do not name the schedule.
    const std::string id = std::to_string(minute) + (minute == 1 ? "" : "_hourly_0123abcd");
    api.Do("PATCH", PathOf("backups", name) + "/status", {{"status", {{"state", "Complete"}, {"backup", id}}}});
    StoreBackup(id);
  }
  Pass("backupschedules", "hourly");
  EXPECT_EQ(Names("backups").size(), 501u);
  EXPECT_FALSE(Get("backups", "hourly-1").empty());
  EXPECT_TRUE(Get("backups", "hourly-3").empty());
  EXPECT_EQ(StoredIds().size(), 503u);
}

TEST_F(ScheduleTest, InvalidScheduleHasItsTimesAlsoInANewOperator) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  const auto now = static_cast<int64_t>(clock.Wall() / 1'000'000);
  Patch("backupschedules", "hourly", {{"spec", {{"timeZone", "Europe/Berln"}}}});
  RunFor({});
  WithdrawGaugesOf("shop/hourly", "dynamo_operator_schedule_", &metrics);
  RunFor(std::chrono::hours(1));
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), now);
  EXPECT_EQ(ScheduleGauge("due_timestamp_seconds"), now);
}

TEST_F(ScheduleTest, ScheduleThatMakesNoBackupsIsNotReady) {
  const auto said_with = [this](const Object& spec) {
    Patch("backupschedules", "hourly", {{"spec", spec}});
    RunFor(std::chrono::hours(1));
    EXPECT_EQ(ScheduleGauge("ready") == 1, Said("backupschedules", "hourly").starts_with("True"));
    return Said("backupschedules", "hourly");
  };
  Add("backupschedules", "hourly");
  EXPECT_THAT(said_with({{"schedule", "0 25 * * *"}}),
              StartsWith("False ScheduleInvalid: spec.schedule: \"25\" is no hour"));
  EXPECT_THAT(said_with({{"schedule", "0 0 30 2 *"}}), StartsWith("False ScheduleInvalid"));
  EXPECT_THAT(said_with({{"schedule", "@hourly"}, {"timeZone", "Bonn"}}), HasSubstr("spec.timeZone"));
  EXPECT_THAT(said_with({{"timeZone", "UTC"}, {"cluster", "dmeo"}}), StartsWith("False ClusterMissing"));
  SetAvailable(false);
  for (int hour = 0; hour < 2; ++hour) EXPECT_THAT(said_with({{"cluster", "demo"}}), StartsWith("False BackupLate"));
  EXPECT_EQ(Names("backups").size(), 1u);
  const auto now = static_cast<int64_t>(clock.Wall() / 1'000'000);
  EXPECT_LT(ScheduleGauge("due_timestamp_seconds"), now - 18'000);
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), 0);
  SetAvailable(true);
  RunFor({});
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), now);
  EXPECT_GT(ScheduleGauge("due_timestamp_seconds"), now);
  Delete("backupschedules", "hourly");
  Pass("backupschedules", "hourly");
  EXPECT_EQ(admin::MetricsText(metrics), "");
}

TEST_F(ScheduleTest, BackupsThatOnlyCarryTheLabelOfAScheduleDoNotHideItsFailures) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  for (const char* name : {"before-upgrade-202612262036", "hourly-202612262036"}) {
    Add("backups", name, {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
  }
  RunFor({});
  clock.Advance(std::chrono::hours(1));
  PassAll(), EndJobs("failed"), PassAll(), PassAll();
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupFailed"));
}

TEST_F(ScheduleTest, BackupsOfOthersDoNotTakeThePlaceOfThoseOfASchedule) {
  constexpr WallMicros kMinute = 60'000'000;
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  const Object labelled{{"labels", {{kScheduleLabel, "hourly"}}}};
  Object owned = labelled;
  owned["ownerReferences"] = OwnedBy(Get("backupschedules", "hourly"), DynamoBackupSchedules());
  // Without the owner, into another folder, and too early.
  for (const auto& [metadata, url, minutes_early] : std::vector<std::tuple<Object, const char*, WallMicros>>{
           {labelled, kUrl, 1}, {owned, "s3://b/mine", 1}, {owned, kUrl, 30}}) {
    const WallMicros due = (clock.Wall() / (60 * kMinute) + 1) * 60 * kMinute;
    const std::string name = "hourly-" + std::to_string(due / kMinute);
    clock.Advance(Duration(due - minutes_early * kMinute - clock.Wall()));
    Add("backups", name, {{"url", url}}, metadata);
    RunFor({});
    EXPECT_EQ(StringAt(Get("backups", name), "status.backup").find("_hourly_") == std::string::npos,
              metadata == labelled);
    RunFor(Duration(due - clock.Wall()));
    EXPECT_EQ(Said("backupschedules", "hourly"),
              "False ObjectRefused: the DynamoBackup " + name + " already exists and belongs to something else");
    EXPECT_NE(StringAt(Get("backupschedules", "hourly"), "status.lastComplete"), name);
    RunFor(std::chrono::hours(1));
    EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  }
}

TEST_F(ScheduleTest, ScheduleRemembersAFailureUntilABackupIsComplete) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  for (const bool seen : {true, false}) {
    clock.Advance(std::chrono::hours(1));
    PassAll(), EndJobs("failed"), PassAll();
    if (seen) PassAll();
    Delete("backups", Names("backups").back());
    RunFor({});
    EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupFailed")) << seen;
    clock.Advance(std::chrono::hours(1));
    PassAll(), PassAll();
    EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupFailed")) << "the next one still runs";
    RunFor({});
    EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  }
  const int64_t complete = ScheduleGauge("last_complete_timestamp_seconds");
  Delete("backups", Names("backups").back());
  RunFor({});
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ") << "the files of a complete one stay";
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), complete);
}

TEST_F(ScheduleTest, ScheduleReplacesABackupThatWaitsForAMistypedCluster) {
  Add("backupschedules", "daily", {{"schedule", "@daily"}});
  clock.Advance(std::chrono::hours(2));
  SetAvailable(false);
  PassAll();
  Patch("backups", Names("backups").at(0), {{"spec", {{"cluster", "dmeo"}}}});
  SetAvailable(true);
  RunFor({});
  EXPECT_EQ(StoredIds().size(), 1u);
}

TEST_F(ScheduleTest, SuspendedScheduleStillReportsTrouble) {
  Add("backupschedules", "lost", {{"schedule", "@hourly"}, {"cluster", "dmeo"}, {"suspend", true}});
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  clock.Advance(std::chrono::hours(1));
  PassAll(), EndJobs("failed"), PassAll();
  Patch("backupschedules", "hourly", {{"spec", {{"suspend", true}}}});
  PassAll();
  EXPECT_THAT(Said("backupschedules", "lost"), StartsWith("False ClusterMissing"));
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupFailed"));
}

TEST_F(ScheduleTest, ScheduleReportsADeletionThatFailsAfterTheManifestIsGone) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  const auto begin_deletion = [this] {
    clock.Advance(std::chrono::hours(1));
    PassAll(), EndJobs(), PassAll(), PassAll();
    EXPECT_EQ(jobs.back().type, "delete-backup");
    DeleteStored(jobs.back().asks.backup);
    PassAll();
  };
  begin_deletion();
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  EndJobs("failed"), RunFor({});
  EXPECT_EQ(Said("backupschedules", "hourly"), "False DeletionFailed: disk full");
  begin_deletion();
  EXPECT_EQ(Said("backupschedules", "hourly"), "False DeletionFailed: disk full") << "the next one still runs";
  EXPECT_EQ(Names("backups").size(), 2u) << "resources do not pile up";
  RunFor({});
  EXPECT_EQ(Said("backupschedules", "hourly"), "True Scheduled: ");
  EXPECT_EQ(Names("backups").size(), 1u);
}

TEST_F(ScheduleTest, ScheduleWaitsNeitherForABackupOfAnEarlierOneNorForOneThatOthersHold) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  Add("backups", "hourly-1", {}, {{"labels", {{kScheduleLabel, "hourly"}}}});
  const auto count_after_an_hour = [this] {
    clock.Advance(std::chrono::hours(1));
    Pass("backupschedules", "hourly");
    return Names("backups").size();
  };
  ASSERT_EQ(count_after_an_hour(), 2u);
  const std::string held = StringAt(Get("backupschedules", "hourly"), "status.lastBackup");
  Patch("backups", held, {{"metadata", {{"finalizers", json::array{kCancelFinalizer, "example.com/hold"}}}}});
  Delete("backups", held);
  EXPECT_EQ(count_after_an_hour(), 2u) << "its job may still run";
  Pass("backups", held);
  EXPECT_EQ(count_after_an_hour(), 3u);
}

TEST_F(ScheduleTest, RecreatedScheduleFindsTheTimeOfItsLastCompleteBackup) {
  StoreBackup("1_hourly_0123abcd");
  const auto made = static_cast<int64_t>(clock.Wall() / 1'000'000);
  clock.Advance(std::chrono::hours(5));
  StoreBackup("2_hourly_0123abcd", /*complete=*/false);
  StoreBackup("3_daily_0123abcd");
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  PassAll(), PassAll();
  EXPECT_EQ(ScheduleGauge("last_complete_timestamp_seconds"), made);
  EXPECT_LE(ScheduleGauge("due_timestamp_seconds"), made + 3600);
}

TEST_F(ScheduleTest, ScheduleSaysThatItsLastBackupIsUnreadable) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}});
  RunFor(std::chrono::hours(1));
  folder_is_gone = true;
  RunFor(std::chrono::minutes(3));
  EXPECT_THAT(Said("backupschedules", "hourly"), StartsWith("False BackupsUnreadable"));
}

TEST_F(ScheduleTest, FailedBackupsMakeRoomInAFullQuota) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  const std::vector<std::string> complete = Names("backups");
  clock.Advance(std::chrono::hours(1));
  PassAll(), PassAll(), EndJobs("failed"), PassAll();
  ASSERT_EQ(Names("backups").size(), 2u);
  api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "POST" || !request.path.ends_with("/dynamobackups")) return std::nullopt;
    return testing::FakeReply{403, R"({"kind": "Status", "reason": "Forbidden", "message": "exceeded quota: q"})", {}};
  });
  RunFor(std::chrono::hours(1));
  EXPECT_EQ(Names("backups"), complete);
  EXPECT_NE(StringAt(Get("backupschedules", "hourly"), "status.lastFailed"), "");
}

TEST_F(ScheduleTest, ScheduleKeepsTheBackupThatANewClusterWillRestore) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  const std::string wanted = StoredIds().at(0);
  const Object source{{"url", kUrl}, {"backup", wanted}};
  api.Do("POST", PathOf("clusters"), {{"metadata", {{"name", "copy"}}}, {"spec", {{"restoreFrom", source}}}});
  RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre(wanted, HasSubstr("_hourly_")));
  api.Do("PATCH", PathOf("clusters", "copy") + "/status", {{"status", {{"clusterID", "filled"}}}});
  RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre(::testing::Ne(wanted)));
}

TEST_F(ScheduleTest, IsNotReadyUntilNodesHaveListedItsFolder) {
  SetAvailable(false);
  Add("backupschedules", "yearly", {{"schedule", "@yearly"}});
  PassAll();
  EXPECT_THAT(Said("backupschedules", "yearly"), StartsWith("False ClusterUnavailable"));
  SetAvailable(true), PassAll();
  SetAvailable(false), PassAll();
  EXPECT_EQ(Said("backupschedules", "yearly"), "True Scheduled: ");
  Patch("backupschedules", "yearly", {{"spec", {{"url", "s3://b/dmeo"}}}});
  PassAll();
  EXPECT_THAT(Said("backupschedules", "yearly"), StartsWith("False ClusterUnavailable"));
}

TEST_F(ScheduleTest, KeepsTheBackupWithWhichAFailedFirstRestoreHasBegun) {
  Add("backupschedules", "hourly", {{"schedule", "@hourly"}, {"keep", 1}});
  RunFor(std::chrono::hours(1));
  const std::string begun = StoredIds().at(0);
  api.Do("POST", PathOf("clusters"), {{"metadata", {{"name", "copy"}}}, {"spec", {{"restoreFrom", {{"url", kUrl}}}}}});
  const Object status{{"clusterID", "new"}, {"restore", {{"state", "Pending"}}}};
  api.Do("PATCH", PathOf("clusters", "copy") + "/status", {{"status", status}});
  Object log{{"metadata", {{"name", "copy-restores"}, {"labels", {{kManagedByLabel, kOperatorName}}}}}};
  log["data"].emplace_object()["first"] = R"({"clusterID": "new", "backup": ")" + begun + R"("})";
  api.Do("POST", PathOf("configmaps"), log);
  RunFor(std::chrono::hours(1)), RunFor({});
  EXPECT_THAT(StoredIds(), ElementsAre(begun, HasSubstr("_hourly_")));
}

}  // namespace
}  // namespace dynamo::op

// Restores to a time as resources.
#include "operator/cluster/spec/restore_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/operator/controller/job_fixture.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

TEST(RestoreTime, HasAZoneAndIsADate) {
  EXPECT_EQ(ParseRestoreTime("2026-01-14T12:00:00Z"), kNoonMs);
  EXPECT_EQ(ParseRestoreTime("2026-01-14T17:30:00.0129+05:30"), kNoonMs + 12);
  EXPECT_EQ(admin::MomentText(kNoonMs + 12), "2026-01-14T12:00:00.012Z");
  for (const char* wrong : {"", "latest", "2026-01-14T12:00:00", "2026-02-30T12:00:00Z", "2026-01-14T25:00:00Z",
                            "1970-01-01T00:00:00Z", "99999999999999-01-14T12:00:00Z"})
    EXPECT_EQ(ParseRestoreTime(wrong), std::nullopt) << wrong;
}

TEST(RestoreTime, UnreadableBackupIsPassedOverOnlyIfItsIdRulesItOut) {
  const auto choice_beside = [](const char* unreadable) {
    admin::Backups folder;
    folder.backups.resize(2);
    folder.backups[0].id = "good";
    folder.backups[0].began_ms = folder.backups[0].ended_ms = kNoonMs - 3'600'000;
    folder.backups[1].id = unreadable;
    folder.backups[1].unreadable = "cut off";
    return LastBackupBefore(folder, kNoonMs).value_or("none");
  };
  EXPECT_EQ(choice_beside("20260114T100000Z-1"), "good");
  EXPECT_EQ(choice_beside("20260114T130000Z-1"), "good");
  EXPECT_EQ(choice_beside("20260114T113000Z-1"), "none");
  EXPECT_EQ(choice_beside("monday"), "none");
}

class TimeTest : public JobTest {
 protected:
  uint64_t NowMs() { return clock.Wall() / 1000; }
  void AddFirst(const std::string& time) {
    SetClusterStatus({{"restore", {{"state", "Pending"}}}});
    Object spec;
    if (!time.empty()) spec["time"] = time;
    Add("restores", "demo-initial", spec,
        {{"labels", {{kManagedByLabel, kOperatorName}, {kClusterIdLabel, "0123abcd-4567"}}}});
  }
  void First() { Pass("restores", "demo-initial"); }
  void DeleteFirst() { Delete("restores", "demo-initial"), First(), First(); }
  std::string SaidOfFirst() { return Said("restores", "demo-initial"); }
  // Two backups, and a log around them. Returns a time between the two.
  uint64_t StoreFolder() {
    const uint64_t began_ms = NowMs();
    StoreBackup("before");
    clock.Advance(std::chrono::hours(2));
    StoreBackup("after");
    StoreLog({{began_ms - 1000, NowMs() + 5}});
    return began_ms + 3'600'000;
  }
};

TEST_F(TimeTest, RestoreAsksForItsTimeAndAcceptsAnEmptyTable) {
  Add("restores", "back", {{"table", "none"}, {"newName", "copy"}, {"time", "2026-01-14T13:00:00+01:00"}});
  Restore(), EndJobs(), Restore();
  ASSERT_THAT(Asked(), ElementsAre("demo-a-0 restore-tables"));
  EXPECT_EQ(begun[0].asks.at_ms, kNoonMs);
  EXPECT_EQ(begun[0].asks.backup, "");
  EXPECT_EQ(begun[0].asks.as, "copy");
  EXPECT_EQ(Said("restores", "back"),
            "True Complete: 0 objects; the tables are as they were at 2026-01-14T12:00:00.000Z");
  EXPECT_EQ(StringAt(Get("restores", "back"), "status.backup"), "");
}

TEST_F(TimeTest, AllAttemptsUseTheFirstLatestTime) {
  StoreBackup("b1");
  StoreLog({{1000, 2000}, {3000, kNoonMs}});
  Add("restores", "back", {{"time", "latest"}});
  Restore();
  StoreLog({{3000, kNoonMs + 10'000}});
  RestartNodes(), Restore();
  RestartNodes(), LoseStatus("restores", "back"), Restore();
  ASSERT_EQ(begun.size(), 3);
  for (const NodeJob& job : begun) {
    EXPECT_EQ(job.type, "restore-tables");
    EXPECT_EQ(job.asks.at_ms, kNoonMs);
    EXPECT_FALSE(job.asks.latest);
  }
  EXPECT_EQ(StringAt(Get("restores", "back"), "status.time"), "2026-01-14T12:00:00.000Z");
}

TEST_F(TimeTest, LatestWaitsForAnUnreadableLogAndFailsWithoutOne) {
  StoreLog({}, "S3 answers 503");
  Add("restores", "back", {{"time", "latest"}}), Restore();
  EXPECT_EQ(Said("restores", "back"), "False BackupsUnreadable: S3 answers 503");
  Add("backups", "monday"), Backup();
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 backup")) << "a backup changes no time of the log";
  StoreLog({}), Restore();
  EXPECT_THAT(Said("restores", "back"), StartsWith("False JobFailed: there is no log"));
}

TEST_F(TimeTest, WrongSpecRestoresNothing) {
  StoreBackup("b1");
  Add("restores", "date", {{"time", "2026-02-30T12:00:00Z"}});
  Add("restores", "empty", {{"time", ""}});
  Add("restores", "both", {{"time", "latest"}, {"backup", "b1"}});
  PassAll();
  for (const char* name : {"date", "empty", "both"})
    EXPECT_THAT(Said("restores", name), StartsWith("False SpecInvalid")) << name;
  EXPECT_THAT(Asked(), IsEmpty());
}

TEST_F(TimeTest, RestoreThatIsCreatedAgainRunsOnlyWithAnotherTime) {
  for (const char* time : {"2026-01-14T12:00:00Z", "2026-01-14T13:00:00+01:00", "2026-01-14T12:00:01Z"}) {
    Add("restores", "back", {{"time", time}});
    Restore(), EndJobs(), Restore();
    Delete("restores", "back");
  }
  ASSERT_EQ(begun.size(), 2);
  EXPECT_EQ(begun[1].asks.at_ms, kNoonMs + 1000);
}

TEST_F(TimeTest, RestoresOfTwoTimesRunOneAfterTheOther) {
  Add("restores", "a", {{"time", "2026-01-14T12:00:00Z"}});
  Add("restores", "b", {{"time", "2026-01-14T12:00:01Z"}});
  PassAll();
  EXPECT_THAT(Said("restores", "b"), StartsWith("False NodesBusy: the restore a"));
}

TEST_F(TimeTest, FirstRestoreTakesOtherTypesFromTheLastBackupBeforeItsTime) {
  const uint64_t time_ms = StoreFolder();
  AddFirst(admin::MomentText(time_ms));
  First(), EndJobs("done", {"partition 3"}), First();
  EXPECT_THAT(State("restores", "demo-initial"), StartsWith("Running"));
  EndJobs(), First();
  ASSERT_THAT(Asked(), ElementsAre("demo-a-0 restore-without-tables", "demo-a-1 restore-tables"));
  EXPECT_EQ(begun[0].asks.backup, "before");
  EXPECT_EQ(begun[1].asks.backup, "");
  EXPECT_EQ(begun[1].asks.at_ms, time_ms);
  EXPECT_NE(begun[0].progress.id, begun[1].progress.id);
  EXPECT_THAT(SaidOfFirst(), StartsWith("False Incomplete: objects may be missing: partition 3; 14 objects"));
  EXPECT_EQ(StringAt(Get("restores", "demo-initial"), "status.backup"), "before");
}

TEST_F(TimeTest, FirstRestoreOfTheLatestTimeTakesABackupThatHasEndedAfterTheLog) {
  StoreBackup("nightly");
  clock.Advance(std::chrono::hours(2));
  StoreLog({{1000, NowMs() - 2000}});
  StoreBackup("last");
  AddFirst("latest"), First();
  ASSERT_THAT(Asked(), ElementsAre("demo-a-0 restore-without-tables"));
  EXPECT_EQ(begun[0].asks.backup, "last");
}

TEST_F(TimeTest, FirstRestoreNeedsNoBackupAndTakesNoneThatAppearsLater) {
  StoreLog({{1000, NowMs()}});
  AddFirst("latest"), First();
  StoreBackup("late");
  RestartNodes(), First(), EndJobs(), First();
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 restore-tables", "demo-a-1 restore-tables"));
  EXPECT_THAT(SaidOfFirst(), ::testing::AllOf(StartsWith("True Complete"), HasSubstr("no backup is older")));
}

TEST_F(TimeTest, FirstRestoreOutsideTheWindowWritesNothingAndCanBeCorrected) {
  const uint64_t time_ms = StoreFolder();
  AddFirst(admin::MomentText(NowMs() + 60'000)), First();
  EXPECT_THAT(SaidOfFirst(), HasSubstr("does not have"));
  EXPECT_THAT(Asked(), IsEmpty());
  DeleteFirst(), AddFirst(admin::MomentText(time_ms)), First();
  EXPECT_EQ(begun.size(), 1);
}

TEST_F(TimeTest, FirstRestoreThatIsTriedAgainKeepsItsTime) {
  const uint64_t earlier_ms = StoreFolder(), latest_ms = NowMs() + 5;
  AddFirst("latest"), First(), EndJobs(), First(), EndJobs("failed"), First();
  StoreLog({{1000, latest_ms + 60'000}});
  for (const std::string& other : {admin::MomentText(earlier_ms), std::string()}) {
    DeleteFirst(), AddFirst(other), First();
    EXPECT_THAT(SaidOfFirst(), StartsWith("False OtherBackup")) << other;
  }
  DeleteFirst(), AddFirst("latest"), First(), EndJobs(), First();
  ASSERT_EQ(begun.size(), 4);
  EXPECT_EQ(begun[2].asks.backup, "after");
  EXPECT_EQ(begun[3].asks.at_ms, latest_ms);
}

TEST_F(TimeTest, FirstRestoreEndsWithBothPartsWhereverTheOperatorDies) {
  for (int moment = 0, requests = 1; moment < requests; ++moment) {
    ResourceWorld world;
    world.StoreBackup("b1");
    world.StoreLog({{1000, world.clock.Wall() / 1000}});
    world.api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"restore", {{"state", "Pending"}}}}}});
    world.Add("restores", "demo-initial", {{"time", "latest"}},
              {{"labels", {{kManagedByLabel, kOperatorName}, {kClusterIdLabel, "0123abcd-4567"}}}});
    requests = 0;
    world.fate = [&](const http::Request&) { return requests++ == moment ? Fate::kOperatorDies : Fate::kAnswered; };
    for (int pass = 0; pass < 6; ++pass) world.Pass("restores", "demo-initial"), world.EndJobs();
    ASSERT_THAT(world.Said("restores", "demo-initial"), StartsWith("True Complete: 14 objects")) << moment;
    ASSERT_EQ(world.begun.size(), 2) << moment;
  }
}

TEST_F(TimeTest, DeletionCancelsTheRestoreOfTheTables) {
  StoreFolder();
  AddFirst("latest"), First(), EndJobs(), First();
  DeleteFirst();
  EXPECT_EQ(jobs.back().progress.state, "failed");
}

TEST_F(TimeTest, BackupShowsItsCutAlsoAfterAnExport) {
  Add("backups", "monday"), Backup();
  jobs.at(0).progress.cut_ms = kNoonMs;
  EndJobs(), Backup();
  EXPECT_EQ(StringAt(Get("backups", "monday"), "status.time"), "2026-01-14T12:00:00.000Z");
  LoseStatus("backups", "monday"), Backup();
  EXPECT_EQ(StringAt(Get("backups", "monday"), "status.time"), "2026-01-14T12:00:00.000Z");
}

}  // namespace
}  // namespace dynamo::op

// A new cluster whose destination has the log of another one.
#include "operator/cluster/predecessor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "operator/cluster/backup_log.h"
#include "tests/unit/operator/controller/job_fixture.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

constexpr char kIdOfTheNewCluster[] = "0123abcd-4567", kIdOfThePredecessor[] = "the-other";

class PredecessorTest : public JobTest {
 protected:
  PredecessorTest() {
    SetLog({{"url", kUrl}, {"whenFound", "Restore"}});
    SetClusterStatus({{"ring", {{"epoch", 1}}}, {"restore", {{"state", "Pending"}, {"url", ""}}}});
    StoreLog({{1000, clock.Wall() / 1000}});
    SetLogWriter(kIdOfThePredecessor, 7);
    GiveFolderToAnotherCluster();
  }

  void SetLog(const Object& fields) { Patch("clusters", "demo", {{"spec", {{"backup", {{"log", fields}}}}}}); }
  // The condition after a pass.
  std::string Look() {
    EXPECT_TRUE(Pass("logs", "demo"));
    return Said("clusters", "demo", kLogCurrent);
  }
  std::string LookAfter(Duration time) {
    clock.Advance(time);
    return Look();
  }
  bool Waits() { return AwaitsDestination(Get("clusters", "demo")) && log_changes.empty(); }
  void RestoreLostCluster() {
    Look();
    ASSERT_THAT(LookAfter(minutes(2)), StartsWith("False ClusterRestoring"));
    SetClusterStatus({{"restore", {{"state", "Complete"}}}});
  }
};

TEST_F(PredecessorTest, ClusterBeginsEmptyWhereThereIsNoLog) {
  StoreLog({});
  SetLogWriter("", 0);
  Look();
  EXPECT_EQ(kube::Find(Get("clusters", "demo"), "status.restore"), nullptr);
  Look();
  ASSERT_EQ(log_changes.size(), 1);
  EXPECT_FALSE(log_changes[0].take_over);
}

TEST_F(PredecessorTest, LogThatStandsStillIsRestoredAndThenTakenOver) {
  EXPECT_THAT(Look(), StartsWith("False CheckingDestination"));
  EXPECT_THAT(LookAfter(seconds(110)), StartsWith("False CheckingDestination"));
  EXPECT_TRUE(Waits());
  EXPECT_THAT(LookAfter(seconds(10)), HasSubstr("the lost cluster the-other"));
  EXPECT_EQ(StringAt(Get("clusters", "demo"), "status.restore.url"), kUrl);
  EXPECT_EQ(StringAt(Get("clusters", "demo"), "status.restore.time"), "latest");
  Look();
  EXPECT_THAT(log_changes, IsEmpty()) << "the restore has not ended";
  SetClusterStatus({{"restore", {{"state", "Complete"}}}});
  Look();
  ASSERT_EQ(log_changes.size(), 1);
  EXPECT_TRUE(log_changes[0].take_over);
}

TEST_F(PredecessorTest, ClusterWaitsAndSaysWhyUnlessItMayRestore) {
  SetLog({{"whenFound", nullptr}, {"takeOver", true}});
  Look();
  EXPECT_THAT(LookAfter(minutes(60)), AllOf(StartsWith("False LogFound"), HasSubstr("whenFound: Restore")));
  EXPECT_TRUE(Waits());
  SetLog({{"whenFound", "Restore"}});
  EXPECT_THAT(Look(), StartsWith("False ClusterRestoring"));
}

TEST_F(PredecessorTest, ClusterThatWasSeenToRunNeverCountsAsLost) {
  Look();
  SetLogWriter(kIdOfThePredecessor, 8);
  EXPECT_THAT(LookAfter(seconds(10)), StartsWith("False LogInUse"));
  folder_is_gone = true;
  Look();
  folder_is_gone = false;
  Look();
  EXPECT_THAT(LookAfter(minutes(600)), StartsWith("False LogInUse"));
  EXPECT_TRUE(Waits());
  SetLog({{"url", "s3://b/another"}});
  EXPECT_THAT(Look(), StartsWith("False CheckingDestination")) << "that folder is judged anew";
}

TEST_F(PredecessorTest, HibernatedClusterOfAnotherNamespaceIsNotLost) {
  const std::string clusters = "/apis/dynamo.internal/v1alpha1/namespaces/production/dynamoclusters";
  api.Do("POST", clusters, {{"metadata", {{"name", "store"}}}, {"spec", {{"hibernated", true}}}});
  api.Do("PATCH", clusters + "/store/status", {{"status", {{"clusterID", kIdOfThePredecessor}}}});
  Look();
  EXPECT_THAT(LookAfter(minutes(60)), AllOf(StartsWith("False LogInUse"), HasSubstr("production/store")));
  EXPECT_TRUE(Waits());
}

TEST_F(PredecessorTest, UnreadableDestinationIsNeitherEmptyNorSilent) {
  Look();
  folder_is_gone = true;
  EXPECT_THAT(LookAfter(minutes(5)), AllOf(StartsWith("False DestinationUnreadable"), HasSubstr("no folder")));
  folder_is_gone = false;
  EXPECT_THAT(Look(), StartsWith("False CheckingDestination"));
  StoreLog({}, "access denied");
  SetLogWriter("", 0);
  EXPECT_THAT(Look(), AllOf(StartsWith("False DestinationUnreadable"), HasSubstr("access denied")));
  EXPECT_TRUE(Waits());
}

TEST_F(PredecessorTest, LogThatHasFailedBeforeTheLossIsNotRestoredUnasked) {
  Look();
  clock.Advance(minutes(60));
  StoreBackup("later");
  EXPECT_THAT(Look(), AllOf(StartsWith("False LogUnusable"), HasSubstr("the backup later")));
  StoreLog({});
  EXPECT_THAT(Look(), AllOf(StartsWith("False LogUnusable"), HasSubstr("no time")));
  EXPECT_TRUE(Waits());
}

TEST_F(PredecessorTest, NodesOfTheLastReleaseFindALogButRestoreNoneUnasked) {
  SetLogWriter("", 0);
  Look();
  EXPECT_THAT(LookAfter(minutes(60)), StartsWith("False LogUnusable"));
  EXPECT_TRUE(Waits());
}

TEST_F(PredecessorTest, ClusterThatReturnsDuringTheRestoreKeepsItsLog) {
  RestoreLostCluster();
  SetLogWriter(kIdOfThePredecessor, 8);
  log_refusal = {409, R"({"error": "the folder has the log of another cluster; pass --take-over"})"};
  EXPECT_THAT(Look(), AllOf(StartsWith("False FolderTaken"), HasSubstr("first restore its tables")));
  ASSERT_EQ(log_changes.size(), 1);
  EXPECT_FALSE(log_changes[0].take_over);
  EXPECT_FALSE(MayInheritFolder(Get("clusters", "demo"), kUrl));
}

TEST_F(PredecessorTest, TakeOverWhoseAnswerWasLostIsNoSignOfLife) {
  RestoreLostCluster();
  SetLogWriter(kIdOfTheNewCluster, 7);
  Look();
  EXPECT_EQ(log.url, kUrl);
  EXPECT_EQ(StringAt(Get("clusters", "demo"), "status.predecessor.state"), "Lost");
}

TEST_F(PredecessorTest, BackupsWaitForTheTakeOver) {
  Add("backupschedules", "nightly", {{"schedule", "@daily"}});
  Add("backups", "monday");
  RestoreLostCluster();
  Backup();
  Pass("backupschedules", "nightly");
  EXPECT_THAT(Said("backups", "monday"), StartsWith("False ClusterRestoring"));
  EXPECT_THAT(Said("backupschedules", "nightly"), StartsWith("False ClusterRestoring"));
  Look();
  Backup();
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 backup"));
}

TEST_F(PredecessorTest, RestoreThatHasWaitedForAnEmptyDestinationRuns) {
  StoreBackup("monday");
  Add("restores", "back");
  Pass("restores", "back");
  ASSERT_THAT(Said("restores", "back"), StartsWith("False ClusterRestoring"));
  StoreLog({});
  SetLogWriter("", 0);
  Look();
  Pass("restores", "back");
  EXPECT_THAT(Asked(), ElementsAre("demo-a-0 restore"));
}

TEST_F(PredecessorTest, RemovingTheLogEndsTheWait) {
  Look();
  Patch("clusters", "demo", {{"spec", {{"backup", nullptr}}}});
  Look();
  EXPECT_EQ(kube::Find(Get("clusters", "demo"), "status.restore"), nullptr);
}

}  // namespace
}  // namespace dynamo::op

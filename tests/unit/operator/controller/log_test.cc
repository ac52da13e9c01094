// The log of tables as a part of the DynamoCluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "operator/cluster/backup_log.h"
#include "tests/unit/operator/controller/job_fixture.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class LogTest : public JobTest {
 protected:
  LogTest() { SetClusterStatus({{"ring", {{"epoch", 1}}}}); }

  void SetSpec(const json::value& wanted) { Patch("clusters", "demo", {{"spec", {{"backup", {{"log", wanted}}}}}}); }
  // The condition after a pass.
  std::string Look() {
    EXPECT_TRUE(Pass("logs", "demo"));
    return Said("clusters", "demo", kLogCurrent);
  }
  void StartLog() {
    SetSpec(Object{{"url", kUrl}});
    Look();
    log.window = {{kNoonMs, kNoonMs + 1500}};
    log.current = true;
    ASSERT_THAT(Look(), StartsWith("True Current"));
  }
  LogRecord Recorded() { return ParseLogRecord(Get("clusters", "demo")); }
  std::string Version() { return kube::ResourceVersionOf(Get("clusters", "demo")); }
  // The messages, each as often as it was recorded.
  std::vector<std::string> Events(const std::string& reason) {
    std::vector<std::string> all;
    for (const Object& event : api.List("/api/v1/namespaces/shop/events")) {
      if (kube::StringAt(event, "reason") == reason)
        all.insert(all.end(), kube::IntAt(event, "count", 1), kube::StringAt(event, "message"));
    }
    return all;
  }
};

TEST_F(LogTest, StartsOnceAndIsCurrentOnlyWithABase) {
  SetSpec(Object{{"url", std::string(kUrl) + "/"}, {"days", 7}});
  EXPECT_THAT(Look(), StartsWith("False LogStarting"));
  log.url = kUrl;
  log.window = {{kNoonMs, kNoonMs + 1500}};
  log.current = true;
  EXPECT_THAT(Look(), StartsWith("True Current"));
  ASSERT_EQ(log_changes.size(), 1);
  EXPECT_EQ(log_changes[0].days, 7);
  EXPECT_FALSE(log_changes[0].take_over);
  EXPECT_EQ(kube::ArrayAt(Get("clusters", "demo"), "status.log.window").at(0),
            (Object{{"earliest", "2026-01-14T12:00:00.000Z"}, {"latest", "2026-01-14T12:00:01.500Z"}}));
  EXPECT_THAT(Said("clusters", "demo", "Available"), StartsWith("True")) << "the other conditions stay";
}

TEST_F(LogTest, ClusterWithoutTheFieldIsLeftAlone) {
  log.url = "s3://b/by-hand";
  const std::string before = Version();
  EXPECT_EQ(Look(), "");
  EXPECT_EQ(Version(), before);
  EXPECT_THAT(log_changes, IsEmpty());
}

TEST_F(LogTest, WindowMovesInStepsOfMinutes) {
  StartLog();
  int writes = 0;
  for (int round = 0; round < 360; ++round) {
    const std::string before = Version();
    log.window[0].earliest_ms += 10'000;
    log.window[0].latest_ms += 10'000;
    log.lag_ms = 1000 + round;
    Look();
    writes += Version() != before;
    ASSERT_LT(log.window[0].latest_ms - Recorded().window.at(0).latest_ms, 300'000);
  }
  EXPECT_EQ(writes, 12);
}

TEST_F(LogTest, IsNotCurrentWhileItLagsOrNoNodeTells) {
  StartLog();
  log.lag_ms = 61'000;
  log.error = "S3 answers 503";
  log.window[0].latest_ms += 20'000;
  EXPECT_THAT(Look(), ::testing::AllOf(StartsWith("False LogBehind"), HasSubstr("S3 answers 503")));
  EXPECT_EQ(Recorded().window, log.window);
  log.lag_ms = 0;
  EXPECT_THAT(Look(), StartsWith("True"));
  silent = {"demo-a-0", "demo-a-1"};
  EXPECT_THAT(Look(), StartsWith("Unknown NodesUnreachable"));
  EXPECT_EQ(Recorded().window, log.window) << "the folder still has these times";
}

TEST_F(LogTest, EachHoleHasOneEventAlsoIfItHasEndedUnseen) {
  StartLog();
  log.current = false;
  EXPECT_THAT(Look(), StartsWith("False LogHole"));
  log.window.push_back({kNoonMs + 60'000, kNoonMs + 70'000});
  log.current = true;
  EXPECT_THAT(Look(), StartsWith("True"));
  EXPECT_THAT(Events("LogHole"), ElementsAre(HasSubstr("since 2026-01-14T12:00:01.500Z")));
  log.window.push_back({kNoonMs + 80'000, kNoonMs + 90'000});
  Look(), Look();
  EXPECT_EQ(Events("LogHole").size(), 2);
  EXPECT_THAT(Events("LogHole"), ::testing::Contains(HasSubstr("12:01:10.000Z to 2026-01-14T12:01:20.000Z")));
}

TEST_F(LogTest, RemovingTheFieldStopsIt) {
  StartLog();
  SetSpec(nullptr);
  EXPECT_THAT(Look(), StartsWith("False NotAskedFor"));
  EXPECT_EQ(log.url, "");
  EXPECT_EQ(kube::Find(Get("clusters", "demo"), "status.log"), nullptr);
  log.url = kUrl;
  Look();
  EXPECT_EQ(log.url, kUrl) << "this one was started by hand";
}

TEST_F(LogTest, RemovingTheFieldStopsOneWhoseStartWasNotAnswered) {
  SetSpec(Object{{"url", kUrl}});
  log_answer_is_lost = true;
  EXPECT_THAT(Look(), StartsWith("False"));
  log_answer_is_lost = false;
  SetSpec(nullptr), Look();
  EXPECT_EQ(log.url, "");
}

TEST_F(LogTest, RemovingARefusedUrlStopsOnlyTheOperatorsOwnLog) {
  for (const bool by_hand : {false, true}) {
    StartLog();
    if (by_hand) log.url = "s3://b/by-hand";
    log_refusal = {400, R"({"error": "no such bucket"})"};
    SetSpec(Object{{"url", "s3://typo"}});
    EXPECT_EQ(Look(), "False NodeRefused: no such bucket");
    log_refusal.reset();
    SetSpec(nullptr), Look();
    EXPECT_EQ(log.url, by_hand ? "s3://b/by-hand" : "");
  }
}

TEST_F(LogTest, WaitsForTheRingTheFirstRestoreAndTheEndOfAPause) {
  SetSpec(Object{{"url", kUrl}, {"takeOver", true}});
  SetClusterStatus({{"ring", {{"epoch", 0}}}, {"restore", {{"state", "Pending"}, {"url", kUrl}}}});
  EXPECT_THAT(Look(), StartsWith("False NotFormed"));
  SetClusterStatus({{"ring", {{"epoch", 1}}}});
  EXPECT_THAT(Look(), StartsWith("False ClusterRestoring"));
  SetClusterStatus({{"restore", {{"state", "Complete"}}}});
  Patch("clusters", "demo", {{"spec", {{"paused", true}}}});
  EXPECT_THAT(Look(), StartsWith("False ClusterPaused"));
  EXPECT_THAT(log_changes, IsEmpty());
  Patch("clusters", "demo", {{"spec", {{"paused", false}}}});
  Look();
  EXPECT_EQ(log.url, kUrl);
}

TEST_F(LogTest, WaitsForNodesThatHaveItsCredentials) {
  SetSpec(Object{{"url", kUrl}});
  Patch("clusters", "demo", {{"spec", {{"backup", {{"credentialsSecret", "s3"}}}}}});
  EXPECT_THAT(Look(), StartsWith("False RolloutPending"));
  EXPECT_THAT(log_changes, IsEmpty());
}

TEST_F(LogTest, NeedsAnAllowedUrlEvenIfTheClusterWasRestoredFromIt) {
  Patch("clusters", "demo",
        {{"spec", {{"restoreFrom", {{"url", kUrl}}}, {"backup", {{"allowedUrls", json::array{"s3://b/other"}}}}}}});
  SetSpec(Object{{"url", kUrl}});
  EXPECT_THAT(Look(), StartsWith("False UrlNotAllowed"));
  EXPECT_THAT(log_changes, IsEmpty());
}

TEST_F(LogTest, TakesAFolderOverOnlyIfToldAndOnlyAtItsStart) {
  SetSpec(Object{{"url", kUrl}});
  log_refusal = {409, R"({"error": "the folder has the log of another cluster; pass --take-over"})"};
  EXPECT_THAT(Look(), ::testing::AllOf(StartsWith("False FolderTaken"), HasSubstr("spec.backup.log.takeOver")));
  EXPECT_FALSE(log_changes.back().take_over);
  log_refusal.reset();
  SetSpec(Object{{"takeOver", true}}), Look();
  EXPECT_TRUE(log_changes.back().take_over);
  SetSpec(Object{{"days", 3}}), Look();
  EXPECT_EQ(log.days, 3);
  EXPECT_FALSE(log_changes.back().take_over);
}

}  // namespace
}  // namespace dynamo::op

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <deque>
#include <string>
#include <vector>

#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class BackupLogCommandTest : public testing::Test {
 protected:
  BackupLogCommandTest() {
    const auto answer_log = [this](const httplib::Request& request, httplib::Response& response) {
      if (request.method == "PUT") sent_.push_back(request.body);
      response.set_content(logs_.front(), "application/json");
      if (logs_.size() > 1) logs_.pop_front();
    };
    node_.server.Get("/backup-log", answer_log).Put("/backup-log", answer_log);
    node_.server.Get("/backups", [this](const httplib::Request&, httplib::Response& response) {
      response.set_content(listing_, "application/json");
    });
    node_.server.Put("/operations/.*", [this](const httplib::Request& request, httplib::Response& response) {
      sent_.push_back(request.body);
      response.set_content(job_, "application/json");
    });
    node_.server.Get("/operations/begun", [this](const httplib::Request&, httplib::Response& response) {
      response.set_content(job_, "application/json");
    });
    node_.server.Get("/(identity|members|hints)", [](const httplib::Request&, httplib::Response& response) {
      response.set_content("{}", "application/json");
    });
  }

  Outcome Run(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--admin", node_.endpoint()});
    return Ctl(arguments);
  }
  Outcome Restore(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"backup", "restore", "s3://b"});
    return Run(arguments);
  }

  ScriptedNode node_;
  std::vector<std::string> sent_;
  std::deque<std::string> logs_ = {
      R"({"url":"s3://b","days":35,"lagMs":400000,"backlogBytes":2048,"error":"denied",
          "window":[{"earliestMs":1000,"latestMs":2000},{"earliestMs":5000,"latestMs":9250}]})"};
  std::string listing_ = R"({"backups":[{"id":"monday","complete":true,"latest":true,"cutMs":1500}],
      "log":[{"earliestMs":1000,"latestMs":2000},{"earliestMs":5000,"latestMs":9250}],
      "pins":[{"id":"01-ab","name":"before","table":"orders","createdMs":6000}]})";
  std::string job_ = R"({"type":"restore","state":"done","objects":2,"bytes":10,"cutMs":7000})";
};

TEST_F(BackupLogCommandTest, ShowsTheWindowAndItsHolesAlsoInTheStatus) {
  const std::string shown = Run({"backup", "log"}).out;
  EXPECT_EQ(shown,
            "Log      s3://b, keeps 35 days, lag 6m40s, backlog 2.0 KiB\n"
            "Window   from 1970-01-01T00:00:01.000Z to 1970-01-01T00:00:02.000Z\n"
            "Hole     from 1970-01-01T00:00:02.000Z to 1970-01-01T00:00:05.000Z\n"
            "Window   from 1970-01-01T00:00:05.000Z to 1970-01-01T00:00:09.250Z\n"
            "Hole     since 1970-01-01T00:00:09.250Z, until the next base\n"
            "Error    of the log: denied\n");
  EXPECT_THAT(Run({"status"}).out, HasSubstr(shown));
  EXPECT_THAT(Run({"status", "-o", "json"}).out, HasSubstr(R"("backupLog":{"url":"s3://b")"));
  EXPECT_THAT(sent_, IsEmpty());
}

TEST_F(BackupLogCommandTest, ChangesTheLogOnlyForAUrlOrStop) {
  for (const std::vector<std::string>& wrong :
       std::vector<std::vector<std::string>>{{"backup", "log", ""},
                                             {"backup", "log", "--days", "7"},
                                             {"backup", "log", "--take-over"},
                                             {"backup", "log", "s3://b", "--stop"},
                                             {"backup", "log", "s3://b", "--days", "0"}}) {
    EXPECT_EQ(Run(wrong).code, 2) << wrong.back();
  }
  Run({"backup", "log", "s3://b"});
  Run({"backup", "log", "s3://b", "--days", "7", "--take-over"});
  Run({"backup", "log", "--stop"});
  EXPECT_THAT(sent_,
              ElementsAre(R"({"url":"s3://b","days":0,"takeOver":false})",
                          R"({"url":"s3://b","days":7,"takeOver":true})", R"({"url":"","days":0,"takeOver":false})"));
}

TEST_F(BackupLogCommandTest, WaitsForTheBase) {
  logs_.emplace_back(R"({"url":"s3://b","current":true,"window":[{"earliestMs":1000,"latestMs":3000}]})");
  const Outcome started = Run({"backup", "log", "s3://b", "--wait"});
  EXPECT_THAT(started.out, EndsWith(" to 1970-01-01T00:00:03.000Z\n"));
  EXPECT_EQ(started.err, "dynamoctl: waiting: denied\n");
  logs_ = {"{}"};
  EXPECT_EQ(Run({"backup", "log", "--wait"}).code, 1);
}

TEST_F(BackupLogCommandTest, ListAndCreateShowTheTimesOfTables) {
  EXPECT_THAT(Run({"backup", "list", "s3://b"}).out,
              AllOf(HasSubstr("complete  1970-01-01T00:00:01.500Z\n"), HasSubstr("\nHole     from "),
                    EndsWith("01-ab  1970-01-01 00:00:06  orders  before\n")));
  job_ = R"({"type":"backup","state":"done","cutMs":7000})";
  EXPECT_THAT(Run({"backup", "create", "s3://b"}).out, EndsWith("; tables as of 1970-01-01T00:00:07.000Z\n"));
}

TEST_F(BackupLogCommandTest, RestoresUnderTypesThatEarlierReleasesRefuse) {
  EXPECT_EQ(Restore({"--at", "7", "--table", "orders", "--as", "copy"}).out,
            "Restoring table orders as of 1970-01-01T00:00:07.000Z. Existing tables are not changed.\n"
            "tables as of 1970-01-01T00:00:07.000Z: 2 objects (items and table definitions), 10 B restored\n");
  Restore({"--pin", "01-ab"});
  Restore({"--without-tables"});
  const auto of_log = AllOf(HasSubstr(R"("type":"restore-tables")"), HasSubstr(R"("backup":"")"));
  EXPECT_THAT(sent_,
              ElementsAre(AllOf(of_log, HasSubstr(R"("atMs":7000,)")), AllOf(of_log, HasSubstr(R"("pin":"01-ab")")),
                          AllOf(HasSubstr(R"("type":"restore-without-tables")"), HasSubstr("monday"))));
}

TEST_F(BackupLogCommandTest, LatestIsOneTimeForAllRepetitions) {
  Restore({"--at", "latest", "--operation-id", "new"});
  Restore({"--at", "latest", "--operation-id", "begun"});
  EXPECT_THAT(sent_, ElementsAre(HasSubstr(R"("atMs":9250,"latest":false)"), HasSubstr(R"("atMs":7000,)")));
  job_ = R"({"type":"restore","state":"failed","error":"cancelled"})";
  EXPECT_THAT(Restore({"--at", "latest"}).err, HasSubstr("use --at 1970-01-01T00:00:09.250Z instead"));
  listing_ = "{}";
  EXPECT_THAT(Restore({"--at", "latest"}).err, HasSubstr("there is no log of tables in s3://b"));
}

TEST_F(BackupLogCommandTest, StartsNoRestoreForAWrongTimeOrConflictingFlags) {
  for (const std::vector<std::string>& wrong :
       std::vector<std::vector<std::string>>{{"--at", ""},
                                             {"--pin", ""},
                                             {"--at", "7", "monday"},
                                             {"--at", "7", "--pin", "01-ab"},
                                             {"--at", "7", "--type", "siblings"},
                                             {"--at", "7", "--without-tables"},
                                             {"--table", "orders", "--without-tables"}}) {
    EXPECT_EQ(Restore(wrong).code, 2) << wrong.back();
  }
  EXPECT_THAT(Restore({"--at", "2027-01-04T14:02:59"}).err, HasSubstr("has no time zone"));
  EXPECT_THAT(Restore({"--at", "2200-01-01T00:00:00Z"}).err, HasSubstr("is in the future"));
  EXPECT_THAT(sent_, IsEmpty());
  listing_ = R"({"log":[{"earliestMs":1000,"latestMs":7258118400000}]})";
  EXPECT_EQ(Restore({"--at", "2200-01-01T00:00:00Z"}).code, 0) << "the log has that time";
}

}  // namespace
}  // namespace dynamo::ctl

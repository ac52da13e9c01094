#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <string>
#include <vector>

#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// A node with the backups monday, which is complete, and tuesday, which cannot be read.
class BackupCommandsTest : public testing::Test {
 protected:
  BackupCommandsTest() {
    node_.server.Get("/backups", [](const httplib::Request& request, httplib::Response& response) {
      if (request.get_param_value("url") == "s3://b//shop") return response.set_content("{}", "application/json");
      EXPECT_EQ(request.get_param_value("url"), "file:///b");
      response.set_content(
          R"({"backups":[{"id":"tuesday","unreadable":"damaged"},
              {"id":"monday","beganMs":1000,"endedMs":62000,"objects":5,"bytes":2048,"bytesWritten":100,"complete":true,"latest":true},
              {"id":"sunday","beganMs":2000,"endedMs":3000,"complete":true}]})",
          "application/json");
    });
    node_.server.Put("/operations/.*", [this](const httplib::Request& request, httplib::Response& response) {
      started_.push_back(request.body);
      response.set_content(running_, "application/json");
    });
    node_.server.Get("/operations/a", [this](const httplib::Request&, httplib::Response& response) {
      response.status = status_;
      response.set_content(ended_, "application/json");
    });
  }

  Outcome Run(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "backup");
    arguments.insert(arguments.end(), {"--admin", node_.endpoint()});
    return Ctl(arguments);
  }

  ScriptedNode node_;
  std::vector<std::string> started_;
  int status_ = 200;
  std::string running_ = R"({"id":"a","type":"backup","state":"running","parts":4,"partsDone":1})";
  std::string ended_ = R"({"id":"a","type":"backup","state":"done","backup":"monday","parts":4,"partsDone":4,)"
                       R"("objects":5,"bytes":2048,"bytesWritten":100})";
};

TEST_F(BackupCommandsTest, CreateFollowsTheJob) {
  const Outcome made = Run({"create", "file:///b", "--full"});
  EXPECT_EQ(made.code, 0) << made.err;
  EXPECT_EQ(made.out, "20 %\nbackup monday: 5 objects, 2.0 KiB, 100 B written\n");
  ASSERT_EQ(started_.size(), 1u);
  EXPECT_THAT(started_[0], HasSubstr(R"("full":true)"));
  EXPECT_THAT(started_[0], HasSubstr(R"("type":"backup")"));
}

TEST_F(BackupCommandsTest, SaysWhatAJobWaitsFor) {
  running_ = R"({"id":"a","type":"backup","state":"running","error":"no owner is up","parts":4,"partsDone":1})";
  EXPECT_THAT(Run({"create", "file:///b"}).out, StartsWith("20 %, waiting: no owner is up\n"));
}

TEST_F(BackupCommandsTest, GapsHaveTheirOwnExitCode) {
  ended_ = R"({"id":"a","type":"backup","state":"done","backup":"monday","gaps":["partition 3: all are down"]})";
  const Outcome made = Run({"create", "file:///b"});
  EXPECT_EQ(made.code, 3);
  EXPECT_THAT(made.out, HasSubstr("incomplete: partition 3: all are down\n"));
  const Outcome json = Run({"verify", "file:///b", "-o", "json"});
  EXPECT_EQ(json.code, 3);
  EXPECT_THAT(json.out, StartsWith("{"));
}

TEST_F(BackupCommandsTest, ReportsWhyAJobFailed) {
  ended_ = R"({"id":"a","type":"backup","state":"failed","error":"the disk is full"})";
  EXPECT_EQ(Run({"create", "file:///b"}).code, 1);
  EXPECT_EQ(Run({"create", "file:///b"}).err, "dynamoctl: the disk is full\n");
  status_ = 404;
  EXPECT_THAT(Run({"create", "file:///b"}).err, HasSubstr("the node has restarted"));
}

TEST_F(BackupCommandsTest, ListShowsWhichCannotBeUsed) {
  const Outcome listed = Run({"list", "file:///b"});
  EXPECT_EQ(listed.code, 0) << listed.err;
  EXPECT_THAT(listed.out, HasSubstr("1970-01-01 00:00:01"));
  EXPECT_THAT(listed.out, HasSubstr("1m01s"));
  EXPECT_THAT(listed.out, HasSubstr("damaged"));
}

TEST_F(BackupCommandsTest, EmptyListSaysThatTwoSlashesAreNotOne) {
  const Outcome listed = Run({"list", "s3://b//shop"});
  EXPECT_EQ(listed.code, 0);
  EXPECT_THAT(listed.err, HasSubstr("double slash"));
}

TEST_F(BackupCommandsTest, RestoreSaysWhatItDoesAndTakesTheLatest) {
  const Outcome restored = Run({"restore", "file:///b", "--dry-run"});
  EXPECT_EQ(restored.code, 0) << restored.err;
  EXPECT_THAT(restored.out,
              StartsWith("Restoring backup monday from 1970-01-01 00:00:01 UTC (5 objects in all). Objects "
                         "deleted since then will reappear. Existing objects are not changed. This is a dry run"));
  EXPECT_THAT(started_.at(0), HasSubstr(R"("backup":"monday")"));
  EXPECT_EQ(Run({"restore", "file:///b", "friday"}).err, "dynamoctl: there is no backup friday in file:///b\n");
  EXPECT_EQ(Run({"restore", "file:///b", "tuesday"}).err, "dynamoctl: damaged\n");
  EXPECT_EQ(Run({"restore", "file:///b", "--key", "k"}).code, 2);
  EXPECT_EQ(started_.size(), 1u);
}

TEST_F(BackupCommandsTest, RestoreSaysThatTheBackupHasNoneOfTheNames) {
  ended_ = R"({"id":"a","type":"restore","state":"done","backup":"monday"})";
  const Outcome restored = Run({"restore", "file:///b", "--type", "siblings", "--bucket", "ca\nrt"});
  EXPECT_EQ(restored.code, 1);
  EXPECT_EQ(restored.err, "dynamoctl: backup monday has no objects under siblings/ca\\nrt\n");
  EXPECT_EQ(Run({"restore", "file:///b"}).code, 0);
}

TEST_F(BackupCommandsTest, RestoreTakesANameThatIsNoTextAndCountsExpiredKeys) {
  ended_ = R"({"id":"a","type":"restore","state":"done","backup":"monday","objects":1,"expired":2})";
  const Outcome restored = Run({"restore", "file:///b", "--type", "redis", "--bucket", "0", "--key", "k\xf6"});
  EXPECT_THAT(started_.at(0), HasSubstr(R"("key":"k%F6","percentEncoded":true)"));
  EXPECT_THAT(restored.out, HasSubstr(", 2 expired"));
}

TEST_F(BackupCommandsTest, CancelWaitsForTheEnd) {
  ended_ = R"({"id":"a","type":"restore","state":"failed","error":"cancelled"})";
  const Outcome cancelled = Run({"cancel"});
  EXPECT_EQ(cancelled.code, 0) << cancelled.err;
  EXPECT_THAT(cancelled.out, EndsWith("\noperation a has ended: cancelled\n"));
  EXPECT_THAT(started_.at(0), HasSubstr(R"("type":"cancel-backup")"));
}

TEST_F(BackupCommandsTest, DeleteTakesOneBackupOrTheNumberToKeep) {
  EXPECT_EQ(Run({"delete", "file:///b", "--keep", "7"}).code, 0);
  EXPECT_THAT(started_.at(0), HasSubstr(R"("keep":7)"));
  EXPECT_THAT(started_.at(0), HasSubstr(R"("type":"delete-backup")"));
  EXPECT_EQ(Run({"delete", "file:///b", "--keep", "7", "--except", "easter", "--except", "xmas"}).code, 0);
  EXPECT_THAT(started_.at(1), HasSubstr(R"("except":["easter","xmas"])"));
  EXPECT_THAT(started_.at(1), HasSubstr(R"("type":"delete-backups-except")"));
  EXPECT_EQ(Run({"delete", "file:///b", "monday", "--except", "easter"}).code, 2);
  EXPECT_EQ(Run({"delete", "file:///b", "monday", "--keep", "7"}).code, 2);
  EXPECT_EQ(Run({"delete", "file:///b", "--keep", "0"}).code, 2);
}

TEST_F(BackupCommandsTest, DeleteNamesWhatItDeleted) {
  ended_ = R"({"id":"a","type":"delete-backup","state":"done","parts":12,"deleted":["a","b"],"inUse":["c"]})";
  EXPECT_THAT(Run({"delete", "file:///b", "--keep", "7"}).out,
              EndsWith("deleted a, b and 12 files that no other backup uses\n"
                       "c was not deleted: it is being restored or verified\n"));
}

}  // namespace
}  // namespace dynamo::ctl

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/admin/json.h"
#include "common/admin/log_window.h"
#include "node/api/admin/admin_backups.h"
#include "node/env/handler/recovery_handler.h"

namespace dynamo {
namespace {

Result<BackupJob> JobOfJson(const std::string& type, const std::string& fields) {
  return FromAdmin(admin::FromJson<admin::BackupOperation>(R"({"url":"file:///b",)" + fields + "}").value(), type);
}

TEST(AdminBackupLog, ARestoreNamesOneSourceOfItsTables) {
  EXPECT_EQ(JobOfJson("restore-tables", R"("atMs":1500)").value().at_us, 1'500'000u);
  EXPECT_EQ(JobOfJson("restore-tables", R"("latest":true)").value().at_us, BackupJob::kLatest);
  EXPECT_EQ(JobOfJson("restore", R"("pin":"p","bucketType":"tables","bucket":"orders")").value().pin, "p");
  EXPECT_TRUE(JobOfJson("restore-without-tables", R"("backup":"monday")").value().without_tables);
  EXPECT_FALSE(JobOfJson("restore", R"("backup":"monday")").value().without_tables);
  for (const auto& [type, fields] : std::vector<std::pair<std::string, std::string>>{
           {"restore-tables", R"("replace":true)"},
           {"restore-tables", R"("atMs":1,"latest":true)"},
           {"restore-tables", R"("atMs":1,"pin":"p")"},
           {"restore-tables", R"("atMs":1,"withoutTables":true)"},
           {"restore-tables", R"("atMs":1,"backup":"monday")"},
           {"restore-tables", R"("atMs":1,"bucketType":"siblings")"},
           {"restore-tables", R"("atMs":1,"bucketType":"tables","bucket":"orders","key":"k")"},
           {"restore-tables", R"("atMs":1799071379000000)"},
           {"restore-without-tables", R"("atMs":1)"},
           {"restore-without-tables", R"("bucketType":"tables")"},
           {"verify-backup", R"("atMs":1)"}}) {
    EXPECT_FALSE(JobOfJson(type, fields).has_value()) << type << fields;
  }
}

TEST(AdminBackupLog, AJobShowsItsTimeAsSoonAsThatIsKnown) {
  BackupProgress progress;
  progress.job = JobOfJson("restore-tables", R"("atMs":1500)").value();
  EXPECT_EQ(ToAdmin(progress).type, "restore");
  EXPECT_EQ(ToAdmin(progress).cut_ms, 1500u);
  progress.job.at_us = BackupJob::kLatest;
  EXPECT_EQ(ToAdmin(progress).cut_ms, 0u);
  progress.cut_us = 2'000'999;
  EXPECT_EQ(ToAdmin(progress).cut_ms, 2000u);
}

TEST(AdminBackupLog, RoundsTheWindowInward) {
  BackupListing listing;
  listing.log = {{1000, 2000}, {3001, 3999}, {4001, 6999}};
  EXPECT_EQ(ToAdmin(listing).log, (std::vector<admin::LogInterval>{{1, 2}, {5, 6}}));
  LogStatus status;
  status.window = listing.log;
  EXPECT_EQ(ToAdmin(status).window, ToAdmin(listing).log);
}

TEST(AdminBackupLog, ReadsTheUsualFormsOfATime) {
  for (const char* text : {"2027-01-04T14:02:59Z", " 2027-01-04 16:02:59+02:00\n", "20270104T140259Z",
                           "2027-01-04T14:02:59.000999999+00:00", "1799071379", "1799071379.0009999"}) {
    EXPECT_EQ(admin::ParseMoment(text).value_or(0), 1'799'071'379'000u) << text;
  }
  EXPECT_EQ(admin::MomentText(admin::ParseMoment("1799071379.05").value()), "2027-01-04T14:02:59.050Z");
}

TEST(AdminBackupLog, RefusesWhatIsNoTime) {
  for (const char* text : {"", ".", "0", "-5", "1.", "1.2.3", "1e9", "yesterday", "2027-01-04", "2027-02-29T00:00:00Z",
                           "2027-01-04T24:00:00Z", "2027-01-04T14:60:00Z", "2027-01-04T14:02:59 CET",
                           "2027-01-04T14:02:59Zx", "1969-12-31T23:59:59Z", "1799071379000", "99999999999999999999"}) {
    EXPECT_FALSE(admin::ParseMoment(text).has_value()) << text;
  }
  EXPECT_THAT(admin::ParseMoment("2027-01-04 14:02:59").error().message, testing::HasSubstr("has no time zone"));
}

}  // namespace
}  // namespace dynamo

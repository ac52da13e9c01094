#include "common/s3/backup_url.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

using ::testing::HasSubstr;

TEST(BackupUrl, NamesAFolderOrABucket) {
  for (const char* url : {"file:///mnt/my backups", "file:///mnt/my%20backups/", " FILE:///mnt/my backups//\n"}) {
    const Result<BackupUrl> folder = ParseBackupUrl(url);
    ASSERT_TRUE(folder.has_value()) << folder.error().message;
    EXPECT_EQ(folder->bucket, "");
    EXPECT_EQ(folder->path, "/mnt/my backups");
  }
  for (const char* url : {"s3://backups/a/b", "S3://backups/a/b/"}) {
    const Result<BackupUrl> bucket = ParseBackupUrl(url);
    ASSERT_TRUE(bucket.has_value()) << bucket.error().message;
    EXPECT_EQ(bucket->bucket, "backups");
    EXPECT_EQ(bucket->path, "a/b/");
  }
  EXPECT_EQ(ParseBackupUrl("s3://backups")->path, "");
  EXPECT_EQ(ParseBackupUrl("s3://backups/100%25")->path, "100%25/");
}

TEST(BackupUrl, MalformedOnesAreRefusedWithTheExpectedForm) {
  for (const char* url : {"", "/mnt/backups", "file://", "file:///", "file://host/mnt", "http://host/backups", "s3://",
                          "s3:///a", "s3://my bucket/a", "s3://../a", "file:///a%00b", "file:///a\x01"}) {
    const Result<BackupUrl> parsed = ParseBackupUrl(url);
    ASSERT_FALSE(parsed.has_value()) << url;
    EXPECT_EQ(parsed.error().code, Errc::kInvalidArgument);
  }
  EXPECT_THAT(ParseBackupUrl("/mnt/backups").error().message,
              HasSubstr("expected file:///FOLDER or s3://BUCKET/PREFIX"));
}

}  // namespace
}  // namespace dynamo

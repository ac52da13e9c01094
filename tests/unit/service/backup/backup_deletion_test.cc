#include "node/service/backup/backup_deletion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

StoredBackup BackupNamed(const std::string& id, const std::string& cluster, bool complete) {
  return {id, ManifestOutline{.cluster = cluster, .complete = complete}};
}

std::vector<StoredBackup> SevenBackups() {
  return {{"unreadable", Fail(Errc::kCorrupt, "damaged")},
          BackupNamed("a", "ours", true),
          BackupNamed("b", "other", true),
          BackupNamed("c", "ours", true),
          BackupNamed("d", "ours", false),
          BackupNamed("e", "ours", true),
          BackupNamed("f", "ours", false)};
}

BackupJob DeletionKeeping(uint32_t keep) {
  BackupJob job;
  job.keep = keep;
  return job;
}

TEST(BackupsToDelete, AreThoseBeforeTheLatestCompleteOnesOfThisCluster) {
  EXPECT_THAT(BackupsToDelete(SevenBackups(), DeletionKeeping(1), "ours"), ElementsAre("a", "c", "d"));
  EXPECT_THAT(BackupsToDelete(SevenBackups(), DeletionKeeping(2), "ours"), ElementsAre("a"));
  EXPECT_THAT(BackupsToDelete(SevenBackups(), DeletionKeeping(3), "ours"), IsEmpty());
}

TEST(BackupsToDelete, AreNotThoseThatTheJobExcepts) {
  BackupJob job = DeletionKeeping(1);
  job.except = {"a", "d"};
  EXPECT_THAT(BackupsToDelete(SevenBackups(), job, "ours"), ElementsAre("c"));
}

TEST(BackupsToDelete, OrTheOneWithTheNameWhateverItsState) {
  for (const std::string name : {"unreadable", "b", "e"}) {
    BackupJob job;
    job.backup = name;
    EXPECT_THAT(BackupsToDelete(SevenBackups(), job, "ours"), ElementsAre(name));
  }
}

TEST(BackupIds, SortByTimeAndArePartsOfFileNames) {
  constexpr WallMicros kSecond = 1'000'000;
  EXPECT_EQ(NewBackupId(0, 0xabcdef), "19700101T000000Z-cdef");
  EXPECT_LT(NewBackupId(1'700'000'000 * kSecond, 9), NewBackupId(1'700'000'001 * kSecond, 1));
  EXPECT_TRUE(IsBackupId(NewBackupId(0, 0)));
  EXPECT_TRUE(IsBackupId(std::string(100, 'a')));
  for (const std::string& id : {std::string(), std::string(101, 'a'), std::string(".."), std::string("a b")}) {
    EXPECT_FALSE(IsBackupId(id)) << id;
  }
}

}  // namespace
}  // namespace dynamo

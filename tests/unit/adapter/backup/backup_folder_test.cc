#include "node/adapter/backup/backup_folder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>

#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class BackupFolderTest : public ::testing::Test {
 protected:
  bool HasUnfinishedFiles() const { return !std::filesystem::is_empty(directory_.path() + "/unfinished~"); }

  TemporaryDirectory directory_;
  BackupFolder folder_{directory_.path()};
};

TEST_F(BackupFolderTest, IsNeverCreated) {
  const std::string path = directory_.path() + "/not-mounted";
  const BackupFolder folder(path);
  for (const Status& failed :
       {folder.Put("packs/a", "x"), folder.Delete("packs/a"), folder.Get("packs/a", 0, 1).map([](const Bytes&) {}),
        folder.List("packs").map([](const std::vector<std::string>&) {})}) {
    ASSERT_FALSE(failed.has_value());
    EXPECT_EQ(failed.error().code, Errc::kStorage);
    EXPECT_THAT(failed.error().message, AllOf(HasSubstr("no folder " + path), HasSubstr("mount")));
  }
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST_F(BackupFolderTest, SaysThatItIsNotWritable) {
  ASSERT_EQ(::chmod(directory_.path().c_str(), 0555), 0);
  const uid_t user = ::geteuid();
  if (user == 0) ASSERT_EQ(::seteuid(65534), 0);  // root may write everywhere.
  const Status written = folder_.Put("packs/a", "x");
  ASSERT_EQ(::seteuid(user), 0);
  EXPECT_EQ(written.error().code, Errc::kStorage);
  EXPECT_THAT(written.error().message, AllOf(HasSubstr("Permission denied"), HasSubstr("the user with id")));
}

TEST_F(BackupFolderTest, FullFileSystemIsReadOnlyAndKeepsNoPart) {
  struct rlimit before;
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  const auto handler = ::signal(SIGXFSZ, SIG_IGN);
  const struct rlimit little{1000, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &little), 0);
  const Status written = folder_.Put("packs/a", Bytes(2000, 'x'));
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &before), 0);
  ::signal(SIGXFSZ, handler);
  EXPECT_EQ(written.error().code, Errc::kReadOnly);
  EXPECT_THAT(written.error().message, HasSubstr("free some space"));
  EXPECT_FALSE(HasUnfinishedFiles());
  EXPECT_TRUE(folder_.List("packs").value().empty());
}

TEST_F(BackupFolderTest, RemovesEmptyDirectoriesAndAbandonedFiles) {
  ASSERT_TRUE(folder_.Put("packs/a/1", "x"));
  ASSERT_TRUE(folder_.Put("packs/a/2", "x"));
  const std::string abandoned = directory_.path() + "/unfinished~/old", recent = directory_.path() + "/unfinished~/new";
  std::ofstream(abandoned) << "x";
  std::ofstream(recent) << "x";
  std::filesystem::last_write_time(abandoned, std::filesystem::file_time_type::clock::now() - std::chrono::hours(25));
  ASSERT_TRUE(folder_.Delete("packs/a/1"));
  EXPECT_TRUE(std::filesystem::exists(abandoned));
  ASSERT_TRUE(folder_.Delete("packs/a/2"));
  EXPECT_FALSE(std::filesystem::exists(directory_.path() + "/packs"));
  EXPECT_FALSE(std::filesystem::exists(abandoned));
  EXPECT_TRUE(std::filesystem::exists(recent));
}

TEST_F(BackupFolderTest, FileInPlaceOfADirectoryIsNamed) {
  ASSERT_TRUE(folder_.Put("packs", "x"));
  const Status written = folder_.Put("packs/a", "x");
  EXPECT_EQ(written.error().code, Errc::kStorage);
  EXPECT_THAT(written.error().message, HasSubstr("packs/a: Not a directory"));
}

}  // namespace
}  // namespace dynamo

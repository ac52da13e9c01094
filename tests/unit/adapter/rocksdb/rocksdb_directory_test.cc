#include "node/adapter/rocksdb/rocksdb_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

Error ErrorOf(const std::string& path) {
  Result<DataDirectory> opened = DataDirectory::Open(path);
  return opened ? Error{Errc::kInternal, "it opened"} : opened.error();
}

// Expects an error with `code` that contains the directory and `hint`, and no change to the files.
void ExpectRefused(const TemporaryDirectory& directory, Errc code, const std::string& hint) {
  const auto before = ContentsOf(directory.path());
  const Error error = ErrorOf(directory.path());
  EXPECT_EQ(error.code, code) << error.message;
  EXPECT_THAT(error.message, HasSubstr(directory.path()));
  EXPECT_THAT(error.message, HasSubstr(hint));
  EXPECT_EQ(ContentsOf(directory.path()), before);
}

TEST(DataDirectory, CreatesAndMarksAMissingDirectory) {
  TemporaryDirectory parent;
  const std::string path = parent.path() + "/a/b";
  Result<DataDirectory> directory = DataDirectory::Open(path);
  ASSERT_TRUE(directory) << directory.error().message;
  EXPECT_TRUE(directory->fresh());
  EXPECT_EQ(ReadFile(path + "/FORMAT"), "dynamo-data 1 creating\n");
  ASSERT_TRUE(directory->MarkReady());
  EXPECT_FALSE(directory->fresh());
  EXPECT_EQ(ReadFile(path + "/FORMAT"), "dynamo-data 1\n");
}

TEST(DataDirectory, RaisedFormatStaysAndOpens) {
  TemporaryDirectory directory;
  ASSERT_TRUE(DataDirectory::Open(directory.path())->RaiseFormat());
  EXPECT_FALSE(DataDirectory::Open(directory.path())->fresh());
  EXPECT_EQ(ReadFile(directory.path() + "/FORMAT"), "dynamo-data 2\n");
}

TEST(DataDirectory, ReadyDirectoryIsNotFresh) {
  TemporaryDirectory directory;
  ASSERT_TRUE(DataDirectory::Open(directory.path())->MarkReady());
  EXPECT_FALSE(DataDirectory::Open(directory.path())->fresh());
}

TEST(DataDirectory, RepeatsAnInterruptedCreation) {
  TemporaryDirectory directory;
  (void)DataDirectory::Open(directory.path());
  WriteFile(directory.path() + "/FORMAT.new", "dyn");
  fs::create_directory(directory.path() + "/store");
  EXPECT_TRUE(DataDirectory::Open(directory.path())->fresh());

  TemporaryDirectory earlier;
  WriteFile(earlier.path() + "/LOCK", "1\n");
  WriteFile(earlier.path() + "/FORMAT.new", "");
  EXPECT_TRUE(DataDirectory::Open(earlier.path())->fresh());
}

TEST(DataDirectory, IgnoresLostAndFound) {
  TemporaryDirectory directory;
  fs::create_directory(directory.path() + "/lost+found");
  EXPECT_TRUE(DataDirectory::Open(directory.path()));
}

TEST(DataDirectory, RejectsDirectoriesWithOtherFiles) {
  TemporaryDirectory directory;
  WriteFile(directory.path() + "/thesis.tex", "years of work");
  ExpectRefused(directory, Errc::kInvalidArgument, "thesis.tex");
}

TEST(DataDirectory, RejectsOtherDatabases) {
  TemporaryDirectory directory;
  WriteFile(directory.path() + "/CURRENT", "MANIFEST-000001\n");
  WriteFile(directory.path() + "/LOCK", "");
  ExpectRefused(directory, Errc::kInvalidArgument, "CURRENT");
}

TEST(DataDirectory, RejectsNewerFormats) {
  TemporaryDirectory directory;
  WriteFile(directory.path() + "/FORMAT", "dynamo-data 3\n");
  ExpectRefused(directory, Errc::kUnsupported, "format 3");
}

TEST(DataDirectory, RejectsMalformedFormatFiles) {
  for (const char* mark : {"", "\n", "dynamo-data\n", "dynamo-data x\n", "dynamo-data 0\n", "dynamo-data -1\n",
                           "other 1\n", "dynamo-data 1 extra\n", "dynamo-data 99999999999999999999\n"}) {
    TemporaryDirectory directory;
    WriteFile(directory.path() + "/FORMAT", mark);
    ExpectRefused(directory, Errc::kCorrupt, "FORMAT");
  }
}

TEST(DataDirectory, LocksTheDirectoryAndReportsTheOwner) {
  TemporaryDirectory directory;
  Result<DataDirectory> first = DataDirectory::Open(directory.path());
  ASSERT_TRUE(first);
  ExpectRefused(directory, Errc::kUnavailable, "pid " + std::to_string(::getpid()));
  DataDirectory moved = std::move(*first);
  ExpectRefused(directory, Errc::kUnavailable, "another dynamo-node");
  {
    const DataDirectory gone = std::move(moved);
  }
  EXPECT_TRUE(DataDirectory::Open(directory.path()));
}

TEST(DataDirectory, RejectsFiles) {
  TemporaryDirectory directory;
  const std::string file = directory.path() + "/file";
  WriteFile(file, "contents");
  EXPECT_EQ(ErrorOf(file).code, Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(file + "/below").code, Errc::kStorage);
  EXPECT_EQ(ReadFile(file), "contents");
}

// Switches to a user without write permission if the tests run as root.
class AsNobody {
 public:
  AsNobody() : root_(::geteuid() == 0) {
    if (root_) changed_ = ::seteuid(65534) == 0;
  }
  ~AsNobody() {
    if (root_ && ::seteuid(0) != 0) std::abort();
  }
  bool ok() const { return !root_ || changed_; }

 private:
  bool root_;
  bool changed_ = false;
};

TEST(DataDirectory, ReportsMissingWritePermission) {
  TemporaryDirectory directory;
  ASSERT_EQ(::chmod(directory.path().c_str(), 0555), 0);
  Error error;
  {
    AsNobody user;
    ASSERT_TRUE(user.ok());
    error = ErrorOf(directory.path());
  }
  EXPECT_EQ(error.code, Errc::kStorage);
  EXPECT_THAT(error.message, HasSubstr("Permission denied"));
  EXPECT_TRUE(ContentsOf(directory.path()).empty());
  ASSERT_EQ(::chmod(directory.path().c_str(), 0755), 0);
}

}  // namespace
}  // namespace dynamo

// Backups of real nodes in a folder, with the commands of the manual.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "node/protocol/backup_files.h"
#include "tests/cluster/real_cluster.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::cluster {
namespace {

using ::testing::HasSubstr;

constexpr int kObjects = 200;

uint64_t PeakMebibytesOf(const NodeProcess& node) {
  std::ifstream status(fmt::format("/proc/{}/status", node.pid()));
  std::string word;
  while (status >> word && word != "VmHWM:") {
  }
  uint64_t kibibytes = 0;
  EXPECT_TRUE(status >> kibibytes);
  return kibibytes >> 10;
}

class BackupTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directory(cluster_.directory() + "/backups");
    cluster_.Create();
  }

  // Returns the exit code.
  int Backup(size_t at, std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "backup");
    arguments.insert(arguments.begin() + 2, "file://" + cluster_.directory() + "/backups");
    arguments.insert(arguments.end(), {"--admin", cluster_.node(at).admin()});
    std::istringstream in;
    std::ostringstream out;
    const int code = ctl::Run(arguments, in, out, out);
    output_ = out.str();
    return code;
  }
  static std::string PathOf(int number) { return fmt::format("/types/siblings/buckets/b/keys/{}", number); }
  int Found() {
    httplib::Client http("http://" + cluster_.node(0).http());
    int found = 0;
    for (int i = 0; i < kObjects; ++i) {
      const auto answer = http.Get(PathOf(i));
      found += answer && answer->status == 200 && answer->body == std::to_string(i) ? 1 : 0;
    }
    return found;
  }

  RealCluster cluster_{35, 3};
  std::string output_;
};

TEST_F(BackupTest, BringsDeletedObjectsBack) {
  httplib::Client http("http://" + cluster_.node(1).http());
  for (int i = 0; i < kObjects; ++i) ASSERT_TRUE(http.Put(PathOf(i), std::to_string(i), "text/plain"));
  ASSERT_EQ(Backup(0, {"create", "--id", "monday"}), 0) << output_;
  EXPECT_THAT(output_, HasSubstr(fmt::format("backup monday: {} objects", kObjects)));
  EXPECT_EQ(Backup(1, {"verify"}), 0) << output_;
  EXPECT_EQ(Backup(2, {"list"}), 0) << output_;
  EXPECT_THAT(output_, HasSubstr("complete"));
  for (int i = 0; i < kObjects; ++i) ASSERT_TRUE(http.Delete(PathOf(i)));
  EXPECT_EQ(Found(), 0);
  EXPECT_EQ(Backup(2, {"restore", "--dry-run"}), 0) << output_;
  EXPECT_EQ(Found(), 0);
  EXPECT_EQ(Backup(2, {"restore"}), 0) << output_;
  EXPECT_EQ(Found(), kObjects);
}

TEST_F(BackupTest, ListsMoreManifestsThanFitInMemory) {
  peer::BackupManifest manifest;
  for (int partition = 0; partition < 256; ++partition) {
    peer::BackedUpPart* part = manifest.add_parts();
    for (int pack = 0; pack < 12; ++pack)
      part->add_packs()->set_name(fmt::format("packs/20270101T000000Z-{:04}/{}-3-1-1", pack, partition));
  }
  const std::string folder = cluster_.directory() + "/backups/manifests/";
  std::filesystem::create_directory(folder);
  std::ofstream(folder + "0", std::ios::binary) << EncodeBackupBlock(manifest);
  for (int i = 1; i < 1000; ++i) std::filesystem::create_hard_link(folder + "0", folder + std::to_string(i));
  const uint64_t before = PeakMebibytesOf(cluster_.node(0));
  ASSERT_EQ(Backup(0, {"list"}), 0) << output_;
  EXPECT_THAT(output_, HasSubstr("999"));
  EXPECT_LT(PeakMebibytesOf(cluster_.node(0)) - before, 128u);
}

}  // namespace
}  // namespace dynamo::cluster

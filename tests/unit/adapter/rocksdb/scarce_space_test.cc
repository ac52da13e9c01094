#include "node/adapter/rocksdb/compaction/scarce_space.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

// A full disk with two tables in level 0.
class ScarceSpaceTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kReserveBytes = 64u << 20;

  void SetUp() override {
    rocksdb::Options options;
    options.env = env_.get();
    options.create_if_missing = true;
    options.level_compaction_dynamic_level_bytes = true;
    options.listeners = {health_};
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, directory_.path(), &db).ok());
    db_.reset(db);
    for (const char* value : {"old", "new"}) {
      ASSERT_TRUE(db_->Put({}, "key", value).ok());
      ASSERT_TRUE(db_->Flush({}).ok());
    }
    disk_->free_bytes = kReserveBytes - 1;
    health_->MarkReadOnly("full");
  }

  std::string TablesInLevel0() {
    std::string count;
    db_->GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &count);
    return count;
  }

  TemporaryDirectory directory_;
  Metrics metrics_;
  TableCuts cuts_;
  std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  std::shared_ptr<StoreHealth> health_ =
      std::make_shared<StoreHealth>(Logger(), &metrics_, [](const std::string& why) { ADD_FAILURE() << why; });
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(ScarceSpaceTest, RestEndsBeforeTheReserveIsUsedUp) {
  ScarceSpace scarce(kReserveBytes, db_.get(), {db_->DefaultColumnFamily()}, &cuts_, health_.get(), Logger());
  disk_->full_for_tables = true;
  scarce.Review();
  ASSERT_EQ(TablesInLevel0(), "2");

  disk_->full_for_tables = false;
  disk_->free_bytes = kReserveBytes * 3 / 4;
  scarce.Review();
  EXPECT_EQ(TablesInLevel0(), "0");
}

}  // namespace
}  // namespace dynamo

#include "node/adapter/rocksdb/compaction/bounded_compaction.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

#include "common/base/rng.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

class LargestCompaction final : public rocksdb::EventListener {
 public:
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (table.reason == rocksdb::TableFileCreationReason::kCompaction) bytes_of_jobs[table.job_id] += table.file_size;
  }
  uint64_t written_bytes() const {
    uint64_t most = 0;
    for (const auto& [job, bytes] : bytes_of_jobs) most = std::max(most, bytes);
    return most;
  }

  std::map<int, uint64_t> bytes_of_jobs;
};

// About 4 MB in small tables of the last level.
class BoundedCompactionTest : public ::testing::Test {
 protected:
  static constexpr int kKeys = 4000;
  static constexpr uint64_t kTableBytes = 64u << 10;

  void SetUp() override {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.disable_auto_compactions = true;
    options.level_compaction_dynamic_level_bytes = true;
    options.target_file_size_base = kTableBytes;
    options.sst_partitioner_factory = cuts_;
    options.listeners = {largest_};
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, directory_.path(), &db).ok());
    db_.reset(db);
    for (int key = 0; key < kKeys; ++key) Put(key);
    ASSERT_TRUE(db_->Flush({}).ok());
    ASSERT_TRUE(Compact({UINT64_MAX, UINT64_MAX}).ok());
    largest_->bytes_of_jobs.clear();
  }

  void Put(int number) {
    const std::string key = fmt::format("{:05}", number);
    std::string& value = expected_[key] = std::string(1000, ' ');
    for (char& byte : value) byte = static_cast<char>(rng_.Below(256));
    ASSERT_TRUE(db_->Put({}, key, value).ok());
  }
  void Delete(int number) {
    const std::string key = fmt::format("{:05}", number);
    expected_.erase(key);
    ASSERT_TRUE(db_->Delete({}, key).ok());
  }
  rocksdb::Status Compact(BoundedCompaction::Room room) {
    return BoundedCompaction(db_.get(), db_->DefaultColumnFamily(), cuts_.get(), [room] { return room; }).Run();
  }
  rocksdb::ColumnFamilyMetaData Files() {
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(&files);
    return files;
  }
  bool HasExpectedValues() {
    std::map<std::string, std::string> stored;
    const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator({}));
    for (at->SeekToFirst(); at->Valid(); at->Next()) stored[at->key().ToString()] = at->value().ToString();
    return stored == expected_;
  }

  TemporaryDirectory directory_;
  Rng rng_{1};
  std::map<std::string, std::string> expected_;
  std::shared_ptr<TableCuts> cuts_ = std::make_shared<TableCuts>();
  std::shared_ptr<LargestCompaction> largest_ = std::make_shared<LargestCompaction>();
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(BoundedCompactionTest, MergesTablesThatSpanAllKeysWithinTheRoom) {
  constexpr uint64_t kRoom = 5 * kTableBytes;
  for (int table = 0; table < 6; ++table) {
    for (int i = 0; i < 100; ++i) Put(static_cast<int>(rng_.Below(kKeys)));
    for (int i = 0; i < 1000; ++i) Delete(static_cast<int>(rng_.Below(kKeys)));
    ASSERT_TRUE(db_->Flush({}).ok());
  }
  ASSERT_TRUE(Compact({kRoom / 2, kRoom}).ok());
  EXPECT_LE(largest_->written_bytes(), kRoom);
  EXPECT_EQ(Files().levels.back().size, Files().size);
  EXPECT_LT(Files().size, expected_.size() * 1100);
  EXPECT_TRUE(HasExpectedValues());
}

TEST_F(BoundedCompactionTest, RewritesOnlyTheTablesThatHaveChangedKeys) {
  Delete(0);
  Delete(kKeys - 1);
  ASSERT_TRUE(db_->Flush({}).ok());
  ASSERT_TRUE(Compact({2 * kTableBytes, 3 * kTableBytes}).ok());
  EXPECT_LE(largest_->bytes_of_jobs.size(), 3U);
  EXPECT_TRUE(HasExpectedValues());
}

TEST_F(BoundedCompactionTest, BeginsNoStepThatDoesNotFit) {
  for (int key = 0; key < kKeys; key += 40) Delete(key);
  ASSERT_TRUE(db_->Flush({}).ok());
  const uint64_t of_last_level = Files().levels.back().size;
  EXPECT_TRUE(Compact({kTableBytes / 2, kTableBytes / 2}).IsCompactionTooLarge());
  EXPECT_EQ(Files().levels.back().size, of_last_level);
  EXPECT_TRUE(HasExpectedValues());
}

}  // namespace
}  // namespace dynamo

#include "node/adapter/rocksdb_compactor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/base/rng.h"
#include "tests/unit/adapter/rocksdb_fixture.h"

namespace dynamo {
namespace {

constexpr int kStoredKeys = 1000;
constexpr uint64_t kStoredValueBytes = 1000;

// The family has a table of values that do not compress. The deletions of the second half are in memory.
class CompactorTest : public ::testing::TestWithParam<ColumnFamily> {
 protected:
  void SetUp() override {
    fixture_.settings().memory.write_buffer_bytes = 32u << 20;
    ASSERT_TRUE(fixture_.Open());
    Rng rng(1);
    for (int i = 0; i < kStoredKeys; ++i) {
      Bytes value(kStoredValueBytes, '\0');
      for (char& byte : value) byte = static_cast<char>(rng.Below(256));
      ASSERT_TRUE(fixture_.shard().Put(GetParam(), KeyOf(i), value));
    }
    ASSERT_TRUE(fixture_.store().db().Flush({}, fixture_.store().families()).ok());
    for (int i = kStoredKeys / 2; i < kStoredKeys; ++i) ASSERT_TRUE(fixture_.shard().Delete(GetParam(), KeyOf(i)));
  }

  static Bytes KeyOf(int number) { return fmt::format("{:04}", number); }
  void Release(uint64_t live_bytes) {
    fixture_.shard().storage().ReleaseSpace(GetParam(), KeyOf(kStoredKeys / 2), "", live_bytes);
  }
  // In tables, compared with all values.
  double ShareStored() {
    fixture_.store().compactor().WaitUntilIdle();
    return static_cast<double>(fixture_.store().Space().data_bytes) / (kStoredKeys * kStoredValueBytes);
  }
  int64_t RangesToRelease() { return GaugeValue(fixture_.metrics(), "dynamo_storage_ranges_to_release"); }
  size_t KeysLeft() {
    return fixture_.shard().Run(fixture_.shard().storage().Scan(GetParam(), "", "", kStoredKeys, 1u << 30))->size();
  }

  StoreFixture fixture_;
};

TEST_P(CompactorTest, GivesBackTheSpaceOfDeletedKeys) {
  EXPECT_GT(ShareStored(), 1);
  Release(/*live_bytes=*/0);
  EXPECT_NEAR(ShareStored(), 0.5, 0.05);
  EXPECT_EQ(KeysLeft(), kStoredKeys / 2u);
  EXPECT_EQ(RangesToRelease(), 0);
}

TEST_P(CompactorTest, LeavesARangeThatIsMostlyLive) {
  Release(/*live_bytes=*/kStoredKeys * kStoredValueBytes / 3);
  EXPECT_GT(ShareStored(), 1);
}

TEST_P(CompactorTest, CountsRangesThatWaitForThePause) {
  fixture_.Close();
  fixture_.settings().compactor_pause = std::chrono::hours(1);
  ASSERT_TRUE(fixture_.Open());
  Release(/*live_bytes=*/0);
  Release(/*live_bytes=*/0);
  EXPECT_EQ(RangesToRelease(), 1);
}

// The stop comes before, during or after the compaction.
TEST_P(CompactorTest, DeletionsSurviveAStopAndAreReleasedLater) {
  Release(/*live_bytes=*/0);
  fixture_.Close();
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(KeysLeft(), kStoredKeys / 2u);
  Release(/*live_bytes=*/0);
  EXPECT_NEAR(ShareStored(), 0.5, 0.05);
  EXPECT_EQ(fixture_.stopped(), "");
}

INSTANTIATE_TEST_SUITE_P(Families, CompactorTest,
                         ::testing::Values(ColumnFamily::kObjects, ColumnFamily::kElements, ColumnFamily::kHints));

}  // namespace
}  // namespace dynamo

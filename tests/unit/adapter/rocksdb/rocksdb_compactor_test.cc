#include "node/adapter/rocksdb/compaction/rocksdb_compactor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include "common/base/rng.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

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

// The deletions are in memory or in tables, and their keys have never reached a table.
TEST(CompactorOfScans, DropsTheDeletionsThatScansKeepPassing) {
  for (const bool flushed : {false, true}) {
    StoreFixture fixture;
    fixture.settings().memory.write_buffer_bytes = 32u << 20;
    ASSERT_TRUE(fixture.Open());
    WriteOps deletions;
    for (int i = 0; i < 20'000; ++i)
      deletions.push_back({WriteOp::Kind::kDelete, ColumnFamily::kElements, fmt::format("a{}", i), ""});
    ASSERT_TRUE(fixture.shard().Run(fixture.shard().storage().Write(std::move(deletions))));
    ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kElements, "b", "live"));
    if (flushed) fixture.Flush();
    const auto deletions_left = [&fixture] {
      rocksdb::get_perf_context()->Reset();
      const std::unique_ptr<rocksdb::Iterator> at(fixture.store().db().NewIterator({}));
      at->Seek("a");
      return rocksdb::get_perf_context()->internal_delete_skipped_count;
    };
    ASSERT_EQ(deletions_left(), 20'000u);
    for (int scans = 0; deletions_left() > 0; ++scans) {
      ASSERT_LT(scans, 2000) << flushed;
      const auto found = fixture.shard().Run(fixture.shard().storage().Scan(ColumnFamily::kElements, "a", "c", 1, 100));
      ASSERT_EQ(found->at(0).value, "live");
      fixture.store().compactor().WaitUntilIdle();
    }
  }
}

// Two tables have short names in turns, and each of five others has the same long name.
TEST(CompactorOfScans, MergesTablesWhoseLongNamesAScanKeepsComparing) {
  constexpr size_t kNames = 10'000;
  StoreFixture fixture;
  fixture.settings().memory.write_buffer_bytes = 32u << 20;
  ASSERT_TRUE(fixture.Open());
  for (size_t table = 0; table < 7; ++table) {
    WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kElements, "0", "head"}};
    for (size_t i = table; table < 2 && i < kNames; i += 2)
      ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kElements, fmt::format("a{:05}", i), ""});
    if (table >= 2) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kElements, Bytes(2u << 20, 'b'), ""});
    ASSERT_TRUE(fixture.shard().Run(fixture.shard().storage().Write(std::move(ops))));
    ASSERT_TRUE(fixture.store().db().Flush({}, fixture.store().families()).ok());
  }
  const auto new_tables = [&fixture] {
    fixture.store().compactor().WaitUntilIdle();
    std::string count;
    fixture.store().db().GetProperty("rocksdb.num-files-at-level0", &count);
    return count;
  };
  ASSERT_EQ(new_tables(), "7");
  const auto found =
      fixture.shard().Run(fixture.shard().storage().Scan(ColumnFamily::kElements, "a", "c", kNames, 1u << 20));
  EXPECT_EQ(found->size(), kNames);
  EXPECT_EQ(new_tables(), "0");
}

INSTANTIATE_TEST_SUITE_P(Families, CompactorTest,
                         ::testing::Values(ColumnFamily::kObjects, ColumnFamily::kElements, ColumnFamily::kHints));

}  // namespace
}  // namespace dynamo

// What the data takes of the disk: compression, the sizes of buckets, the debt, and compactions of an idle store.
#include <fmt/format.h>

#include "common/base/rng.h"
#include "node/core/version/ordered_bucket.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

class StoreSpaceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    fixture_.settings().memory.write_buffer_bytes = 32u << 20;
    ASSERT_TRUE(fixture_.Open());
  }

  Bytes Noise(size_t bytes) {
    Bytes noise(bytes, '\0');
    for (char& byte : noise) byte = static_cast<char>(rng_.Below(256));
    return noise;
  }
  static Bytes KeyOfItem(uint64_t table_id, int number) {
    Bytes bucket = OrderedBucket(/*partitions=*/8, "t");
    ByteWriter(&bucket).U64(table_id);
    return StorageKeyOf({kTablesType, bucket, std::to_string(number)}, /*ring_seed=*/0);
  }
  void PutItems(uint64_t table_id, int count, size_t bytes) {
    for (int i = 0; i < count; ++i)
      ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, KeyOfItem(table_id, i), Noise(bytes)));
  }
  void CompactObjects() {
    rocksdb::CompactRangeOptions options;
    // Otherwise the only table moves to the last level as it is.
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    // The first call moves it there.
    for (int call = 0; call < 2; ++call)
      ASSERT_TRUE(fixture_.store().db().CompactRange(options, objects(), nullptr, nullptr).ok());
  }
  rocksdb::ColumnFamilyHandle* objects() { return fixture_.store().family(ColumnFamily::kObjects); }
  double DataBytes() { return static_cast<double>(fixture_.store().Space().data_bytes); }

  StoreFixture fixture_;
  Rng rng_{1};
};

TEST_F(StoreSpaceTest, LastLevelStoresOnceWhatBlocksHaveInCommon) {
  constexpr int kValues = 1000;
  const Bytes common = Noise(3000);
  for (int i = 0; i < kValues; ++i)
    ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, KeyOfItem(1, i), common + Noise(100)));
  fixture_.Flush();
  EXPECT_GT(DataBytes(), kValues * 1500);
  CompactObjects();
  EXPECT_LT(DataBytes(), kValues * 400);
}

TEST_F(StoreSpaceTest, TellsTheBytesOfEachBucketAlsoInBlobFiles) {
  PutItems(/*table_id=*/1, /*count=*/1000, /*bytes=*/1000);
  PutItems(/*table_id=*/2, /*count=*/3, /*bytes=*/1'000'000);
  ASSERT_TRUE(
      fixture_.shard().Put(ColumnFamily::kObjects, StorageKeyOf({"default", "bucket", "key"}, 0), Noise(50'000)));
  fixture_.Flush();
  const auto bytes = fixture_.shard().Run(fixture_.shard().storage().EstimateBytesOfBuckets()).value();
  EXPECT_EQ(bytes.size(), 2u);
  EXPECT_NEAR(static_cast<double>(bytes.at(1)), 1'050'000, 50'000);
  EXPECT_NEAR(static_cast<double>(bytes.at(2)), 3'000'000, 50'000);
}

// Each such estimate on a full disk would cause a flush.
TEST_F(StoreSpaceTest, SmallWritesDoNotPassForAFullWriteBuffer) {
  fixture_.settings().memory.write_buffer_bytes = 8u << 20;
  ASSERT_TRUE(fixture_.Open());
  for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kNames, ColumnFamily::kMeta})
    ASSERT_TRUE(fixture_.shard().Put(family, "key", Noise(10'000)));
  EXPECT_LT(FreeSpace::Of(&fixture_.store().db()).value().unflushed_bytes, 1u << 20);
}

TEST_F(StoreSpaceTest, DebtGrowsWithLevel0AndIsFullBeforeTheStop) {
  ASSERT_TRUE(fixture_.store().db().SetOptions(objects(), {{"disable_auto_compactions", "true"}}).ok());
  std::vector<double> debts{0};
  for (int tables = 1; tables < kLevel0TablesMax; ++tables) {
    PutItems(/*table_id=*/1, /*count=*/1, /*bytes=*/1);
    fixture_.Flush();
    debts.push_back(fixture_.shard().storage().compaction_debt());
  }
  EXPECT_EQ(debts.at(16), 0);
  EXPECT_EQ(debts.at(30), 0.5);
  EXPECT_EQ(debts.back(), 1);
}

TEST_F(StoreSpaceTest, IdleCompactionWaitsForManyDeletionsAndForTheEndOfWrites) {
  constexpr int kItems = 4000;
  PutItems(/*table_id=*/1, kItems, /*bytes=*/4000);
  CompactObjects();
  IdleCompaction idle(&fixture_.store().db(), objects(), fixture_.store().family(ColumnFamily::kNames));
  auto now = IdleCompaction::Clock::now();
  idle.OnDeleted(kItems / 12);
  EXPECT_FALSE(idle.Next(now += 6s));

  idle.OnDeleted(kItems / 6);
  PutItems(/*table_id=*/1, /*count=*/3000, /*bytes=*/1);
  EXPECT_FALSE(idle.Next(now += 6s));
  EXPECT_TRUE(idle.Next(now += 6s));
  while (idle.Next(now)) continue;
  EXPECT_FALSE(idle.Next(now += 6s));

  idle.OnDropped(600'000);
  EXPECT_FALSE(idle.Next(now));
  idle.OnDropped(600'000);
  EXPECT_TRUE(idle.Next(now));
}

TEST_F(StoreSpaceTest, TableEndsBeforeItsIndexOutgrowsTheMemory) {
  constexpr uint64_t kIndexBytesMax = 20'000;
  fixture_.Close();
  fixture_.settings().memory.index_bytes_of_a_table_max = kIndexBytesMax;
  ASSERT_TRUE(fixture_.Open());
  for (int i = 0; i < 3000; ++i)
    ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, fmt::format("{:k>900}", i), Bytes(3000, 'x')));
  CompactObjects();
  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(fixture_.store().db().GetPropertiesOfAllTables(objects(), &tables).ok());
  EXPECT_GT(tables.size(), 5u);
  for (const auto& [path, table] : tables) EXPECT_LT(900 * table->num_data_blocks, 2 * kIndexBytesMax);
}

}  // namespace
}  // namespace dynamo

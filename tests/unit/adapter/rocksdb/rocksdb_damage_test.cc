// Bit rot and bad sectors in tables: the next start drops the unreadable records and nothing else.
#include "node/adapter/rocksdb/rocksdb_damage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "node/env/sst_files_dropped.h"
#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

constexpr int kKeys = 400;

enum class Damage { kFlippedBit, kBadSector };

class RocksdbDamage : public ::testing::TestWithParam<Damage> {
 protected:
  void SetUp() override { ASSERT_TRUE(fixture_.Open()); }

  static Bytes Key(int i) { return "k" + std::to_string(1000 + i); }
  // A value that begins with `name` and cannot be compressed.
  Bytes Value(const std::string& name) {
    Bytes value = name + ":";
    while (value.size() < 1000) value.push_back(static_cast<char>(rng_.Below(256)));
    return value;
  }
  void PutAll(const std::string& name, ColumnFamily family = ColumnFamily::kObjects) {
    for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(fixture_.shard().Put(family, Key(i), Value(name)));
  }
  // Returns "<none>", "<corrupt>" or the name in the value.
  std::string Read(int i) {
    const std::string text = Text(fixture_.shard().Get(ColumnFamily::kObjects, Key(i)));
    return text.substr(0, text.find(':'));
  }
  int CountOf(const std::string& state) {
    int count = 0;
    for (int i = 0; i < kKeys; ++i) count += Read(i) == state ? 1 : 0;
    return count;
  }
  bool Compact(ColumnFamily family = ColumnFamily::kObjects) {
    rocksdb::CompactRangeOptions options;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    return fixture_.store().db().CompactRange(options, fixture_.store().family(family), nullptr, nullptr).ok();
  }
  // Damages the middle of the family's newest table.
  void SpoilNewest(ColumnFamily family = ColumnFamily::kObjects) {
    std::vector<rocksdb::LiveFileMetaData> tables;
    fixture_.store().db().GetLiveFilesMetaData(&tables);
    std::string newest;
    for (const rocksdb::LiveFileMetaData& table : tables) {
      if (table.column_family_name != fixture_.store().family(family)->GetName()) continue;
      newest = std::max(newest, table.db_path + table.name);
    }
    std::string bytes = ReadFile(newest);
    if (GetParam() == Damage::kBadSector) return disk_->SpoilSector(newest, bytes.size() / 2);
    bytes[bytes.size() / 2] ^= 1;
    WriteFile(newest, bytes);
  }

  std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  StoreFixture fixture_{env_.get()};
  Rng rng_{1};
};

INSTANTIATE_TEST_SUITE_P(Of, RocksdbDamage, ::testing::Values(Damage::kFlippedBit, Damage::kBadSector),
                         [](const auto& row) { return row.param == Damage::kFlippedBit ? "FlippedBit" : "BadSector"; });

TEST_P(RocksdbDamage, DropsTheTableOfABadBlockAtTheNextStart) {
  PutAll("v");
  ASSERT_TRUE(Compact());
  SpoilNewest();
  ASSERT_FALSE(Compact());
  EXPECT_NE(fixture_.stopped(), "") << "RocksDB accepts no more writes";

  ASSERT_TRUE(fixture_.Open());
  const int lost = CountOf("<none>");
  EXPECT_GE(lost, 1);
  EXPECT_LE(lost, 12) << "more than the blocks of a sector";
  EXPECT_EQ(CountOf("v"), kKeys - lost);
  EXPECT_EQ(Text(fixture_.shard().Get(ColumnFamily::kMeta, kSstFilesDroppedKey)), "");
  EXPECT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, "new", "v"));
  EXPECT_TRUE(Compact());
  EXPECT_EQ(FilesIn(fixture_.directory().path() + "/damaged", ".sst").size(), 1u);
  EXPECT_EQ(ReadFile(fixture_.directory().path() + "/DAMAGED"), "");
}

TEST_P(RocksdbDamage, LostRecordsDoNotFallBackToOlderStates) {
  PutAll("old");
  ASSERT_TRUE(Compact());
  PutAll("new");
  ASSERT_TRUE(fixture_.shard().Delete(ColumnFamily::kObjects, Key(0)));
  ASSERT_TRUE(fixture_.shard().Delete(ColumnFamily::kObjects, Key(kKeys - 1)));
  fixture_.Flush();
  SpoilNewest();
  const int unreadable = CountOf("<corrupt>");
  ASSERT_GE(unreadable, 1);

  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(CountOf("old"), 0);
  EXPECT_EQ(CountOf("<none>"), unreadable + 2);
  EXPECT_EQ(CountOf("new"), kKeys - unreadable - 2) << "each key has an older state";
  const auto scanned = fixture_.shard().Run(
      fixture_.shard().storage().Scan(ColumnFamily::kObjects, "", "", 2 * kKeys, size_t{10} << 20));
  ASSERT_TRUE(scanned.has_value());
  EXPECT_EQ(scanned->size(), static_cast<size_t>(kKeys - unreadable - 2));
}

TEST_P(RocksdbDamage, KeepsNewerWritesOverABadBlock) {
  PutAll("v");
  ASSERT_TRUE(Compact());
  SpoilNewest();
  std::vector<int> bad;
  for (int i = 0; i < kKeys; ++i) {
    if (Read(i) == "<corrupt>") bad.push_back(i);
  }
  ASSERT_FALSE(bad.empty());
  for (const int i : bad) ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, Key(i), Value("repaired")));
  fixture_.Flush();
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(CountOf("repaired"), static_cast<int>(bad.size()));
  EXPECT_GE(CountOf("v"), kKeys - static_cast<int>(bad.size()) - 1);
  EXPECT_TRUE(Compact());
}

TEST_P(RocksdbDamage, OnlyTheKeysOfABadBlockFailInAReadOfMany) {
  PutAll("v");
  ASSERT_TRUE(Compact());
  SpoilNewest();
  std::vector<Bytes> keys(kKeys);
  for (int i = 0; i < kKeys; ++i) keys[i] = Key(i);
  const auto found = fixture_.shard().Run(fixture_.shard().storage().GetMany(ColumnFamily::kObjects, keys, SIZE_MAX));
  ASSERT_EQ(found.size(), keys.size());
  for (int i = 0; i < kKeys; ++i) EXPECT_EQ(found[i] && *found[i], Read(i) == "v") << i;
  EXPECT_GE(CountOf("<corrupt>"), 1);
  EXPECT_EQ(fixture_.stopped(), "") << "objects are repaired by writing them again";
}

TEST_P(RocksdbDamage, ABadBlockInTheRecordsOfLargeValuesEndsTheProcess) {
  const auto scan = [this] {
    return fixture_.shard().Run(fixture_.shard().storage().Scan(ColumnFamily::kElements, "", "", kKeys, SIZE_MAX));
  };
  PutAll("v", ColumnFamily::kElements);
  ASSERT_TRUE(Compact(ColumnFamily::kElements));
  SpoilNewest(ColumnFamily::kElements);
  EXPECT_FALSE(scan());
  EXPECT_THAT(fixture_.stopped(), ::testing::HasSubstr(".sst"));

  ASSERT_TRUE(fixture_.Open());
  EXPECT_TRUE(scan());
  EXPECT_FALSE(fixture_.store().health().stopped());
}

TEST_P(RocksdbDamage, NeverDropsMetadata) {
  PutAll("v", ColumnFamily::kMeta);
  PutAll("v");
  fixture_.Flush();
  SpoilNewest(ColumnFamily::kMeta);
  ASSERT_FALSE(Compact(ColumnFamily::kMeta));
  EXPECT_NE(fixture_.stopped(), "");

  // The process does not stop at every start: it serves reads and reports that it rejects writes.
  ASSERT_TRUE(fixture_.Open());
  EXPECT_FALSE(fixture_.store().health().refuses_writes());
  ASSERT_FALSE(Compact(ColumnFamily::kMeta));
  EXPECT_FALSE(fixture_.store().health().stopped());
  EXPECT_TRUE(fixture_.store().health().refuses_writes());
  EXPECT_EQ(CountOf("v"), kKeys);
  EXPECT_FALSE(fixture_.shard().Put(ColumnFamily::kObjects, "new", "v"));
}

TEST_P(RocksdbDamage, KeepsIntactTables) {
  PutAll("v");
  ASSERT_TRUE(Compact());
  const std::string table = FilesIn(fixture_.directory().path(), ".sst").front();
  EXPECT_TRUE(fixture_.store().damage().Note(rocksdb::Status::Corruption("bad memory", "in " + table + " offset 0")));
  EXPECT_FALSE(fixture_.store().damage().Note(rocksdb::Status::Corruption("no name")));
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(CountOf("v"), kKeys);
  EXPECT_TRUE(std::filesystem::exists(table));
  EXPECT_FALSE(std::filesystem::exists(fixture_.directory().path() + "/damaged"));
}

// RocksDB does not recover the part before it, as it does for a wrong checksum.
TEST(RocksdbLog, BadSectorIsReportedAsDamage) {
  const auto disk = std::make_shared<FaultyDisk>();
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(disk);
  StoreFixture fixture(env.get());
  ASSERT_TRUE(fixture.Open());
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "k", std::string(100'000, 'v')));
  fixture.Close();
  for (const std::string& log : FilesIn(fixture.directory().path(), ".log")) disk->SpoilSector(log, 50'000);
  const Status opened = fixture.Open();
  ASSERT_FALSE(opened.has_value());
  EXPECT_EQ(opened.error().code, Errc::kCorrupt);
  EXPECT_THAT(opened.error().message, ::testing::HasSubstr("replace the old member"));
}

}  // namespace
}  // namespace dynamo

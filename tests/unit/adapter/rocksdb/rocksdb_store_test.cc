#include "node/adapter/rocksdb/rocksdb_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/table_properties.h>

#include <filesystem>
#include <string>

#include "node/env/sst_files_dropped.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

TEST(StoreTables, ALargeEntryHasABlockOfItsOwn) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  const std::string large(100'000, 'v');
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "a", large));
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "b", "small"));
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "c" + large, ""));
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "d", "small"));
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "e", large));
  fixture.Flush();
  RocksdbStore& store = fixture.store();
  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(store.db().GetPropertiesOfAllTables(store.family(ColumnFamily::kObjects), &tables).ok());
  ASSERT_EQ(tables.size(), 1U);
  EXPECT_EQ(tables.begin()->second->num_data_blocks, 5U);
}

// A closed store with data in tables and in the log.
class DamagedStore : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(fixture_.Open());
    ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, "flushed", std::string(10'000, 'v')));
    fixture_.Flush();
    ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, "logged", "v"));
    fixture_.Close();
  }

  std::string OneFile(const std::string& part) {
    for (const std::string& file : FilesIn(fixture_.directory().path() + "/store", "")) {
      if (fs::path(file).filename().string().find(part) != std::string::npos) return file;
    }
    ADD_FAILURE() << "no file with a name like " << part;
    return {};
  }

  void ExpectDamage() {
    const auto before = ContentsOf(fixture_.directory().path());
    const Status opened = fixture_.Open();
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code, Errc::kCorrupt) << opened.error().message;
    EXPECT_THAT(opened.error().message, HasSubstr(fixture_.directory().path()));
    auto after = ContentsOf(fixture_.directory().path());
    EXPECT_EQ(after, before);
  }

  StoreFixture fixture_;
};

TEST_F(DamagedStore, OpensWithoutDamage) {
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(Text(fixture_.shard().Get(ColumnFamily::kObjects, "logged")), "v");
}

TEST_F(DamagedStore, ReportsAMissingStore) {
  fs::remove_all(fixture_.directory().path() + "/store");
  ExpectDamage();
}

TEST_F(DamagedStore, ReportsAMissingCurrentFile) {
  fs::remove(OneFile("CURRENT"));
  ExpectDamage();
}

TEST_F(DamagedStore, ReportsACurrentFileWithoutManifest) {
  WriteFile(OneFile("CURRENT"), "MANIFEST-999999\n");
  ExpectDamage();
}

TEST_F(DamagedStore, ReportsAFlippedBitInTheManifest) {
  const std::string manifest = OneFile("MANIFEST");
  std::string bytes = ReadFile(manifest);
  bytes[bytes.size() / 2] ^= 0x10;
  WriteFile(manifest, bytes);
  ExpectDamage();
}

TEST_F(DamagedStore, ReportsAMissingTable) {
  fs::remove(OneFile(".sst"));
  ExpectDamage();
}

TEST_F(DamagedStore, ReportsATruncatedTable) {
  const std::string table = OneFile(".sst");
  fs::resize_file(table, fs::file_size(table) / 2);
  ExpectDamage();
}

TEST(RocksdbStore, OpensWithAFlippedBitInTheOldestLog) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kMeta, "rarely written", "v"));
  for (int i = 0; i < 400; ++i) {
    ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "k" + std::to_string(1000 + i), std::string(16'000, 'v')));
  }
  fixture.Close();
  std::string oldest;
  for (const std::string& log : FilesIn(fixture.directory().path(), ".log")) {
    if (fs::file_size(log) > 0 && (oldest.empty() || log < oldest)) oldest = log;
  }
  std::string bytes = ReadFile(oldest);
  bytes[bytes.size() / 2] ^= 1;
  WriteFile(oldest, bytes);

  const Status opened = fixture.Open();
  ASSERT_TRUE(opened.has_value()) << opened.error().message;
  EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kMeta, "rarely written")), "v");
  EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kObjects, "k1000")), std::string(16'000, 'v'));
  EXPECT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "k", "v"));
}

// Closes a store whose log has 50 synced writes, and then 50 others. Returns the log.
std::string WriteWatchedLog(StoreFixture* fixture) {
  StoreSettings& settings = fixture->settings();
  settings.syncer.interval = Duration(0);
  EXPECT_TRUE(fixture->Open());
  for (int i = 0; i < 100; ++i) {
    const auto written = fixture->shard().Put(ColumnFamily::kMeta, std::to_string(100 + i), std::string(1000, 'v'));
    if (i == 49) EXPECT_TRUE(fixture->shard().Run(fixture->shard().storage().Sync(written.value())));
  }
  fixture->Close();
  return std::ranges::max(FilesIn(fixture->directory().path(), ".log"));
}

TEST(RocksdbStore, NotesForGoodThatItsLogHasLostSyncedWrites) {
  StoreFixture fixture;
  const std::string log = WriteWatchedLog(&fixture);
  std::string bytes = ReadFile(log);
  bytes[bytes.size() / 4] ^= 1;
  WriteFile(log, bytes);
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(fixture.Open());
    EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kMeta, kRolledBackKey)), "1");
  }
  EXPECT_TRUE(ReadFile(fixture.directory().path() + "/damaged/" + fs::path(log).filename().string()) == bytes);
}

TEST(RocksdbStore, FindsItsSyncedPositionAtTheNextStart) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  const auto written = fixture.shard().Put(ColumnFamily::kObjects, "k", "v");
  EXPECT_EQ(fixture.shard().storage().synced_position(), 0u);
  ASSERT_TRUE(fixture.shard().Run(fixture.shard().storage().Sync(written.value())));
  const uint64_t synced = fixture.shard().storage().synced_position();
  EXPECT_GT(synced, fixture.shard().storage().position_at_start());
  ASSERT_TRUE(fixture.Open());
  EXPECT_GE(fixture.shard().storage().position_at_start(), synced);
}

TEST(RocksdbStore, IsErasedOnceAndKeepsTheRecordsThatWereNamed) {
  StoreFixture fixture;
  WriteWatchedLog(&fixture);
  ASSERT_TRUE(fixture.Open());
  ASSERT_TRUE(fixture.shard().Run(fixture.shard().storage().EraseAtNextStart({{"kept", "value"}})));
  ASSERT_TRUE(fixture.Open());
  EXPECT_TRUE(fixture.shard().Put(ColumnFamily::kMeta, "later", "value"));
  ASSERT_TRUE(fixture.Open());
  for (const char* key : {"kept", "later"}) EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kMeta, key)), "value");
  for (const char* key : {"100", kRolledBackKey})
    EXPECT_EQ(fixture.shard().Get(ColumnFamily::kMeta, key).value(), std::nullopt) << key;
}

TEST(RocksdbStore, OpensIfAWatchedLogHasLostOnlyUnsyncedWrites) {
  StoreFixture fixture;
  const std::string log = WriteWatchedLog(&fixture);
  std::string bytes = ReadFile(log);
  bytes[bytes.size() * 3 / 4] ^= 1;
  WriteFile(log, bytes);
  for (int start = 0; start < 2; ++start) ASSERT_TRUE(fixture.Open());
  EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kMeta, "149")), std::string(1000, 'v'));
  EXPECT_EQ(fixture.shard().Get(ColumnFamily::kMeta, kRolledBackKey).value(), std::nullopt);
}

TEST(RocksdbStore, RejectsASecondStoreOnTheSameDirectory) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  Metrics metrics;
  const auto second = RocksdbStore::Open(fixture.settings(), Logger(), &metrics);
  ASSERT_FALSE(second.has_value());
  EXPECT_EQ(second.error().code, Errc::kUnavailable);
}

TEST(RocksdbStore, FinishesAnInterruptedCreation) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  fixture.Close();
  // The state of a start that ended before MarkReady.
  WriteFile(fixture.directory().path() + "/FORMAT", "dynamo-data 1 creating\n");
  fs::remove(fixture.directory().path() + "/store/CURRENT");
  ASSERT_TRUE(fixture.Open());
  EXPECT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "k", "v"));
}

TEST(RocksdbStore, ReportsItsSpace) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  EXPECT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, "k", std::string(100'000, 'v')));
  EXPECT_EQ(fixture.store().Space().data_bytes, 0u);
  ASSERT_TRUE(fixture.store().db().Flush({}, fixture.store().family(ColumnFamily::kObjects)).ok());
  const StoreSpace space = fixture.store().Space();
  EXPECT_GT(space.data_bytes, 0u);
  EXPECT_GT(space.free_bytes, 0u);
  EXPECT_GT(space.capacity_bytes, space.free_bytes);
  EXPECT_GE(space.reserve_bytes, kWriteBuffersMax * fixture.settings().memory.write_buffer_bytes);
  EXPECT_EQ(space.reserve_bytes / 8, fixture.store().settings().file_bytes);
  EXPECT_FALSE(space.read_only);
}

TEST(RocksdbStore, TryGetNeverMissesAnExistingKey) {
  StoreFixture fixture;
  fixture.settings().memory.block_cache_bytes = 64 << 10;  // Too small even for the indexes.
  ASSERT_TRUE(fixture.Open());
  EXPECT_EQ(fixture.store().db().GetDBOptions().max_open_files, -1) << "see DatabaseOptions";
  constexpr int kManyKeys = 20'000;
  const auto key = [](int i) { return "k" + std::to_string(100'000 + i * 7 % kManyKeys); };
  for (int i = 0; i < kManyKeys; ++i) {
    ASSERT_TRUE(fixture.shard().Put(ColumnFamily::kObjects, key(i), key(i) + std::string(200, 'v')));
  }
  ASSERT_TRUE(fixture.Open());
  int left_to_the_disk = 0;
  for (int i = 0; i < kManyKeys; ++i) {
    const std::string known = Text(fixture.shard().storage().TryGet(ColumnFamily::kObjects, key(i)));
    left_to_the_disk += known == "<disk>" ? 1 : 0;
    ASSERT_TRUE(known == "<disk>" || known.starts_with(key(i))) << key(i) << ": " << known;
  }
  EXPECT_GT(left_to_the_disk, kManyKeys / 2);
  EXPECT_EQ(Text(fixture.shard().Get(ColumnFamily::kObjects, key(1))), key(1) + std::string(200, 'v'));
}

TEST(RocksdbStore, BlockCacheFollowsTheIndexesOfItsTablesUpToALimit) {
  StoreFixture fixture;
  StoreMemory& memory = fixture.settings().memory;
  memory.index_bytes_max = 1 << 20;
  ASSERT_TRUE(fixture.Open());
  const auto growth = [&] { return fixture.store().block_cache().cache()->GetCapacity() - memory.block_cache_bytes; };
  constexpr size_t kManyKeys = 5'000;
  const auto write_all = [&](WriteOp::Kind kind) {
    WriteOps ops;
    for (size_t i = 0; i < kManyKeys; ++i) ops.push_back({kind, ColumnFamily::kObjects, std::to_string(i), {}});
    ASSERT_TRUE(fixture.shard().Run(fixture.shard().storage().Write(std::move(ops))));
    fixture.Flush();
  };
  EXPECT_EQ(growth(), 0u);
  write_all(WriteOp::Kind::kPut);
  EXPECT_GT(growth(), 2 * kManyKeys) << "a filter has 16 bits for each key";
  memory.index_bytes_max = 1'000;
  ASSERT_TRUE(fixture.Open());
  EXPECT_EQ(growth(), 1'000u);
  write_all(WriteOp::Kind::kDelete);
  rocksdb::DB& db = fixture.store().db();
  ASSERT_TRUE(db.CompactRange({}, fixture.store().family(ColumnFamily::kObjects), nullptr, nullptr).ok());
  ASSERT_TRUE(db.PauseBackgroundWork().ok());  // Waits until the compaction has deleted its inputs.
  EXPECT_EQ(growth(), 0u);
}

TEST(RocksdbStore, EngineWritesNoLogFiles) {
  StoreFixture fixture;
  ASSERT_TRUE(fixture.Open());
  fixture.Close();
  EXPECT_FALSE(fs::exists(fixture.directory().path() + "/store/LOG"));
}

TEST(StoreMemory, FitsIntoTheBudget) {
  const StoreMemory standard;
  EXPECT_EQ(standard.write_buffer_bytes, 32u << 20);
  EXPECT_EQ(standard.block_cache_bytes, 32u << 20);
  const StoreMemory small = StoreMemory::FitInto(128 << 20);
  EXPECT_LE(kWriteBuffersMax * small.write_buffer_bytes + small.block_cache_bytes, (128u << 20) / 3);
  const StoreMemory large = StoreMemory::FitInto(uint64_t{16} << 30);
  EXPECT_EQ(large.write_buffer_bytes, 32u << 20);
  const StoreMemory of_many_shards = StoreMemory::FitInto(uint64_t{16} << 30, /*shards=*/15);
  EXPECT_EQ(of_many_shards.write_buffer_bytes, 4 * large.write_buffer_bytes);
  EXPECT_GT(of_many_shards.flush_threads, large.flush_threads);
  EXPECT_EQ(StoreMemory::FitInto(128 << 20, /*shards=*/15).write_buffer_bytes, small.write_buffer_bytes);
  EXPECT_EQ(large.block_cache_bytes, uint64_t{1} << 30);
  EXPECT_GT(StoreMemory::FitInto(0).write_buffer_bytes, 0u);
}

}  // namespace
}  // namespace dynamo

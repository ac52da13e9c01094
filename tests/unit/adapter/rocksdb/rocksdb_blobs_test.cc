#include "node/adapter/rocksdb/rocksdb_blobs.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/rng.h"
#include "node/env/sst_files_dropped.h"
#include "tests/lib/fake_memory.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

constexpr size_t kBlobBytes = 600'000;

class Blobs : public ::testing::Test {
 protected:
  void SetUp() override {
    fixture_.settings().memory.write_buffer_bytes = 32u << 20;
    fixture_.settings().headroom = memory_.headroom;
    ASSERT_TRUE(fixture_.Open());
  }

  static Bytes KeyOf(int number) { return "k" + std::to_string(100 + number); }
  // It cannot be compressed.
  static Bytes ValueOf(int seed) {
    Rng rng(static_cast<uint64_t>(seed));
    Bytes value;
    while (value.size() < kBlobBytes) ByteWriter(&value).U64(rng.Next());
    return value;
  }
  void Put(int count, ColumnFamily family = ColumnFamily::kObjects, int first_seed = 0) {
    for (int i = 0; i < count; ++i) ASSERT_TRUE(fixture_.shard().Put(family, KeyOf(i), ValueOf(first_seed + i)));
    ASSERT_TRUE(db().Flush({}, fixture_.store().families()).ok());
  }
  // For each key: 'v' if it has its value, '-' if it is absent, '!' if it is corrupt.
  std::string States(int count, int first_seed = 0) {
    std::string states;
    for (int i = 0; i < count; ++i) {
      const std::string text = Text(fixture_.shard().Get(ColumnFamily::kObjects, KeyOf(i)));
      states += text == ValueOf(first_seed + i) ? 'v' : text == "<none>" ? '-' : text == "<corrupt>" ? '!' : '?';
    }
    return states;
  }
  FamilyFiles Files(ColumnFamily family = ColumnFamily::kObjects) {
    return FamilyFiles::Of(&db(), fixture_.store().family(family));
  }
  void FlipTheMiddleOfTheNewest(const std::string& suffix) {
    const std::string file = std::ranges::max(FilesIn(fixture_.directory().path() + "/store", suffix));
    std::string bytes = ReadFile(file);
    bytes[bytes.size() / 2] ^= 1;
    WriteFile(file, bytes);
  }
  void ReleaseAll(ColumnFamily family = ColumnFamily::kObjects) {
    storage().ReleaseSpace(family, "", "", /*live_bytes=*/0);
    fixture_.store().compactor().WaitUntilIdle();
  }
  rocksdb::DB& db() { return fixture_.store().db(); }
  RocksdbStorage& storage() { return fixture_.shard().storage(); }

  FakeMemory memory_{1u << 20};
  StoreFixture fixture_;
};

TEST_F(Blobs, NoFamilyHasLargeValuesInItsTables) {
  for (const auto family :
       {ColumnFamily::kObjects, ColumnFamily::kHints, ColumnFamily::kMeta, ColumnFamily::kElements}) {
    Put(2, family);
    EXPECT_LT(Files(family).table_bytes, kBlobBytes / 10);
  }
  EXPECT_GT(fixture_.store().Space().data_bytes, 8 * kBlobBytes);
  EXPECT_EQ(States(2), "vv");
  EXPECT_EQ(Text(fixture_.shard().Run(storage().GetSmall(ColumnFamily::kObjects, KeyOf(0)))), "<too_large>");
}

TEST_F(Blobs, AStartMovesTheLargeValuesOfAnEarlierReleaseOutOfLevel0) {
  fixture_.Close();
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const char* name : {"default", "objects", "hints", "meta"}) {
    families.emplace_back(name, rocksdb::ColumnFamilyOptions()).options.disable_auto_compactions = true;
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* earlier = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open({}, fixture_.directory().path() + "/store", families, &handles, &earlier).ok());
  // Each table replaces a value of the one before it.
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(earlier->Put({}, handles[1], KeyOf(i), ValueOf(i)).ok());
    EXPECT_TRUE(earlier->Put({}, handles[1], KeyOf(i + 1), "replaced").ok());
    EXPECT_TRUE(earlier->Flush({}, handles[1]).ok());
  }
  for (rocksdb::ColumnFamilyHandle* handle : handles) earlier->DestroyColumnFamilyHandle(handle);
  delete earlier;

  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(fixture_.Open());
    EXPECT_LT(Files().table_bytes, kBlobBytes / 10);
    EXPECT_EQ(Files().blob_files, 5u) << "one table at a time";
    EXPECT_EQ(States(5), "vvvvv");
    EXPECT_FALSE(db().GetOptions(fixture_.store().family(ColumnFamily::kObjects)).disable_auto_compactions);
  }
}

TEST_F(Blobs, ABulkWriteLeavesNoLargeValueInLevel0) {
  Put(3, ColumnFamily::kObjects, /*first_seed=*/10);
  const auto bulk = storage().NewBulkWrite();
  WriteOps ops;
  for (int i = 0; i < 3; ++i) ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, KeyOf(i), ValueOf(i)});
  ASSERT_TRUE(fixture_.shard().Run(bulk->Add(std::move(ops))));
  ASSERT_TRUE(fixture_.shard().Run(bulk->Finish()));
  EXPECT_LT(Files().table_bytes, kBlobBytes / 10);
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(States(3), "vvv");
}

TEST_F(Blobs, AReadOfManyStopsAtItsLimit) {
  Put(8);
  std::vector<Bytes> keys(8);
  for (int i = 0; i < 8; ++i) keys[i] = KeyOf(i);
  const auto found = fixture_.shard().Run(storage().GetMany(ColumnFamily::kObjects, keys, kBlobBytes + 1));
  ASSERT_EQ(found.size(), 2u);
  EXPECT_TRUE(Text(found[1]) == ValueOf(1));
  EXPECT_EQ(ReadFile(fixture_.directory().path() + "/DAMAGED"), "");
}

TEST_F(Blobs, AreReadOnlyOnceTheNodeHasTheMemory) {
  Put(2);
  ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, KeyOf(2), ValueOf(2)));
  const auto short_of_memory = [this](auto read) {
    memory_.refusals_until_free = 2;
    memory_.used_percent = 90;
    auto found = fixture_.shard().Run(std::move(read));
    EXPECT_EQ(memory_.used_percent, 0u) << "the read did not wait";
    return found;
  };
  for (int i = 1; i <= 2; ++i)
    EXPECT_TRUE(Text(short_of_memory(storage().Get(ColumnFamily::kObjects, KeyOf(i)))) == ValueOf(i));
  EXPECT_EQ(short_of_memory(storage().Scan(ColumnFamily::kObjects, "", "", 10, SIZE_MAX))->size(), 3u);
  EXPECT_EQ(short_of_memory(storage().GetMany(ColumnFamily::kObjects, {KeyOf(0), KeyOf(1)}, SIZE_MAX)).size(), 2u);
  EXPECT_EQ(ReadFile(fixture_.directory().path() + "/DAMAGED"), "");
}

TEST_F(Blobs, AValueThatNeverFitsIsRefusedWithTheBudgetThatItNeeds) {
  ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, KeyOf(0), Bytes(30u << 20, 'v')));
  ASSERT_TRUE(db().Flush({}, fixture_.store().families()).ok());
  const auto found = fixture_.shard().Run(storage().Get(ColumnFamily::kObjects, KeyOf(0)));
  ASSERT_FALSE(found);
  EXPECT_TRUE(found.error().message.starts_with("a value needs a memory budget of at least 151 MiB"))
      << found.error().message;
}

TEST_F(Blobs, TheSpaceOfDeletedValuesIsGivenBack) {
  Put(8);
  for (int i = 0; i < 8; i += 2) ASSERT_TRUE(fixture_.shard().Delete(ColumnFamily::kObjects, KeyOf(i)));
  ReleaseAll();
  EXPECT_LT(fixture_.store().Space().data_bytes, 5 * kBlobBytes);
  EXPECT_EQ(States(8), "-v-v-v-v");
}

TEST_F(Blobs, LittleGarbageIsNotWorthACollection) {
  Put(12);
  const std::vector<std::string> files = FilesIn(fixture_.directory().path(), ".blob");
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(fixture_.shard().Delete(ColumnFamily::kObjects, KeyOf(i)));
  ReleaseAll();
  EXPECT_GT(Files().garbage_bytes, 3 * kBlobBytes);
  EXPECT_EQ(FilesIn(fixture_.directory().path(), ".blob"), files);
}

TEST_F(Blobs, TheNextStartDeletesOnlyTheKeyOfADamagedValue) {
  Put(3, ColumnFamily::kObjects, /*first_seed=*/10);
  Put(3);
  FlipTheMiddleOfTheNewest(".blob");
  EXPECT_EQ(States(3), "v!v");
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(States(3), "v-v") << "the older value does not return";
  EXPECT_EQ(Text(fixture_.shard().Get(ColumnFamily::kMeta, kSstFilesDroppedKey)), "");
  EXPECT_EQ(ReadFile(fixture_.directory().path() + "/DAMAGED"), "");
  ReleaseAll();
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(Blobs, ACollectionThatMeetsDamageGoesOnAfterAStart) {
  Put(9);
  FlipTheMiddleOfTheNewest(".blob");
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(fixture_.shard().Delete(ColumnFamily::kObjects, KeyOf(i)));
  ReleaseAll();
  EXPECT_NE(fixture_.stopped(), "");
  ASSERT_TRUE(fixture_.Open());
  ReleaseAll();
  EXPECT_EQ(States(9), "-----vvvv");
  EXPECT_EQ(Files().garbage_bytes, 0u);
  EXPECT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, "new", "v"));
}

TEST_F(Blobs, ADroppedTableKeepsTheLargeValuesOfItsIntactBlocks) {
  Rng rng(1);
  for (int i = 0; i < 2000; ++i) {
    const std::string key = KeyOf(1) + std::to_string(rng.Next());
    ASSERT_TRUE(fixture_.shard().Put(ColumnFamily::kObjects, key, std::to_string(rng.Next())));
  }
  Put(4);
  FlipTheMiddleOfTheNewest(".sst");
  ASSERT_FALSE(fixture_.shard().Run(storage().Scan(ColumnFamily::kObjects, "", "", SIZE_MAX, SIZE_MAX)));
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(FilesIn(fixture_.directory().path() + "/damaged", ".sst").size(), 1u);
  EXPECT_EQ(States(4), "vvvv");
}

TEST(FamilyFiles, ManySmallBlobFilesNeedACollection) {
  EXPECT_TRUE((FamilyFiles{.table_bytes = 1u << 30, .blob_bytes = 1u << 30, .blob_files = 2000}.NeedCollection()));
  EXPECT_FALSE((FamilyFiles{.blob_bytes = uint64_t{64} << 30, .blob_files = 2000}.NeedCollection()));
}

TEST(BlobCollection, CopiesAGibibyteAtATimeIfThereIsSpace) {
  rocksdb::ColumnFamilyMetaData family;
  family.blob_files.resize(100);
  for (rocksdb::BlobMetaData& file : family.blob_files) file.total_blob_bytes = 128u << 20;
  const auto files = [&family](uint64_t free_bytes) {
    const auto options = CollectionOf(family, free_bytes);
    return options ? static_cast<int>(options->blob_garbage_collection_age_cutoff * 100) : -1;
  };
  EXPECT_EQ(files(UINT64_MAX), 8);
  EXPECT_EQ(files(512u << 20), 2);
  EXPECT_EQ(files(200u << 20), -1);
}

}  // namespace
}  // namespace dynamo

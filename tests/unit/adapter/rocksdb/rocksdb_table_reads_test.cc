#include "node/adapter/rocksdb/rocksdb_table_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "common/base/rng.h"
#include "node/env/async/task_group.h"
#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

class TableReads : public ::testing::Test {
 protected:
  static constexpr int kKeys = 5'000;
  static Bytes KeyOf(int i) { return "k" + std::to_string(100'000 + i); }
  static Bytes Incompressible(size_t size) {
    Rng rng(1);
    Bytes value(size, '\0');
    for (char& byte : value) byte = static_cast<char>(rng.Next());
    return value;
  }

  // One table below level 0, whose filter and index are not pinned, and no block cache.
  void SetUp() override {
    fixture_.settings().memory.block_cache_bytes = 0;
    ASSERT_TRUE(fixture_.Open());
    WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kObjects, "large", Incompressible(100'000)}};
    for (int i = 0; i < kKeys; ++i) ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, KeyOf(i), KeyOf(i)});
    ASSERT_TRUE(fixture_.shard().Run(storage().Write(std::move(ops))));
    ASSERT_TRUE(fixture_.store().db().CompactRange({}, objects(), nullptr, nullptr).ok());
    ASSERT_TRUE(fixture_.Open());
  }
  void ReadPerWakeUp(size_t bytes) {
    fixture_.settings().shard_read_bytes_max = bytes;
    ASSERT_TRUE(fixture_.Open());
  }

  RocksdbStorage& storage() { return fixture_.shard().storage(); }
  rocksdb::ColumnFamilyHandle* objects() { return fixture_.store().family(ColumnFamily::kObjects); }
  std::string Table() { return FilesIn(fixture_.directory().path(), ".sst").at(0); }
  std::string Try(const Bytes& key) { return Text(storage().TryGet(ColumnFamily::kObjects, key)); }
  std::string Get(const Bytes& key) { return Text(fixture_.shard().Get(ColumnFamily::kObjects, key)); }
  bool NotedDamage() { return std::filesystem::exists(fixture_.directory().path() + "/DAMAGED"); }

  // What TryGet gives for a value in the page cache. Some file systems, such as tmpfs, lack RWF_NOWAIT.
  std::string FromPageCache(const Bytes& value) {
    ReadFile(Table());
    char byte = 0;
    const iovec buffer{&byte, 1};
    const int descriptor = open(Table().c_str(), O_RDONLY | O_CLOEXEC);
    const bool supported = preadv2(descriptor, &buffer, 1, 0, RWF_NOWAIT) == 1;
    close(descriptor);
    return supported ? value : "<disk>";
  }

  StoreFixture fixture_;
};

TEST_F(TableReads, ShardReadsThePageCacheUpToTheLimitOfAWakeUp) {
  const std::string expected = FromPageCache(KeyOf(7));
  EXPECT_EQ(Try(KeyOf(7)), expected);
  for (int i = 0; i < kKeys; ++i) Try(KeyOf(i));
  EXPECT_EQ(Try(KeyOf(7)), "<disk>");
  storage().Commit();
  EXPECT_EQ(Try(KeyOf(7)), expected);
}

TEST_F(TableReads, RefusalOfFilterIndexOrDataIsNeitherAbsenceNorDamage) {
  std::set<size_t> bytes_before_a_block;
  for (size_t bytes_max = 0; bytes_max < (16u << 10); bytes_max += 16) {
    TableReadLimit limit({.bytes_max = bytes_max});
    std::string value;
    fixture_.store().db().Get({}, objects(), KeyOf(7), &value).PermitUncheckedError();
    if (limit.refusal() != TableReadLimit::Refusal::kNone) bytes_before_a_block.insert(limit.bytes());
  }
  ASSERT_EQ(bytes_before_a_block.size(), 3u);
  for (const size_t bytes : bytes_before_a_block) {
    ReadPerWakeUp(bytes);
    EXPECT_EQ(Try(KeyOf(7)), "<disk>") << bytes;
    EXPECT_EQ(Get(KeyOf(7)), KeyOf(7)) << bytes;
    EXPECT_FALSE(NotedDamage());
  }
}

TEST_F(TableReads, RefusalOfADictionaryIsNotLogged) {
  rocksdb::CompactRangeOptions with_dictionary;
  with_dictionary.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  ASSERT_TRUE(fixture_.store().db().CompactRange(with_dictionary, objects(), nullptr, nullptr).ok());
  fixture_.log() = Logger(LogLevel::kWarn, [](LogLevel, std::string_view line) { ADD_FAILURE() << line; });
  ASSERT_TRUE(fixture_.Open());
  for (size_t bytes_max = 0; bytes_max < (32u << 10); bytes_max += 1024) {
    const TableReadLimit limit({.bytes_max = bytes_max});
    std::string value;
    fixture_.store().db().Get({}, objects(), KeyOf(7), &value).PermitUncheckedError();
    EXPECT_EQ(limit.refusal(), TableReadLimit::Refusal::kNotNow);
  }
}

TEST_F(TableReads, ShardLeavesALargeValueToTheReaders) {
  EXPECT_EQ(Try("large"), "<disk>");
  EXPECT_EQ(Text(fixture_.shard().Run(storage().GetSmall(ColumnFamily::kObjects, "large"))), "<too_large>");
  ReadPerWakeUp(0);
  EXPECT_EQ(Text(fixture_.shard().Run(storage().GetSmall(ColumnFamily::kObjects, "large"))), "<too_large>");
  EXPECT_EQ(Text(fixture_.shard().Run(storage().GetSmall(ColumnFamily::kObjects, KeyOf(7)))), KeyOf(7));
  EXPECT_EQ(Get("large"), Incompressible(100'000));
}

TEST_F(TableReads, MissesThatAreReadTogetherGetTheirOwnValues) {
  ReadPerWakeUp(0);
  std::vector<std::pair<Bytes, std::string>> expected{{"large", Incompressible(100'000)}, {KeyOf(1) + "x", "<none>"}};
  for (int i = 0; i < kKeys; i += 100) expected.emplace_back(KeyOf(i), KeyOf(i));
  std::vector<Async<Result<std::optional<Bytes>>>> reads;
  reads.reserve(expected.size());
  for (const auto& [key, value] : expected) reads.push_back(storage().Get(ColumnFamily::kObjects, key));
  const auto found = fixture_.shard().Run(AwaitAll(&fixture_.shard().scope(), std::move(reads)));
  for (size_t i = 0; i < expected.size(); ++i) EXPECT_EQ(Text(found[i]), expected[i].second);
}

TEST_F(TableReads, LargeValuesOfAShardEnterMemoryOneAtATime) {
  const auto disk = std::make_shared<FaultyDisk>();
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(disk);
  StoreFixture watched(env.get());
  watched.settings().memory.block_cache_bytes = 0;
  ASSERT_TRUE(watched.Open());
  const Bytes value = Incompressible(2'000'000);
  ASSERT_TRUE(watched.shard().Put(ColumnFamily::kObjects, "large", value));
  watched.Flush();
  std::vector<Async<Result<std::optional<Bytes>>>> reads;
  while (reads.size() < 32) reads.push_back(watched.shard().storage().Get(ColumnFamily::kObjects, "large"));
  for (const auto& found : watched.shard().Run(AwaitAll(&watched.shard().scope(), std::move(reads))))
    EXPECT_TRUE(Text(found) == value);
  EXPECT_EQ(disk->overlapping_large_reads, 0);
}

TEST_F(TableReads, OnlyAReaderTakesAShortReadForDamage) {
  std::filesystem::resize_file(Table(), 100);
  EXPECT_EQ(Try(KeyOf(7)), "<disk>");
  EXPECT_FALSE(NotedDamage());
  EXPECT_EQ(Get(KeyOf(7)), "<corrupt>");
  EXPECT_TRUE(NotedDamage());
}

}  // namespace
}  // namespace dynamo

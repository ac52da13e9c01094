// The storage contract for RocksDB. A crash is a power loss.
#include "node/adapter/rocksdb/rocksdb_storage.h"

#include <chrono>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/adapter/rocksdb/rocksdb_store.h"
#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/contract/storage_contract.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

class RocksdbHarness : public StorageHarness {
 public:
  RocksdbHarness() : disk_(std::make_shared<FaultyDisk>()), env_(rocksdb::NewCompositeEnv(disk_)) { Open(); }
  ~RocksdbHarness() override { Close(); }

  Storage& storage(ShardIndex shard) override { return shards_[shard]->storage; }
  Scope& scope(ShardIndex shard) override { return shards_[shard]->scope; }

  void RunUntil(const std::function<bool()>& done) override {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (EndWakeUp(); !done(); EndWakeUp()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      io_.restart();
      io_.run_one_until(deadline);
    }
  }

  void CrashAndReopen() override {
    disk_->Freeze();
    Close();
    disk_->LosePower(&rng_);
    Open();
  }
  void SetFull(bool full) override { disk_->full = full; }
  // Moves the objects into several tables of one level and damages the first block of the second table.
  void SpoilTheSecondTable() {
    rocksdb::ColumnFamilyHandle* objects = store_->family(ColumnFamily::kObjects);
    ASSERT_TRUE(store_->db().SetOptions(objects, {{"target_file_size_base", "100000"}}).ok());
    rocksdb::CompactRangeOptions anew;
    anew.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    ASSERT_TRUE(store_->db().CompactRange(anew, objects, nullptr, nullptr).ok());
    std::map<std::string, std::string> tables;  // By first key.
    std::vector<rocksdb::LiveFileMetaData> files;
    store_->db().GetLiveFilesMetaData(&files);
    for (const rocksdb::LiveFileMetaData& file : files) {
      if (file.column_family_name == objects->GetName()) tables[file.smallestkey] = file.db_path + file.name;
    }
    ASSERT_GE(tables.size(), 3u);
    std::fstream table(std::next(tables.begin())->second, std::ios::in | std::ios::out | std::ios::binary);
    table.seekg(100);
    const char flipped = static_cast<char>(table.get() ^ 1);
    table.seekp(100).put(flipped);
    ASSERT_TRUE(table.good());
  }
  void FailReads(bool fail) override {
    // Flush first, because reads from memory would not fail.
    if (fail) ASSERT_TRUE(store_->db().Flush({}, store_->family(ColumnFamily::kMeta)).ok());
    disk_->fail_reads = fail;
  }
  void SpoilFirst(ColumnFamily family) override {
    ASSERT_TRUE(store_->db().Flush({}, store_->family(family)).ok());
    std::vector<rocksdb::LiveFileMetaData> tables;
    store_->db().GetLiveFilesMetaData(&tables);
    for (const rocksdb::LiveFileMetaData& table : tables) {
      if (table.column_family_name == store_->family(family)->GetName()) {
        disk_->SpoilSector(table.db_path + table.name, /*offset=*/0);
      }
    }
  }

 private:
  struct Shard {
    Shard(asio::io_context* io, RocksdbStore* store) : scope(io->get_executor()), storage(&scope, store) {}
    Scope scope;
    RocksdbStorage storage;
  };

  void Open() {
    StoreSettings settings;
    settings.directory = directory_.path();
    StoreHooks hooks;
    hooks.env = env_.get();
    hooks.stop = [](const std::string&) {};  // The test crashes the store itself.
    Result<std::unique_ptr<RocksdbStore>> opened = RocksdbStore::Open(settings, Logger(), &metrics_, hooks);
    if (!opened) {
      ADD_FAILURE() << opened.error().message;
      ::abort();
    }
    store_ = std::move(*opened);
    for (int i = 0; i < 2; ++i) shards_.push_back(std::make_unique<Shard>(&io_, store_.get()));
  }

  void Close() {
    for (auto& shard : shards_) shard->scope.Kill();
    io_.restart();
    io_.poll();
    shards_.clear();
    store_.reset();
  }

  // Runs everything that is ready and commits both shards until there is nothing left to do.
  void EndWakeUp() {
    for (bool moved = true; moved;) {
      io_.restart();
      moved = io_.poll() > 0;
      for (auto& shard : shards_) moved |= shard->storage.Commit();
    }
  }

  TemporaryDirectory directory_;
  std::shared_ptr<FaultyDisk> disk_;
  std::unique_ptr<rocksdb::Env> env_;
  Rng rng_{1};
  Metrics metrics_;
  asio::io_context io_{1};
  std::unique_ptr<RocksdbStore> store_;
  std::vector<std::unique_ptr<Shard>> shards_;
};

std::unique_ptr<StorageHarness> MakeRocksdbHarness() { return std::make_unique<RocksdbHarness>(); }

INSTANTIATE_TEST_SUITE_P(RocksDb, StorageContract, ::testing::Values(&MakeRocksdbHarness));

TEST(RocksdbStorageContract, ScanFailsAtABadBlock) {
  RocksdbHarness harness;
  Rng rng(1);
  for (int i = 0; i < 500; ++i) {
    Bytes value(1000, '\0');
    for (char& byte : value) byte = static_cast<char>(rng.Below(256));
    const WriteOp put{WriteOp::Kind::kPut, ColumnFamily::kObjects, "k" + std::to_string(1000 + i), std::move(value)};
    ASSERT_TRUE(harness.Await(harness.storage(0).Write({put})));
  }
  ASSERT_NO_FATAL_FAILURE(harness.SpoilTheSecondTable());
  const auto scanned = harness.Await(harness.storage(0).Scan(ColumnFamily::kObjects, "", "", 1000, 10 << 20));
  ASSERT_FALSE(scanned.has_value()) << scanned->size() << " of 500 objects";
  EXPECT_EQ(scanned.error().code, Errc::kCorrupt);
}

}  // namespace
}  // namespace dynamo

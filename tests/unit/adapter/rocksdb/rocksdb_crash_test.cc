// Data after the process was killed. The killed process is a death test: this program, started again.
#include <gtest/gtest.h>
#include <signal.h>
#include <stdlib.h>

#include <string>

#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

// A directory shared by this process and the one that it starts.
class SharedDirectory {
 public:
  SharedDirectory() {
    if (::getenv(kVariable) == nullptr) {
      own_ = std::make_unique<TemporaryDirectory>();
      ::setenv(kVariable, own_->path().c_str(), 1);
    }
    path_ = ::getenv(kVariable);
  }
  ~SharedDirectory() {
    if (own_) ::unsetenv(kVariable);
  }
  const std::string& path() const { return path_; }

 private:
  static constexpr const char* kVariable = "DYNAMO_CRASH_TEST_FOLDER";
  std::unique_ptr<TemporaryDirectory> own_;
  std::string path_;
};

class RocksdbCrash : public ::testing::Test {
 protected:
  RocksdbCrash() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

  SharedDirectory directory_;
  Metrics metrics_;
};

std::string Key(int i) { return "key" + std::to_string(i); }

void WriteAndDie(const std::string& directory) {
  Metrics metrics;
  auto store = RocksdbStore::Open(SettingsFor(directory), Logger(), &metrics).value();
  TestShard shard(store.get());
  for (int i = 0; i < 300; ++i) {
    const WriteSequence written = shard.Put(ColumnFamily::kObjects, Key(i), std::string(10'000, 'v')).value();
    if (i % 100 == 50) (void)shard.Run(shard.storage().Sync(written));
  }
  ::raise(SIGKILL);
}

TEST_F(RocksdbCrash, KilledProcessKeepsItsWrites) {
  EXPECT_EXIT(WriteAndDie(directory_.path()), ::testing::KilledBySignal(SIGKILL), "");
  auto store = RocksdbStore::Open(SettingsFor(directory_.path()), Logger(), &metrics_);
  ASSERT_TRUE(store) << store.error().message;
  TestShard shard(store->get());
  for (int i = 0; i < 300; ++i) {
    EXPECT_EQ(Text(shard.Get(ColumnFamily::kObjects, Key(i))), std::string(10'000, 'v')) << i;
  }
}

void SyncOnAFailingDisk(const std::string& directory) {
  const auto disk = std::make_shared<FaultyDisk>();
  const auto env = rocksdb::NewCompositeEnv(disk);
  Metrics metrics;
  StoreHooks hooks;
  hooks.env = env.get();
  const Logger log(LogLevel::kError, [](LogLevel, std::string_view line) {
    std::fprintf(stderr, "%.*s\n", static_cast<int>(line.size()), line.data());
  });
  auto store = RocksdbStore::Open(SettingsFor(directory), log, &metrics, hooks).value();
  TestShard shard(store.get());
  const WriteSequence written = shard.Put(ColumnFamily::kObjects, "k", "v").value();
  disk->fail_syncs = true;
  (void)shard.Run(shard.storage().Sync(written));
}

TEST_F(RocksdbCrash, FailedSyncAbortsWithTheReason) {
  EXPECT_EXIT(SyncOnAFailingDisk(directory_.path()), ::testing::KilledBySignal(SIGABRT), "injected sync failure");
}

}  // namespace
}  // namespace dynamo

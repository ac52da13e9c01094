// A shard with a real store in a temporary directory, run by the test's thread.
#pragma once

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/adapter/rocksdb/rocksdb_storage.h"
#include "node/adapter/rocksdb/rocksdb_store.h"
#include "node/core/version/object.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {

// Relative names and contents of all files, to check that nothing has changed.
std::map<std::string, std::string> ContentsOf(const std::string& directory);

std::string ReadFile(const std::string& path);
void WriteFile(const std::string& path, const std::string& bytes);
// Paths of the files below `directory` that end in `suffix`.
std::vector<std::string> FilesIn(const std::string& directory, const std::string& suffix);

// Settings with small buffers, so that tests reach the disk early.
StoreSettings SettingsFor(const std::string& directory);

// One shard over a store that several shards may share.
class TestShard {
 public:
  explicit TestShard(RocksdbStore* store) : scope_(io_.get_executor()), storage_(&scope_, store) {}

  RocksdbStorage& storage() { return storage_; }
  Scope& scope() { return scope_; }
  asio::io_context& io() { return io_; }

  // Runs wake-ups until `work` is done.
  template <class T>
  T Run(Async<T> work) {
    std::optional<T> result;
    scope_.Spawn(Keep(std::move(work), &result));
    Settle();
    while (!result) WakeUp();
    return std::move(*result);
  }
  // Waits for work, then runs it and everything that it makes ready.
  void WakeUp();
  // Runs everything that is ready.
  void Settle();

  Result<WriteSequence> Put(ColumnFamily family, Bytes key, Bytes value);
  Result<WriteSequence> Delete(ColumnFamily family, Bytes key);
  Result<std::optional<Bytes>> Get(ColumnFamily family, Bytes key) { return Run(storage_.Get(family, std::move(key))); }

 private:
  template <class T>
  static Async<> Keep(Async<T> work, std::optional<T>* result) {
    result->emplace(co_await std::move(work));
  }
  Result<WriteSequence> WriteOne(WriteOp op);

  asio::io_context io_{1};
  Scope scope_;
  RocksdbStorage storage_;
};

// A store with one shard. Another Open is a clean restart.
class StoreFixture {
 public:
  explicit StoreFixture(rocksdb::Env* env = nullptr) : env_(env), settings_(SettingsFor(directory_.path())) {}
  ~StoreFixture() { Close(); }

  Status Open();
  void Close() {
    shard_.reset();
    store_.reset();
  }
  // Writes the memtables to tables.
  void Flush();

  const TemporaryDirectory& directory() const { return directory_; }
  StoreSettings& settings() { return settings_; }
  Logger& log() { return log_; }
  RocksdbStore& store() { return *store_; }
  TestShard& shard() { return *shard_; }
  Metrics& metrics() { return metrics_; }
  // The reason passed to StoreHooks::stop; empty if the store did not stop the process.
  std::string stopped() const;

 private:
  TemporaryDirectory directory_;
  rocksdb::Env* env_;
  StoreSettings settings_;
  Logger log_;
  Metrics metrics_;
  mutable std::mutex mutex_;
  std::string stopped_;
  std::unique_ptr<RocksdbStore> store_;
  std::unique_ptr<TestShard> shard_;
};

// Sets `*done` once everything up to `sequence` is on disk.
Async<> SyncInto(Storage* storage, WriteSequence sequence, bool* done);
// The value, "<none>", "<disk>" if the answer requires disk access, or the error, for example "<corrupt>".
std::string Text(const std::optional<Result<std::optional<Bytes>>>& answer);
// An encoded object with one sibling.
Bytes EncodedSibling(uint64_t actor, uint64_t counter, std::string value);
int64_t GaugeValue(Metrics& metrics, const std::string& name);

}  // namespace dynamo

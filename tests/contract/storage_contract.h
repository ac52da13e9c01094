// Tests that every implementation of Storage must pass. To run them:
//   INSTANTIATE_TEST_SUITE_P(RocksDb, StorageContract, ::testing::Values(&MakeRocksDbHarness));
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/env/async/scope.h"
#include "node/env/shard_link.h"
#include "node/env/storage.h"
#include "tests/contract/await.h"

namespace dynamo {

// Two shards over one store.
class StorageHarness {
 public:
  virtual ~StorageHarness() = default;

  // Valid until CrashAndReopen.
  virtual Storage& storage(ShardIndex shard) = 0;
  virtual Scope& scope(ShardIndex shard) = 0;
  // Runs both shards, with commits at the end of each wake-up, until `done`; fails the test after a timeout.
  virtual void RunUntil(const std::function<bool()>& done) = 0;
  // Kills the scopes, destroys the frames and reopens the store. Unsynced writes may be lost.
  virtual void CrashAndReopen() = 0;
  // Make the disk full, and make reads from the disk fail for a while.
  virtual void SetFull(bool full) = 0;
  virtual void FailReads(bool fail) = 0;
  // From now on the disk cannot read the sector with the first keys of the family.
  virtual void SpoilFirst(ColumnFamily family) = 0;

  template <class T>
  T Await(Async<T> work, ShardIndex shard = 0) {
    return AwaitOn(scope(shard), std::move(work), [this](const std::function<bool()>& done) { RunUntil(done); });
  }
};

using StorageHarnessFactory = std::unique_ptr<StorageHarness> (*)();

class StorageContract : public ::testing::TestWithParam<StorageHarnessFactory> {
 protected:
  StorageContract() : harness_(GetParam()()) {}

  Storage& storage(ShardIndex shard = 0) { return harness_->storage(shard); }
  WriteSequence Write(WriteOps ops, ShardIndex shard = 0);
  void Sync(WriteSequence sequence, ShardIndex shard = 0);
  // Reads with TryGet and Get, whose results must agree.
  std::optional<Bytes> Read(ColumnFamily family, const Bytes& key, ShardIndex shard = 0);
  std::vector<KeyValue> Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items = 1000,
                             size_t max_bytes = 1 << 20);

  std::unique_ptr<StorageHarness> harness_;
};

}  // namespace dynamo

// Tests that every implementation of BackupStorage must pass.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/env/async/scope.h"
#include "node/env/backup_storage.h"
#include "tests/contract/await.h"

namespace dynamo {

// An empty storage, opened by its URL.
class BackupStorageHarness {
 public:
  virtual ~BackupStorageHarness() = default;

  virtual BackupStorage& storage() = 0;
  virtual Scope& scope() = 0;
  // Fails the test after a timeout.
  virtual void RunUntil(const std::function<bool()>& done) = 0;

  template <class T>
  T Await(Async<T> work) {
    return AwaitOn(scope(), std::move(work), [this](const std::function<bool()>& done) { RunUntil(done); });
  }
};

using BackupStorageHarnessFactory = std::unique_ptr<BackupStorageHarness> (*)();

class BackupStorageContract : public ::testing::TestWithParam<BackupStorageHarnessFactory> {
 protected:
  BackupStorageContract() : harness_(GetParam()()) {}

  void Put(const std::string& name, const Bytes& content);
  // nullopt: kNotFound.
  std::optional<Bytes> Get(const std::string& name, uint64_t offset = 0, uint64_t bytes = UINT64_MAX);
  std::vector<std::string> List(const std::string& folder);

  std::unique_ptr<BackupStorageHarness> harness_;
};

}  // namespace dynamo

// The contract of the storage for backups, for a folder and for S3: a fake one, or the server whose URL is in
// DYNAMO_TEST_S3_ENDPOINT (tests/compat/s3).
#include "node/adapter/backup/thread_backup_storages.h"

#include <cstdlib>
#include <random>

#include "node/adapter/loop/asio_clock.h"
#include "tests/contract/backup_storage_contract.h"
#include "tests/lib/s3/fake_s3.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

std::string VariableOr(const std::string& name, const std::string& otherwise) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? otherwise : value;
}

class ThreadBackupHarness : public BackupStorageHarness {
 public:
  ThreadBackupHarness(const std::string& url, const BackupStorageSettings& settings,
                      AwsCredentials::Environment environment)
      : storages_(&scope_, &clock_, settings, std::move(environment)), storage_(storages_.Open(url).value()) {}
  ~ThreadBackupHarness() override {
    scope_.Kill();
    io_.restart();
    io_.poll();
  }

  BackupStorage& storage() override { return *storage_; }
  Scope& scope() override { return scope_; }
  void RunUntil(const std::function<bool()>& done) override {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (!done()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      io_.restart();
      io_.run_one_until(deadline);
    }
  }

 private:
  asio::io_context io_{1};
  AsioClock clock_{io_.get_executor()};
  Scope scope_{io_.get_executor()};
  ThreadBackupStorages storages_;
  std::shared_ptr<BackupStorage> storage_;
};

class FolderBackupHarness : private TemporaryDirectory, public ThreadBackupHarness {
 public:
  FolderBackupHarness()
      : ThreadBackupHarness("file://" + path(), {}, [](const std::string&) { return std::nullopt; }) {}
};

class S3BackupHarness : private FakeS3, public ThreadBackupHarness {
 public:
  S3BackupHarness()
      : ThreadBackupHarness("s3://backups/a prefix & more/" + std::to_string(std::random_device{}()),
                            {"", VariableOr("DYNAMO_TEST_S3_ENDPOINT", url()), ""},
                            [](const std::string& name) -> std::optional<std::string> {
                              if (name == "AWS_ACCESS_KEY_ID") return VariableOr(name, "id");
                              if (name == "AWS_SECRET_ACCESS_KEY") return VariableOr(name, "secret");
                              return std::nullopt;
                            }) {}
};

std::unique_ptr<BackupStorageHarness> MakeFolderBackupHarness() { return std::make_unique<FolderBackupHarness>(); }
std::unique_ptr<BackupStorageHarness> MakeS3BackupHarness() { return std::make_unique<S3BackupHarness>(); }

INSTANTIATE_TEST_SUITE_P(Folder, BackupStorageContract, ::testing::Values(&MakeFolderBackupHarness));
INSTANTIATE_TEST_SUITE_P(S3, BackupStorageContract, ::testing::Values(&MakeS3BackupHarness));

}  // namespace
}  // namespace dynamo

#include "node/adapter/backup/thread_backup_storages.h"

#include <functional>
#include <utility>
#include <vector>

#include "common/base/backup_file_name.h"
#include "common/s3/backup_url.h"
#include "node/adapter/backup/backup_folder.h"
#include "node/env/async/awaited.h"

namespace dynamo {
namespace {

// `Place` has the calls of BackupStorage, and blocks.
template <class Place>
class ThreadBackupStorage final : public BackupStorage {
 public:
  ThreadBackupStorage(std::shared_ptr<Place> place, Scope* scope, Clock* clock, BlockingCalls* calls)
      : place_(std::move(place)), scope_(scope), clock_(clock), calls_(calls) {}

  Async<Status> Put(std::string name, Bytes content) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return valid;
    co_return co_await Call<Status>(
        [place = place_, name = std::move(name), content = std::move(content)] { return place->Put(name, content); });
  }
  Async<Result<Bytes>> Get(std::string name, uint64_t offset, uint64_t bytes) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return Fail(std::move(valid.error()));
    co_return co_await Call<Result<Bytes>>(
        [place = place_, name = std::move(name), offset, bytes] { return place->Get(name, offset, bytes); });
  }
  Async<Result<std::vector<std::string>>> List(std::string folder) override {
    if (Status valid = CheckBackupFileName(folder); !valid) co_return Fail(std::move(valid.error()));
    co_return co_await Call<Result<std::vector<std::string>>>(
        [place = place_, folder = std::move(folder)] { return place->List(folder); });
  }
  Async<Status> Delete(std::string name) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return valid;
    co_return co_await Call<Status>([place = place_, name = std::move(name)] { return place->Delete(name); });
  }

 private:
  template <class T>
  Async<T> Call(std::function<T()> call) {
    const Awaited<T> answer(scope_);
    calls_->Run<T>(std::move(call), answer);
    if (!co_await answer.WaitUntil(clock_, clock_->Now() + ThreadBackupStorages::kCallTimeout)) {
      co_return Fail(Errc::kUnavailable, "the storage of backups does not answer");
    }
    co_return answer.Take();
  }

  std::shared_ptr<Place> place_;
  Scope* scope_;
  Clock* clock_;
  BlockingCalls* calls_;
};

}  // namespace

ThreadBackupStorages::ThreadBackupStorages(Scope* scope, Clock* clock, const BackupStorageSettings& settings,
                                           AwsCredentials::Environment environment, S3Options s3)
    : scope_(scope), clock_(clock), local_folder_(settings.local_folder), s3_(std::move(s3)) {
  s3_.SetServer(settings.s3_endpoint, settings.s3_region, environment);
  s3_.encryption = settings.s3_encryption;
  s3_.client.ca_file = settings.s3_ca_file;
  credentials_ =
      std::make_shared<AwsCredentials>(settings.credentials_directory, s3_.region, std::move(environment), s3_.client);
}

Result<BackupUrl> ThreadBackupStorages::Resolve(std::string_view url) const {
  if (local_folder_.empty() || !url.starts_with(kLocalBackupsUrl)) return ParseBackupUrl(url);
  return BackupUrl{.bucket = {}, .path = local_folder_ + std::string(url.substr(kLocalBackupsUrl.size()))};
}

Result<std::shared_ptr<BackupStorage>> ThreadBackupStorages::OpenOnTerms(const std::string& url,
                                                                         const StorageTerms& terms) {
  Result<BackupUrl> parsed = Resolve(url);
  if (!parsed) return Fail(std::move(parsed.error()));
  if (const auto known = opened_.find({url, terms}); known != opened_.end()) return known->second.storage;
  std::erase_if(opened_, [](const auto& entry) { return entry.second.storage.use_count() == 1; });
  Opened opened{std::make_unique<BlockingCalls>(scope_->executor()), nullptr};
  if (parsed->bucket.empty()) {
    opened.storage = std::make_shared<ThreadBackupStorage<const BackupFolder>>(
        std::make_shared<const BackupFolder>(std::move(parsed->path)), scope_, clock_, opened.calls.get());
  } else {
    if (Status any = credentials_->Check(); !any) return Fail(std::move(any.error()));
    S3Options options = s3_;
    if (!terms.encryption.empty()) options.encryption = terms.encryption;
    options.owner = terms.owner;
    auto bucket = S3Bucket::Make(std::move(parsed->bucket), std::move(parsed->path), std::move(options), credentials_);
    if (!bucket) return Fail(std::move(bucket.error()));
    opened.storage =
        std::make_shared<ThreadBackupStorage<S3Bucket>>(std::move(*bucket), scope_, clock_, opened.calls.get());
  }
  return opened_.emplace(std::pair(url, terms), std::move(opened)).first->second.storage;
}

}  // namespace dynamo

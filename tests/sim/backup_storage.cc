#include "tests/sim/backup_storage.h"

#include <algorithm>
#include <utility>

#include "common/base/backup_file_name.h"

namespace dynamo::sim {
namespace {

class SimBackupStorage : public BackupStorage {
 public:
  SimBackupStorage(SimWorld* world, ProcessId process, Scope* scope, SimBackupFolders* folders, const std::string& url)
      : world_(world),
        process_(process),
        scope_(scope),
        folders_(folders),
        prefix_(url.ends_with("/log") ? "log/" : ""),
        files_(&folders->SeenBy(process, url.substr(0, url.size() - prefix_.size()))) {}

  Async<Status> Put(std::string name, Bytes content) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return valid;
    if (Status there = co_await Travel(content.size()); !there) co_return there;
    if (folders_->full()) co_return Fail(Errc::kReadOnly, "the simulated storage of backups is full");
    (*files_)[prefix_ + name] = std::move(content);
    co_return co_await Travel();
  }

  Async<Result<Bytes>> Get(std::string name, uint64_t offset, uint64_t bytes) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return Fail(std::move(valid.error()));
    if (Status there = co_await Travel(); !there) co_return Fail(std::move(there.error()));
    const auto file = files_->find(prefix_ + name);
    if (file == files_->end()) co_return Fail(Errc::kNotFound, "the simulated storage of backups has no " + name);
    Bytes content = file->second.substr(std::min<uint64_t>(offset, file->second.size()), bytes);
    if (Status back = co_await Travel(); !back) co_return Fail(std::move(back.error()));
    co_return content;
  }

  Async<Result<std::vector<std::string>>> List(std::string folder) override {
    if (Status valid = CheckBackupFileName(folder); !valid) co_return Fail(std::move(valid.error()));
    if (Status there = co_await Travel(); !there) co_return Fail(std::move(there.error()));
    std::vector<std::string> names;
    for (const auto& [name, content] : *files_) {
      if (name.starts_with(prefix_ + folder + "/")) names.push_back(name.substr(prefix_.size()));
    }
    if (Status back = co_await Travel(); !back) co_return Fail(std::move(back.error()));
    co_return names;
  }

  Async<Status> Delete(std::string name) override {
    if (Status valid = CheckBackupFileName(name); !valid) co_return valid;
    if (Status there = co_await Travel(); !there) co_return there;
    files_->erase(prefix_ + name);
    co_return co_await Travel();
  }

 private:
  // Half of a call.
  Async<Status> Travel(uint64_t bytes = 0) {
    const Duration latency = folders_->DrawLatency() / 2 + folders_->TimeToSend(bytes);
    co_await scope_->Suspend([&](Scope::Ticket ticket) {
      world_->At(process_, world_->now() + latency, [scope = scope_, ticket] { scope->Resume(ticket); });
    });
    if (folders_->DrawFailure()) co_return Fail(Errc::kUnavailable, "the simulated storage of backups does not answer");
    co_return Status();
  }

  SimWorld* world_;
  ProcessId process_;
  Scope* scope_;
  SimBackupFolders* folders_;
  std::string prefix_;  // The folder of a log lies within that of its URL.
  SimBackupFolders::Files* files_;
};

}  // namespace

Result<std::shared_ptr<BackupStorage>> SimBackupStorages::OpenOnTerms(const std::string& url,
                                                                      const StorageTerms& /*terms*/) {
  if (!url.starts_with("file:///") && !url.starts_with("s3://")) {
    return Fail(Errc::kInvalidArgument, "\"" + url + "\" must begin with file:/// or s3://");
  }
  return std::make_shared<SimBackupStorage>(world_, process_, scope_, folders_, url);
}

}  // namespace dynamo::sim

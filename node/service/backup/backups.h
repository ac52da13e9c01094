// Runs the jobs of backups on shard 0 of the node that is asked for them, one at a time.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/service/backup/backup_node.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

class Backups : public BackupHandler {
 public:
  using RunRestore = std::function<Async<Status>(const BackupNode*, BackupProgressPtr)>;

  Backups(BackupNode node, RunRestore restore) : node_(std::move(node)), restore_(std::move(restore)) {}

  const BackupNode* node() const { return &node_; }

  Result<BackupProgress> StartJob(std::string operation_id, BackupJob job) override;
  Result<BackupProgress> CancelJob() override;
  std::optional<BackupProgress> Job(const std::string& operation_id) const override;
  std::vector<BackupProgress> Jobs() const override;
  Async<Result<BackupListing>> List(std::string url) override;

  // Jobs() returns the latest ones. Job() knows more, since the client that began one may be slow to ask for its end.
  static constexpr size_t kJobsListed = 100, kJobsKept = 1000;

 private:
  bool IsRunning() const { return !jobs_.empty() && jobs_.back()->state == BackupProgress::State::kRunning; }
  void ForgetAJob();
  Status Check(const BackupJob& job) const;
  static Async<> Run(Backups* self, BackupStoragePtr storage, BackupProgressPtr progress);
  Async<Status> RunJob(BackupStoragePtr storage, BackupProgressPtr progress);
  // Restores or verifies the job's backup, or the latest.
  Async<Status> ReadBackup(BackupStoragePtr storage, BackupProgressPtr progress);
  // All that a restore after a loss reads: the latest backup, and the log up to its latest time. One may be absent.
  Async<Status> VerifyLatest(BackupStoragePtr storage, BackupProgressPtr progress);

  BackupNode node_;
  RunRestore restore_;
  std::deque<BackupProgressPtr> jobs_;  // Oldest first. Only the last may be running.
};

}  // namespace dynamo

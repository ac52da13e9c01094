#include "node/service/backup/running_mark.h"

#include <fmt/format.h>

#include "common/base/hash.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr Duration kRenewEvery = std::chrono::minutes(1);

}  // namespace

Async<Status> RunningMark::Begin(std::string parent, bool reads) {
  parent_ = std::move(parent);
  reads_ = reads;
  const Status written = co_await Write();
  if (!written) co_return written;
  renewing_ = true;
  env_->scope->Spawn(Renew(this));
  co_return Status{};
}

Async<Status> RunningMark::Write() {
  peer::BackupRunning running;
  running.set_parent(parent_);
  running.set_reads(reads_);
  const WallMicros now = env_->clock->WallNow();
  running.set_time_us(now);
  const Status written = co_await storage_->Put(RunningOf(id_), EncodeBackupBlock(running));
  if (written) written_at_ = now;
  co_return written;
}

Async<> RunningMark::Renew(RunningMark* self) {
  while (!self->ended_) {
    self->stop_ = Event(*self->env_->scope);
    co_await WaitUntil(self->stop_, *self->env_->clock, self->env_->clock->Now() + kRenewEvery);
    if (self->ended_) break;
    const Status written = co_await self->Write();
    if (!written)
      self->env_->log.Warn("backup_mark_not_written backup={} error={}", self->id_, written.error().message);
  }
  self->stopped_.Set();
}

Async<> RunningMark::End() {
  ended_ = true;
  stop_.Set();
  if (!renewing_) co_return;
  // A write that is under way would bring the file back.
  co_await stopped_.Wait();
  const Status deleted = co_await storage_->Delete(RunningOf(id_));
  if (!deleted) env_->log.Warn("backup_mark_not_deleted backup={} error={}", id_, deleted.error().message);
}

bool RunningMark::IsRespected() const {
  return env_->clock->WallNow() < written_at_ + static_cast<WallMicros>(kBackupDeadAfter.count()) / 2;
}

Async<Status> WhileReading(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress,
                           Async<Status> work) {
  // The same at every node, so that a resumed job takes over the mark that its interrupted attempt has left.
  const std::string job =
      fmt::format("{}/{}/{}", ToString(shard->topology().cluster), progress->job.backup, progress->operation_id);
  RunningMark mark(&shard->env, std::move(storage), fmt::format("reader-{:016x}", Checksum64(job)));
  const Status marked = co_await mark.Begin(progress->job.backup, /*reads=*/true);
  // The folder may be one that this node can only read.
  if (!marked) shard->env.log.Warn("backup_not_protected_from_deletion error={}", Quoted(marked.error().message));
  const Status done = co_await std::move(work);
  co_await mark.End();
  co_return done;
}

}  // namespace dynamo

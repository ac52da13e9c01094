#include "node/service/backup/backup_deletion.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/protocol/log_files.h"

namespace dynamo {
namespace {

// NFS clients may not see new files of other nodes for so long.
constexpr Duration kFoldersCached = std::chrono::minutes(1);
constexpr Duration kLookForCancellation = std::chrono::seconds(1);

Async<Result<std::vector<std::string>>> FilesOf(BackupStoragePtr storage) {
  auto files = co_await ListFiles(storage, "packs");
  if (!files) co_return files;
  auto indexes = co_await ListFiles(storage, "indexes");
  if (!indexes) co_return indexes;
  std::ranges::move(*indexes, std::back_inserter(*files));
  co_return files;
}

Async<Status> DeleteAll(BackupStoragePtr storage, std::vector<std::string> files, BackupProgressPtr progress) {
  progress->parts = files.size();
  for (const std::string& file : files) {
    const Status goes_on = CheckCancelled(*progress);
    if (!goes_on) co_return goes_on;
    const Status deleted = co_await storage->Delete(file);
    if (!deleted) co_return deleted;
    ++progress->parts_done;
  }
  co_return Status{};
}

Async<Status> AddFilesInUse(BackupStoragePtr storage, FilesInUse* used) {
  const auto backups = co_await ReadBackups(std::move(storage), used);
  if (!backups) co_return Fail(backups.error());
  for (const StoredBackup& backup : *backups) {
    if (backup.manifest) continue;
    co_return Fail(Errc::kCorrupt, "files of deleted backups stay, because it is unknown which of them backup " +
                                       backup.id + " uses: " + backup.manifest.error().message);
  }
  co_return Status{};
}

}  // namespace

// The order of the steps is that of FilesToDelete.
Async<Status> DeleteUnused(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress) {
  // Also of backups that someone else deletes meanwhile: a new backup may have begun to use their packs.
  FilesInUse used;
  const Status kept = co_await AddFilesInUse(storage, &used);
  if (!kept) co_return kept;
  const TimePoint seen = shard->Now() + (progress->job.url.starts_with("file:") ? kFoldersCached : Duration(0));
  while (shard->Now() < seen && !progress->cancelled) {
    co_await shard->env.Sleep(kLookForCancellation);
  }
  if (progress->cancelled) co_return Fail(Errc::kUnavailable, "cancelled");
  auto files = co_await FilesOf(storage);
  if (!files) co_return Fail(std::move(files.error()));
  const auto running = co_await ReadRunning(storage, shard->env.clock->WallNow());
  if (!running) co_return Fail(running.error());
  const Status known = co_await AddFilesInUse(storage, &used);
  if (!known) co_return known;
  const Status deleted = co_await DeleteAll(storage, FilesToDelete(*files, running->alive, used), std::move(progress));
  if (!deleted) co_return deleted;
  for (const std::string& id : running->dead) {
    const Status forgotten = co_await storage->Delete(RunningOf(id));
    if (!forgotten) co_return forgotten;
  }
  co_return Status{};
}

std::set<std::string> BackupsToDelete(const std::vector<StoredBackup>& backups, const BackupJob& job,
                                      std::string_view cluster) {
  std::set<std::string> ids;
  uint32_t complete = 0;
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    if (!job.backup.empty()) {
      if (backup->id == job.backup) ids.insert(backup->id);
      continue;
    }
    if (!backup->manifest || backup->manifest->cluster != cluster) continue;
    if (complete >= job.keep && std::ranges::count(job.except, backup->id) == 0) ids.insert(backup->id);
    if (backup->manifest->complete) ++complete;
  }
  return ids;
}

Async<Status> DeleteBackups(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress) {
  auto backups = co_await ReadBackups(storage);
  if (!backups) co_return Fail(std::move(backups.error()));
  const auto running = co_await ReadRunning(storage, shard->env.clock->WallNow());
  if (!running) co_return Fail(running.error());
  const BackupJob& job = progress->job;
  for (const std::string& id : job.except) {
    if (std::ranges::count(*backups, id, &StoredBackup::id) > 0) continue;
    co_return Fail(Errc::kNotFound, "there is no backup " + id + ", which is to be kept: nothing was deleted");
  }
  std::set<std::string> ids = BackupsToDelete(*backups, job, ToBytes(shard->topology().cluster.value));
  if (const auto base = std::ranges::find_if(ids, [](const std::string& id) { return RoundInName(id).has_value(); });
      base != ids.end())
    co_return Fail(Errc::kConflict,
                   *base + " is a base of a log, which deletes its bases itself: shorten the log's days instead");
  for (const auto& [mark, reader] : running->alive) {
    if (!reader.reads() || ids.erase(reader.parent()) == 0) continue;
    progress->in_use.push_back(reader.parent());
    if (job.backup.empty()) continue;
    co_return Fail(Errc::kConflict, fmt::format("backup {} is being restored or verified: delete it afterwards. If the "
                                                "node that did so has died, delete {} first, or wait for a day",
                                                job.backup, RunningOf(mark)));
  }
  for (const std::string& id : ids) {
    if (progress->cancelled) co_return Fail(Errc::kUnavailable, "cancelled");
    const Status deleted = co_await storage->Delete(ManifestOf(id));
    if (!deleted) co_return deleted;
    progress->deleted.push_back(id);
    shard->env.log.Info("backup_deleted backup={}", id);
  }
  const Status cleaned = co_await DeleteUnused(shard, storage, progress);
  if (cleaned && ids.empty() && !job.backup.empty()) {
    co_return Fail(Errc::kNotFound, "there is no backup " + job.backup + " in " + job.url);
  }
  co_return cleaned;
}

}  // namespace dynamo

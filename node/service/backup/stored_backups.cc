#include "node/service/backup/stored_backups.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "node/env/async/task_group.h"

namespace dynamo {
namespace {

constexpr size_t kIdBytesMax = 100;
constexpr uint64_t kMicrosPerSecond = 1'000'000;

bool IsAlphanumeric(char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'); }

// What follows the last slash.
std::string BaseName(const std::string& name) { return name.substr(name.rfind('/') + 1); }

bool IsUnreadable(const Error& error) { return error.code == Errc::kCorrupt || error.code == Errc::kUnsupported; }

std::pair<uint64_t, std::string> OrderInTimeOf(const StoredBackup& backup) {
  return {backup.manifest ? backup.manifest->began_us : 0, backup.id};
}

ManifestOutline OutlineOf(const peer::BackupManifest& manifest) {
  ManifestOutline outline{.cluster = manifest.cluster(),
                          .partitions = manifest.partitions(),
                          .ring_seed = manifest.ring_seed(),
                          .began_us = manifest.began_us(),
                          .ended_us = manifest.ended_us(),
                          .cut_us = manifest.cut().time_us(),
                          .complete = manifest.gaps().empty()};
  for (const peer::BackedUpPart& part : manifest.parts()) {
    outline.objects += part.objects();
    outline.bytes += part.bytes();
    outline.bytes_written += part.bytes_written();
  }
  return outline;
}

}  // namespace

bool IsBackupId(std::string_view id) {
  // Not "..", and no hidden file.
  return !id.empty() && id.size() <= kIdBytesMax && IsAlphanumeric(id.front()) &&
         std::ranges::all_of(id, [](char c) { return IsAlphanumeric(c) || c == '.' || c == '_' || c == '-'; });
}

std::string NewBackupId(WallMicros now, uint64_t random) {
  return fmt::format("{:%Y%m%dT%H%M%SZ}-{:04x}", fmt::gmtime(static_cast<std::time_t>(now / kMicrosPerSecond)),
                     random & 0xffff);
}

bool IsIdFromBefore(std::string_view id, WallMicros time) {
  std::string then = NewBackupId(time, /*random=*/0);
  then.resize(then.find('-'));
  const std::string_view begin = id.substr(0, then.size());
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto alike = [&](char a, char b) { return is_digit(a) ? is_digit(b) : a == b; };
  return std::ranges::equal(begin, then, alike) && begin < then;
}

Async<Status> ChangesInFile::Read(BackupStoragePtr storage, std::string name, uint64_t bytes) {
  name_ = std::move(name);
  Result<Bytes> stored = co_await storage->Get(name_);
  if (!stored) co_return Fail(ErrorInBackupFile(name_, stored.error()));
  content_ = *std::move(stored);
  Result<std::vector<std::string_view>> blocks = SplitIntoBlocks(content_);
  if (!blocks || content_.size() != bytes)
    co_return Fail(ErrorInBackupFile(name_, {Errc::kCorrupt, "cut off or damaged"}));
  blocks_ = *std::move(blocks);
  co_return Status{};
}

Result<peer::BackupRecords> ChangesInFile::Block(size_t block) const {
  peer::BackupRecords records;
  const Status decoded = DecodeBackupBlock(blocks_.at(block), &records);
  if (!decoded) return Fail(ErrorInBackupFile(name_, decoded.error()));
  return records;
}

Async<Result<std::vector<std::string>>> ListFiles(BackupStoragePtr storage, std::string folder) {
  auto names = co_await storage->List(std::move(folder));
  if (!names) co_return Fail(std::move(names.error()));
  co_return FilesOfThisFolder(std::move(*names));
}

Async<Status> DeleteFolder(Scope* scope, BackupStoragePtr storage, std::string folder) {
  constexpr size_t kDeletionsAtOnce = 8;
  const auto names = co_await storage->List(std::move(folder));
  if (!names) co_return Fail(names.error());
  for (size_t next = 0; next < names->size();) {
    std::vector<Async<Status>> deletions;
    while (next < names->size() && deletions.size() < kDeletionsAtOnce)
      deletions.push_back(storage->Delete((*names)[next++]));
    for (const Status& deleted : co_await AwaitAll(scope, std::move(deletions))) {
      if (!deleted) co_return deleted;
    }
  }
  co_return Status{};
}

Async<Status> CheckSameFolder(BackupStoragePtr storage, std::string file) {
  const Result<Bytes> there = co_await storage->Get(file);
  if (there) co_return Status{};
  if (there.error().code != Errc::kNotFound) co_return Fail(there.error().code, file + ": " + there.error().message);
  co_return Fail(Errc::kNotFound,
                 "it has another folder there than the node that runs the backup: mount the same one on all nodes");
}

Async<Result<std::vector<StoredBackup>>> ReadBackups(BackupStoragePtr storage, FilesInUse* used) {
  const auto names = co_await ListFiles(storage, "manifests");
  if (!names) co_return Fail(names.error());
  std::vector<StoredBackup> backups;
  for (const std::string& name : *names) {
    auto manifest = co_await ReadBackupFile<peer::BackupManifest>(storage, name);
    if (!manifest) {
      if (manifest.error().code == Errc::kNotFound) continue;  // It has just been deleted.
      if (!IsUnreadable(manifest.error())) co_return Fail(std::move(manifest.error()));
    }
    if (name == ManifestOf("folder") && (!manifest || manifest->id() != "folder")) continue;
    if (manifest && used != nullptr) used->Add(*manifest);
    backups.push_back(StoredBackup{BaseName(name), manifest.map(OutlineOf)});
  }
  std::ranges::sort(backups, {}, OrderInTimeOf);
  co_return backups;
}

Async<Result<RunningBackups>> ReadRunning(BackupStoragePtr storage, WallMicros now) {
  const auto names = co_await ListFiles(storage, "running");
  if (!names) co_return Fail(names.error());
  RunningBackups running;
  for (const std::string& name : *names) {
    auto backup = co_await ReadBackupFile<peer::BackupRunning>(storage, name);
    if (!backup && backup.error().code == Errc::kNotFound) continue;  // It has just ended.
    if (name == RunningOf("folder") && (backup ? backup->time_us() == 0 : IsUnreadable(backup.error()))) continue;
    if (!backup) co_return Fail(std::move(backup.error()));
    if (now > backup->time_us() + static_cast<WallMicros>(kBackupDeadAfter.count())) {
      running.dead.push_back(BaseName(name));
    } else {
      running.alive[BaseName(name)] = std::move(*backup);
    }
  }
  co_return running;
}

}  // namespace dynamo

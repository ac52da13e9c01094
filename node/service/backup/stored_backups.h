// The files of a backup folder, as the jobs read them; node/protocol/backup_files.h lists them.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "node/env/async/scope.h"
#include "node/env/backup_storage.h"
#include "node/protocol/backup_files.h"

namespace dynamo {

using BackupStoragePtr = std::shared_ptr<BackupStorage>;

// The detail of an error whose message begins with the name of the file.
struct NamesBackupFile {};
inline Error ErrorInBackupFile(const std::string& name, const Error& cause) {
  return {cause.code, name + ": " + cause.message, Effect::kUnstated, NamesBackupFile{}};
}

// Errors as BackupStorage::Get and DecodeBackupBlock, with the detail NamesBackupFile.
template <class Message>
Async<Result<Message>> ReadBackupFile(BackupStoragePtr storage, std::string name) {
  const Result<Bytes> stored = co_await storage->Get(name);
  if (!stored) co_return Fail(ErrorInBackupFile(name, stored.error()));
  Message message;
  const Status decoded = DecodeBackupBlock(*stored, &message);
  if (!decoded) co_return Fail(ErrorInBackupFile(name, decoded.error()));
  co_return message;
}

// A file of changes in memory. Errors as ReadBackupFile.
class ChangesInFile {
 public:
  ChangesInFile() = default;
  ChangesInFile(const ChangesInFile&) = delete;
  ChangesInFile& operator=(const ChangesInFile&) = delete;

  // `bytes`: the size that it must have.
  Async<Status> Read(BackupStoragePtr storage, std::string name, uint64_t bytes);
  size_t blocks() const { return blocks_.size(); }
  Result<peer::BackupRecords> Block(size_t block) const;

 private:
  std::string name_;
  Bytes content_;
  std::vector<std::string_view> blocks_;
};

// As BackupStorage::List, without the files of other backup folders inside this one.
Async<Result<std::vector<std::string>>> ListFiles(BackupStoragePtr storage, std::string folder);

// Deletes all files below the folder. `scope` outlives the call.
Async<Status> DeleteFolder(Scope* scope, BackupStoragePtr storage, std::string folder);

// Whether this node sees a file that the node of the job has written. kNotFound: it has another folder.
Async<Status> CheckSameFolder(BackupStoragePtr storage, std::string file);

inline std::string ManifestOf(const std::string& id) { return "manifests/" + id; }
inline std::string RunningOf(const std::string& id) { return "running/" + id; }

// Whether it may be a backup's id, which is part of names of files.
bool IsBackupId(std::string_view id);
// Sorts by time. Nodes that begin in the same second draw different ones.
std::string NewBackupId(WallMicros now, uint64_t random);
// Whether the id begins with a time, as those of NewBackupId do, and that is in a second before `time`.
bool IsIdFromBefore(std::string_view id, WallMicros time);

// A manifest without its lists, which take hundreds of kilobytes.
struct ManifestOutline {
  Bytes cluster;
  uint32_t partitions = 0;
  uint64_t ring_seed = 0;
  WallMicros began_us = 0, ended_us = 0, cut_us = 0;
  uint64_t objects = 0, bytes = 0, bytes_written = 0;
  bool complete = false;
};

struct StoredBackup {
  std::string id;
  Result<ManifestOutline> manifest;  // kCorrupt, kUnsupported: it cannot be read.
};
// Oldest first; those that cannot be read come before. One whole manifest is in memory at a time, and is added to
// `used` unless that is null.
Async<Result<std::vector<StoredBackup>>> ReadBackups(BackupStoragePtr storage, FilesInUse* used = nullptr);

struct RunningBackups {
  std::map<std::string, peer::BackupRunning> alive;  // By id.
  std::vector<std::string> dead;                     // Without news for kBackupDeadAfter.
};
inline constexpr Duration kBackupDeadAfter = std::chrono::hours(24);
Async<Result<RunningBackups>> ReadRunning(BackupStoragePtr storage, WallMicros now);

}  // namespace dynamo

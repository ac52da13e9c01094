// The folder of a log, as jobs and restores read it; node/protocol/log_files.h lists its files. Errors: of the storage,
// and kCorrupt or kUnsupported for a file, which the message names.
#pragma once

#include <map>
#include <optional>

#include "node/env/handler/backup_handler.h"
#include "node/protocol/log_files.h"
#include "node/service/backup/stored_backups.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Of the folder "log" within the folder of a URL. That folder itself exists only once this file does.
inline constexpr const char* kLogFolderFile = "log/folder";

// Where the backup or the base of a restore is.
inline std::string FolderUrlOf(const BackupJob& job) { return job.reads_log() ? LogUrlOf(job.url) : job.url; }

struct StoredLog {
  BackupStoragePtr storage;  // Of LogUrlOf.
  bool is_own = false;       // The folder belongs to this cluster.
  Bytes owner = {};          // As in BackupFolder.
};
// `url`: as users give it. kNotFound: there is no log. `shard` outlives all these calls.
Async<Result<StoredLog>> OpenLog(const ShardContext* shard, std::string url);
// Of the files of the latest rounds, those with this number or a higher one, in ascending order.
Async<Result<std::vector<std::string>>> ListRoundsFrom(BackupStoragePtr storage, uint64_t first);
// As of the last round that can be read. Empty: there is none. `damage`, unless it is nullptr, gets the error of a
// later round.
Async<Result<peer::LogState>> ReadLastState(BackupStoragePtr storage, std::string* damage = nullptr);

LogWindow IntervalsOf(const peer::LogState& state);

// kNotFound: there is no such pin.
Async<Result<peer::LogPin>> ReadPin(BackupStoragePtr storage, std::string id);
// By id, so the oldest first. Each definition has only the name and the id. An error is kCorrupt.
using PinSummaries = std::map<std::string, Result<peer::LogPin>>;
// A pin never changes, so this reads only those that `known` lacks. `known` outlives the call.
Async<Status> ReadPins(const ShardContext* shard, BackupStoragePtr storage, PinSummaries* known);

// Adds the window and the pins, or why they cannot be read.
Async<> ListLog(const ShardContext* shard, std::string url, BackupListing* listing);

// What a restore from the log begins with.
struct PlaceInLog {
  BackupStoragePtr storage;
  peer::LogBase base;
  WallMicros time_us = 0;
  uint64_t stamp = 0;
};
// The job has a time or a pin. Waits up to a minute for this cluster's log to reach it. kNotFound: the log lacks it.
Async<Result<PlaceInLog>> FindInLog(const ShardContext* shard, BackupJob job);
// Waits for some rounds if this cluster's log in the folder is about to reach the time.
Async<> AwaitTimeInLog(const ShardContext* shard, std::string url, WallMicros time);
// Extends the cut in the manifest of the base to the place. `manifest` outlives the call.
Async<Status> ExtendCut(const ShardContext* shard, PlaceInLog place, peer::BackupManifest* manifest);

}  // namespace dynamo

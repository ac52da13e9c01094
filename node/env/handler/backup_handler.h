// The interface through which the admin API makes, checks and restores backups. Each node has one instance, on shard 0.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "node/core/version/ordered_bucket.h"
#include "node/env/async/async.h"

namespace dynamo {

struct BackupJob {
  enum class Kind : uint8_t { kCreate, kVerify, kRestore, kDelete };
  Kind kind = Kind::kCreate;
  std::string url;
  std::string backup;  // Its id. Empty: a new one by the time, or for kVerify and kRestore the latest.
  bool full = false;   // kCreate: use no packs of earlier backups.
  bool share = false;  // kCreate: the folder may have backups of other clusters.
  // kDelete without `backup`: all backups of this cluster but the latest complete ones, so many, and those in `except`.
  uint32_t keep = 0;
  std::vector<std::string> except;
  // kRestore:
  bool replace = false;  // Existing objects give way, unless they were written since the restore began.
  bool dry_run = false;
  std::string type, bucket, key;  // Only these; empty: all.
  std::string as;                 // The new name of the table that `bucket` names; empty: the same.
  bool resume_only = false;       // Fail unless a member remembers when the operation with this id began.

  // kRestore of tables from the log in `url`, as they were at a time or at a pin. `type` is then that of tables or
  // empty, and `backup` is empty.
  static constexpr WallMicros kLatest = UINT64_MAX;
  WallMicros at_us = 0;
  std::string pin = {};
  bool without_tables = false;  // kRestore of a backup: the tables come from the log instead.

  // Of a restore that the cluster runs by itself: the table in the log, and the table `as`, which exists.
  uint64_t source_table = 0, target_table = 0;

  // Set by the restore: the types that the cluster has deleted since the backup. Only `type` brings one of them back.
  std::set<std::string> deleted_types = {};

  bool reads_log() const { return at_us != 0 || !pin.empty(); }
  bool Covers(const std::string& bucket_type) const {
    if (without_tables && bucket_type == kTablesType) return false;
    return type.empty() ? !deleted_types.contains(bucket_type) : type == bucket_type;
  }
  bool operator==(const BackupJob&) const = default;
};

struct BackupProgress {
  std::string operation_id;
  BackupJob job;  // With the backup's id.
  enum class State : uint8_t { kRunning, kDone, kFailed };
  State state = State::kRunning;
  std::string error;                   // kRunning: what the job has been waiting for; empty: it advances.
  uint64_t parts = 0, parts_done = 0;  // A part is a partition for one N.
  uint64_t objects = 0;
  uint64_t bytes = 0;              // Of these objects, not compressed.
  uint64_t bytes_written = 0;      // kCreate: compressed.
  uint64_t kept = 0;               // kRestore: the cluster had an object under the key.
  uint64_t expired = 0;            // kRestore: keys of Redis whose time to live has ended.
  uint64_t younger = 0;            // kRestore: written or deleted since the restore began.
  std::vector<std::string> gaps;   // What may be missing, or is damaged; empty: nothing.
  std::vector<std::string> notes;  // kRestore: what is switched off or on in the tables.
  // kDelete: ids of backups. Those in use would have been deleted, but are being restored or verified.
  std::vector<std::string> deleted, in_use;
  WallMicros cut_us = 0;   // kCreate, kRestore: the tables are as they were at this time. 0: they are not one cut.
  bool cancelled = false;  // A running job soon fails.
  WallMicros began_us = 0, ended_us = 0;  // 0: not yet.
};

struct BackupSummary {
  std::string id;
  WallMicros began_us = 0, ended_us = 0;
  uint64_t objects = 0, bytes = 0, bytes_written = 0;
  bool complete = false;
  bool latest = false;     // Restored if no other is named.
  std::string unreadable;  // Why its manifest cannot be read; empty: it can.
  WallMicros cut_us = 0;   // As in BackupProgress.
};

// Each time in it, with both ends, can be restored.
struct LogInterval {
  WallMicros earliest_us = 0, latest_us = 0;

  bool operator==(const LogInterval&) const = default;
};
// The oldest first. Between two intervals is a *hole*.
using LogWindow = std::vector<LogInterval>;

struct PinSummary {
  std::string id, name, table;
  WallMicros created_us = 0;
};

struct BackupListing {
  std::vector<BackupSummary> backups;
  bool of_other_cluster = false;  // The folder is known to belong to another cluster.
  LogWindow log = {};             // Of the log in the folder. Empty: there is none, or it has no base yet.
  std::vector<PinSummary> pins = {};
  std::string log_error = {};    // Why the log or its pins cannot be read.
  std::string log_cluster = {};  // The id of the cluster that may write the log. Empty: there is no log.
  uint64_t log_rounds = 0;       // Rises while that cluster runs, also in a hole.
};

class BackupHandler {
 public:
  virtual ~BackupHandler() = default;

  // Returns at once. A repeated id refers to the same job. kInvalidArgument: malformed URL; kUnavailable: this node is
  // not serving; kOverloaded: another job is running here; kAlreadyExists: the id is that of a job with other
  // arguments.
  virtual Result<BackupProgress> StartJob(std::string operation_id, BackupJob job) = 0;
  // Tells the job that is running here to end, after the parts that it is working on. kNotFound: there is none.
  virtual Result<BackupProgress> CancelJob() = 0;
  // nullopt: unknown, or too old.
  virtual std::optional<BackupProgress> Job(const std::string& operation_id) const = 0;
  // Those that are not too old, oldest first.
  virtual std::vector<BackupProgress> Jobs() const = 0;
  // Oldest first.
  virtual Async<Result<BackupListing>> List(std::string url) = 0;
};

}  // namespace dynamo

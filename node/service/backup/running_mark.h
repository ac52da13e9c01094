// The file running/ID. While it is there, deletions keep the files that the backup writes, and those of its parent. A
// restore or check has one, too, with an id of its own, so that the backup that it reads stays.
#pragma once

#include <string>
#include <utility>

#include "node/env/shard_env.h"
#include "node/service/backup/backup_node.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

class RunningMark {
 public:
  // `env` outlives this, and this outlives End.
  RunningMark(const ShardEnv* env, BackupStoragePtr storage, std::string id)
      : env_(env), storage_(std::move(storage)), id_(std::move(id)), stop_(*env->scope), stopped_(*env->scope) {}

  // Writes the file. If that works, writes it again every minute until End. `reads`: the parent, and writes no backup.
  Async<Status> Begin(std::string parent, bool reads = false);
  // Deletes the file, if it was written.
  Async<> End();
  // Whether deletions have respected the file so far. False if it could not be written for long.
  bool IsRespected() const;

 private:
  Async<Status> Write();
  static Async<> Renew(RunningMark* self);

  const ShardEnv* env_;
  BackupStoragePtr storage_;
  std::string id_, parent_;
  WallMicros written_at_ = 0;
  bool reads_ = false, renewing_ = false, ended_ = false;
  Event stop_, stopped_;
};

// Runs a restore or check of the job's backup under a mark. `shard` outlives the call.
Async<Status> WhileReading(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress,
                           Async<Status> work);

}  // namespace dynamo

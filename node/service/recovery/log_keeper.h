// The jobs of the log and its metrics, on shard 0. No round runs in a cluster that has never had a log.
#pragma once

#include "node/env/handler/recovery_handler.h"
#include "node/service/recovery/log_bases.h"
#include "node/service/recovery/table_restores.h"

namespace dynamo {

LogStatus StatusOfLog(const peer::LogState& state, WallMicros now);

class LogKeeper {
 public:
  // The pointers outlive it, and are of shard 0. `on_refresh` is called every few seconds in a cluster that has had a
  // log.
  LogKeeper(const BackupNode* node, LogRecord* record, Backups::RunRestore restore, std::function<void()> on_refresh);

 private:
  // After each refresh of the catalog.
  void OnRecord(const table::Record& record);
  // Keeps the log's settings on this node's disk, for Resume.
  Async<Result<Duration>> Remember();
  // Starts the log again after the catalog was lost with its state.
  Async<Status> Resume();
  void Measure();

  ShardContext* shard_;
  LogRecord* record_;
  LogRounds rounds_;
  LogBases bases_;
  TableRestores restores_;
  std::function<void()> on_refresh_;
  Gauge &lag_, &ahead_, &holes_, &current_;
  bool measures_ = false;
  std::optional<Bytes> stored_settings_;  // nullopt: they have not been read yet.
  Job remembering_{shard_->env, [this] { return Remember(); }};
};

}  // namespace dynamo

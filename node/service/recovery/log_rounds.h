// Runs the rounds of the log while this node leads the catalog (rules R8 and R9 of docs/dev/recovery.md).
#pragma once

#include <optional>

#include "node/env/async/job.h"
#include "node/service/backup/feed_reader.h"
#include "node/service/backup/stored_log.h"
#include "node/service/recovery/log_record.h"

namespace dynamo {

// As OpenLog. kWrongCluster: another cluster has taken the folder over.
Async<Result<BackupStoragePtr>> OpenOwnLog(const ShardContext* shard, std::string url);

// On shard 0.
class LogRounds {
 public:
  // The pointers outlive it. `on_round` is called after each round that was stored.
  LogRounds(const BackupNode* node, LogRecord* record, std::function<void()> on_round);

  void Wake() { job_.Wake(); }
  // Ends the pause until the next round.
  void Hurry() { job_.Hurry(); }

 private:
  Async<Result<Duration>> Turn();
  Async<Status> EndOldReaders(peer::LogState state);
  Async<Status> ChooseReader(std::string url);
  Async<Status> BeginReader();
  Async<Status> RunRound(peer::LogState state);
  // Once for each reader at this node. False: the folder had later rounds than the catalog, and the round begins again.
  Async<Result<bool>> ContinuesFolder(BackupStoragePtr storage, uint64_t next_round);
  // Ends the reader if `has_failed` holds for the present state, and returns whether it does.
  Async<Result<bool>> BeginHole(std::string cause, std::function<bool(const peer::LogState&)> has_failed);
  // The manifest, the state, and then the cursors.
  Async<Status> StoreRound(BackupStoragePtr storage, peer::LogState state, FeedReader::Seals seals);

  const BackupNode* node_;
  ShardContext* shard_;
  LogRecord* record_;
  std::function<void()> on_round_;
  std::optional<FeedReader> reader_;
  uint64_t compared_reader_ = 0;
  FailureLog failures_{LogLevel::kWarn, "table_log_waits"};
  Job job_;
};

}  // namespace dynamo

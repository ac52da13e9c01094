// Makes the bases of the log, and deletes what neither the window nor a pin needs (rule R14 of docs/dev/recovery.md).
// Both begin at the node that leads the catalog. A base goes on if another node takes over.
#pragma once

#include "node/service/recovery/log_rounds.h"

namespace dynamo {

// On shard 0.
class LogBases {
 public:
  // The pointers outlive it. `on_base` is called when a base waits for a round.
  LogBases(const BackupNode* node, LogRecord* record, std::function<void()> on_base);

  // After each round of this node.
  void OnRound();
  // Cancels a base that the log would not continue.
  void OnState();

 private:
  Async<Result<Duration>> Turn();
  Async<Status> MakeBase(peer::LogState state);
  Async<Status> AddBase(peer::LogBase base);

  Async<Status> Tidy();
  // The ids of the bases that a pin or a restore needs.
  Async<Result<std::set<std::string>>> NeededBases(BackupStoragePtr storage, peer::LogState state);
  Async<Status> DeleteBases(BackupStoragePtr storage, peer::LogState state);
  // Returns the first folder that is left.
  Async<Result<uint64_t>> DeleteRounds(BackupStoragePtr storage, peer::LogState state);

  const BackupNode* node_;
  ShardContext* shard_;
  LogRecord* record_;
  std::function<void()> on_base_;
  BackupProgressPtr making_;
  uint64_t making_for_ = 0;  // The reader.
  bool tidies_ = false;
  FailureLog failures_{LogLevel::kWarn, "table_log_base_waits"};
  Job job_;
};

}  // namespace dynamo

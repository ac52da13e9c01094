// Fills the tables of RecoveryHandler::StartRestore, one after the other, while this node leads the catalog. No client
// repeats such a restore, so the catalog lists the table until it is active or deleted.
#pragma once

#include "node/env/async/job.h"
#include "node/service/backup/backups.h"
#include "node/service/recovery/log_record.h"

namespace dynamo {

// The tables that wait for their items. Each has `restoring`. `tables` outlives the call.
Async<Result<std::vector<table::TablePtr>>> ReadWaitingRestores(table::Tables* tables);

// On shard 0.
class TableRestores {
 public:
  // The pointers outlive it.
  TableRestores(const BackupNode* node, LogRecord* record, Backups::RunRestore restore);

  void Wake() { job_.Wake(); }

 private:
  Async<Result<Duration>> Turn();
  Async<Status> Fill(table::TablePtr table);
  // Whether this node still leads, and the table still waits for its items.
  Async<bool> IsStillWanted(table::TablePtr table);

  const BackupNode* node_;
  ShardContext* shard_;
  LogRecord* record_;
  Backups::RunRestore restore_;
  FailureLog failures_{LogLevel::kWarn, "table_restore_waits"};
  Job job_;
};

}  // namespace dynamo

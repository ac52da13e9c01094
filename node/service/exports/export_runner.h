// Makes the running exports, one after the other, while this node leads the catalog. A new leader begins an export
// again.
#pragma once

#include "node/env/async/job.h"
#include "node/service/backup/backup_node.h"
#include "node/service/exports/exports.h"

namespace dynamo {

// On shard 0.
class ExportRunner {
 public:
  // Both outlive it.
  ExportRunner(table::TableCalls* calls, Exports* exports);

  void Wake() { job_.Wake(); }

 private:
  Async<Result<Duration>> Turn();
  // Ends the export, unless a later attempt may succeed. Fails with the reason for that attempt.
  Async<Status> Advance(TableExport state);
  // The pointers outlive these calls.
  Async<Status> AttemptWhileLeading(TableExport* state, BackupProgressPtr progress);
  Async<Status> Attempt(TableExport* state, BackupProgressPtr progress);
  Async<Result<PlaceOfExport>> FindPlace(const TableExport* state);
  Async<> DeleteRuns(BackupStoragePtr log);

  table::TableCalls* calls_;
  LocalShard* shard_;
  Exports* exports_;
  std::map<std::string, int> failed_attempts_;  // By id.
  Counter &completed_, &failed_;
  FailureLog failures_{LogLevel::kWarn, "table_export_waits"};
  Job job_;
};

}  // namespace dynamo

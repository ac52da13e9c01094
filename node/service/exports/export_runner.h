// Begins the running exports, one after the other, while this node leads the catalog. It goes on with an export after
// it has lost the lead. A leader begins the export of another node again only if the beat of that one stands still.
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
  struct SeenBeat {
    uint64_t beat = 0;
    TimePoint since{};
  };

  Async<Result<Duration>> Turn();
  bool MayTake(const TableExport& state);
  // Ends the export, unless a later attempt may succeed. Fails with the reason for that attempt.
  Async<Status> Advance(TableExport state);
  // The pointers outlive these calls.
  Async<Status> AttemptWhileHolding(TableExport* state, BackupProgressPtr progress);
  Async<Status> Attempt(TableExport* state, BackupProgressPtr progress);
  Async<Result<PlaceOfExport>> FindPlace(const TableExport* state);
  Async<> DeleteRuns(BackupStoragePtr log, std::string id);

  table::TableCalls* calls_;
  LocalShard* shard_;
  Exports* exports_;
  uint64_t self_ = 0;                           // As a maker. It is drawn for the first export.
  std::map<std::string, int> failed_attempts_;  // By id.
  std::map<std::string, SeenBeat> beats_;       // Likewise.
  Counter &completed_, &failed_;
  FailureLog failures_{LogLevel::kWarn, "table_export_waits"};
  Job job_;
};

}  // namespace dynamo

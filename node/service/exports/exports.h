// The records of exports in the catalog. The running ones share one record, so that a compare-and-swap orders the
// requests with one token. Each ended export has its own.
#pragma once

#include <functional>

#include "node/env/handler/export_handler.h"
#include "node/service/recovery/log_record.h"

namespace dynamo {

// One for each shard. Errors as table::TableHandler.
class Exports final : public ExportHandler {
 public:
  // Both outlive it.
  Exports(table::Catalog* catalog, LogRecord* log)
      : catalog_(catalog), calls_(catalog->calls()), shard_(calls_->shard()), log_(log) {}

  Async<Result<TableExport>> Start(ExportOrder order) override;
  Async<Result<TableExport>> Load(std::string id) override;
  Async<Result<std::vector<TableExport>>> List(std::string before, size_t limit) override;

  struct Running {
    std::vector<TableExport> exports;  // The oldest first.
    consistent::Version version = 0;
  };
  Async<Result<Running>> ReadRunning();
  // Raises the beat if the export is this maker's, or takes it over if it still has `seen_beat`. False: neither.
  Async<Result<bool>> Hold(std::string id, uint64_t maker, std::optional<uint64_t> seen_beat);
  // Returns the place that the export has afterwards: the first one counts. kNotFound: it has ended.
  Async<Result<PlaceOfExport>> FixPlace(std::string id, PlaceOfExport place);
  // The first outcome counts.
  Async<Status> End(TableExport ended);

 private:
  Status CheckDestination(const ExportOrder& order) const;
  // kConflict: the record has changed since it was read.
  Async<Status> StoreRunning(Running running);
  // Runs again if another change came first.
  Async<Status> ChangeRunning(std::function<void(std::vector<TableExport>*)> change);
  // As Start. kConflict: as StoreRunning.
  Async<Result<TableExport>> TryToAdd(TableExport added);
  // The newest first, from the id `from` to the one before `before`.
  Async<Result<std::vector<TableExport>>> ListEnded(std::string from, std::string before, size_t limit);
  Async<Status> DeleteOld();

  table::Catalog* catalog_;
  table::TableCalls* calls_;
  LocalShard* shard_;
  LogRecord* log_;
  // The requests of one shard would otherwise only undo each other's attempts.
  Mutex turns_{shard_->env.scope, /*waiters_max=*/512};
};

}  // namespace dynamo

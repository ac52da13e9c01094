// Serves the APIs' requests about the log of tables on one shard. The jobs are in log_keeper.h.
#pragma once

#include "node/env/handler/recovery_handler.h"
#include "node/service/backup/stored_log.h"
#include "node/service/recovery/log_record.h"
#include "node/service/values/table/tables.h"

namespace dynamo {

class Recovery final : public RecoveryHandler {
 public:
  // `tables` outlives it.
  explicit Recovery(table::Tables* tables)
      : tables_(tables), shard_(tables->calls()->shard()), record_(tables->catalog()) {}

  LogRecord* record() { return &record_; }

  Async<Result<LogStatus>> ReadLog() override;
  LogStatus LastSeenLog() const override;
  Async<Result<LogStatus>> SetLog(LogSettings settings) override;
  Async<Result<Pin>> CreatePin(std::string name, table::TablePtr table, table::TableSize size) override;
  Async<Result<Pin>> LoadPin(std::string id) override;
  Async<Result<std::vector<Pin>>> ListPins() override;
  Async<Status> DeletePin(std::string id) override;
  Async<Result<table::Definition>> StartRestore(TableRestore restore) override;

 private:
  static constexpr size_t kWaitingMax = 32;

  struct RunningLog {
    peer::LogState state;
    BackupStoragePtr storage;
  };
  Async<Result<RunningLog>> OpenRunningLog();
  // The requests about pins take turns, and are answered in time even if the destination hangs.
  template <class T>
  Async<Result<T>> InTurn(Async<Result<T>> work);
  template <class T>
  Async<Result<T>> AfterOthers(Async<Result<T>> work, TimePoint deadline);
  // Each of these four runs in its turn. No pin is made after the deadline.
  Async<Result<Pin>> WritePin(peer::LogPin pin, TimePoint deadline);
  Async<Result<Pin>> ReadOnePin(std::string id);
  Async<Result<std::vector<Pin>>> ReadAllPins();
  Async<Status> RemovePin(std::string id);
  // For a log that names no days, so that it shortens no window.
  Async<Result<uint32_t>> LongestDays(std::string url);
  // The tables that the latest time of the log restores.
  Async<Result<std::vector<table::Definition>>> LastTablesOf(std::string url, BackupStoragePtr storage);
  // kConflict: this cluster does not continue one of these tables.
  Async<Status> CheckHasTablesOf(std::string url, BackupStoragePtr storage);
  // The backups beside the log go with it, unless they are those of a third cluster.
  Async<Status> InheritBackups(BackupStoragePtr folder, Bytes predecessor);
  Async<Status> PutOwner(BackupStoragePtr folder, std::string file);
  // Makes the folder this cluster's.
  Async<Status> ClaimFolder(LogSettings settings);
  // Rule R13. Sets the cut and its time.
  Async<Status> ChooseCut(peer::LogPin* pin);

  table::Tables* tables_;
  LocalShard* shard_;
  LogRecord record_;
  Mutex turns_{shard_->env.scope, kWaitingMax};
  PinSummaries pins_;
};

}  // namespace dynamo

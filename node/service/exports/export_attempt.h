// One attempt at an export: joins the sorted changes of the table with the items of a base, a *window* of positions at
// a time. It reads only the log's folder, so the table itself may be gone.
#pragma once

#include "node/service/backup/backup_node.h"
#include "node/service/exports/export_files.h"
#include "node/service/exports/sorted_changes.h"

namespace dynamo {

// Within the log's folder. It has the runs of SortedChanges.
inline std::string FolderOfRuns(const std::string& export_id) { return "exports/" + export_id; }

class ExportAttempt {
 public:
  // The pointers outlive it. `state` has its place, and gets the counts and the time of the end. The attempt stops once
  // `progress` is cancelled.
  ExportAttempt(LocalShard* shard, BackupStoragePtr log, BackupStoragePtr destination, TableExport* state,
                BackupProgressPtr progress);

  // Errors: of the two storages, and kCorrupt or kNotFound for a file of the log.
  Async<Status> Run();

 private:
  // What is known of a changed item. An empty image stands for an absent item.
  struct Images {
    std::optional<table::Item> before;  // nullopt: as in the base.
    std::optional<table::Item> after;   // nullopt: as before.
    table::Stamp stamp = 0;             // Of `after`.
  };
  // By position and key.
  using Window = std::map<std::pair<uint64_t, Bytes>, Images>;

  bool IsOfTable(const peer::BackupRecord& record) const;
  Async<Status> ReadManifest();
  Async<Status> SortChanges();
  Async<Status> SortChangesOf(peer::ChangesFile file);
  // Takes the changes up to the position, or fewer if they fill the buffer. Returns the last position that it covers.
  Async<Result<uint64_t>> FillWindow(uint64_t through);
  bool IsInWindow(uint64_t position) const;
  Async<Status> JoinWithIndex(std::string name);
  // `entries`: the wanted ones, by block. The pointers outlive the call.
  Async<Status> JoinWithBlocks(const peer::BackupIndex* index, const std::vector<std::vector<uint32_t>>* entries);
  Status JoinWithRecord(uint64_t position, const peer::BackupRecord& record);
  void Write(const Images& images, std::string_view of_base);
  Async<Status> WriteWindow();
  // Gives way to clients after so many bytes were read.
  Async<Status> Pause(size_t bytes);

  LocalShard* shard_;
  BackupStoragePtr log_;
  TableExport* state_;
  const PlaceOfExport place_;
  BackupProgressPtr progress_;
  const size_t buffer_bytes_ = shard_->config->export_buffer_bytes;
  Throttle throttle_;
  ExportFiles files_;
  peer::BackupManifest manifest_;
  std::optional<SortedChanges> changes_;
  std::optional<SortedChange> next_change_;  // The first one after the window.
  Window window_;
};

}  // namespace dynamo

// Writes the files of one export in AWS's layout: gzipped lines of DynamoDB's JSON, and at last two manifests.
#pragma once

#include "node/env/handler/export_handler.h"
#include "node/protocol/gzip.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

// Errors: of the storage.
class ExportFiles {
 public:
  // `state` outlives it, and gets the counts. A data file ends at about `file_bytes`.
  ExportFiles(BackupStoragePtr storage, TableExport* state, size_t file_bytes)
      : storage_(std::move(storage)), state_(state), file_bytes_(file_bytes) {}

  // Shows whether the destination takes files.
  Async<Status> Begin();
  // Of a full export.
  void AddItem(std::string_view item);
  // Of an incremental export. An empty image stands for an absent item.
  void AddChange(std::string_view old_image, std::string_view new_image, WallMicros written_us);
  // Call it often. Returns the bytes of the lines that it has compressed.
  Async<Result<size_t>> Flush();
  // The state has the time of the end.
  Async<Status> Finish();

 private:
  void EndLine();
  Async<Status> EndDataFile();
  // With the file of its checksum.
  Async<Status> PutManifest(std::string name, std::string text);
  std::string Summary() const;

  BackupStoragePtr storage_;
  TableExport* state_;
  size_t file_bytes_;
  std::string lines_;
  GzipWriter gzip_{GzipWriter::Effort::kFastest};
  uint64_t files_ = 0, items_of_file_ = 0;
  std::string listed_;  // The lines of manifest-files.json.
};

}  // namespace dynamo

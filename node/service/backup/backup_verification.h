// Reads all files of a backup back, and compares them with the manifest and with each other.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "node/service/background/throttle.h"
#include "node/service/backup/backup_node.h"
#include "node/service/backup/stored_log.h"

namespace dynamo {

class BackupVerification {
 public:
  // `shard` outlives it, and it outlives Run.
  BackupVerification(ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress);

  // The progress names what is missing or damaged, and what the backup lacked from the beginning. Errors: the manifest
  // cannot be read, or the storage fails.
  Async<Status> Run();
  // The same for the base and the changes that a restore of the place reads, and for each pin with all that it needs.
  // The storage is the log's.
  Async<Status> RunOnLog(PlaceInLog place);

 private:
  // What the blocks of one pack should hold.
  struct Pack {
    std::string name;
    std::vector<int> blocks;  // Of the index.
  };
  // Checks the pins' own files, and returns the latest pin of each base, the oldest base first.
  Async<Result<std::vector<PlaceInLog>>> FindPinnedPlaces();
  Async<Status> CheckPlace(PlaceInLog place);
  Async<Status> CheckAll();
  Async<Status> CheckChanges(peer::ChangesFile file);
  Async<Status> CheckPart(peer::BackedUpPart part);
  Async<Status> CheckPack(Pack pack);
  // kCorrupt: why not.
  Status CheckBlock(std::string_view content, int block);
  // A file that cannot be read is reported. Returns an error if the storage fails: nothing can be said of the backup.
  Status Report(const std::string& file, const Error& error);

  const ShardContext* shard_;
  BackupStoragePtr storage_;
  BackupProgressPtr progress_;
  Throttle throttle_;
  // The packs of a log's earlier bases. Bases share packs, and none uses more of a pack than an earlier one.
  std::set<std::string> checked_packs_;
  peer::BackupManifest manifest_;
  peer::BackupIndex index_;                     // Of the part that is being checked.
  std::vector<std::vector<uint32_t>> entries_;  // Of its blocks.
};

}  // namespace dynamo

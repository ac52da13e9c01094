// Deletes backups, and the files that no backup needs any more, also those of backups that were interrupted.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/backup/backup_node.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

// The ids of the backups that the job is to delete: that with its id, or all of this cluster that are older than the
// latest `keep` complete ones, except for those that the job names. `backups`: oldest first.
std::set<std::string> BackupsToDelete(const std::vector<StoredBackup>& backups, const BackupJob& job,
                                      std::string_view cluster);

// Backups that are being restored or verified stay. kConflict: the one to delete is such; kNotFound: there is no such
// backup, and its remains are deleted nevertheless, or none of those to keep; kCorrupt: the backup is deleted, but no
// file, because the manifest of another backup cannot be read. If the job is cancelled, the next one deletes what is
// left. `shard` outlives it.
Async<Status> DeleteBackups(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress);

// The last step of DeleteBackups. The job has the URL.
Async<Status> DeleteUnused(const ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress);

}  // namespace dynamo

// The tables of one restore. Each is created anew, and is kCreating until its items are written. Another restore
// of the same backup goes on with the same tables.
#pragma once

#include <map>
#include <optional>

#include "node/env/handler/table_handler.h"
#include "node/protocol/backup.pb.h"
#include "node/service/backup/backup_node.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

// What a restore creates for a table with this definition.
table::Definition AsEmptyTable(table::Definition definition);

// Whether `restored` was made from the table with this id in that backup.
bool IsRestoredFrom(const table::Definition& restored, const std::string& backup, uint64_t table_id);
bool IsRestoredFromABackup(const table::Definition& table);

// The tables that a restore of all of the manifest creates. `url`: as FolderUrlOf. Both pointers outlive the call.
Async<Result<std::vector<table::Definition>>> ReadWholeTables(LocalShard* shard, const peer::BackupManifest* manifest,
                                                              std::string url);

// The streams that replacements get once their items are written, by the id of the new table.
using StreamsToRenew = std::map<uint64_t, table::Stream>;

// Creates the tables that the job asks for, and adds them to `run`. A table that cannot be restored is a gap, or an
// error if the job names it: kNotFound, or kConflict for a name in use. All pointers outlive the calls.
Async<Status> CreateRestoredTables(LocalShard* shard, table::TableHandler* tables, const peer::BackupManifest* manifest,
                                   BackupProgressPtr progress, peer::RestoreRun* run, StreamsToRenew* streams);
// A table becomes active when its indexes have all items and its stream runs.
// Unless all items were restored, this activates a table only if the job has `as` and `replace`.
Async<> ActivateRestoredTables(LocalShard* shard, table::Tables* tables, BackupProgressPtr progress,
                               const peer::RestoreRun* run, StreamsToRenew streams, bool complete);
bool HasAllItems(const peer::BackupManifest& manifest);

// The table that gets the items of this bucket of the backup; nullptr: none.
const peer::RestoredTable* RestoredTableOf(const peer::RestoreRun& run, const Bytes& bucket);

}  // namespace dynamo

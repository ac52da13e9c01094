// Converts jobs of backups from and to the admin API.
#pragma once

#include <string_view>

#include "common/admin/types.h"
#include "node/env/handler/backup_handler.h"

namespace dynamo {

// Whether `type` is "backup", "verify-backup", "restore", "delete-backup" or "delete-backups-except".
bool IsBackupOperation(std::string_view type);
// kInvalidArgument: a bucket without its type, or a key without its bucket; fields that are not of this type.
Result<BackupJob> FromAdmin(const admin::BackupOperation& operation, std::string_view type);

admin::Backup ToAdmin(const BackupProgress& progress);
admin::Backups ToAdmin(const BackupListing& listing);

}  // namespace dynamo

// Converts jobs of backups, and the log of tables, from and to the admin API.
#pragma once

#include <string_view>

#include "common/admin/types.h"
#include "node/env/handler/backup_handler.h"

namespace dynamo {

struct LogStatus;

// Whether `type` is one of those that admin::BackupOperation lists, but not "cancel-backup".
bool IsBackupOperation(std::string_view type);
// kInvalidArgument: a bucket without its type, or a key without its bucket; fields that are not of this type.
Result<BackupJob> FromAdmin(const admin::BackupOperation& operation, std::string_view type);

admin::Backup ToAdmin(const BackupProgress& progress);
admin::Backups ToAdmin(const BackupListing& listing);
admin::BackupLog ToAdmin(const LogStatus& log);

}  // namespace dynamo

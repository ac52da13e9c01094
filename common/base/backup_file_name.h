// The names that files of a backup may have.
#pragma once

#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// Parts of [A-Za-z0-9._-], separated by slashes; not "." or "..", so that no name leads out of the folder.
// kInvalidArgument. Every BackupStorage checks names, because they are also read from the files of a backup.
Status CheckBackupFileName(std::string_view name);

}  // namespace dynamo

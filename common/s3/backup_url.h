// The URLs of backups.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

struct BackupUrl {
  std::string bucket;  // Empty: a folder.
  std::string path;    // The folder, "/PATH"; or the prefix in the bucket: empty, or with a slash at its end.
};

// Parses file:///FOLDER, where %XX stands for a byte, or s3://BUCKET/PREFIX, which is taken as it is. Slashes at the
// end do not matter. kInvalidArgument.
Result<BackupUrl> ParseBackupUrl(std::string_view text);

}  // namespace dynamo

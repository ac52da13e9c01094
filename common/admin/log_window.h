// The window of the log of tables, and its times as text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/types.h"
#include "common/base/result.h"

namespace dynamo::admin {

// Milliseconds since 1970, as in "2027-01-04T14:02:59.250Z".
std::string MomentText(uint64_t ms);
// Reads RFC 3339, "20270104T140259Z" as in the ids of backups, or seconds since 1970. Rounds down to milliseconds.
// kInvalidArgument: also for a time without a zone, and for one that is not after the start of 1970.
Result<uint64_t> ParseMoment(std::string_view text);

// The times between the two ends cannot be restored.
struct LogHole {
  uint64_t after_ms = 0;
  uint64_t before_ms = 0;  // 0: the hole lasts until the next base.
};
// Oldest first. `current`: as in BackupLog.
std::vector<LogHole> HolesOf(const std::vector<LogInterval>& window, bool current);
// "from TIME to TIME", or "since TIME".
std::string HoleText(const LogHole& hole);

}  // namespace dynamo::admin

// Reads times as RFC 3339 writes them.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/time.h"

namespace dynamo {

// "2027-01-04T14:02:59Z" or "2027-01-04 16:02:59.25+02:00". Rounds down to microseconds. nullopt: the text is no such
// time, has no zone, or is before 1970.
std::optional<WallMicros> ParseRfc3339(std::string_view text);
// The same without separators, as the ids of backups have it: "20270104T140259Z".
std::optional<WallMicros> ParseCompactTime(std::string_view text);

}  // namespace dynamo

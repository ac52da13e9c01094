// The dates in headers of HTTP.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace dynamo {

// "Tue, 15 Nov 1994 12:45:26 GMT".
std::string HttpDate(WallMicros at);
// Parses a date of that form; nullopt: invalid date.
std::optional<WallMicros> ParseHttpDate(std::string_view date);

}  // namespace dynamo

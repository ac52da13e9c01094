#include "common/base/rfc3339.h"

#include <cctz/time_zone.h>

#include <string>

namespace dynamo {
namespace {

// Formats have %E4Y: with more digits in the year, the microseconds could overflow.
std::optional<WallMicros> ParseTimeAs(const std::string& format, const std::string& text) {
  cctz::time_point<Duration> time;
  if (!cctz::parse(format, text, cctz::utc_time_zone(), &time)) return std::nullopt;
  const Duration since_1970 = time.time_since_epoch();
  if (since_1970 < Duration::zero()) return std::nullopt;
  return static_cast<WallMicros>(since_1970.count());
}

}  // namespace

std::optional<WallMicros> ParseRfc3339(std::string_view text) {
  constexpr size_t kDateLength = sizeof("2027-01-04") - 1;
  std::string time(text);
  // Section 5.6 of the RFC allows lower case, and a space in place of the T.
  if (time.size() > kDateLength && (time[kDateLength] == 't' || time[kDateLength] == ' ')) time[kDateLength] = 'T';
  if (time.ends_with('z')) time.back() = 'Z';
  return ParseTimeAs("%E4Y-%m-%dT%H:%M:%E*S%Ez", time);
}

std::optional<WallMicros> ParseCompactTime(std::string_view text) {
  return ParseTimeAs("%E4Y%m%dT%H%M%SZ", std::string(text));
}

}  // namespace dynamo

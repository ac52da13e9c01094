#include "common/admin/log_window.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <optional>

#include "common/base/rfc3339.h"
#include "common/base/text.h"

namespace dynamo::admin {
namespace {

// "1799071379" or "1799071379.25".
std::optional<WallMicros> ParseSecondsSince1970(std::string_view text) {
  constexpr uint64_t kSecondsMax = 253'402'300'799;  // The end of the year 9999.
  const size_t point = std::min(text.find('.'), text.size());
  const auto seconds = IntegerIn<uint64_t>(text.substr(0, point));
  if (!seconds || *seconds > kSecondsMax) return std::nullopt;
  std::string fraction(point == text.size() ? "0" : text.substr(point + 1));
  if (fraction.empty() || fraction.find_first_not_of("0123456789") != std::string::npos) return std::nullopt;
  fraction.resize(6, '0');
  return *seconds * 1'000'000 + IntegerIn<uint64_t>(fraction).value_or(0);
}

std::optional<WallMicros> ParseAnyTime(std::string_view text) {
  if (const auto time = ParseRfc3339(text)) return time;
  if (const auto time = ParseCompactTime(text)) return time;
  return ParseSecondsSince1970(text);
}

}  // namespace

std::string MomentText(uint64_t ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(ms / 1000)), ms % 1000);
}

Result<uint64_t> ParseMoment(std::string_view text) {
  const auto refuse = [text](std::string_view why) {
    return Fail(Errc::kInvalidArgument, fmt::format("'{}' {}", text, why));
  };
  const std::string trimmed(Trimmed(text));
  const std::optional<WallMicros> time = ParseAnyTime(trimmed);
  if (!time && ParseRfc3339(trimmed + "Z")) return refuse("has no time zone: add Z for UTC, or an offset like +02:00");
  if (!time) return refuse("is no time like 2027-01-04T14:02:59Z, and no number of seconds since 1970");
  const uint64_t ms = *time / 1000;
  if (ms == 0) return refuse("is not after the start of 1970");
  return ms;
}

std::vector<LogHole> HolesOf(const std::vector<LogInterval>& window, bool current) {
  std::vector<LogHole> holes;
  for (size_t i = 1; i < window.size(); ++i) holes.push_back({window[i - 1].latest_ms, window[i].earliest_ms});
  if (!current && !window.empty()) holes.push_back({window.back().latest_ms, 0});
  return holes;
}

std::string HoleText(const LogHole& hole) {
  if (hole.before_ms == 0) return "since " + MomentText(hole.after_ms);
  return fmt::format("from {} to {}", MomentText(hole.after_ms), MomentText(hole.before_ms));
}

}  // namespace dynamo::admin

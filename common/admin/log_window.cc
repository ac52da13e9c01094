#include "common/admin/log_window.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>

#include "common/base/text.h"

namespace dynamo::admin {
namespace {

// Takes the parts of a time from the front of a text. After a part that does not fit, ok() is false.
class MomentReader {
 public:
  explicit MomentReader(std::string_view text) : rest_(text) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }
  size_t DigitsAhead() const { return std::min(rest_.find_first_not_of("0123456789"), rest_.size()); }

  bool Skip(std::string_view one_of) {
    if (rest_.empty() || one_of.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }

  int64_t Number(size_t digits, int64_t most = INT64_MAX) {
    const auto number = DigitsAhead() < digits ? std::nullopt : IntegerIn<int64_t>(rest_.substr(0, digits));
    ok_ = ok_ && number && *number <= most;
    if (!ok_) return 0;
    rest_.remove_prefix(digits);
    return *number;
  }

  // Minutes or seconds, which may be left out.
  int64_t Sixtieths() { return Skip(":") || DigitsAhead() > 0 ? Number(2, 59) : 0; }

  int64_t FractionMs() {
    if (!Skip(".,")) return 0;
    const size_t digits = DigitsAhead();
    ok_ = ok_ && digits > 0;
    std::string three(rest_.substr(0, digits));
    three.resize(3, '0');
    rest_.remove_prefix(digits);
    return IntegerIn<int64_t>(three).value_or(0);
  }

  int64_t DateSeconds() {
    const std::chrono::year year(static_cast<int>(Number(4)));
    Skip("-");
    const std::chrono::month month(static_cast<unsigned>(Number(2)));
    Skip("-");
    const std::chrono::year_month_day date(year, month, std::chrono::day(static_cast<unsigned>(Number(2))));
    ok_ = ok_ && date.ok() && Skip("Tt ");
    return ok_ ? std::chrono::sys_seconds(std::chrono::sys_days(date)).time_since_epoch().count() : 0;
  }

  int64_t HoursAndMinutesSeconds() {
    const int64_t hours = Number(2, 23);
    return hours * 3600 + Sixtieths() * 60;
  }

  // East of UTC.
  int64_t ZoneSeconds() {
    Skip(" ");
    if (SameWord(rest_, "Z") || SameWord(rest_, "UTC") || SameWord(rest_, "GMT")) {
      rest_ = {};
      return 0;
    }
    const int64_t sign = rest_.starts_with('-') ? -1 : 1;
    ok_ = ok_ && Skip("+-");
    return sign * HoursAndMinutesSeconds();
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace

std::string MomentText(uint64_t ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(ms / 1000)), ms % 1000);
}

Result<uint64_t> ParseMoment(std::string_view text) {
  constexpr int64_t kSecondsMax = 253'402'300'799;  // The end of the year 9999.
  const auto refuse = [text](std::string_view why) {
    return Fail(Errc::kInvalidArgument, fmt::format("'{}' {}", text, why));
  };
  MomentReader reader(Trimmed(text));
  int64_t ms = 0;
  if (reader.Skip("@") || reader.rest().find_first_not_of("0123456789.") == std::string_view::npos) {
    ms = reader.Number(reader.DigitsAhead(), kSecondsMax) * 1000;
    ms += reader.FractionMs();
  } else {
    ms = reader.DateSeconds() * 1000;
    ms += reader.HoursAndMinutesSeconds() * 1000;
    ms += reader.Sixtieths() * 1000;
    ms += reader.FractionMs();
    if (reader.ok() && reader.rest().empty())
      return refuse("has no time zone: add Z for UTC, or an offset like +02:00");
    ms -= reader.ZoneSeconds() * 1000;
  }
  if (!reader.ok() || !reader.rest().empty())
    return refuse("is no time like 2027-01-04T14:02:59Z, and no number of seconds since 1970");
  if (ms <= 0) return refuse("is not after the start of 1970");
  return static_cast<uint64_t>(ms);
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

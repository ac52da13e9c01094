#include "operator/cluster/spec/cron.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <sstream>
#include <utility>

#include "common/base/text.h"

namespace dynamo::op {
namespace {

constexpr WallMicros kSecondMicros = 1'000'000;
constexpr int kDaysMax = 8 * 366;

struct CronField {
  const char* name;
  int first, last;
  std::string_view words = {};  // Three letters for each number from `first` on.
};
constexpr std::array<CronField, 5> kCronFields = {{{"minute", 0, 59},
                                                   {"hour", 0, 23},
                                                   {"day", 1, 31},
                                                   {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                                   {"day of the week", 0, 7, "sunmontuewedthufrisat"}}};
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kCronWords = {{{"@yearly", "0 0 1 1 *"},
                                                                                      {"@annually", "0 0 1 1 *"},
                                                                                      {"@monthly", "0 0 1 * *"},
                                                                                      {"@weekly", "0 0 * * 0"},
                                                                                      {"@daily", "0 0 * * *"},
                                                                                      {"@midnight", "0 0 * * *"},
                                                                                      {"@hourly", "0 * * * *"}}};

std::optional<int> NumberIn(std::string_view text, const CronField& field) {
  for (size_t at = 0; at < field.words.size(); at += 3) {
    if (SameWord(text, field.words.substr(at, 3))) return field.first + static_cast<int>(at / 3);
  }
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto number = IntegerIn<int>(text);
  return number && *number >= field.first && *number <= field.last ? number : std::nullopt;
}

// One part of a list: "*", "5", "1-5", each with a step such as "/15".
std::optional<uint64_t> BitsOf(std::string_view part, const CronField& field) {
  const size_t slash = part.find('/');
  int step = 1;
  if (slash != std::string_view::npos) {
    const auto given = NumberIn(part.substr(slash + 1), {"step", 1, 10'000});
    if (!given) return std::nullopt;
    step = *given;
  }
  const std::string_view range = part.substr(0, slash);
  const size_t dash = range.find('-');
  std::optional<int> from = field.first, to = field.last;
  if (range != "*" && range != "?") {
    from = NumberIn(range.substr(0, dash), field);
    if (dash != std::string_view::npos) to = NumberIn(range.substr(dash + 1), field);
    if (dash == std::string_view::npos && slash == std::string_view::npos) to = from;
    // A range without an end stops at Saturday, although Sunday may be written as 7.
    if (dash == std::string_view::npos && to == 7 && from < to && field.words.starts_with("sun")) to = 6;
  }
  if (!from || !to || *from > *to) return std::nullopt;
  uint64_t bits = 0;
  for (int i = *from; i <= *to; i += step) bits |= uint64_t{1} << i;
  return bits;
}

bool Has(uint64_t bits, int number) { return (bits >> number & 1) != 0; }

// Such as 6h, 1.5h or 1h30m. nullopt: it is no whole number of minutes.
std::optional<WallMicros> IntervalIn(std::string_view text) {
  constexpr WallMicros kMinuteMicros = 60 * kSecondMicros;
  double seconds = 0;
  while (!text.empty()) {
    const size_t unit = text.find_first_not_of("0123456789.");
    if (unit == std::string_view::npos) return std::nullopt;
    double number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + unit, number);
    const int factor = text[unit] == 'h' ? 3600 : text[unit] == 'm' ? 60 : text[unit] == 's' ? 1 : 0;
    seconds += factor * number;
    if (error != std::errc() || end != text.data() + unit || factor == 0 || seconds > kDaysMax * 86'400.0)
      return std::nullopt;
    text.remove_prefix(unit + 1);
  }
  const auto micros = static_cast<WallMicros>(std::llround(seconds * kSecondMicros));
  return micros == 0 || micros % kMinuteMicros != 0 ? std::nullopt : std::optional(micros);
}

}  // namespace

Result<CronSchedule> CronSchedule::Parse(std::string_view text) {
  std::vector<std::string> words;
  std::istringstream in{std::string(text)};
  for (std::string word; in >> word;) words.push_back(std::move(word));
  if (ToLower(text).find("tz=") != std::string::npos)
    return Fail(Errc::kInvalidArgument, "a time zone belongs into timeZone");
  if (words.empty() || !words[0].starts_with('@')) return ParseFields(words);
  for (const auto& [word, fields] : kCronWords) {
    if (words.size() == 1 && SameWord(words[0], word)) return Parse(fields);
  }
  CronSchedule out;
  if (words.size() == 2 && SameWord(words[0], "@every")) out.every_ = IntervalIn(ToLower(words[1])).value_or(0);
  if (out.every_ != 0) return out;
  return Fail(Errc::kInvalidArgument,
              "expected @hourly, @daily, @weekly, @monthly, @yearly, or @every with whole minutes, as in @every 1h30m");
}

Result<CronSchedule> CronSchedule::ParseFields(const std::vector<std::string>& words) {
  if (words.size() != kCronFields.size())
    return Fail(Errc::kInvalidArgument, "expected five fields, as in \"0 2 * * *\" for every night at two");
  CronSchedule out;
  const std::array<uint64_t*, 5> bits = {&out.minutes_, &out.hours_, &out.days_, &out.months_, &out.weekdays_};
  for (size_t i = 0; i < words.size(); ++i) {
    const CronField& field = kCronFields.at(i);
    for (std::string_view rest = words[i];;) {
      const size_t comma = rest.find(',');
      const std::string_view part = rest.substr(0, comma);
      // As in a CronJob, a list may have empty parts.
      const bool skipped = part.empty() && words[i].find_first_not_of(',') != std::string::npos;
      const auto some = skipped ? 0 : BitsOf(part, field);
      if (!some) {
        return Fail(Errc::kInvalidArgument,
                    fmt::format("\"{}\" is no {}: expected {} to {}, *, or ranges, lists and steps of them", words[i],
                                field.name, field.first, field.last));
      }
      *bits.at(i) |= *some;
      const bool any = part == "*" || part == "?" || part == "*/1" || part == "?/1";
      out.any_day_ |= any && i == 2;
      out.any_weekday_ |= any && i == 4;
      if (comma == std::string_view::npos) break;
      rest.remove_prefix(comma + 1);
    }
  }
  if (Has(out.weekdays_, 7)) out.weekdays_ |= 1;  // Sunday has two numbers.
  out.had_other_days_ = !out.any_day_ && !out.any_weekday_ && (words[2].starts_with('*') || words[4].starts_with('*'));
  return out;
}

Status CronSchedule::SetTimeZone(const std::string& name) {
  if (name.empty()) return {};
  // cctz also takes the path of a file, and "localtime". It keeps each spelling of a name in memory.
  const auto in_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '/' || c == '_' || c == '-' || c == '+';
  };
  const bool is_name = std::isupper(static_cast<unsigned char>(name[0])) != 0 && std::ranges::all_of(name, in_name) &&
                       name.find("//") == std::string::npos;
  if (is_name && cctz::load_time_zone(name, &zone_)) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("\"{}\" is no time zone: expected a name such as Europe/Berlin", name));
}

cctz::civil_day CronSchedule::DayOf(WallMicros time) const {
  const cctz::time_point<cctz::seconds> seconds{cctz::seconds(time / kSecondMicros)};
  return cctz::civil_day(cctz::convert(seconds, zone_));
}

std::vector<WallMicros> CronSchedule::TimesOn(cctz::civil_day day) const {
  const bool on_day = Has(days_, day.day());
  // The weekdays of cctz begin with Monday.
  const bool on_weekday = Has(weekdays_, (static_cast<int>(cctz::get_weekday(day)) + 1) % 7);
  std::vector<WallMicros> times;
  if (!Has(months_, day.month()) || !(any_day_ || any_weekday_ ? on_day && on_weekday : on_day || on_weekday))
    return times;
  for (cctz::civil_minute minute(day); cctz::civil_day(minute) == day; ++minute) {
    if (!Has(hours_, minute.hour()) || !Has(minutes_, minute.minute())) continue;
    const auto seconds = cctz::convert(cctz::civil_second(minute), zone_).time_since_epoch().count();
    times.push_back(static_cast<WallMicros>(std::max<int64_t>(seconds, 0)) * kSecondMicros);
  }
  return times;
}

std::optional<WallMicros> CronSchedule::After(WallMicros then) const {
  if (every_ != 0) return (then / every_ + 1) * every_;
  const cctz::civil_day first = DayOf(then);
  for (cctz::civil_day day = first; day < first + kDaysMax; ++day) {
    const std::vector<WallMicros> times = TimesOn(day);
    if (const auto found = std::ranges::upper_bound(times, then); found != times.end()) return *found;
  }
  return std::nullopt;
}

std::optional<WallMicros> CronSchedule::Latest(WallMicros then, WallMicros now) const {
  WallMicros latest = every_ == 0 ? 0 : now / every_ * every_;
  const cctz::civil_day first = std::max(DayOf(then) - 1, DayOf(now) - kDaysMax);
  for (cctz::civil_day day = DayOf(now); latest == 0 && day >= first; --day) {
    const std::vector<WallMicros> times = TimesOn(day);
    if (const auto later = std::ranges::upper_bound(times, now); later != times.begin()) latest = *(later - 1);
  }
  return latest > then ? std::optional(latest) : std::nullopt;
}

}  // namespace dynamo::op

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <optional>
#include <ranges>
#include <type_traits>
#include <utility>

#include "common/base/text.h"
#include "common/base/units.h"
#include "node/config/config_settings.h"

namespace dynamo {
namespace {

constexpr std::array<std::pair<TlsMode, std::string_view>, 3> kTlsModes = {
    {{TlsMode::kOff, "off"}, {TlsMode::kOptional, "optional"}, {TlsMode::kRequired, "required"}}};
constexpr std::array<std::pair<AuditLevel, std::string_view>, 4> kAuditLevels = {
    {{AuditLevel::kOff, "off"},
     {AuditLevel::kManagement, "management"},
     {AuditLevel::kWrites, "writes"},
     {AuditLevel::kAll, "all"}}};
const auto& NamesOf(const AuditLevel*) { return kAuditLevels; }
const auto& NamesOf(const LogLevel*) { return kLogLevels; }
const auto& NamesOf(const TlsMode*) { return kTlsModes; }

// Accepted aliases: the log's name of a level, and what YAML 1.1 tools turn "off" into.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kAliases = {
    {{"warning", "warn"}, {"false", "off"}, {"no", "off"}}};

template <class T>
Status AssignNumber(const Setting& setting, const Given& given, T* out) {
  constexpr bool kDuration = std::is_same_v<T, Duration>;
  uint64_t most = setting.most;
  if constexpr (!kDuration) most = std::min<uint64_t>(most, std::numeric_limits<T>::max());
  const auto value = ParseNumberWithUnit(given.values.front());
  if (!value || *value < setting.least || *value > most) {
    const bool is_size = TypeName(setting) == "BYTES";
    std::string text = fmt::format("{}: \"{}\" must be a number between {} and {}", given.where, given.values.front(),
                                   setting.least, most);
    if (is_size) text += ", optionally with a unit: Ki, Mi, Gi, KiB, MiB or GiB";
    if (given.values.front().contains('.'))
      text += is_size ? "; it cannot have a fraction, so write 1536Mi for 1.5Gi" : "; it cannot have a fraction";
    return Fail(Errc::kInvalidArgument, std::move(text));
  }
  if constexpr (kDuration) {
    *out = std::chrono::milliseconds(*value);
  } else {
    *out = static_cast<T>(*value);
  }
  return {};
}

Status AssignFlag(const Given& given, bool* out) {
  const std::string& value = given.values.front();
  *out = SameWord(value, "true");
  if (*out || SameWord(value, "false")) return {};
  return Fail(Errc::kInvalidArgument, fmt::format("{}: \"{}\" must be true or false", given.where, value));
}

template <class T>
Status AssignNamed(const Given& given, T* out) {
  std::string_view value = given.values.front();
  for (const auto& [alias, name] : kAliases) {
    if (SameWord(value, alias)) value = name;
  }
  const auto& names = NamesOf(out);
  const auto found = std::ranges::find_if(names, [value](const auto& named) { return SameWord(named.second, value); });
  if (found != names.end()) {
    *out = found->first;
    return {};
  }
  return Fail(Errc::kInvalidArgument, fmt::format("{}: \"{}\" must be one of {}", given.where, given.values.front(),
                                                  fmt::join(names | std::views::values, ", ")));
}

// Splits at commas, and at other characters that can separate or surround addresses.
std::vector<std::string> SplitList(const std::vector<std::string>& values) {
  constexpr std::string_view kBetween = ",; \t\r\n\"'";
  std::vector<std::string> out;
  for (std::string_view rest : values) {
    while (!rest.empty()) {
      const size_t end = std::min(rest.find_first_of(kBetween), rest.size());
      if (end > 0) out.emplace_back(rest.substr(0, end));
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
  }
  return out;
}

// Removes quotes and blanks around the values; LoadConfig has already done so for paths.
Result<Given> ReadGiven(const Setting& setting, Given given) {
  if (IsPath(setting)) return given;
  for (std::string& value : given.values) {
    auto meant = ReadUnquoted(value);
    if (!meant) return Fail(Errc::kInvalidArgument, fmt::format("{}: {}", given.where, meant.error().message));
    value = std::move(*meant);
  }
  return given;
}

}  // namespace

Status Assign(const Setting& setting, const Given& typed, NodeConfig& config) {
  const Field field = setting.field(config);
  const bool is_list = std::holds_alternative<std::vector<std::string>*>(field);
  const auto given = ReadGiven(setting, is_list ? Given{SplitList(typed.values), typed.where} : typed);
  if (!given) return Fail(given.error());
  if (is_list) {
    *std::get<std::vector<std::string>*>(field) = given->values;
    return {};
  }
  if (given->values.size() != 1) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("{}: expected one value, got {}", given->where, given->values.size()));
  }
  return std::visit(
      [&](auto* value) -> Status {
        using T = std::remove_pointer_t<decltype(value)>;
        if constexpr (std::is_same_v<T, std::string>) {
          *value = given->values.front();
          return {};
        } else if constexpr (std::is_enum_v<T>) {
          return AssignNamed(*given, value);
        } else if constexpr (std::is_same_v<T, bool>) {
          return AssignFlag(*given, value);
        } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
          return {};  // Lists are handled above.
        } else {
          return AssignNumber(setting, *given, value);
        }
      },
      field);
}

std::string ShowValue(const Setting& setting, NodeConfig config) {
  return std::visit(
      [](auto* value) -> std::string {
        using T = std::remove_pointer_t<decltype(value)>;
        if constexpr (std::is_same_v<T, Duration>) {
          return fmt::format("{}", value->count() / 1000);
        } else if constexpr (std::is_enum_v<T>) {
          return std::string(std::ranges::find(NamesOf(value), *value, &std::pair<T, std::string_view>::first)->second);
        } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
          return fmt::format("{}", fmt::join(*value, ","));
        } else {
          return fmt::format("{}", *value);
        }
      },
      setting.field(config));
}

std::string TypeName(const Setting& setting) {
  NodeConfig config;
  const Field field = setting.field(config);
  if (std::holds_alternative<std::string*>(field)) return "TEXT";
  if (std::holds_alternative<std::vector<std::string>*>(field)) return "LIST";
  if (std::holds_alternative<LogLevel*>(field) || std::holds_alternative<AuditLevel*>(field)) return "LEVEL";
  if (std::holds_alternative<TlsMode*>(field)) return "MODE";
  if (std::holds_alternative<bool*>(field)) return "true|false";
  if (std::holds_alternative<Duration*>(field)) return "MS";
  return setting.name.find("bytes") != std::string::npos ? "BYTES" : "NUMBER";
}

}  // namespace dynamo

#include "operator/cluster/spec/node_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <optional>

#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

// nullopt: neither a string nor a number nor a boolean.
std::optional<std::string> ScalarText(const kube::json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  if (value.is_bool()) return value.get_bool() ? "true" : "false";
  if (value.is_int64()) return std::to_string(value.get_int64());
  if (value.is_uint64()) return std::to_string(value.get_uint64());
  if (!value.is_double()) return std::nullopt;
  // Helm writes large numbers as 1e+10.
  const double number = value.get_double();
  const bool whole = std::abs(number) < 1e15 && number == std::floor(number);
  return whole ? std::to_string(static_cast<int64_t>(number)) : fmt::format("{}", number);
}

bool IsPlain(const std::string& text) { return text.find_first_not_of("0123456789") == std::string::npos; }

}  // namespace

Result<std::string> SettingOf(const std::string& name, const kube::json::value& value) {
  const auto wrong = [&name](const std::string& why) {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.config.{}: {}", name, why));
  };
  // It becomes a key of a ConfigMap.
  constexpr size_t kKeyBytesMax = 253;
  const auto in_key = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.'; };
  if (name.empty() || name.size() > kKeyBytesMax || name.starts_with('.') || !std::ranges::all_of(name, in_key))
    return wrong("this is not the name of a setting, such as log-level");
  const auto text = ScalarText(value);
  if (!text) return wrong("expected a string, a number or a boolean");
  if (text->empty()) return wrong("must not be empty; omit the setting to use its default");
  const bool is_size = name.find("bytes") != std::string::npos, is_time = name.ends_with("-ms");
  if (IsPlain(*text) || (!is_size && !is_time)) return *text;
  const auto number = is_size ? ParseBytes(*text) : ParseMilliseconds(*text);
  if (number) return std::to_string(*number);
  return wrong(fmt::format("invalid {} \"{}\"; expected {}", is_size ? "size" : "duration", *text,
                           is_size ? "10Gi, 500M or a number of bytes" : "90s, 500ms or a number of milliseconds"));
}

}  // namespace dynamo::op

#include "node/core/redis/numbers.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>

namespace dynamo::redis {

std::optional<int64_t> ParseInteger(std::string_view text) {
  constexpr size_t kBytesMax = 20;
  if (text.size() > kBytesMax) return std::nullopt;
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  const std::string_view digits = text.substr(text.starts_with('-') ? 1 : 0);
  if (digits.starts_with('0') && text != "0") return std::nullopt;
  return value;
}

std::optional<int64_t> ParseCursor(std::string_view text) {
  if (text.empty()) return 0;
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

std::optional<long double> ParseFloat(std::string_view text) {
  constexpr size_t kBytesMax = 5 * 1024;
  if (text.empty() || text.size() >= kBytesMax || std::isspace(static_cast<unsigned char>(text.front())) != 0) {
    return std::nullopt;
  }
  const std::string ended(text);  // strtold needs the zero at the end.
  char* end = nullptr;
  errno = 0;
  const long double value = std::strtold(ended.c_str(), &end);
  const bool out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != ended.c_str() + ended.size() || out_of_range || std::isnan(value)) return std::nullopt;
  return value;
}

std::string FloatText(long double value) {
  // fmt writes wrong digits for numbers above the range of double.
  std::string text(static_cast<size_t>(std::snprintf(nullptr, 0, "%.17Lf", value)), '\0');
  std::snprintf(text.data(), text.size() + 1, "%.17Lf", value);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace dynamo::redis

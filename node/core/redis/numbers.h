// Numbers as Redis reads and writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dynamo::redis {

// nullopt unless the text is exactly what std::to_string would write: no sign but '-', no leading zeros, no blanks.
std::optional<int64_t> ParseInteger(std::string_view text);
// Of SCAN and its like. As in Redis 7.2 it may be empty, and have a sign or leading zeros.
std::optional<int64_t> ParseCursor(std::string_view text);
// Decimal or hexadecimal, with an exponent, or infinite; nullopt: not a number, or too large.
std::optional<long double> ParseFloat(std::string_view text);
// With up to 17 decimals, without zeros at the end.
std::string FloatText(long double value);

}  // namespace dynamo::redis

// The numbers of DynamoDB: up to 38 decimal digits, with a magnitude from 1E-130 to below 1E126. Nothing is rounded.
//
// Encoded numbers sort as bytes, equal numbers have equal bytes, and none is a prefix of another. Layout: a byte for
// the sign, one for the exponent, one for each two digits, and an end mark; all but the sign complemented if negative.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace dynamo::table {

// These three fail with kInvalidArgument and DynamoDB's text.
Result<Bytes> ParseNumber(std::string_view text);
Result<Bytes> AddNumbers(std::string_view a, std::string_view b);
Result<Bytes> SubtractNumbers(std::string_view a, std::string_view b);

// Of the number with which `bytes` begin. npos: it has no end.
size_t LengthOfFirstNumber(std::string_view bytes);

// Without an exponent.
std::string NumberText(std::string_view number);
// A close bound for the length of that text, in constant time.
size_t NumberTextBytesMax(std::string_view number);
// What the number counts in the size of an item.
size_t NumberSize(std::string_view number);
// nullopt: negative, or too large.
std::optional<uint64_t> RoundedUp(std::string_view number);

}  // namespace dynamo::table

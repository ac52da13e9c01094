// Encodings of text, and the cleaning of what users and their tools put into flags, environment variables and files.
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace dynamo {

// Removes white space at both ends: spaces, line ends, no-break spaces, a byte-order mark.
std::string_view Trimmed(std::string_view text);
// The same for the white space of ASCII only, as protocols define it.
std::string_view TrimAscii(std::string_view text);
// Changes only the letters of ASCII.
std::string ToLower(std::string_view text);

// Returns `text` without white space at its ends; the result may be empty. kInvalidArgument: it is not
// UTF-8, or contains a control character.
Result<std::string> ReadWord(std::string_view text);

// Like ReadWord, but also removes quotes around the text, which env files and word processors leave there.
Result<std::string> ReadUnquoted(std::string_view text);

// The decimal number that is all of `text`; nullopt: there is none, or the type cannot hold it.
template <class Integer>
std::optional<Integer> IntegerIn(std::string_view text) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// "1 key", "2 keys". `many` is needed only if the plural is not `one` with an "s".
template <class Integer>
std::string CountText(Integer count, std::string_view one, std::string_view many = {}) {
  const bool regular = count != 1 && many.empty();
  std::string text = std::to_string(count);
  text += ' ';
  text += count == 1 || regular ? one : many;
  if (regular) text += 's';
  return text;
}

// Compares without regard to the case of ASCII letters.
bool SameWord(std::string_view a, std::string_view b);

// Returns the position of the first byte that is not valid UTF-8, or npos.
size_t FindInvalidUtf8(std::string_view text);

// Replaces each invalid byte with U+FFFD.
std::string ReplaceInvalidUtf8(std::string text);

// Works around CLI11 2.1, which reads "--name=" as "--name" and takes the next argument as the value:
// replaces it with two arguments, the second one empty.
std::vector<std::string> SplitEmptyFlags(const std::vector<std::string>& arguments);

// Padded Base64 (RFC 4648, section 4).
std::string Base64Encode(std::string_view data);
// Returns nullopt unless `text` is exactly what Base64Encode returns for some data.
std::optional<std::string> Base64Decode(std::string_view text);

// Percent-encoding (RFC 3986).
// Decodes `%2F` to '/', and '+' to a space, also in paths: Riak does so, and some clients rely on it. The
// result can contain any byte, including NUL. A '%' without two hexadecimal digits is kept.
std::string PercentDecode(std::string_view text, bool plus_is_space = true);
// Encodes all bytes except [0-9A-Za-z-_.~] as %XX.
std::string PercentEncode(std::string_view bytes);

// Adds quotes, and a backslash before each inner quote and backslash, as logfmt expects.
inline std::string Quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + '"';
}

}  // namespace dynamo

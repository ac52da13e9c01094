#include "common/base/text.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <boost/locale/utf.hpp>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace dynamo {
namespace {

namespace utf = boost::locale::utf;
using Utf8 = utf::utf_traits<char>;

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";  // U+FFFD.

// Unicode's White_Space property, and two zero-width characters that are often copied along with text.
bool IsSpace(utf::code_point c) {
  return (c >= 0x09 && c <= 0x0d) || c == 0x20 || c == 0x85 || c == 0xa0 || c == 0x1680 ||
         (c >= 0x2000 && c <= 0x200b) || c == 0x2028 || c == 0x2029 || c == 0x202f || c == 0x205f || c == 0x3000 ||
         c == 0xfeff;
}

bool IsControlCodePoint(utf::code_point c) { return c < 0x20 || (c >= 0x7f && c < 0xa0); }

// Returns the first character and its length in bytes, or {utf::illegal, 1} if it is invalid.
std::pair<utf::code_point, size_t> FirstCharacter(std::string_view text) {
  const char* at = text.data();
  const utf::code_point c = Utf8::decode(at, text.data() + text.size());
  if (!utf::is_valid_codepoint(c)) return {utf::illegal, 1};
  return {c, static_cast<size_t>(at - text.data())};
}

size_t LastCharacterBytes(std::string_view text) {
  size_t bytes = 1;
  while (bytes < text.size() && bytes < 4 && Utf8::is_trail(text[text.size() - bytes])) ++bytes;
  return bytes;
}

char LowerCase(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kQuotes = {
    {{"\"", "\""}, {"'", "'"}, {"“", "”"}, {"„", "“"}, {"‘", "’"}}};

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

std::string_view Trimmed(std::string_view text) {
  while (!text.empty()) {
    const auto [c, bytes] = FirstCharacter(text);
    if (!IsSpace(c)) break;
    text.remove_prefix(bytes);
  }
  while (!text.empty()) {
    const size_t bytes = LastCharacterBytes(text);
    const auto [c, used] = FirstCharacter(text.substr(text.size() - bytes));
    if (!IsSpace(c) || used != bytes) break;
    text.remove_suffix(bytes);
  }
  return text;
}

Result<std::string> ReadWord(std::string_view text) {
  const std::string_view word = Trimmed(text);
  for (std::string_view rest = word; !rest.empty();) {
    const auto [c, bytes] = FirstCharacter(rest);
    if (c == utf::illegal) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("is not UTF-8: byte 0x{:02x}", static_cast<unsigned char>(rest.front())));
    }
    if (IsControlCodePoint(c))
      return Fail(Errc::kInvalidArgument, fmt::format("contains a control character: 0x{:02x}", c));
    rest.remove_prefix(bytes);
  }
  return std::string(word);
}

Result<std::string> ReadUnquoted(std::string_view text) {
  auto word = ReadWord(text);
  if (!word) return word;
  for (const auto& [open, close] : kQuotes) {
    if (word->size() < open.size() + close.size() || !word->starts_with(open) || !word->ends_with(close)) continue;
    return std::string(Trimmed(std::string_view(*word).substr(open.size(), word->size() - open.size() - close.size())));
  }
  return word;
}

std::string_view TrimAscii(std::string_view text) {
  static constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string ToLower(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), LowerCase);
  return lower;
}

bool SameWord(std::string_view a, std::string_view b) { return std::ranges::equal(a, b, {}, LowerCase, LowerCase); }

size_t FindInvalidUtf8(std::string_view text) {
  for (size_t at = 0; at < text.size();) {
    const auto [c, bytes] = FirstCharacter(text.substr(at));
    if (c == utf::illegal) return at;
    at += bytes;
  }
  return std::string_view::npos;
}

std::string ReplaceInvalidUtf8(std::string text) {
  size_t wrong = FindInvalidUtf8(text);
  if (wrong == std::string::npos) return text;
  std::string out;
  std::string_view rest = text;
  for (; wrong != std::string_view::npos; wrong = FindInvalidUtf8(rest)) {
    out.append(rest.substr(0, wrong)).append(kReplacement);
    rest.remove_prefix(wrong + 1);
  }
  return out.append(rest);
}

std::vector<std::string> SplitEmptyFlags(const std::vector<std::string>& arguments) {
  std::vector<std::string> out;
  for (auto argument = arguments.begin(); argument != arguments.end(); ++argument) {
    if (*argument == "--") return out.insert(out.end(), argument, arguments.end()), out;
    const bool empty = argument->starts_with("--") && argument->find('=') == argument->size() - 1;
    out.push_back(empty ? argument->substr(0, argument->size() - 1) : *argument);
    if (empty) out.emplace_back();
  }
  return out;
}

std::string Base64Encode(std::string_view data) {
  std::string out(4 * ((data.size() + 2) / 3) + 1, '\0');
  const int size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                                   reinterpret_cast<const unsigned char*>(data.data()), static_cast<int>(data.size()));
  out.resize(static_cast<size_t>(size));
  return out;
}

std::optional<std::string> Base64Decode(std::string_view text) {
  std::string out(text.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                                   reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  if (size < 0) return std::nullopt;
  const size_t padding = text.ends_with("==") ? 2 : text.ends_with("=") ? 1 : 0;
  if (static_cast<size_t>(size) < padding) return std::nullopt;
  out.resize(static_cast<size_t>(size) - padding);
  if (Base64Encode(out) != text) return std::nullopt;
  return out;
}

std::string PercentDecode(std::string_view text, bool plus_is_space) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const int high = text[i] == '%' && i + 2 < text.size() ? HexDigit(text[i + 1]) : -1;
    const int low = high >= 0 ? HexDigit(text[i + 2]) : -1;
    if (low >= 0) {
      out += static_cast<char>(high << 4 | low);
      i += 2;
    } else {
      out += text[i] == '+' && plus_is_space ? ' ' : text[i];
    }
  }
  return out;
}

std::string PercentEncode(std::string_view bytes) {
  static constexpr char kDigits[] = "0123456789ABCDEF";
  std::string out;
  for (char c : bytes) {
    const bool plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
                       c == '_' || c == '.' || c == '~';
    if (plain) {
      out += c;
    } else {
      out += '%';
      out += kDigits[static_cast<uint8_t>(c) >> 4];
      out += kDigits[static_cast<uint8_t>(c) & 15];
    }
  }
  return out;
}

}  // namespace dynamo

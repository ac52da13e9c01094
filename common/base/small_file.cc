#include "common/base/small_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>
#include <utility>

#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
constexpr std::string_view kUtf16Marks[] = {"\xFF\xFE", "\xFE\xFF"};

// True if the low byte comes first; nullopt if `bytes` is not UTF-16. Without a byte-order mark, the
// zero byte of the first character decides (YAML 1.2, section 5.2).
std::optional<bool> IsLittleUtf16(std::string_view bytes) {
  if (bytes.starts_with(kUtf16Marks[0])) return true;
  if (bytes.starts_with(kUtf16Marks[1])) return false;
  if (bytes.size() < 2 || (bytes[0] == 0) == (bytes[1] == 0)) return std::nullopt;
  return bytes[1] == 0;
}

Result<std::string> FromUtf16(std::string_view bytes, bool little, const std::string& name) {
  std::u16string units;
  for (size_t i = 0; i + 1 < bytes.size(); i += 2) {
    const auto low = static_cast<unsigned char>(bytes[little ? i : i + 1]);
    const auto high = static_cast<unsigned char>(bytes[little ? i + 1 : i]);
    units.push_back(static_cast<char16_t>(low | high << 8));
  }
  try {
    if (bytes.size() % 2 == 0) return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    // Reported below.
  }
  return Fail(Errc::kInvalidArgument, name + ": truncated or invalid UTF-16: save the file as UTF-8");
}

// Converts CR LF, the line ends of Windows, and CR to \n.
std::string WithPlainLineEnds(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r' && i + 1 < text.size() && text[i + 1] == '\n') continue;
    out += text[i] == '\r' ? '\n' : text[i];
  }
  return out;
}

}  // namespace

Result<std::string> ReadSmallFile(const std::string& path, size_t bytes_max) {
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  std::string text;
  char chunk[4096];
  while (in.read(chunk, sizeof chunk) || in.gcount() > 0) {
    text.append(chunk, static_cast<size_t>(in.gcount()));
    if (text.size() > bytes_max) {
      return Fail(Errc::kTooLarge, fmt::format("{} is larger than {} MiB", path, bytes_max >> 20));
    }
  }
  if (!in.is_open() || in.bad()) {
    return Fail(Errc::kNotFound, "cannot read " + path + ": " + (errno != 0 ? std::strerror(errno) : "no such file"));
  }
  return text;
}

Result<std::string> DecodeText(std::string_view bytes, const std::string& name) {
  std::string decoded;
  if (const auto little = IsLittleUtf16(bytes)) {
    auto text = FromUtf16(bytes, *little, name);
    if (!text) return text;
    decoded = std::move(*text);
    bytes = decoded;
  }
  if (bytes.starts_with(kUtf8Mark)) bytes.remove_prefix(kUtf8Mark.size());
  if (const size_t wrong = FindInvalidUtf8(bytes); wrong != std::string_view::npos) {
    return Fail(Errc::kInvalidArgument, fmt::format("{}:{}: is not UTF-8: byte 0x{:02x}; save the file as UTF-8", name,
                                                    std::ranges::count(bytes.substr(0, wrong), '\n') + 1,
                                                    static_cast<unsigned char>(bytes[wrong])));
  }
  return WithPlainLineEnds(bytes);
}

Result<std::string> ReadToken(const std::string& path) {
  auto bytes = ReadSmallFile(path);
  return bytes ? TokenIn(*bytes, path) : bytes;
}

Result<std::string> TokenIn(std::string_view bytes, const std::string& path) {
  auto text = DecodeText(bytes, path);
  if (!text) return text;
  const std::string_view token = Trimmed(*text);
  if (token.empty()) return Fail(Errc::kInvalidArgument, path + " contains no token");
  if (token.find('\n') != std::string_view::npos) {
    return Fail(Errc::kInvalidArgument, path + " has several lines; a token is a single line");
  }
  auto word = ReadWord(token);
  if (!word) return Fail(Errc::kInvalidArgument, fmt::format("the token in {} {}", path, word.error().message));
  return word;
}

Result<std::string> PasswordIn(std::string_view text, const std::string& name) {
  auto decoded = DecodeText(text, name);
  if (!decoded) return decoded;
  decoded->resize(std::min(decoded->find('\n'), decoded->size()));
  if (decoded->empty()) return Fail(Errc::kInvalidArgument, name + ": no password on the first line");
  return decoded;
}

Result<std::string> ReadPassword(const std::string& path) {
  const auto text = ReadSmallFile(path);
  return text ? PasswordIn(*text, path) : Fail(text.error());
}

}  // namespace dynamo

#include "common/base/small_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";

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

bool IsUtf16(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) return true;
  return bytes.size() >= 2 && (bytes[0] == 0) != (bytes[1] == 0);
}

Result<std::string_view> Utf8Text(std::string_view bytes, std::string_view name, uint64_t first_line) {
  if (first_line == 1) {
    if (IsUtf16(bytes)) return Fail(Errc::kInvalidArgument, fmt::format("{} is UTF-16; save it as UTF-8", name));
    if (bytes.starts_with(kUtf8Mark)) bytes.remove_prefix(kUtf8Mark.size());
  }
  const size_t wrong = FindInvalidUtf8(bytes);
  if (wrong == std::string_view::npos) return bytes;
  const auto lines_before = std::ranges::count(WithPlainLineEnds(bytes.substr(0, wrong)), '\n');
  return Fail(Errc::kInvalidArgument, fmt::format("{}:{} is not UTF-8; save the file as UTF-8", name,
                                                  first_line + static_cast<uint64_t>(lines_before)));
}

Result<std::string> DecodeText(std::string_view bytes, const std::string& name) {
  return Utf8Text(bytes, name).map(WithPlainLineEnds);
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

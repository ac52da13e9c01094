// Small files written by users: settings, users, secrets, certificates.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

inline constexpr size_t kSmallFileBytesMax = size_t{1} << 20;

// Returns the unchanged bytes. kNotFound: the file cannot be read; kTooLarge. Both messages name the path.
Result<std::string> ReadSmallFile(const std::string& path, size_t bytes_max = kSmallFileBytesMax);

// Whether a file begins with the byte-order mark of UTF-16, or with the zero byte of its first character.
bool IsUtf16(std::string_view bytes);

// Returns the text of the file `name` from the line `first_line` on, without the byte-order mark of UTF-8.
// kInvalidArgument: "NAME is UTF-16; save it as UTF-8", or "NAME:LINE is not UTF-8; save the file as UTF-8".
Result<std::string_view> Utf8Text(std::string_view bytes, std::string_view name, uint64_t first_line = 1);
// The same for a whole file, with \n in place of CR LF and CR.
Result<std::string> DecodeText(std::string_view bytes, const std::string& name);

// Reads a token from a file with one line and trims white space. Errors name the path.
Result<std::string> ReadToken(const std::string& path);
// The same for the content of that file.
Result<std::string> TokenIn(std::string_view bytes, const std::string& path);

// Returns the first line of `text`, including trailing spaces. kInvalidArgument: it is empty.
Result<std::string> PasswordIn(std::string_view text, const std::string& name);
// The same of a file.
Result<std::string> ReadPassword(const std::string& path);

}  // namespace dynamo

// Small files written by users: settings, users, secrets, certificates.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

inline constexpr size_t kSmallFileBytesMax = size_t{1} << 20;

// Returns the unchanged bytes. kNotFound: the file cannot be read; kTooLarge. Both messages name the path.
Result<std::string> ReadSmallFile(const std::string& path, size_t bytes_max = kSmallFileBytesMax);

// Converts text saved by any editor to UTF-8 with \n as line end: with or without a byte-order mark,
// UTF-16, CR LF. kInvalidArgument: another encoding, "NAME:LINE: is not UTF-8 ...".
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

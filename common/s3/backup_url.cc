#include "common/s3/backup_url.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace dynamo {
namespace {

bool IsBucketName(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-' ||
           c == '_';
  });
}

}  // namespace

Result<BackupUrl> ParseBackupUrl(std::string_view text) {
  const auto refuse = [text](std::string_view why) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the URL \"{}\" {}; expected file:///FOLDER or s3://BUCKET/PREFIX", text, why));
  };
  const Result<std::string> word = ReadWord(text);
  if (!word) return Fail(word.error());
  std::string_view rest = *word;
  const size_t scheme_end = std::min(rest.find("://"), rest.size());
  const std::string_view scheme = rest.substr(0, scheme_end);
  if (scheme_end == rest.size()) return refuse("has no scheme");
  rest.remove_prefix(scheme_end + 3);
  while (rest.ends_with('/')) rest.remove_suffix(1);
  if (SameWord(scheme, "file")) {
    if (rest.empty()) return refuse("names no folder");
    if (!rest.starts_with('/')) return refuse("has a host");
    Result<std::string> folder = ReadWord(PercentDecode(rest, /*plus_is_space=*/false));
    if (!folder) return Fail(std::move(folder.error()));
    return BackupUrl{"", std::move(*folder)};
  }
  if (!SameWord(scheme, "s3")) return refuse("has another scheme");
  const size_t slash = std::min(rest.find('/'), rest.size());
  if (!IsBucketName(rest.substr(0, slash))) return refuse("names no bucket");
  BackupUrl url{std::string(rest.substr(0, slash)), ""};
  if (slash < rest.size()) url.path = std::string(rest.substr(slash + 1)) + "/";
  return url;
}

}  // namespace dynamo

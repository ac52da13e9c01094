#include "common/base/url_prefix.h"

#include <algorithm>
#include <string>

#include "common/base/text.h"

namespace dynamo {
namespace {

// Nodes decode percent signs and drop blanks at the ends. An S3 server may take a backslash for a slash.
bool LeadsUp(std::string_view path) {
  const std::string decoded = PercentDecode(path, /*plus_is_space=*/false);
  for (size_t begin = 0; begin < decoded.size();) {
    const size_t end = std::min(decoded.find_first_of("/\\", begin), decoded.size());
    if (Trimmed(std::string_view(decoded).substr(begin, end - begin)) == "..") return true;
    begin = end + 1;
  }
  return false;
}

}  // namespace

std::string_view WithoutEndSlashes(std::string_view url) {
  while (url.ends_with('/')) url.remove_suffix(1);
  return url;
}

bool IsBelow(std::string_view url, std::string_view prefix) {
  prefix = WithoutEndSlashes(prefix);
  if (!url.starts_with(prefix)) return false;
  const std::string_view rest = url.substr(prefix.size());
  return (rest.empty() || rest.starts_with('/')) && !LeadsUp(rest);
}

}  // namespace dynamo

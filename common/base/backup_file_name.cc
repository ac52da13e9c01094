#include "common/base/backup_file_name.h"

#include <algorithm>

#include "common/base/text.h"

namespace dynamo {
namespace {

bool IsPlain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

bool IsPart(std::string_view part) {
  return !part.empty() && part != "." && part != ".." && std::all_of(part.begin(), part.end(), IsPlain);
}

}  // namespace

Status CheckBackupFileName(std::string_view name) {
  for (size_t begin = 0; begin <= name.size();) {
    const size_t end = std::min(name.find('/', begin), name.size());
    if (!IsPart(name.substr(begin, end - begin))) {
      return Fail(Errc::kInvalidArgument, "no file of a backup can have the name " + Quoted(name));
    }
    begin = end + 1;
  }
  return {};
}

}  // namespace dynamo

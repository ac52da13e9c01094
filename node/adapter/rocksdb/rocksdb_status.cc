#include "node/adapter/rocksdb/rocksdb_status.h"

#include <fmt/format.h>

#include <cerrno>
#include <string>
#include <system_error>

namespace dynamo {
namespace {

// RocksDB keeps no errno except ENOSPC, so others are recognised by their message.
bool IsOf(int system_error, const rocksdb::Status& status) {
  return status.IsIOError() &&
         status.ToString().find(std::generic_category().message(system_error)) != std::string::npos;
}

}  // namespace

bool IsOutOfSpace(const rocksdb::Status& status) {
  return status.IsNoSpace() || (status.IsIOError() && status.subcode() == rocksdb::Status::kSpaceLimit) ||
         IsOf(EDQUOT, status);
}

bool IsDamage(const rocksdb::Status& status) { return status.IsCorruption() || IsOf(EIO, status); }

Error ToError(const rocksdb::Status& status, std::string_view tried) {
  if (IsOutOfSpace(status)) {
    return {Errc::kReadOnly,
            fmt::format("cannot {}: the disk is full ({}); free some space, then writes resume automatically", tried,
                        status.ToString())};
  }
  const Errc code = status.IsCorruption() ? Errc::kCorrupt : Errc::kStorage;
  return {code, fmt::format("cannot {}: {}", tried, status.ToString())};
}

}  // namespace dynamo

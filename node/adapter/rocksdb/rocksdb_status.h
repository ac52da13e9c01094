// Conversion of RocksDB's statuses to errors.
#pragma once

#include <rocksdb/status.h>

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// `status` must be an error, and not NotFound, which is a result. `tried` names the operation: "read from objects".
// kCorrupt: a checksum or a format is invalid; kReadOnly: no space; kStorage: everything else.
Error ToError(const rocksdb::Status& status, std::string_view tried);

// The disk is full, or its quota is exceeded.
bool IsOutOfSpace(const rocksdb::Status& status);

// Of a read: what is stored is damaged. A checksum or a format is wrong, or the disk cannot read a sector.
bool IsDamage(const rocksdb::Status& status);
// The name of the table or blob file, if the last read of the calling thread has failed with `status`. Empty: unknown.
std::string DamagedFileOf(const rocksdb::Status& status);

}  // namespace dynamo

// The order to erase a store at its next start (Storage::EraseAtNextStart).
//
//   ERASE  in the data directory: the records that the new store begins with, and a checksum
//
// The file is removed last, so a start that is interrupted erases the store again.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/env/storage.h"

namespace dynamo {

// `directory` is the node's data directory. All of these fail with kStorage.
Status OrderErasure(const std::string& directory, const std::vector<KeyValue>& kept);
// nullopt: no erasure is ordered. kCorrupt: the file is malformed.
Result<std::optional<std::vector<KeyValue>>> ReadErasure(const std::string& directory);
Status EndErasure(const std::string& directory);

}  // namespace dynamo

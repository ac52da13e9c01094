// What a store leaves if it has dropped damaged SST files, or a part of its log, while it was opened.
#pragma once

#include <string>
#include <string_view>

namespace dynamo {

// In ColumnFamily::kMeta: column families may no longer agree. LoadIdentity deletes it.
inline constexpr const char* kSstFilesDroppedKey = "tables_dropped";

// In ColumnFamily::kMeta: the volume lacks writes that were synced. The store sets it if its log has lost some.
inline constexpr const char* kRolledBackKey = "rolled_back";

// In ColumnFamily::kElements, which has several records for one ring position, the first one of each position of which
// a record may be lost is deleted. So a set that lacks elements is known by a single read.
inline std::string FirstRecordAt(std::string_view key) { return std::string(key.substr(0, 16)) + '\0'; }

}  // namespace dynamo

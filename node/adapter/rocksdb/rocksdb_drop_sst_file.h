// Removes a partly unreadable SST file from a closed database, or the keys whose values a blob file has lost.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace dynamo {

struct DroppedSstFile {
  std::string family;         // Empty: the SST file no longer existed, or is intact.
  uint64_t written_anew = 0;  // Records rewritten.
  uint64_t erased = 0;        // Keys deleted because their latest state may have been in an unreadable block.
};

// `sst_file` is the name of its file in `path`; the file is kept in the directory `keep_in`. First rewrites each key
// whose latest state the SST file may contain, or deletes the key if that state is unreadable, so that older states
// in deeper levels do not reappear. Leaves what env/sst_files_dropped.h describes. Can be repeated after a crash.
// A blob file stays until its garbage is collected.
// Errors leave the SST file in place:
//  kUnsupported  it contains the node's metadata, or covers too much older data
//  kCorrupt, kStorage, kReadOnly  other SST files cannot be read, or nothing can be written
Result<DroppedSstFile> DropSstFile(const rocksdb::DBOptions& options,
                                   const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                                   const std::string& path, const std::string& sst_file, const std::string& keep_in);

}  // namespace dynamo

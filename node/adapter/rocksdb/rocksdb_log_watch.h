// Notices that the write-ahead log has lost synced writes. RocksDB cannot tell such damage from the torn end that a
// power loss leaves, and drops all that follows it.
//
//   SYNCED  in the data directory: the sequence number of the last synced write, and a checksum
//
// The file is overwritten after each sync, and is synced itself only while the store is idle. So it is never ahead of
// an intact log, and after a power loss it may be behind.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace dynamo {

// Thread-safe once Begin has returned.
class LogWatch {
 public:
  // `directory` is the node's data directory.
  explicit LogWatch(std::string directory) : directory_(std::move(directory)) {}
  ~LogWatch();
  LogWatch(const LogWatch&) = delete;
  LogWatch& operator=(const LogWatch&) = delete;

  // Sets `lost` to the number of synced records that the closed database at `path` lacks. Changes nothing. The errors
  // are those of opening the database.
  rocksdb::Status CountLost(rocksdb::DBOptions options, const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                            const std::string& path, uint64_t* lost) const;
  // Opens the file, or creates it. kStorage.
  Status Begin();
  // Precedes the acknowledgement of the sync.
  void OnSynced(rocksdb::SequenceNumber sequence) const;
  // Makes the disk store a change of the file. An error is ignored, because the next sync of the log meets it, too.
  void Touch() const;

  std::string Path() const { return directory_ + "/SYNCED"; }

 private:
  const std::string directory_;
  int file_ = -1;
};

}  // namespace dynamo

// SST files and blob files of the store with unreadable parts. They are recorded while the node runs and dropped at its
// next start, because RocksDB accepts no more writes once a compaction has met such a block. At a start nothing else
// writes, and the node draws new actors, so that no lost dot is used again. The other owners restore the data.
//
//   DAMAGED   in the data directory: one file name per line, followed by the reason if it could not be dropped
//   damaged/  unchanged copies of the dropped SST files, and of a damaged log; the node never reads them
#pragma once

#include <rocksdb/db.h>

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/log.h"

namespace dynamo {

class DamagedSstFiles {
 public:
  // `directory` is the node's data directory.
  DamagedSstFiles(const std::string& directory, Logger log);

  static std::string CopiesIn(const std::string& directory) { return directory + "/damaged"; }
  // Removes the list and the copies, for a store that is erased.
  static void Forget(const std::string& directory);

  // Records the file in which a read of the calling thread has failed. Returns true if the next start will drop it,
  // false if the file is unknown or an earlier start failed to drop it. Thread-safe.
  bool Note(const rocksdb::Status& error);

  // Drops the recorded SST files from the closed database at `path`. Their readable records are rewritten, and
  // unreadable ones do not fall back to older states. `options` are those with which the database is opened.
  void Drop(const rocksdb::DBOptions& options, const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
            const std::string& path);

 private:
  bool Save() const;

  const std::string directory_;
  const Logger log_;
  std::mutex mutex_;
  std::map<std::string, std::string> sst_files_;  // Why each could not be dropped; empty: not tried yet.
};

}  // namespace dynamo

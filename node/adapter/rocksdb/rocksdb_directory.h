// The data directory of one node: its format, and a lock against use by two processes.
//
//   FORMAT  "dynamo-data 1", followed by " creating" until the first start has created a store that can be
//           opened again; "dynamo-data 2" once the store may have stubs
//   LOCK    locked while a node uses the directory; contains its process id
//   store/  RocksDB's files
//   DAMAGED, damaged/  see rocksdb_damage.h
//   SYNCED  see rocksdb_log_watch.h
//   ERASE   see rocksdb_erasure.h
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// Makes the changes of the directory's entries durable. kStorage.
Status SyncDirectory(const std::string& path);
// Replaces a file of the data directory atomically and durably. kStorage.
Status WriteDurably(const std::string& directory, const std::string& path, std::string_view content);

// Holds the lock for its lifetime.
class DataDirectory {
 public:
  static constexpr int kFirstFormat = 1, kFormatWithStubs = 2;

  // Creates the directory if it does not exist. After an error nothing in the directory has changed:
  //  kInvalidArgument  it contains other files, or is not a directory
  //  kUnsupported      written by a newer version
  //  kCorrupt          FORMAT exists but is malformed
  //  kUnavailable      another process is using it (the message has its id)
  //  kStorage          it cannot be read or written
  static Result<DataDirectory> Open(const std::string& path);

  DataDirectory(DataDirectory&& other) noexcept;
  DataDirectory& operator=(DataDirectory&& other) noexcept;
  ~DataDirectory();

  // True until a store has been completed here.
  bool fresh() const { return fresh_; }
  // Marks the store as complete: from now on a missing store is reported as damage and never created anew.
  Status MarkReady();
  // Follows MarkReady. For one thread at a time.
  Status RaiseFormat() const;

  std::string store_path() const { return path_ + "/store"; }

 private:
  DataDirectory(std::string path, bool fresh, int lock) : path_(std::move(path)), fresh_(fresh), lock_(lock) {}

  std::string path_;
  bool fresh_ = false;
  int lock_ = -1;
};

}  // namespace dynamo

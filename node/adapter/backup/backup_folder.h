// Files in a folder that all nodes see, such as a mounted NFS share.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace dynamo {

// The calls block, and are those of BackupStorage, with its errors. The folder itself is never created: where the share
// is not mounted, the backup would go to the node's own disk. Thread-safe.
class BackupFolder {
 public:
  explicit BackupFolder(std::string path) : path_(std::move(path)) {}

  Status Put(const std::string& name, const Bytes& content) const;
  Result<Bytes> Get(const std::string& name, uint64_t offset, uint64_t bytes) const;
  Result<std::vector<std::string>> List(const std::string& folder) const;
  // Also removes directories that are empty then.
  Status Delete(const std::string& name) const;

 private:
  Status PutOnce(const std::string& name, const Bytes& content) const;
  Status MakeParents(const std::string& name) const;
  Status ListInto(const std::string& folder, std::vector<std::string>* names) const;
  void RemoveAbandoned() const;
  Error Failed(const char* tried, const std::string& name, int error) const;

  const std::string path_;
};

}  // namespace dynamo

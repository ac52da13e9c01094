// Which users were in the last files that the operator has written for a cluster. While users keep changing, nodes
// never have the latest file, but an earlier one may already have a given user as it is now.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "operator/cluster/spec/user_spec.h"

namespace dynamo::op {

// Files are named by their UsersFileHash. Only in memory: after a restart, users wait for the latest file. Thread-safe.
class RecentUserFiles {
 public:
  // `awaited`: the file's users that are not Ready yet. Without any, the cluster is forgotten.
  void Note(const std::string& cluster, int64_t file, const std::vector<const UserEntry*>& awaited);
  void Forget(const std::string& cluster);
  // Whether the file is known to have the user with this password and these grants.
  bool Has(const std::string& cluster, int64_t file, const UserEntry& user) const;

 private:
  struct File {
    int64_t hash = 0;
    std::vector<uint64_t> users;  // Sorted checksums.
  };

  mutable std::mutex mutex_;
  std::map<std::string, std::deque<File>> files_;  // The oldest first.
};

}  // namespace dynamo::op

// The port for the storage of backups: files in a folder that all nodes see, or in an S3 bucket.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/env/async/async.h"

namespace dynamo {

// Names are paths such as "packs/a/3": parts of [A-Za-z0-9._-], separated by slashes. What can pass is tried again
// inside. Errors: kUnavailable (the storage cannot be reached, or is overloaded), kStorage (it refuses the request; the
// message has its reason), kReadOnly (it is full).
class BackupStorage {
 public:
  virtual ~BackupStorage() = default;

  // The file exists as a whole or not at all. Replaces one of the same name.
  virtual Async<Status> Put(std::string name, Bytes content) = 0;
  // Part of a file; less at its end. kNotFound: no such file.
  virtual Async<Result<Bytes>> Get(std::string name, uint64_t offset = 0,
                                   uint64_t bytes = std::numeric_limits<uint64_t>::max()) = 0;
  // All files below the folder, such as "packs", with their whole names in byte order.
  virtual Async<Result<std::vector<std::string>>> List(std::string folder) = 0;
  // Deleting what does not exist succeeds.
  virtual Async<Status> Delete(std::string name) = 0;
};

// What writes to S3 must observe, in place of the node's settings.
struct StorageTerms {
  std::string encryption = {};  // AES256, aws:kms or a key of KMS. Empty: as for backups.
  std::string owner = {};       // The account that must own the bucket. Empty: any.

  friend auto operator<=>(const StorageTerms&, const StorageTerms&) = default;
  static auto Fields(auto& self) { return std::tie(self.encryption, self.owner); }
};

// Each shard has an instance.
class BackupStorages {
 public:
  virtual ~BackupStorages() = default;

  // `url`: file:///FOLDER or s3://BUCKET/PREFIX. kInvalidArgument: malformed, or settings for it are missing.
  Result<std::shared_ptr<BackupStorage>> Open(const std::string& url) { return OpenOnTerms(url, {}); }
  virtual Result<std::shared_ptr<BackupStorage>> OpenOnTerms(const std::string& url, const StorageTerms& terms) = 0;
};

}  // namespace dynamo

// The folder of dynamo-node --local.
//
//   data/     the node's data directory
//   backups/  the log of tables, once a request has asked for recovery
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "common/base/log.h"
#include "common/base/result.h"

namespace dynamo {

class LocalFolder {
 public:
  // Opens the folder dynamo-local in `parent`, which may have other files. kInvalidArgument: `parent` is the data
  // directory of a member of a cluster. kStorage.
  static Result<std::unique_ptr<LocalFolder>> OpenIn(const std::filesystem::path& parent, const Logger& log);
  // Makes a temporary folder, which the destructor removes. Also removes those of nodes that were killed. kStorage.
  static Result<std::unique_ptr<LocalFolder>> MakeTemporary();

  ~LocalFolder();
  LocalFolder(const LocalFolder&) = delete;
  LocalFolder& operator=(const LocalFolder&) = delete;

  const std::filesystem::path& path() const { return path_; }
  std::string data() const { return path_ / "data"; }
  std::string backups() const { return path_ / "backups"; }
  bool is_temporary() const { return lock_ >= 0; }

 private:
  LocalFolder(std::filesystem::path path, int lock) : path_(std::move(path)), lock_(lock) {}

  const std::filesystem::path path_;
  const int lock_;  // Shows that a temporary folder is in use.
};

}  // namespace dynamo

// The users of a node, reloaded when their file changes.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/users/users.h"

namespace dynamo {

// The gauge that tells which content of the file is in use, and its value for a content.
inline constexpr char kUsersFileHashGauge[] = "dynamo_auth_users_file_hash";
int64_t UsersFileHash(std::string_view text);

// Thread-safe, except for Reload.
class UserReloader {
 public:
  // kInvalidArgument, kNotFound: the file is invalid or missing. `metrics` outlives this.
  static Result<std::unique_ptr<UserReloader>> Open(std::string file, Metrics* metrics, Logger log);

  std::shared_ptr<const Users> users() const;

  // Reads the file, and uses it if it has changed and is valid; otherwise keeps the current users.
  // Not thread-safe.
  void Reload();

 private:
  UserReloader(std::string file, Metrics* metrics, Logger log);
  void OnBadFile(const Error& error);
  void Take(Users users);

  const std::string file_;
  Logger log_;
  std::string seen_;        // Last content of the file, valid or not.
  std::string last_error_;  // Error of the last reload; logged once.
  mutable std::mutex mutex_;
  std::shared_ptr<const Users> users_;  // Guarded by the mutex.

  Counter& reloads_ok_total_;
  Counter& reloads_failed_total_;
  Gauge& file_hash_;
};

}  // namespace dynamo

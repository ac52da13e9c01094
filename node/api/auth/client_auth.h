// Authentication and authorization of clients, for all client APIs.
#pragma once

#include <array>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/base/failure_log.h"
#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/users/users_reloader.h"
#include "node/api/auth/password_checks.h"

namespace dynamo {

// An authenticated user. Valid until the user is removed or the password changes.
struct UserIdentity {
  std::string name;
  PasswordHash password;
};

// Thread-safe, except for Reload. Not created if authentication is off.
class ClientAuth {
 public:
  enum class Api { kHttp, kPb, kRedis, kDynamodb };
  // The credentials of a client.
  struct Claim {
    Api api;
    std::string client;  // Address of the client.
    std::string name, password;
  };

  struct Options {
    bool allow_plaintext = false;  // Passwords are accepted without TLS.
    // A client that names no known user is served as on a node without users.
    bool closing = false;
  };

  // Fails if the file is invalid. `metrics` outlives this.
  static Result<std::unique_ptr<ClientAuth>> Open(std::string users_file, Options options, Metrics* metrics,
                                                  Logger log);

  bool allows_plaintext() const { return options_.allow_plaintext; }
  bool is_closing() const { return options_.closing; }
  // Whether a client that gives this name is served without a login.
  bool TakesAsAnonymous(std::string_view name) const;

  // Checks name and password. nullopt: unknown user or wrong password, which is counted and logged. kOverloaded:
  // too many checks are running. `scope`: of the calling shard, on which the coroutine resumes.
  Async<Result<std::optional<UserIdentity>>> Authenticate(Scope* scope, Claim claim);
  // Counts a request without credentials.
  void CountFailure(Api api) { Of(failures_, api).Add(); }
  // These two count and log.
  void OnFailure(Api api, std::string_view client);
  void OnDenied(Api api, std::string_view user, Permission permission);

  // nullptr: the user is gone, or has another password.
  std::shared_ptr<const User> UserOf(const UserIdentity& identity) const;
  // nullptr: no user has that key.
  std::shared_ptr<const User> UserOfAccessKey(std::string_view id) const;
  bool IsValid(const UserIdentity& user) const;
  // Whether a user may take memory that all clients share, for requests and replies above 64 KiB.
  static bool MayUseSharedMemory(const User& user) { return !user.grants.empty(); }
  bool MayUseSharedMemory(const UserIdentity& user) const;
  bool Allows(const UserIdentity& user, Permission permission, GrantTarget target) const;
  // nullopt: the user has the permission; otherwise Riak's error message, and the denial is counted.
  std::optional<std::string> Deny(Api api, const UserIdentity& user, Permission permission, GrantTarget target);

  // Reads the file again. Call it on one thread only.
  void Reload() { reloader_->Reload(); }
  void Stop() { checks_.Stop(); }
  // For tests.
  uint64_t passwords_computed() const { return checks_.computed(); }

 private:
  using Counters = std::array<Counter*, 4>;
  ClientAuth(std::unique_ptr<UserReloader> reloader, Options options, Metrics* metrics, Logger log);
  static Counter& Of(const Counters& counters, Api api) { return *counters[static_cast<size_t>(api)]; }

  std::unique_ptr<UserReloader> reloader_;
  const Options options_;
  PasswordChecks checks_;
  Logger log_;
  std::mutex mutex_;
  FailureLog failure_log_;  // Guarded by the mutex, like the next member.
  FailureLog denial_log_{LogLevel::kWarn, "user_denied"};
  Counters failures_, denials_;
};

// Whether a client that has not logged in may do everything. `auth`: nullptr if the node has no users.
inline bool ServesAnonymous(const ClientAuth* auth) { return auth == nullptr || auth->is_closing(); }

}  // namespace dynamo

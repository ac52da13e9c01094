// Authentication and authorization of clients, for all client APIs.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/users/users_reloader.h"
#include "node/api/audit/audit_trail.h"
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

  // Returns the address of a client, which may take a system call.
  using AskAddress = std::function<std::string()>;

  struct Options {
    bool allow_plaintext = false;  // Passwords are accepted without TLS.
    // A client that names no known user is served as on a node without users.
    bool closing = false;
    AuditTrail* audit = nullptr;  // nullptr: the audit is off. It outlives the ClientAuth.
  };

  // Fails if the file is invalid. `metrics` outlives this.
  static Result<std::unique_ptr<ClientAuth>> Open(std::string users_file, Options options, Metrics* metrics,
                                                  Logger log);

  bool allows_plaintext() const { return options_.allow_plaintext; }
  bool is_closing() const { return options_.closing; }
  // Whether a client that gives this name is served without a login.
  bool TakesAsAnonymous(std::string_view name) const;

  // Checks name and password. nullopt: unknown user or wrong password, which is counted and audited. kOverloaded:
  // too many checks are running. `scope`: of the calling shard, on which the coroutine resumes.
  Async<Result<std::optional<UserIdentity>>> Authenticate(Scope* scope, Claim claim);
  // Counts a request without valid credentials.
  void CountFailure(Api api) { Of(failures_, api).Add(); }
  void CountDenial(Api api) { Of(denials_, api).Add(); }

  // As they are now.
  std::shared_ptr<const Users> users() const { return reloader_->users(); }
  // nullptr: the user is gone, or has another password.
  std::shared_ptr<const User> UserOf(const UserIdentity& identity) const;
  bool IsValid(const UserIdentity& user) const;
  // Whether a user may take memory that all clients share, for requests and replies above 64 KiB.
  static bool MayUseSharedMemory(const User& user) { return !user.grants.empty(); }
  bool MayUseSharedMemory(const UserIdentity& user) const;
  bool Allows(const UserIdentity& user, Permission permission, GrantTarget target) const;
  // nullopt: the user has the permission; otherwise Riak's error message, and the denial is counted and audited.
  std::optional<std::string> Deny(Api api, const AskAddress& client, const UserIdentity& user, Permission permission,
                                  GrantTarget target);

  // Reads the file again, and audits what has changed. Call it on one thread only.
  void Reload();
  void Stop() { checks_.Stop(); }
  // For tests.
  uint64_t passwords_computed() const { return checks_.computed(); }

 private:
  using Counters = std::array<Counter*, 4>;
  ClientAuth(std::unique_ptr<UserReloader> reloader, Options options, Metrics* metrics);
  static Counter& Of(const Counters& counters, Api api) { return *counters[static_cast<size_t>(api)]; }

  std::unique_ptr<UserReloader> reloader_;
  const Options options_;
  PasswordChecks checks_;
  Counters failures_, denials_;
};

// Whether a client that has not logged in may do everything. `auth`: nullptr if the node has no users.
inline bool ServesAnonymous(const ClientAuth* auth) { return auth == nullptr || auth->is_closing(); }

}  // namespace dynamo

// Checks passwords on a separate thread, since one check takes as long as a thousand requests.
#pragma once

#include <boost/asio/thread_pool.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/mac.h"
#include "common/base/result.h"
#include "common/users/password.h"
#include "node/env/async/async.h"
#include "node/env/async/scope.h"

namespace dynamo {

// Caches correct passwords for a while as digests with a random key. Concurrent checks of the same password
// share one computation. Thread-safe.
class PasswordChecks {
 public:
  // Maximum number of different passwords being checked; further checks are rejected.
  static constexpr size_t kChecksMax = 64;
  static constexpr size_t kRememberedMax = 10'000;
  static constexpr std::chrono::minutes kRememberedFor{10};

  PasswordChecks();
  ~PasswordChecks() { Stop(); }
  PasswordChecks(const PasswordChecks&) = delete;
  PasswordChecks& operator=(const PasswordChecks&) = delete;

  // `scope`: of the calling shard, on which the coroutine resumes. kOverloaded: too many checks are waiting.
  Async<Result<bool>> Check(Scope* scope, PasswordHash stored, std::string password);
  // Number of checks that were not answered from the cache.
  uint64_t computed() const;

  // Waits for the running check. Coroutines that still wait are never resumed.
  void Stop();

 private:
  struct Waiter {
    Scope* scope;
    Scope::Ticket ticket;
    std::shared_ptr<bool> right;
  };
  using Clock = std::chrono::steady_clock;

  bool Remembers(const MacTag& digest);
  void Join(const MacTag& digest, Waiter waiter, PasswordHash stored, std::string password);
  void Compute(const MacTag& digest, const PasswordHash& stored, const std::string& password);
  void Remember(const MacTag& digest);

  mutable std::mutex mutex_;
  // Guarded by the mutex.
  MacKey key_;
  std::map<MacTag, Clock::time_point> remembered_;  // With the time of expiry.
  std::map<MacTag, std::vector<Waiter>> waiting_;
  uint64_t computed_ = 0;

  asio::thread_pool thread_{1};
};

}  // namespace dynamo

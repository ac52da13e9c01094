// Repeats calls while a node does not answer.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>

#include "common/base/result.h"

namespace dynamo::ctl {

// Whether the same call may succeed later.
inline bool IsTransient(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kTimeout || code == Errc::kOverloaded;
}

// Thread-safe. Once a call has failed for `longest`, no call is repeated, and further ones fail at once.
class Retries {
 public:
  explicit Retries(std::chrono::seconds longest) : longest_(longest) {}

  // `call` returns a Result, and may be repeated.
  template <class Call>
  auto Run(const Call& call) -> decltype(call()) {
    if (const auto error = gave_up()) return Fail(error->code, "not tried after another error: " + error->message);
    const auto last = std::chrono::steady_clock::now() + longest_;
    std::chrono::milliseconds wait{50};
    for (;; wait = std::min<std::chrono::milliseconds>(2 * wait, std::chrono::seconds(5))) {
      auto result = call();
      if (result || !IsTransient(result.error().code)) return result;
      if (std::chrono::steady_clock::now() + wait > last) GiveUp(result.error());
      if (gave_up()) return result;
      std::this_thread::sleep_for(wait);
    }
  }

  // The error of the call that failed for too long.
  std::optional<Error> gave_up() const {
    const std::lock_guard lock(mutex_);
    return gave_up_;
  }

 private:
  void GiveUp(const Error& error) {
    const std::lock_guard lock(mutex_);
    if (!gave_up_) gave_up_ = error;
  }

  std::chrono::seconds longest_;
  mutable std::mutex mutex_;
  std::optional<Error> gave_up_;
};

}  // namespace dynamo::ctl

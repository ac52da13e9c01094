// Repeats calls while a node does not answer.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/error_phrases.h"
#include "common/base/result.h"

namespace dynamo::ctl {

// A user pays off what it has spent above its limit within five minutes.
inline constexpr std::chrono::minutes kAboveLimitMax{6};

// Whether the same call may succeed later.
inline bool IsTransient(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kTimeout || code == Errc::kOverloaded;
}

// Thread-safe. Once a call has failed for `longest`, no call is repeated, and further ones fail at once. A call
// that the limit of its user refuses has kAboveLimitMax more.
class Retries {
 public:
  explicit Retries(std::chrono::seconds longest) : longest_(longest) {}
  // One that gives up without an effect on this one. The two wait for a quorum only once.
  Retries Separate() const { return {longest_, waited_for_quorum_}; }

  // `call` returns a Result, and may be repeated.
  template <class Call>
  auto Run(const Call& call) -> decltype(call()) {
    return Repeat(call, /*of_key=*/false);
  }
  // For one of many keys. A missing quorum does not end the calls for the others: once one has waited for it for
  // `longest`, it is kQuorumUnmet at once.
  template <class Call>
  auto RunForKey(const Call& call) -> decltype(call()) {
    return Repeat(call, /*of_key=*/true);
  }

  // The error of the call that failed for too long.
  std::optional<Error> gave_up() const {
    const std::lock_guard lock(mutex_);
    return gave_up_;
  }

 private:
  using SharedFlag = std::shared_ptr<std::atomic<bool>>;
  Retries(std::chrono::seconds longest, SharedFlag waited) : longest_(longest), waited_for_quorum_(std::move(waited)) {}

  template <class Call>
  auto Repeat(const Call& call, bool of_key) -> decltype(call()) {
    if (const auto error = gave_up()) return Fail(error->code, "not tried after another error: " + error->message);
    const auto last = std::chrono::steady_clock::now() + longest_;
    for (Backoff backoff(std::chrono::milliseconds(50), std::chrono::seconds(5));;) {
      const Duration wait = backoff.Next();
      auto result = call();
      if (result || !IsTransient(result.error().code)) return result;
      const auto until = phrase::IsAboveLimit(result.error().message) ? last + kAboveLimitMax : last;
      const bool late = std::chrono::steady_clock::now() + wait > until;
      if (of_key && phrase::LacksQuorum(result.error().message)) {
        if (late) *waited_for_quorum_ = true;
        if (*waited_for_quorum_) return Fail(Errc::kQuorumUnmet, result.error().message);
      } else if (late) {
        GiveUp(result.error());
      }
      if (gave_up()) return result;
      std::this_thread::sleep_for(wait);
    }
  }

  void GiveUp(const Error& error) {
    const std::lock_guard lock(mutex_);
    if (!gave_up_) gave_up_ = error;
  }

  std::chrono::seconds longest_;
  mutable std::mutex mutex_;
  std::optional<Error> gave_up_;
  SharedFlag waited_for_quorum_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace dynamo::ctl

// Tells a client that has given up from one that closes its sending side after its last command, and still waits for
// the replies.
#pragma once

#include <chrono>
#include <functional>
#include <optional>

#include "node/env/clock.h"

namespace dynamo {

class RedisCloseWatch {
 public:
  // `clock` and `has_gone` outlive this.
  RedisCloseWatch(Clock* clock, const std::function<bool()>* has_gone) : clock_(clock), has_gone_(has_gone) {}
  ~RedisCloseWatch() { Reset(); }
  RedisCloseWatch(const RedisCloseWatch&) = delete;
  RedisCloseWatch& operator=(const RedisCloseWatch&) = delete;

  // Before anything runs that a command which asks may have to wait for. Only the first call after Reset counts.
  void Begin() {
    if (!timer_) timer_ = clock_->At(clock_->Now() + kAtOnce, [this] { stayed_open_ = !(*has_gone_)(); });
  }
  // When more bytes arrive, or all commands are answered.
  void Reset() {
    if (timer_) clock_->Cancel(*timer_);
    timer_.reset();
    stayed_open_ = false;
  }
  bool HasGivenUp() const { return stayed_open_ && (*has_gone_)(); }

 private:
  static constexpr std::chrono::milliseconds kAtOnce{100};

  Clock* clock_;
  const std::function<bool()>* has_gone_;
  std::optional<TimerId> timer_;
  bool stayed_open_ = false;
};

}  // namespace dynamo

// Bounds the time of a transaction, which holds its memory until its end. While its client waits, any number of quick
// steps may run, and a few long ones, such as FLUSHDB.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "common/base/time.h"
#include "node/core/redis/reply.h"

namespace dynamo {

class RedisTimeAllowance {
 public:
  static constexpr Duration kOfAStep{25'000}, kCountedOfAStepMax{1'000'000}, kBehindMax{60'000'000};
  static constexpr Duration kWithoutClient{60'000'000};

  // `client_has_gone` outlives this.
  RedisTimeAllowance(TimePoint now, const std::function<bool()>* client_has_gone)
      : client_has_gone_(client_has_gone), last_(now) {}

  // Before each step. Once false, it stays false. `steps`: those that have run together since the last call.
  bool Admits(TimePoint now, int64_t steps = 1) {
    if (ended_) return false;
    const Duration taken = std::min<Duration>(now - std::exchange(last_, now), steps * kCountedOfAStepMax);
    behind_ = std::max(behind_ + taken - steps * kOfAStep, Duration(0));
    total_ += taken;
    ended_ = behind_ > kBehindMax || (total_ > kWithoutClient && (*client_has_gone_)());
    return !ended_;
  }
  // It is short, since each remaining command gets it.
  static redis::Reply Refusal() { return redis::Reply::Error("ERR not run: the transaction is past its time limit"); }

 private:
  const std::function<bool()>* client_has_gone_;
  TimePoint last_;
  Duration behind_{0}, total_{0};
  bool ended_ = false;
};

}  // namespace dynamo

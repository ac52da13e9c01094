// Bounds the time of a transaction, which holds its memory until its end, also when its client has gone. Any number of
// quick steps may run, and a few long ones, such as FLUSHDB.
#pragma once

#include <algorithm>
#include <utility>

#include "common/base/time.h"
#include "node/core/redis/reply.h"

namespace dynamo {

class RedisTimeAllowance {
 public:
  static constexpr Duration kOfAStep{25'000}, kCountedOfAStepMax{1'000'000}, kBehindMax{60'000'000};

  explicit RedisTimeAllowance(TimePoint now) : last_(now) {}

  // Before each step. Once false, it stays false.
  bool Admits(TimePoint now) {
    if (behind_ > kBehindMax) return false;
    const Duration taken = std::min<Duration>(now - std::exchange(last_, now), kCountedOfAStepMax);
    behind_ = std::max(behind_ + taken - kOfAStep, Duration(0));
    return behind_ <= kBehindMax;
  }
  // It is short, since each remaining command gets it.
  static redis::Reply Refusal() { return redis::Reply::Error("ERR not run: the transaction is past its time limit"); }

 private:
  TimePoint last_;
  Duration behind_{0};
};

}  // namespace dynamo

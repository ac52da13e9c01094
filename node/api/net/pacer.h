// Spaces out costly requests, so that they take only a part of their shard's time, however many connections send them.
#pragma once

#include <chrono>

#include "node/env/async/async.h"

namespace dynamo {

// For one thread.
class Pacer {
 public:
  Pacer(std::chrono::milliseconds interval, int waiting_max) : interval_(interval), wait_max_(waiting_max * interval) {}

  // Requests get their turns in the order of their arrival, an interval apart. False, at once: too many wait.
  Async<bool> AwaitTurn(Executor executor);

 private:
  const std::chrono::milliseconds interval_, wait_max_;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace dynamo

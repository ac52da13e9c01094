// Spaces out costly requests, so that they take only a part of their shard's time, however many connections send them.
#pragma once

#include <chrono>

#include "node/env/async/async.h"

namespace dynamo {

// For one thread. The limit of connections bounds the number of requests that wait.
class Pacer {
 public:
  explicit Pacer(std::chrono::milliseconds interval) : interval_(interval) {}

  // Requests get their turns in the order of their arrival, an interval apart.
  Async<> AwaitTurn(Executor executor);

 private:
  const std::chrono::milliseconds interval_;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace dynamo

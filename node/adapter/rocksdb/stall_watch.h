// Notices a call to the disk that neither ends nor fails, as on a network volume that has lost its server.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <thread>

#include "common/base/time.h"

namespace dynamo {

// One thread makes the calls, and a thread of this object watches them.
class StallWatch {
 public:
  // Calls `on_change` with true once a call has lasted for about `limit`, and with false soon after it has ended.
  StallWatch(Duration limit, std::function<void(bool stalled)> on_change);

  // Returns what `call` returns.
  template <class Call>
  auto Watch(Call call) {
    running_ = ++calls_;
    auto result = call();
    running_ = 0;
    return result;
  }

 private:
  void Run(const std::stop_token& stop);

  const Duration limit_;
  const std::function<void(bool)> on_change_;
  uint64_t calls_ = 0;
  std::atomic<uint64_t> running_ = 0;  // The number of the call; 0: none.
  std::jthread thread_;
};

}  // namespace dynamo

// The last guard against a kill for memory. It acts only if something takes memory that no share of the budget counts.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

#include "common/base/log.h"
#include "common/base/metrics.h"

namespace dynamo {

class MemoryGuard {
 public:
  struct Hooks {
    std::function<uint64_t()> used_bytes;
    std::function<void()> return_freed_memory;
    // True: admit no large request, and shrink the caches. False: go on as before.
    std::function<void(bool)> set_tight;
  };

  MemoryGuard(uint64_t budget_bytes, Hooks hooks, Metrics* metrics, Logger log);
  ~MemoryGuard();
  MemoryGuard(const MemoryGuard&) = delete;
  MemoryGuard& operator=(const MemoryGuard&) = delete;

  // Keeps calling Look on a thread of its own, since the shard that takes the memory may be busy for long.
  void Start();
  // Returns the pause until the next look, which is shorter near the limit.
  std::chrono::milliseconds Look();

 private:
  const uint64_t budget_bytes_;
  const Hooks hooks_;
  Counter& acted_;
  const Logger log_;
  bool tight_ = false;
  std::mutex mutex_;
  std::condition_variable stop_requested_;
  bool stop_ = false;  // Guarded by the mutex.
  std::thread thread_;
};

}  // namespace dynamo

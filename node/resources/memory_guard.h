// Watches the node's real use of memory: frees some for work that waits, and is the last guard against a kill.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

#include "common/base/headroom.h"
#include "common/base/log.h"
#include "common/base/metrics.h"

namespace dynamo {

// The last guard acts if the use passes all ceilings of the Headroom, so that something has taken memory without a
// promise. No large work begins then, few small requests run at a time, and the caches shrink.
class MemoryGuard {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Hooks {
    std::function<uint64_t()> used_bytes;
    std::function<void()> return_freed_memory;
    std::function<Time()> now;
  };

  MemoryGuard(uint64_t budget_bytes, Hooks hooks, Metrics* metrics, Logger log);
  ~MemoryGuard();
  MemoryGuard(const MemoryGuard&) = delete;
  MemoryGuard& operator=(const MemoryGuard&) = delete;

  // Its copies must not be asked for promises after the guard has ended.
  const Headroom& headroom() const { return headroom_; }
  // `set_shrunk` shrinks the caches, each second while memory is short, or gives them their size again.
  void SetCaches(std::function<void(bool)> set_shrunk);
  // Keeps calling Look on a thread of its own, since the shard that takes the memory may be busy for long.
  void Start();
  // Returns the pause until the next look, which is shorter near the limit.
  std::chrono::milliseconds Look();

 private:
  // Far below the budget, the last measurement serves for some milliseconds, since each one reads a file of /proc.
  uint64_t UsedBytes();
  uint64_t BytesUntilWatched(uint64_t used) const;
  void Free(uint64_t wanted_use);

  const uint64_t budget_bytes_;
  const Hooks hooks_;
  std::atomic<uint64_t> measured_bytes_ = 0;
  std::atomic<Time> measure_again_at_ = Time::min();
  const Headroom headroom_;
  Counter& acted_;
  const Logger log_;
  bool acts_ = false;
  std::mutex mutex_;  // Guards the members below.
  std::function<void(bool)> set_shrunk_;
  bool shrunk_ = false, stop_ = false;
  Time freed_at_, shrunk_at_;
  std::condition_variable stop_requested_;
  std::thread thread_;
};

}  // namespace dynamo

#include "node/memory_guard.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

// In percent of the budget. The rest is for what admitted requests still allocate, and for the kernel's sockets.
constexpr uint64_t kReturnFreedAbove = 70, kTightAbove = 80, kRelaxedBelow = 75;
// About as fast as a core gets new pages.
constexpr uint64_t kGrowthBytesPerMillisecond = 2u << 20;
constexpr uint64_t kPauseMillisecondsMin = 10, kPauseMillisecondsMax = 1000;

}  // namespace

MemoryGuard::MemoryGuard(uint64_t budget_bytes, Hooks hooks, Metrics* metrics, Logger log)
    : budget_bytes_(budget_bytes),
      hooks_(std::move(hooks)),
      acted_(metrics->counter("dynamo_memory_guard_total",
                              "Times that the node came near its memory budget, and held large requests back.")),
      log_(std::move(log)) {}

MemoryGuard::~MemoryGuard() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  stop_requested_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void MemoryGuard::Start() {
  thread_ = std::thread([this] {
    std::unique_lock lock(mutex_);
    while (!stop_requested_.wait_for(lock, Look(), [this] { return stop_; })) {
    }
  });
}

std::chrono::milliseconds MemoryGuard::Look() {
  const uint64_t percent = budget_bytes_ / 100;
  uint64_t used = hooks_.used_bytes();
  if (used > kReturnFreedAbove * percent) {
    hooks_.return_freed_memory();
    used = hooks_.used_bytes();
  }
  if (const bool tight = used > (tight_ ? kRelaxedBelow : kTightAbove) * percent; tight != tight_) {
    tight_ = tight;
    hooks_.set_tight(tight);
    if (tight) acted_.Add();
    if (tight) log_.Warn("memory_tight used_bytes={} budget_bytes={}", used, budget_bytes_);
  }
  const uint64_t left = kReturnFreedAbove * percent - std::min(used, kReturnFreedAbove * percent);
  return std::chrono::milliseconds(
      std::clamp(left / kGrowthBytesPerMillisecond, kPauseMillisecondsMin, kPauseMillisecondsMax));
}

}  // namespace dynamo

#include "node/resources/memory_guard.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

// In percent of the budget.
constexpr uint64_t kWatchedAbove = 60, kReturnFreedAbove = 78;
// About as fast as a core gets new pages.
constexpr uint64_t kGrowthBytesPerMillisecond = 2u << 20;
constexpr uint64_t kPauseMillisecondsMin = 10, kPauseMillisecondsMax = 1000;
constexpr std::chrono::milliseconds kBetweenFreeings{5};
constexpr std::chrono::seconds kBetweenShrinkings{1}, kShrunkFor{10};

}  // namespace

MemoryGuard::MemoryGuard(uint64_t budget_bytes, Hooks hooks, Metrics* metrics, Logger log)
    : budget_bytes_(budget_bytes),
      hooks_(std::move(hooks)),
      headroom_(budget_bytes, {[this] { return UsedBytes(); }, [this](uint64_t wanted_use) { Free(wanted_use); }}),
      acted_(metrics->counter("dynamo_memory_guard_total",
                              "Times that the node came near its memory budget, and held requests back.")),
      log_(std::move(log)) {}

MemoryGuard::~MemoryGuard() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  stop_requested_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void MemoryGuard::SetCaches(std::function<void(bool)> set_shrunk) {
  const std::lock_guard lock(mutex_);
  set_shrunk_ = std::move(set_shrunk);
}

void MemoryGuard::Start() {
  thread_ = std::thread([this] {
    for (;;) {
      const std::chrono::milliseconds pause = Look();
      std::unique_lock lock(mutex_);
      if (stop_requested_.wait_for(lock, pause, [this] { return stop_; })) return;
    }
  });
}

uint64_t MemoryGuard::BytesUntilWatched(uint64_t used) const {
  const uint64_t watched = budget_bytes_ / 100 * kWatchedAbove;
  return watched - std::min(used, watched);
}

uint64_t MemoryGuard::UsedBytes() {
  constexpr uint64_t kGrowingCores = 16, kValidMillisecondsMax = 20;
  const Time now = hooks_.now();
  if (now < measure_again_at_.load()) return measured_bytes_;
  const uint64_t used = measured_bytes_ = hooks_.used_bytes();
  const uint64_t valid = BytesUntilWatched(used) / (kGrowingCores * kGrowthBytesPerMillisecond);
  measure_again_at_ = now + std::chrono::milliseconds(std::min(valid, kValidMillisecondsMax));
  return used;
}

void MemoryGuard::Free(uint64_t wanted_use) {
  const std::lock_guard lock(mutex_);
  if (hooks_.now() < freed_at_ + kBetweenFreeings) return;
  hooks_.return_freed_memory();
  if (set_shrunk_ && hooks_.now() >= shrunk_at_ + kBetweenShrinkings && hooks_.used_bytes() > wanted_use) {
    shrunk_at_ = hooks_.now();
    shrunk_ = true;
    set_shrunk_(true);
    hooks_.return_freed_memory();
  }
  freed_at_ = hooks_.now();
  measure_again_at_ = Time::min();
}

std::chrono::milliseconds MemoryGuard::Look() {
  const uint64_t percent = budget_bytes_ / 100;
  uint64_t used = headroom_.Measure();
  if (used > kReturnFreedAbove * percent) {
    if (headroom_.is_exhausted()) hooks_.return_freed_memory();
    Free(Headroom::kHighestCeiling * percent);
    used = headroom_.Measure();
  }
  if (headroom_.is_exhausted() && !std::exchange(acts_, true)) {
    acted_.Add();
    log_.Warn("memory_tight used_bytes={} budget_bytes={}", used, budget_bytes_);
  }
  if (used < Headroom::kHighestCeiling * percent) acts_ = false;
  if (const std::lock_guard lock(mutex_);
      set_shrunk_ && hooks_.now() >= shrunk_at_ + kShrunkFor && std::exchange(shrunk_, false))
    set_shrunk_(false);
  const uint64_t left = BytesUntilWatched(used);
  return std::chrono::milliseconds(
      std::clamp(left / kGrowthBytesPerMillisecond, kPauseMillisecondsMin, kPauseMillisecondsMax));
}

}  // namespace dynamo

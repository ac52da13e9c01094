#include "node/adapter/rocksdb/stall_watch.h"

#include <condition_variable>
#include <mutex>
#include <utility>

namespace dynamo {

StallWatch::StallWatch(Duration limit, std::function<void(bool)> on_change)
    : limit_(limit), on_change_(std::move(on_change)), thread_([this](const std::stop_token& stop) { Run(stop); }) {}

// It counts its looks and not the time, so that a pause of the whole process is no stall.
void StallWatch::Run(const std::stop_token& stop) {
  constexpr int kLooksWithinLimit = 10;
  std::mutex mutex;
  std::condition_variable_any never_notified;
  std::unique_lock lock(mutex);
  uint64_t seen = 0;
  int looks = 0;
  bool stalled = false;
  while (!never_notified.wait_for(lock, stop, limit_ / kLooksWithinLimit, [&stop] { return stop.stop_requested(); })) {
    const uint64_t call = running_;
    const bool is_same_call = call != 0 && call == seen;
    seen = call;
    looks = is_same_call ? looks + 1 : 0;
    if (stalled == (looks >= kLooksWithinLimit)) continue;
    stalled = !stalled;
    on_change_(stalled);
  }
}

}  // namespace dynamo

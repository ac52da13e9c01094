// Limits one kind of background work to a configured average of bytes per second, in
// addition to the limit of the shard's AdmissionController.
#pragma once

#include <algorithm>
#include <cstdint>

#include "node/env/shard_env.h"
#include "node/service/background/admission_controller.h"

namespace dynamo {

// Work that had to wait so long gives way to clients. They wait while the disk reads for it, so that it then reads less
// at a time.
inline constexpr Duration kGivesWay{1'000};
inline constexpr size_t kBytesAmongClients = 64u << 10;

class Throttle {
 public:
  // All arguments outlive this object. `bytes_per_second` 0: no limit of its own.
  Throttle(const ShardEnv* env, AdmissionController* admission, Urgency urgency, uint64_t bytes_per_second)
      : env_(env), admission_(admission), urgency_(urgency), bytes_per_second_(bytes_per_second) {}

  // Call after reading or sending `bytes`: waits until the average is within the limit.
  Async<> Spend(uint64_t bytes) { return SpendUntil(bytes, TimePoint::max()); }
  // The same before answering a peer, but with a bounded wait: a peer whose deadline expires would
  // repeat its request for ever. Later calls make up for the rest.
  Async<> SpendForPeer(uint64_t bytes, TimePoint latest = TimePoint::max()) {
    return SpendUntil(bytes, std::min(latest, env_->clock->Now() + kPeerWaitsMax));
  }

 private:
  // Shorter waits are skipped and accumulate.
  static constexpr Duration kWorthWaiting{1'000};
  static constexpr Duration kPeerWaitsMax{5'000'000};

  Async<> SpendUntil(uint64_t bytes, TimePoint latest) {
    constexpr uint64_t kMicrosPerSecond = 1'000'000;
    if (bytes_per_second_ > 0) {
      paid_until_ = std::max(paid_until_, env_->clock->Now()) +
                    Duration(static_cast<int64_t>(bytes * kMicrosPerSecond / bytes_per_second_));
    }
    const TimePoint paid = std::min(paid_until_, latest);
    // Requests of peers must not block this node's own work for hours.
    if (latest != TimePoint::max()) paid_until_ = std::min(paid_until_, latest + kPeerWaitsMax);
    co_await admission_->Spend(bytes, urgency_);
    if (paid - env_->clock->Now() >= kWorthWaiting) co_await env_->SleepUntil(paid);
  }

  const ShardEnv* env_;
  AdmissionController* admission_;
  Urgency urgency_;
  uint64_t bytes_per_second_;
  TimePoint paid_until_{};
};

}  // namespace dynamo

// Counts the client requests of this node since its start and in the last minute, as Riak's statistics do.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <mutex>

#include "common/base/metrics.h"
#include "common/base/time.h"

namespace dynamo {

// Thread-safe.
class RequestStats {
 public:
  struct Counts {
    Histogram::Values gets, puts;  // Latencies.
    uint64_t read_repairs = 0;
  };
  static constexpr Duration kSampleInterval = std::chrono::seconds(1);

  // `metrics` outlives this.
  explicit RequestStats(Metrics* metrics);

  // Call it at the start, then every kSampleInterval.
  void Sample();
  Counts SinceStart() const;
  Counts LastMinute() const;

 private:
  const Histogram& gets_;
  const Histogram& puts_;
  const Counter& read_repairs_;
  mutable std::mutex mutex_;
  std::deque<Counts> samples_;  // Of the last minute, oldest first.
};

}  // namespace dynamo

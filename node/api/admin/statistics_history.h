// What a node did in each interval of the last hour, so that this can be seen without Prometheus.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <vector>

#include "common/admin/types.h"
#include "common/base/metrics.h"
#include "common/base/time.h"

namespace dynamo {

// Use it on the thread of shard 0 only.
class StatisticsHistory {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);
  static constexpr size_t kIntervals = std::chrono::hours(1) / kInterval;

  // `metrics` outlives this.
  explicit StatisticsHistory(Metrics* metrics);

  // Ends an interval; call it at the start, which begins the first, then every kInterval. `processor_us`: the
  // processor time that the node has used since its start.
  void Record(WallMicros now, uint64_t processor_us);
  // Fills in the lists of `out` with the intervals that ended after `since_ms`, and the memory.
  void Describe(uint64_t since_ms, admin::Statistics* out) const;

 private:
  static constexpr size_t kOperations = 3;
  struct Interval {
    uint64_t at_ms = 0, hints = 0;
    uint32_t processor_ms = 0, shed = 0;
    struct PerOperation {
      uint32_t requests = 0, failed = 0, median_us = 0, percentile_99_us = 0;
    };
    std::array<PerOperation, kOperations> operations;
  };
  static_assert(kIntervals * sizeof(Interval) < 1 << 20);

  struct Source {
    const Histogram* latency = nullptr;
    std::vector<const Counter*> failures;
    // At the end of the last interval.
    Histogram::Values latencies_before = {};
    uint64_t failed_before = 0;
  };

  std::array<Source, kOperations> sources_;
  const Gauge& hints_;
  const Gauge& memory_;
  const Counter& shed_;
  bool began_ = false;
  uint64_t processor_before_us_ = 0, shed_before_ = 0;
  std::deque<Interval> intervals_;  // Oldest first.
};

}  // namespace dynamo

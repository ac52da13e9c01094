// The rate of background work: as high as possible while client requests take hardly longer than without it
// (Dynamo section 6.5). Has no I/O.
//
// From time to time background work pauses for a window, and the tail latency during pauses is the reference for all
// other windows. So background work continues if requests are slow for another reason.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/time.h"

namespace dynamo {

struct AdmissionConfig {
  // Bytes per second. The minimum keeps repairs and backups going under any client load, and takes a few percent of a
  // processor.
  uint64_t rate_min = 4u << 20, rate_max = 1u << 30, rate_start = 8u << 20;
  // A request's p99 may be `tolerance` times the p99 during pauses, and `unnoticed` longer in any case: with all data
  // in memory, the noise of the host is many times the duration of a request.
  double tolerance = 1.3;
  Duration unnoticed{1'000};
  // Factors for the rate after a window. Many a p99 is high by chance, so one of them lowers the rate a little only.
  double raise = 1.25, lower = 0.7;
  uint32_t quiet_every = 16;  // Windows with work between two pauses. A pause lasts two windows.
  // A p99 needs at least `samples_min` requests, or those of `windows_max` windows.
  uint32_t samples_min = 50, windows_max = 8;
};

// A histogram of latencies with 8 buckets per power of two.
class LatencyTail {
 public:
  void Add(Duration latency);
  uint64_t count() const { return count_; }
  // Up to 10 % above the exact value. Ignores the longest latency. nullopt without samples.
  std::optional<Duration> P99() const;
  // Moves all samples of `other` into this histogram.
  void Take(LatencyTail& other);

 private:
  static constexpr size_t kBuckets = 8 * 40;
  static size_t BucketOf(uint64_t micros);
  std::array<uint32_t, kBuckets> buckets_{};
  uint64_t count_ = 0;
};

class Admission {
 public:
  explicit Admission(AdmissionConfig config) : config_(config), rate_(config.rate_start) {}

  // Reports an answered client request.
  void RecordClientLatency(Duration latency) { window_.Add(latency); }

  // Ends a window. `wanted`: background work was waiting to run; `used`: its bytes per second. Returns the limit for
  // the next window in bytes per second; 0: a pause.
  uint64_t OnWindow(bool wanted, uint64_t used);

  // The rate outside of pauses.
  uint64_t rate() const { return rate_; }
  // The p99 that was evaluated last.
  Duration p99() const { return p99_; }
  // The p99 during pauses, if known.
  std::optional<Duration> quiet_p99() const { return quiet_; }

 private:
  // Requests of several windows, until there are enough for a p99.
  struct Gathered {
    LatencyTail tail;
    uint32_t windows = 0;
  };
  void Steer(std::optional<Duration> p99, uint64_t used);

  AdmissionConfig config_;
  uint64_t rate_;
  LatencyTail window_;       // The current window.
  Gathered with_, without_;  // With and without background work.
  enum class Pause : uint8_t { kNone, kSettling, kListening };
  Pause pause_ = Pause::kNone;  // In the current window.
  uint32_t since_pause_ = 0;
  Duration p99_{0};
  std::optional<Duration> quiet_;
  std::optional<double> known_good_;  // A little below the last rate that slowed requests down.
  uint32_t harmless_ = 0;             // Evaluations since then.
};

}  // namespace dynamo

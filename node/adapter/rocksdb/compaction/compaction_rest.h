// How long a shard sleeps while the storage holds its writes. Compactions run at idle priority, which a process without
// privileges cannot raise again. So reads that keep all cores busy would keep the writes stopped.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "node/env/clock.h"

namespace dynamo {

class CompactionRest {
 public:
  static constexpr Duration kShortest = std::chrono::milliseconds(1), kLongest = std::chrono::milliseconds(20);

  // Call after each wake-up. As long as the shard has worked since its last rest; mostly zero.
  Duration Due(bool writes_are_held, Clock::ThreadTime thread_time) {
    if (!writes_are_held) {
      worked_before_.reset();
      return {};
    }
    const Duration worked = thread_time();
    if (!worked_before_) worked_before_ = worked;
    if (worked - *worked_before_ < kShortest) return {};
    return std::min(worked - *std::exchange(worked_before_, worked), kLongest);
  }

 private:
  std::optional<Duration> worked_before_;  // The thread's processor time at its last rest.
};

}  // namespace dynamo

// The pauses between the attempts of something that keeps failing.
#pragma once

#include <algorithm>
#include <utility>

#include "common/base/rng.h"
#include "common/base/time.h"

namespace dynamo {

// Each pause is twice as long as the one before, up to `longest`.
class Backoff {
 public:
  constexpr Backoff(Duration first, Duration longest)
      : first_(std::min(first, longest)), longest_(longest), next_(first_) {}

  Duration Next() { return std::exchange(next_, std::min(2 * next_, longest_)); }
  // Between half of Next() and one and a half times it, so that rivals soon stop interrupting each other.
  Duration NextJittered(Rng& rng) {
    const int64_t mean = Next().count();
    return Duration(rng.Between(mean / 2, mean + mean / 2));
  }
  // After a success.
  void Reset() { next_ = first_; }

 private:
  Duration first_, longest_, next_;
};

}  // namespace dynamo

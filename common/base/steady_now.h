// The host's steady clock, for code that the simulator does not run.
#pragma once

#include "common/base/time.h"

namespace dynamo {

inline TimePoint SteadyNow() {
  return TimePoint(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

}  // namespace dynamo

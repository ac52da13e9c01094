// The host's wall clock, for what the APIs show. Decisions about data take the time from the port env/clock.h.
#pragma once

#include <chrono>

#include "common/base/time.h"

namespace dynamo {

inline WallMicros WallMicrosNow() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<WallMicros>(std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count());
}

}  // namespace dynamo

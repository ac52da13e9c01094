// A clock that stands still until a test moves it. Its timers are real.
#pragma once

#include "node/adapter/loop/asio_clock.h"

namespace dynamo {

struct SteppedClock : AsioClock {
  using AsioClock::AsioClock;
  TimePoint Now() const override { return now; }
  TimePoint now = AsioClock::Now();
};

}  // namespace dynamo

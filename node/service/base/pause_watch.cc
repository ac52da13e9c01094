#include "node/service/base/pause_watch.h"

#include <utility>

namespace dynamo {

TimePoint PauseWatch::LastEnd(TimePoint now) {
  const TimePoint before = std::exchange(last_run_, now);
  if (!std::exchange(watching_, true)) {
    scope_->Spawn(Tick());
  } else if (now - before >= kPauseMin) {
    if (before >= counts_from_) last_end_ = now;
    counts_from_ = now + kBetweenPausesMin;
  }
  return last_end_;
}

Async<> PauseWatch::Tick() {
  for (;;) {
    co_await SleepUntil(*scope_, *clock_, clock_->Now() + kTick);
    LastEnd(clock_->Now());
  }
}

}  // namespace dynamo

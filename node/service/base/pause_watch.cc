#include "node/service/base/pause_watch.h"

#include <utility>

#include "node/env/async/job.h"

namespace dynamo {

void PauseWatch::Begin() {
  if (watching_) return;
  watching_ = true;
  last_run_ = clock_->Now();
  Job::Every(scope_, clock_, kTick, [this] { LastEnd(clock_->Now()); });
}

TimePoint PauseWatch::LastEnd(TimePoint now) {
  const TimePoint before = std::exchange(last_run_, now);
  if (watching_ && now - before >= kPauseMin) {
    if (before >= counts_from_) last_end_ = now;
    counts_from_ = now + kBetweenPausesMin;
  }
  return last_end_;
}

}  // namespace dynamo

// The Clock port over the host's clocks and one Asio timer.
#pragma once

#include <memory>

#include "node/env/clock.h"

namespace dynamo {

Duration ProcessorTimeOfThread();

// Each shard has its own, used on its thread only. Nothing fires after the destructor.
class AsioClock : public Clock {
 public:
  explicit AsioClock(Executor executor);
  ~AsioClock() override;

  TimePoint Now() const override;
  WallMicros WallNow() const override;
  ThreadTime thread_time() const override;
  // Fires within about two milliseconds of `when`.
  TimerId At(TimePoint when, std::function<void()> fire) override;
  void Cancel(TimerId timer) override;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace dynamo

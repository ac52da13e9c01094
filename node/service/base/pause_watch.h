// Notices that a shard has not run for so long that other nodes may count this node as down: the process was stopped
// or starved, or one step has taken that long.
#pragma once

#include <chrono>

#include "common/base/time.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"

namespace dynamo {

class PauseWatch {
 public:
  // Two probes are missed in this time.
  static constexpr Duration kPauseMin = std::chrono::milliseconds(600);
  // After a pause, other nodes need a probe to count this node as up again.
  static constexpr Duration kUntilHeard = std::chrono::milliseconds(100);

  // Both outlive this.
  PauseWatch(Scope* scope, Clock* clock) : scope_(scope), clock_(clock) {}

  // Only later pauses are noticed. A repetition has no effect.
  void Begin();

  // When the last pause has ended, also if the shard has run nothing else since; TimePoint::min() if there was none.
  // Of pauses that follow each other closely only the first counts, so that what
  // waits for a time without one does not wait for ever.
  TimePoint LastEnd(TimePoint now);

 private:
  static constexpr Duration kTick = std::chrono::milliseconds(100);
  static constexpr Duration kBetweenPausesMin = std::chrono::seconds(1);

  Scope* scope_;
  Clock* clock_;
  bool watching_ = false;
  TimePoint last_run_, last_end_ = TimePoint::min(), counts_from_ = TimePoint::min();
};

}  // namespace dynamo

// Says which stamp of the log of tables a time means (rule R15 of docs/dev/recovery.md).
//
// Stamps never go back, but clocks do. A *span* is a stretch of time in which the clocks have not jumped. In most spans
// a time means the equal stamp. If the stamps were ahead when the span began, they rise slowly from there, until the
// time has caught up with them.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "node/protocol/backup.pb.h"

namespace dynamo {

inline constexpr int kSpansMax = 128;
// The members' median time differs from node to node by the delay of a probe.
inline constexpr WallMicros kJitterMicros = 2'000'000;

// The stamp to which a round at `now` raises the clocks. `pause_max`: rounds that are further apart may have a jump
// between them.
uint64_t LeastStampAt(const peer::LogState& state, WallMicros now, Duration pause_max);
// Extends the last span to the round, or begins a new one.
void AddTimeOfRound(const peer::LogRound& round, Duration pause_max, peer::LogState* state);
// Removes the spans that no base serves, or will serve.
void DropUnusedSpans(peer::LogState* state);

// The times, with both ends, that one base serves in one span. The pointers are into the state.
struct ServedTimes {
  const peer::LogSpan* span = nullptr;
  const peer::LogBase* base = nullptr;
  WallMicros earliest_us = 0, latest_us = 0;

  uint64_t StampAt(WallMicros time) const;
};
// In the order of the log, so the last has the latest state. After a jump, the times may go back and overlap.
std::vector<ServedTimes> ServedTimesOf(const peer::LogState& state);
// Of several spans with the time, the longest has most probably had the right clocks. nullopt: none has the time.
std::optional<ServedTimes> FindTime(const peer::LogState& state, WallMicros time);
// The times that can be restored, with both ends. The last interval ends with the latest state. The intervals ascend,
// but those that only a wrong clock has put after the latest state come first.
std::vector<std::pair<WallMicros, WallMicros>> WindowOf(const peer::LogState& state);

}  // namespace dynamo

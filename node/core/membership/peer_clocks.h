// The wall clocks of the other members, to detect that this node's own clock is wrong.
//
// Each one is stored as an offset from this node's steady clock, so that a jump of the own
// wall clock is detected at once, without asking the members again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include "common/base/ids.h"
#include "common/base/time.h"

namespace dynamo {

// The range that contains the median of all clocks for any value of the own clock, as wall
// time minus steady time. Of two middle clocks the lower one counts as the median: if two nodes
// differ, the one ahead is considered wrong, because a timestamp from the future keeps winning
// after the clock is corrected.
struct ClockRange {
  int64_t low = std::numeric_limits<int64_t>::min();
  int64_t high = std::numeric_limits<int64_t>::max();
  size_t clocks = 0;       // Number of other members' clocks that the range is based on.
  bool confirmed = false;  // More than half of all members, with those of unknown clocks, have the own time.

  // How far the wall clock is ahead of the range, or behind it (negative).
  Duration Off(WallMicros wall, TimePoint steady) const;
  friend bool operator==(const ClockRange&, const ClockRange&) = default;
};

class PeerClocks {
 public:
  // The clock of the peer showed `shown` at some time between `sent` and `received`.
  void OnHeard(NodeId peer, WallMicros shown, TimePoint sent, TimePoint received);
  void Forget(NodeId peer) { distances_.erase(peer); }

  // Based on those of the peers whose clocks are known.
  ClockRange RangeOf(const std::vector<NodeId>& peers) const;
  // How many of the peers are known to have the time of the wall clock.
  size_t CountNear(const std::vector<NodeId>& peers, WallMicros wall, TimePoint steady, Duration within) const;
  struct Difference {
    NodeId peer;        // None if no clock is known.
    Duration ahead{0};  // Negative: behind.
  };
  // The clock that differs most from the wall clock.
  Difference Farthest(const std::vector<NodeId>& peers, WallMicros wall, TimePoint steady) const;

 private:
  std::map<NodeId, int64_t> distances_;
};

}  // namespace dynamo

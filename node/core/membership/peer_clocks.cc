#include "node/core/membership/peer_clocks.h"

#include <algorithm>
#include <cstdlib>

namespace dynamo {
namespace {

// Caps the values of peers, so that sums of distances cannot overflow.
constexpr WallMicros kShownMax = WallMicros{1} << 61;

int64_t Distance(WallMicros wall, TimePoint steady) {
  return static_cast<int64_t>(std::min(wall, kShownMax)) - steady.time_since_epoch().count();
}

}  // namespace

Duration ClockRange::Off(WallMicros wall, TimePoint steady) const {
  const int64_t own = Distance(wall, steady);
  if (own > high) return Duration(own - high);
  return own < low ? Duration(own - low) : Duration(0);
}

void PeerClocks::OnHeard(NodeId peer, WallMicros shown, TimePoint sent, TimePoint received) {
  distances_[peer] = Distance(shown, sent + (received - sent) / 2);
}

ClockRange PeerClocks::RangeOf(const std::vector<NodeId>& peers) const {
  std::vector<int64_t> others;
  for (const NodeId peer : peers) {
    if (const auto known = distances_.find(peer); known != distances_.end()) others.push_back(known->second);
  }
  std::ranges::sort(others);
  // The two values between which the median lies once the own clock is added.
  const size_t middle = others.size() / 2;
  ClockRange range;
  range.clocks = others.size();
  if (middle > 0) range.low = others[middle - 1];
  if (middle < others.size()) range.high = others[middle];
  return range;
}

size_t PeerClocks::CountNear(const std::vector<NodeId>& peers, WallMicros wall, TimePoint steady,
                             Duration within) const {
  return static_cast<size_t>(std::ranges::count_if(peers, [&](NodeId peer) {
    const auto known = distances_.find(peer);
    return known != distances_.end() && std::abs(known->second - Distance(wall, steady)) <= within.count();
  }));
}

PeerClocks::Difference PeerClocks::Farthest(const std::vector<NodeId>& peers, WallMicros wall, TimePoint steady) const {
  Difference farthest;
  for (const NodeId peer : peers) {
    const auto known = distances_.find(peer);
    if (known == distances_.end()) continue;
    const Duration ahead(known->second - Distance(wall, steady));
    if (!farthest.peer || std::abs(ahead.count()) > std::abs(farthest.ahead.count())) farthest = {peer, ahead};
  }
  return farthest;
}

}  // namespace dynamo

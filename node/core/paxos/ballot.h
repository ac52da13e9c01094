// Ballot numbers of Paxos: among the proposers of a decision the highest ballot wins.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>

#include "common/base/ids.h"

namespace dynamo {

// Ordered by round first. Each attempt has a unique ballot: it includes the node's
// id and boot number, and the node raises the round with each attempt.
struct Ballot {
  uint64_t round = 0;  // 0: no ballot.
  uint64_t boot = 0;
  NodeId node;

  explicit operator bool() const { return round != 0; }
  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

// Rounds increase by one per attempt. Voters refuse a larger jump than this: it is
// invalid, and could use up the rounds that are left for other proposers.
inline constexpr uint64_t kRoundJumpMax = uint64_t{1} << 20;

// The next ballot of the proposer that made `own`: higher than `own` and `heard`.
inline Ballot Outbid(const Ballot& own, const Ballot& heard) {
  return {std::max(own.round, heard.round) + 1, own.boot, own.node};
}

}  // namespace dynamo

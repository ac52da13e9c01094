// Assignment of tokens to nodes as a pure function: strategy 3 of Dynamo section 6.2, with capacities and zones.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/ring/member.h"
#include "node/core/ring/token_map.h"

namespace dynamo {

// Joining members count as present; leaving ones get no tokens.
inline bool TakesTokens(const Member& member) {
  return member.state == MemberState::kNormal || member.state == MemberState::kJoining;
}

// The ideal share of each node: proportional to its capacity, with caps of 1/min(N, members) per node and
// 1/min(N, zones) per zone. If these caps leave a part of the ring unassigned (because a zone has too few nodes for its
// part of the copies), a zone may get more, as long as each zone still has one copy of each key.
struct IdealShares {
  std::map<NodeId, double> tokens;  // Sums to the number of partitions.
  // Messages about shares that the caps reduced, for the administrator.
  std::vector<std::string> reductions;
};
IdealShares ComputeIdealShares(const std::vector<Member>& members, uint32_t partitions, uint32_t n_val);

struct Placement {
  TokenMap map;
  uint32_t moved = 0;  // Tokens with another owner than in `today`.
  // Messages about requirements that cannot be satisfied: an effective N below n_val, too few zones, a share reduced by
  // a cap. Nothing is relaxed silently.
  std::vector<std::string> unsatisfied;
};

// Assigns `partitions` tokens to the kNormal and kJoining members. Guarantees, with n = min(n_val, members) and
// z = min(n, zones):
//  - every node has its ideal share, to within one token;
//  - any n consecutive tokens, also across the end of the ring, belong to n distinct nodes in at least z zones;
//  - few tokens move compared with `today` (which may be empty);
//  - the result depends only on the arguments.
// Some numbers make this impossible: 3 members can never alternate evenly on 8 tokens. That is reported in
// `unsatisfied`, and preference_list.h still finds distinct nodes and zones by skipping tokens.
// kInvalidArgument: no members, or an invalid number of partitions or N.
Result<Placement> PlaceTokens(const std::vector<Member>& members, uint32_t partitions, uint32_t n_val,
                              const TokenMap& today);

}  // namespace dynamo

// A dry run of a change of members: what it would move.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/core/topology/topology.h"

namespace dynamo {

struct StagedChanges {
  std::vector<Member> join;  // Name, zone and capacity. A missing id is derived from the name.
  std::vector<std::string> leave;
  std::map<std::string, uint32_t> capacity;  // By member name.

  bool empty() const { return join.empty() && leave.empty() && capacity.empty(); }
};

struct PlannedMember {
  NodeId id;
  std::string name, zone;
  enum class Change : uint8_t { kStays, kJoins, kLeaves, kCapacity } change = Change::kStays;
  uint32_t capacity = 1;  // After the change.
  uint32_t tokens_before = 0, tokens_after = 0;
  uint32_t partitions_before = 0, partitions_after = 0;  // Partitions of which it is one of N owners.
  double ideal_after = 0;                                // Ideal number of tokens; see placement.h.
};

struct PlannedMove {
  PartitionId partition = 0;
  NodeId from, to;  // Owners of the token.
};

struct TokensOfZone {
  uint32_t before = 0, after = 0;
};

struct TopologyPlan {
  TopologyVersion before, after;  // Current version, and the one that the change would create.
  uint32_t partitions = 0;
  uint32_t n_val = 0;                  // The largest N of any bucket type, used for placement and counts.
  std::vector<PlannedMember> members;  // By name.
  std::vector<PlannedMove> moves;      // In ring order.
  // Number of partition copies that new owners must receive. Larger than the number of moves, because a token also
  // affects the N - 1 partitions before it.
  uint32_t replicas_to_copy = 0;
  std::map<std::string, TokensOfZone> zones;
  std::vector<std::string> unsatisfied;  // See Placement::unsatisfied.
};

// kInvalidArgument: nothing is staged; a name is unknown, given twice, or joins although it is a member; capacity 0; no
// member would be left. kConflict: another change is in progress.
Result<TopologyPlan> PlanChange(const Topology& topology, const StagedChanges& staged);

}  // namespace dynamo

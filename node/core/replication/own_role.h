// The coordinator's own part in a replicated operation (Dynamo section 4.6).
#pragma once

#include <vector>

#include "node/core/topology/preference_list.h"

namespace dynamo {

// The nodes that take part: first `plan.targets`, then `plan.fallbacks` to replace those that fail.
struct PlanWithRole {
  ReplicaPlan plan;
  bool self = false;            // This node is among the targets.
  NodeId self_is_fallback_for;  // The owner for which this node is a fallback; none if it is an owner.
};
PlanWithRole WithOwnRole(ReplicaPlan plan, NodeId self);

// Whether the node may coordinate a write. `needs_owner`: of a counter, set or Redis key. A fallback does not have all
// of these, and the next write builds on the last. Owners may change while a write waits: ask again afterwards.
inline bool MayCoordinate(const PlanWithRole& replicas, bool needs_owner) {
  return replicas.self && !(needs_owner && replicas.self_is_fallback_for);
}

// What the coordinator writes to its own disk.
struct LocalWrite {
  bool as_owner = false;          // Stores the key's object.
  std::vector<NodeId> hints_for;  // Hints as a fallback for these owners, or because no other node covers them.
};
LocalWrite LocalWriteOf(const PlanWithRole& replicas);

}  // namespace dynamo

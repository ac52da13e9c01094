#include "node/core/replication/own_role.h"

#include <utility>

namespace dynamo {

PlanWithRole WithOwnRole(ReplicaPlan plan, NodeId self) {
  PlanWithRole replicas{std::move(plan), false, {}};
  for (const ReplicaTarget& target : replicas.plan.targets) {
    if (target.node != self) continue;
    replicas.self = true;
    replicas.self_is_fallback_for = target.fallback_for;
  }
  return replicas;
}

LocalWrite LocalWriteOf(const PlanWithRole& replicas) {
  LocalWrite local{!replicas.self_is_fallback_for, replicas.plan.without_fallback};
  if (replicas.self_is_fallback_for) local.hints_for.push_back(replicas.self_is_fallback_for);
  return local;
}

}  // namespace dynamo

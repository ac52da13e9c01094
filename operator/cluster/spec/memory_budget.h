// The memory budget of a node, and the resources of its container.
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/result.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

inline constexpr char kMemoryBudgetSetting[] = "memory-budget-bytes";

// kInvalidArgument: Kubernetes would not start the node's container, which shows only after the old pod has stopped.
Status CheckLimitsOfNode(const ClusterSpec& spec);
// kInvalidArgument: spec.config has a budget above the container's limit.
Status CheckMemoryBudget(const ClusterSpec& spec);

// The budget for a container that has a request but no limit, where the node would take a quarter of the host. nullopt:
// the node finds its budget in the limit or in spec.config, or there is no request.
std::optional<int64_t> BudgetFromRequest(const ClusterSpec& spec);

}  // namespace dynamo::op

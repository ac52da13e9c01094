// Whether the volumes and nodes with a cluster's names are its own, and their adoption.
#pragma once

#include <optional>

#include "operator/cluster/plan/planner.h"

namespace dynamo::op {

// A volume of another cluster that the spec does not adopt.
const NodeView* ForeignVolume(const ClusterStatus& status, const Observed& observed);

// A node that belongs to another cluster. Any further step could mix the two clusters.
const NodeView* ForeignNode(const ClusterStatus& status, const Observed& observed);

// Why the operator must not touch the cluster, or its first step. nullopt: all nodes and volumes are its own.
std::optional<Action> CheckIdentity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op

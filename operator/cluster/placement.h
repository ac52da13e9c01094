// Keeps the copies of a key on different machines, as far as Kubernetes has them. Two rules do so:
// - The first N pods need a machine each. The scheduler enforces that while a machine is free.
// - In a cluster without zones in its spec, the ring takes the nodes' machines, or their zones, as its zones.
#pragma once

#include <string>
#include <vector>

#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

// Where the node runs, or has last run with its volume. Empty: unknown.
std::string MachineOf(const NodeView& node, const ClusterStatus& status);

// The first rule holds for so many pods of each rack.
int FirstPodsOfARack(const ClusterSpec& spec);
// Whether new pods get the first rule. They do not if two volumes may be tied to one machine, because the second pod
// could then never start again.
bool NeedsOwnMachines(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

// The zone in the ring for a node that forms or joins it. Empty: that of the node's own settings.
std::string ZoneInRing(const ClusterSpec& spec, const Observed& observed, const NodeView& node,
                       const admin::Topology* ring);

// Such as "demo-a-0 and demo-b-0 on n1", for each machine that may have several copies of a key.
std::vector<std::string> SharedMachines(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op

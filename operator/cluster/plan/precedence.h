// Who goes first: the only place that says which change of a cluster waits for another one.
#pragma once

#include "operator/cluster/observed.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

// What the operator would begin.
enum class Wish {
  kReplace,   // The node of a lost volume.
  kSleep,     // Hibernate or wake up.
  kMend,      // Restart a pod that is not ready and has an outdated template.
  kScale,     // Another number of nodes, or another capacity.
  kPeerMode,  // TLS between the nodes.
  kGrow,      // Larger volumes.
  kRestart,   // Restart a pod that is ready and has an outdated template.
  kCompare,   // Compare the replicas of all nodes.
};

enum class Running {
  kNothing,     // Nothing that must be completed: also a pod that has not joined, or a restart that has not begun.
  kMoving,      // A member joins or leaves.
  kRebuilding,  // A volume is lost, or its successor is not complete yet.
  kRestarting,  // A pod was restarted, and its node is not back yet.
  kAllPods,     // All pods start or stop together, or a StatefulSet is recreated.
};

enum class Turn {
  kBegin,     // At once: an operation that runs ends, and begins again later.
  kBeside,    // At once, unless an operation runs.
  kTakeBack,  // Once the running change of the ring is taken back.
  kWait,
};

Turn TurnOf(Wish wish, Running running);

Wish WishOf(Operation::Type type);
Running RunningIn(const Operation& operation, const admin::Topology& ring);
// The same without an operation.
Running RunningIn(const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op

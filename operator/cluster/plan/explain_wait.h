// Adds to a Wait of the planner what a person needs to know: its true cause, and whether waiting helps. Other actions
// pass unchanged.
#pragma once

#include "operator/cluster/plan/planner.h"

namespace dynamo::op {

// Partitions are copied from all their owners, and rings agree only if all members answer. So what the operation
// waits for may be another node than its own.
Action WithNodesInTheWay(const ClusterStatus& status, const Observed& observed, Action action);

// No member is replaced while partitions move, and they may wait for the lost one. With a second lost volume, or during
// a replacement, accepting the loss could give up the last copy of something.
Action WithWayPastLostVolume(const ClusterStatus& status, const Observed& observed, Action action);

// A pod that is not ready may wait for something that its template has added.
Action WithWhatAPodAwaits(const Observed& observed, Action action);

// An operation without progress for `progressDeadline` needs manual intervention.
Action DegradeIfStuck(const ClusterSpec& spec, const Operation& operation, const Observed& observed, Action action);

// Nothing is waited for without a word of who can help.
Action DegradeIfEndless(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, Action action);

// Reports a refusal together with what is done meanwhile.
Action WithRefusal(const Trouble& refusal, Action action);

Wait WaitWhilePaused(const ClusterSpec& spec, const ClusterStatus& status);

}  // namespace dynamo::op

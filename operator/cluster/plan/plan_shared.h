// Helpers that the planner's operations share.
#pragma once

#include <optional>
#include <string>

#include "operator/cluster/plan/planner.h"

namespace dynamo::op {

// Records that the operation has reached `step`.
Record To(Operation operation, Operation::Step step, std::string event = "", std::string message = "");

// The newest epoch that any node reports. If none responds, that of the status.
int64_t NewestEpoch(const ClusterStatus& status, const Observed& observed);
// A new operation of that type at the newest epoch.
Operation NewOperation(Operation::Type type, const ClusterStatus& status, const Observed& observed);
// Notes the node id, the pod and the volume that the operation is about.
void NoteIds(const NodeView& node, Operation* operation);

// Progress of the ring's ownership change, for messages.
std::string TransferProgress(const admin::Topology& ring);

// Formats a duration, such as "3m20s".
std::string FormatDuration(int64_t milliseconds);
// Time since `time` (RFC 3339); 0 if it is invalid or in the future.
int64_t MillisecondsSince(const std::string& time, WallMicros now);

// Progress of the operation within its step. The text changes whenever the operation makes
// progress.
std::string ProgressOf(const Operation& operation, const Observed& observed);

// The same for a wait without an operation.
std::string ProgressOf(const std::string& reason, const Observed& observed);

// The status records a member for this pod, and the member still has its place in the ring.
bool KeepsPlace(const NodeView& node, const ClusterStatus& status, const Observed& observed);
// The end of an advice to give up a volume, by spec.replacement.policy.
const char* WhoThenReplaces(const ClusterSpec& spec);
// Without a majority of the voters the nodes decide nothing, not even accept-loss. nullopt: a majority is left.
std::optional<Wait> WaitForLostVoters(const ClusterStatus& status, const Observed& observed);
// nullopt: the members hear all nodes that answer the operator.
std::optional<Wait> WaitForCutOff(const Observed& observed);
// The part of it that gossip does not show: two members do not reach each other, although a third one reaches both.
std::optional<Wait> WaitForLinks(const Observed& observed);
// Such as "2 comparisons failed, 5 keys could not be repaired"; empty: nothing failed.
std::string FailuresOf(const admin::Repair& repair);
// A full node counts as a ready owner but takes no writes, so they may need every other node.
std::optional<Wait> WaitForSpace(const Observed& observed);
// Why the node would not come back if its pod stopped: its claim was deleted, or it lies outside its rack's zone.
std::optional<Wait> WhyNotStop(const NodeView& node);
// How long the operation may wait. The time that a restarted node must be ready comes on top.
int64_t DeadlineMsOf(const ClusterSpec& spec, const Operation& operation);
// Of a partition with so many owners: bucket types differ in N.
uint32_t QuorumOf(const ClusterSpec& spec, uint32_t owners);
// A pod that cannot start, and whose node has never been seen.
bool IsBlockedNewcomer(const NodeView& node, const ClusterStatus& status);
// The capacity of the spec that the node last had in the ring; at first that of its pod, which counts only for a join.
// 0: unknown.
int64_t AskedCapacity(const NodeView& node, const ClusterStatus& status);
// The number of nodes that each observed rack should have.
std::vector<int> WantedSizes(const ClusterSpec& spec, const Observed& observed);
// The pod with this ordinal has a place in its rack as the spec wants it.
bool IsWanted(const ClusterSpec& spec, const Observed& observed, const std::string& rack, int ordinal);
// The operation for each node that leaves in it: with ScaleUp, those that leave in the same change as others join.
std::vector<Operation> LeavingIn(const Operation& operation);
// IDs of the nodes that join with the running operation.
std::vector<std::string> JoiningNodes(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// Why no operation that needs all nodes can begin now.
std::optional<Wait> WhyNotNow(const Observed& observed);
// No member reports another ring. Nodes that do not respond are ignored, because they may never come
// back.
bool ReportedRingsAgree(const Observed& observed, const admin::Topology& ring);

// Kubernetes keeps a deleted claim as long as a pod mounts it.
Wait WaitForPodOfVolume(const std::string& name);
// The kubectl commands that give a pod a new volume.
std::string DeleteVolumeCommands(const ClusterSpec& spec, const std::string& name);
// The node's volume exists, but is empty.
Wait WaitForEmptyVolume(const ClusterSpec& spec, const std::string& name, const std::string& node_id);
// What must happen before the pod of a new member can be used: a volume that was lost with its
// Kubernetes node is deleted, and the node responds. nullopt: the pod is up, with its volume.
std::optional<Action> BringUpNewNode(const std::string& name, const ClusterStatus& status, const Observed& observed);

// Why the member must not be replaced now: it is alive, other members are joining or leaving, or so
// many owners are down that the remaining ones may lack data (degraded, with what to do).
std::optional<Wait> WhyNotReplace(const ClusterSpec& spec, const Observed& observed, const admin::Topology& ring,
                                  const std::string& lost_node_id, const std::string& new_node_id);

// Another node takes over if the replacement node has lost its own volume before it was rebuilt.
// nullopt: it has not.
std::optional<Action> ReplaceAgain(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                                   const admin::Topology& ring);

// Why the operation's pods must not be restarted now. Only the unavailability that this restart adds
// counts.
std::optional<Wait> WhyNotRestart(const ClusterSpec& spec, const Operation& operation, const Observed& observed);
// The old pod is terminating, or its successor is not created yet. False if Kubernetes reports why
// none is created.
bool IsStillToCome(const Operation& operation, const NodeView& node);
// What is missing until the restarted node counts as ready again.
std::optional<Wait> WhyNotBack(const ClusterSpec& spec, const Operation& operation, const NodeView& node,
                               const Observed& observed);
// Turns `wait` into a degraded one after `progressDeadline`. Nothing is forced.
Wait DegradeIfOverdue(const ClusterSpec& spec, const Operation& operation, const Observed& observed, Wait wait,
                      const char* reason = "RolloutBlocked");

}  // namespace dynamo::op

// Disaster recovery, for disks that are lost for good: an administrator continues the cluster without the majority of
// its voters, or accepts the loss of data that no remaining node has. Parts of a topology change, without I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/core/topology/member_change.h"
#include "node/core/topology/topology.h"

namespace dynamo {

// The administrator must state the cluster and the nodes, so that a mistake cannot affect another cluster or other
// nodes.
struct DeclaredLoss {
  ClusterId cluster;
  std::vector<NodeId> nodes;  // Nodes whose disks are lost for good.
  std::string by;             // At most LossRecord::kByBytesMax.
  uint64_t at_ms = 0;         // Since 1970. Ignored when requests are compared.
};

// kInvalidArgument: another cluster, no such member, or none given.
Status CheckLoss(const Topology& topology, const DeclaredLoss& loss);

// Starts a new topology generation, which is ordered after all epochs of the old one, with voters chosen from the nodes
// that are not lost. It is not decided by a vote: TopologyConsensus asks all other members instead. The lost members
// keep their tokens until they are replaced or the ring is rebalanced. A change in progress continues.
struct ForceTopology {
  DeclaredLoss loss;
};

// In the change in progress, these partitions wait neither for data that only these nodes had, nor for them as
// receivers.
struct AcceptLoss {
  DeclaredLoss loss;
  std::vector<PartitionId> partitions;
  // Set by the node: all members can read Sites::replicas_lost. The loss must be accepted even if one cannot.
  bool may_mark_replicas = false;
};

// Both modify `next` and return true, or return false if nothing has to change.
//  kInvalidArgument  another cluster, no such member or partition, or none given;
//  kConflict         a majority of the voters is not lost; no member would be left; no change is in progress.
Result<Applied> Apply(Topology& next, const ForceTopology& change);
Result<Applied> Apply(Topology& next, const AcceptLoss& change);

uint64_t FingerprintOf(const ForceTopology& change);
uint64_t FingerprintOf(const AcceptLoss& change);

// The nodes whose loss was accepted for the partition in the change in progress.
std::set<NodeId> GivenUp(const Topology& topology, PartitionId partition);
// Those nodes, and members replaced because their disks are lost: receivers do not wait for their data.
std::set<NodeId> NotWaitedFor(const Topology& topology, PartitionId partition);
// The same for consistent types, which go on without a majority only if an administrator has accepted that, or if
// the type is deleted and so has no key to lose.
std::set<NodeId> LostToMajorities(const Topology& topology, PartitionId partition, bool is_deleted);

// Why the ownership change of a partition cannot complete, judged by the nodes that are up.
struct PartitionWait {
  PartitionId partition = 0;
  std::set<NodeId> owners;     // Down: a receiver needs their data, or its loss must be accepted.
  std::set<NodeId> receivers;  // Receivers that are down.

  friend bool operator==(const PartitionWait&, const PartitionWait&) = default;
};
// In ring order, without partitions that can proceed.
std::vector<PartitionWait> WaitsOf(const Topology& topology, const std::function<bool(NodeId)>& is_up);

// Whether the data of `node` can be given up: each of its partitions has other owners, and all of them are `intact`.
// kConflict: the message names a partition that could lose data.
Status CheckOthersHaveAll(const Topology& topology, NodeId node, const std::set<NodeId>& intact);

// Returns the partitions for which, with some N in use, all owners are among `nodes`.
std::vector<PartitionId> PartitionsLostWith(const Topology& topology, const std::set<NodeId>& nodes);

}  // namespace dynamo

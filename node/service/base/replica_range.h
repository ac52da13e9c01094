// Names the objects of one partition whose bucket types have the same N. These objects have the
// same owners, share a Merkle tree, and are transferred together.
#pragma once

#include <compare>
#include <cstdint>

#include "node/protocol/peer.pb.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

struct ReplicaRange {
  PartitionId partition = 0;
  uint32_t n_val = 0;  // As returned by PlacedBy: a type whose N is changing has trees of its own.

  friend auto operator<=>(const ReplicaRange&, const ReplicaRange&) = default;
};

// Whether the node is a current or pending owner.
bool MayHold(ShardContext& shard, NodeId node, ReplicaRange tree);

// Includes the version of this node's topology.
void ToProto(const ShardContext& shard, ReplicaRange tree, peer::RangeId* out);
ReplicaRange NameOf(const peer::RangeId& tree);
TopologyVersion VersionOf(const peer::RangeId& tree);
// kInvalidArgument: the tree does not exist.
Status CheckTree(const ShardContext& shard, const peer::RangeId& tree);
// Whether this node can answer for the tree as one of its owners. Errors as CheckTree. kUnavailable: this node's
// topology is older than the asking node's. kNotOwner.
Status CheckOwnsTree(ShardContext& shard, const peer::RangeId& tree);

}  // namespace dynamo

// Names the objects of one partition whose bucket types have the same N. These objects have the
// same owners, share a Merkle tree, and are transferred together.
#pragma once

#include <compare>
#include <cstdint>

#include "node/core/topology/ns_in_use.h"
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
void ToProto(const ShardContext& shard, ReplicaRange tree, peer::TreeId* out);
ReplicaRange NameOf(const peer::TreeId& tree);
TopologyVersion VersionOf(const peer::TreeId& tree);
// kInvalidArgument: the tree does not exist.
Status CheckTree(const ShardContext& shard, const peer::TreeId& tree);
// Whether this node can answer for the tree as one of its owners. Errors as CheckTree. kUnavailable: this node's
// topology is older than the asking node's. kNotOwner.
Status CheckOwnsTree(ShardContext& shard, const peer::TreeId& tree);

}  // namespace dynamo

// Names the objects of one partition whose bucket types have the same N. These objects have the
// same owners, share a Merkle tree, and are transferred together.
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "node/protocol/peer.pb.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

struct ReplicaRange {
  PartitionId partition = 0;
  uint32_t n_val = 0;  // As returned by PlacedBy: a type whose N is changing has trees of its own.

  friend auto operator<=>(const ReplicaRange&, const ReplicaRange&) = default;
};

// Whether this node is a current owner.
bool Owns(ShardContext& shard, ReplicaRange range);
// The ranges of this shard's partitions that this node owns, in ring order.
std::vector<ReplicaRange> OwnedRanges(ShardContext& shard);
// Whether the node is a current or pending owner.
bool MayHold(ShardContext& shard, NodeId node, ReplicaRange range);

// Includes the version of this node's topology.
void ToProto(const ShardContext& shard, ReplicaRange range, peer::RangeId* out);
ReplicaRange NameOf(const peer::RangeId& range);
TopologyVersion VersionOf(const peer::RangeId& range);
// kInvalidArgument: the range does not exist.
Status CheckRange(const ShardContext& shard, const peer::RangeId& range);
// Whether this node can answer for the range as one of its owners. Errors as CheckRange. kUnavailable: this node's
// topology is older than the asking node's. kNotOwner.
Status CheckOwnsRange(ShardContext& shard, const peer::RangeId& range);

}  // namespace dynamo

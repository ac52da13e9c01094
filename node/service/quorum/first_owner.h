// Which owner runs a key's writes that depend on each other (WriteTraits::at_first_owner), as this node sees the
// cluster. An empty NodeId means that there is none.
#pragma once

#include "node/core/topology/preference_list.h"
#include "node/env/handler/request_handler.h"
#include "node/service/base/placed_key.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// The first owner among the targets. A node with a full disk could run only deletions, so it comes after
// the others: otherwise two nodes would run the writes of one key. A node with a wrong clock can run none, and comes
// last.
NodeId FirstUsableOwner(const ShardContext& shard, const ReplicaPlan& plan);
// Likewise among all owners that take writes, also those that only other nodes reach.
NodeId FirstOwnerInCluster(const ShardContext& shard, const PreferenceList& list);

// The R of a read on which a write builds. That read must find the last write, also if other reads ask fewer nodes: of
// the owners that are up it asks so many that one of W is among them.
uint32_t ReadQuorumBeforeWrite(ShardContext& shard, const PlacedKey& key, uint32_t w,
                               const BucketProperties& properties);
// When such a read may begin. After a pause of this node, another owner runs the key's writes until it hears of it.
TimePoint HeardAfterPauseAt(ShardContext& shard);
// kUnavailable: another owner may have run writes of the key since this node has read it.
Status CheckNotPausedSince(ShardContext& shard, TimePoint read_at);

// An owner that takes writes, other than this node.
NodeId AnotherOwnerOf(ShardContext& shard, const PlacedKey& key, NodeId except = {});

// A few members that are up and no owners, other than this node.
std::vector<NodeId> MembersBesideOwners(ShardContext& shard, const PlacedKey& key);

// Whether this node owns the key, and most owners are up, but only other nodes reach them.
bool IsCutOffFromOwners(ShardContext& shard, const PlacedKey& key);

}  // namespace dynamo

// Requests to the replicas of a key on other nodes.
#pragma once

#include <set>

#include "node/core/reap/site_proof.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

// An encoded object, and the reap generation of its partition before the object was read.
struct ObjectAtGeneration {
  const Bytes& object;
  ReapGeneration reap_generation = 0;
};

// As PlanReplicas over the nodes that are up, without those in `unavailable`, which this request found unreachable.
PlanWithRole ChooseReplicas(const ShardContext& shard, const PreferenceList& list, bool sloppy,
                            const std::set<NodeId>& unavailable);

// When a replica sends the digest instead of the object that it is asked for.
struct ReadLimits {
  bool unless_large = false;  // It is a large hash or set.
  size_t bytes_max = 0;       // It has more bytes. 0: no limit.
  bool also_own = false;      // `bytes_max` applies to the coordinator's copy, too.
};

// Bodies of requests to replicas, encoded once for all the nodes they go to.
SharedBytes ReplicaGetBody(const ShardContext& shard, const PlacedKey& key, bool digest_only, ReadLimits limits = {});
// `hint_for`: none if the receiver is an owner.
SharedBytes ReplicaPutBody(const ShardContext& shard, const PlacedKey& key, const ObjectAtGeneration& object,
                           NodeId hint_for, bool sync);

// Asks a member to adopt a reap generation.
SharedBytes ReapRaiseBody(const ShardContext& shard, ReplicaRange range, ReapGeneration generation,
                          const SiteProofs& proofs = {});

// Asks a peer to adopt this node's reap generation of the range's partition.
Async<> AskToRaise(LocalShard* shard, NodeId peer, ReplicaRange range);

// Merges an object that a peer stores, without waiting for stable storage. kConflict: the peer's reap generation is
// older than this node's. The peer was then asked to adopt the newer one, so that the next attempt succeeds.
Async<Status> MergeFetched(LocalShard* shard, NodeId peer, KeyPtr key, Bytes object, ReapGeneration reap_generation);

}  // namespace dynamo

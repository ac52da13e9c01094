// Preference lists: the nodes responsible for a key, in order (Dynamo sections 4.3 and 4.6).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "node/core/ring/token_map.h"
#include "node/core/topology/topology.h"

namespace dynamo {

inline constexpr size_t kFallbacksMax = 64;

// The result of walking clockwise from a partition, over the current token map or, once the partition has moved, the
// pending one. Failures of nodes never change it. Only members with tokens in that map count for `owners`.
struct PreferenceList {
  std::vector<NodeId> owners;  // min(N, members) distinct nodes over min(N, zones) zones.
  // The next nodes in walk order, up to about kFallbacksMax, then the members without tokens by id. Excludes removed
  // members, joining ones without tokens, which are unproven, and leaving ones, which must get rid of their hints.
  std::vector<NodeId> fallbacks;

  bool Owns(NodeId node) const;

  friend bool operator==(const PreferenceList&, const PreferenceList&) = default;
};

// One step of the walk, for `dynamoctl locate`. A node that was skipped because of its zone appears twice: when it was
// skipped, and when it was chosen later.
struct WalkStep {
  PartitionId partition = 0;  // Where the walk met the node; topology.partitions if the node has no token.
  NodeId node;
  std::string zone;
  enum class Role : uint8_t { kOwner, kFallback, kSkippedSameNode, kSkippedSameZone };
  Role role = Role::kOwner;
};

// Walks clockwise from `partition`. Skips nodes that it has already seen, and prefers new zones until the owners cover
// min(N, zones) zones; then nodes skipped because of their zone follow in walk order. The topology must satisfy the
// invariants checked by DecodeTopology, and `partition` must be on its ring. In this file `n_val` is the result of
// PlacedBy (ns_in_use.h).
PreferenceList WalkRing(const Topology& topology, PartitionId partition, uint32_t n_val);
std::vector<WalkStep> ExplainWalk(const Topology& topology, PartitionId partition, uint32_t n_val);

// Returns the topology with all partitions moved, whose lists are those after the change.
std::shared_ptr<const Topology> AfterChange(const Topology& topology);

// The lists of all partitions of one topology, computed once for each N. Not thread-safe: each shard has its own.
class PreferenceLists {
 public:
  explicit PreferenceLists(std::shared_ptr<const Topology> topology);

  const PreferenceList& For(PartitionId partition, uint32_t n_val);
  // The future owners of a partition that do not own it yet, in walk order. They receive every write but do not count
  // toward quorums. Empty if the partition has moved or only loses owners.
  const std::vector<NodeId>& PendingFor(PartitionId partition, uint32_t n_val);
  const Topology& topology() const { return *topology_; }

 private:
  struct Lists {
    std::vector<PreferenceList> now;
    std::vector<std::vector<NodeId>> pending;  // Empty if no change is in progress.
  };
  const Lists& ListsFor(uint32_t n_val);

  std::shared_ptr<const Topology> topology_;
  std::map<uint32_t, Lists> by_n_;
  const std::vector<NodeId> none_;
};

// A node that takes part in a replicated operation.
struct ReplicaTarget {
  NodeId node;
  // The owner for which the node is a fallback and stores a hint; none if the node is an owner.
  NodeId fallback_for;

  friend bool operator==(const ReplicaTarget&, const ReplicaTarget&) = default;
};

// The nodes to ask first: each owner that is up, and for each owner that is down, the next unused fallback that is up.
// The coordinator stores a hint for the owners `without_fallback`, which does not count toward the quorum. Without
// `sloppy` there are no fallbacks, so these are all owners that are down.
struct ReplicaPlan {
  std::vector<ReplicaTarget> targets;  // Owners in order, then fallbacks.
  std::vector<NodeId> without_fallback;
  std::vector<NodeId> fallbacks;  // The next unused fallbacks that are up, in order.
};
// Limits the fallbacks that a request tries one after the other, so that its cost does not grow with the cluster.
inline constexpr size_t kUnusedFallbacksMax = 16;
template <class IsUp>
ReplicaPlan PlanReplicas(const PreferenceList& list, bool sloppy, IsUp&& is_up) {
  ReplicaPlan plan;
  std::vector<NodeId> down;
  for (NodeId owner : list.owners) {
    if (is_up(owner)) {
      plan.targets.push_back({owner, {}});
    } else {
      down.push_back(owner);
    }
  }
  for (NodeId fallback : list.fallbacks) {
    if (!sloppy || plan.fallbacks.size() == down.size() + kUnusedFallbacksMax) break;
    if (is_up(fallback)) plan.fallbacks.push_back(fallback);
  }
  size_t used = 0;
  for (NodeId owner : down) {
    if (used < plan.fallbacks.size()) {
      plan.targets.push_back({plan.fallbacks[used++], owner});
    } else {
      plan.without_fallback.push_back(owner);
    }
  }
  plan.fallbacks.erase(plan.fallbacks.begin(), plan.fallbacks.begin() + static_cast<std::ptrdiff_t>(used));
  return plan;
}

}  // namespace dynamo

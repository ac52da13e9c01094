#pragma once

#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "common/base/ids.h"
#include "common/base/net.h"
#include "common/base/result.h"
#include "node/core/fairness/debt.h"
#include "node/core/membership/member_table.h"
#include "node/core/membership/peer_clocks.h"
#include "node/core/topology/topology.h"
#include "node/env/storage.h"

namespace dynamo {

using ShardTables = std::map<NodeId, Bytes>;

// An immutable snapshot of the cluster as this node knows it. Shard 0 creates it and passes it to all shards.
struct ClusterView {
  std::shared_ptr<const Topology> topology;  // nullptr: this node has not joined a cluster.
  bool removed = false;                      // This node left the cluster or was replaced, and must not serve.
  std::map<NodeId, NodeInfo> nodes;          // Includes this node.
  Hash128 nodes_hash;                        // Hash of `nodes`.
  std::set<NodeId> up;                       // The nodes that requests are sent to. Includes this node.
  // The nodes that are not up here but answer indirect probes, each with the time when this began.
  std::map<NodeId, TimePoint> reached_by_others;
  // Nodes that are down only because their acks are late, each with the time until which it may be just busy.
  std::map<NodeId, TimePoint> late;
  std::set<NodeId> refuse_writes;                 // Other nodes that accept no writes. They may still serve reads.
  std::set<NodeId> rolled_back;                   // Those of them whose volumes have gone back.
  std::set<NodeId> full_disks;                    // Other nodes that have no space for new values.
  std::set<NodeId> had_full_disks;                // Nodes, also this one, whose disks are full or have been so lately.
  std::set<NodeId> wrong_clocks;                  // Other nodes that have found their clock wrong.
  std::map<NodeId, ReserveLevel> short_reserves;  // Other nodes whose reserves are not ample.
  std::map<NodeId, DebtLevel> debts;              // Of the nodes whose compactions are behind, this one included.
  ClockRange clocks;                              // Of the other members.
  // Where the other members serve clients of Redis Cluster, as their last probe has said. Port 0: nowhere.
  std::map<NodeId, HostPort> redis_addresses;

  // The shard tables of the members with several shards, as their last probe has said. That of this node is made with
  // the first topology of a start, and then stays. Never nullptr.
  std::shared_ptr<const ShardTables> shard_tables = std::make_shared<ShardTables>();

  bool IsUp(NodeId node) const { return up.contains(node); }
  bool TakesWrites(NodeId node) const { return IsUp(node) && !refuse_writes.contains(node); }
};
using ClusterViewPtr = std::shared_ptr<const ClusterView>;

// Call it before the first use of `feature`, whose data is corrupt to releases that do not speak this version of the
// protocol between nodes. Requires a topology. kConflict: not all members speak it. The message names the others. A
// member that is down counts by the release that it ran last, and as older if this node has not seen it.
Status CheckMembersSupport(const ClusterView& view, uint32_t version, std::string_view feature);

// kConflict: `next` has a format that a member of it cannot read. `view` has the topology before it.
Status CheckMembersRead(const ClusterView& view, const Topology& next);

// Gossip through members of the previous release can tell of nodes that this one cannot connect to. kConflict: one of
// the `newcomers` is such a node.
Status CheckMayJoin(const ClusterView& view, const std::vector<Member>& newcomers);

}  // namespace dynamo

// What the parts of Membership share: its ports and limits, and what this node knows of the cluster.
//
// Everything runs on the thread of shard 0. The parts hold plain pointers to this object and to each other, in
// coroutines and callbacks too: the shard's Scope and Transport drop those before Membership is destroyed.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "common/base/ids.h"
#include "common/base/time.h"
#include "node/core/membership/failure_detector.h"
#include "node/core/membership/member_table.h"
#include "node/core/membership/peer_clocks.h"
#include "node/core/topology/topology.h"
#include "node/env/shard_env.h"
#include "node/service/membership/cluster_view.h"
#include "node/service/membership/membership_config.h"
#include "node/service/membership/membership_volume.h"

namespace dynamo {

class MembershipContext {
 public:
  MembershipContext(ShardEnv shard_env, const MembershipConfig& membership_config, NodeInfo self);
  MembershipContext(const MembershipContext&) = delete;
  MembershipContext& operator=(const MembershipContext&) = delete;

  const ShardEnv env;
  const MembershipConfig config;
  bool is_rolled_back = false;  // Probes say that this node takes no writes, and omit the address for clients.

  // The published view is built from these. Call Refresh after changing them.
  MemberTable table;
  FailureDetector detector;
  TopologyPtr topology;             // nullptr: this node has not joined a cluster.
  TopologyVersion removed_by;       // The newest topology that, according to other nodes, removed this one.
  std::set<NodeId> refuse_writes;   // Members whose storage accepts no writes.
  std::set<NodeId> rolled_back;     // Members whose volumes have gone back.
  std::set<NodeId> full_disks;      // Members that have no space for new values.
  std::set<NodeId> had_full_disks;  // As in ClusterView.
  std::set<NodeId> wrong_clocks;    // Members that have found their clock wrong.
  std::map<NodeId, ReserveLevel> short_reserves;  // As in ClusterView.
  std::map<NodeId, DebtLevel> debts;              // Likewise.
  ClockRange clocks;
  std::map<NodeId, HostPort> redis_addresses;  // As in ClusterView.

  // Unless the table is empty.
  void SetShardTable(NodeId member, const Bytes& shard_table);
  // Empty: the node has one shard, or is not known to have more.
  std::string_view ShardTableOf(NodeId member) const;

  // Publishes a new view if anything in it has changed. Cheap otherwise.
  void Refresh();
  // Passes the current view to all subscribers.
  void Publish() const;
  void Subscribe(std::function<void(ClusterViewPtr)> subscriber) { subscribers_.push_back(std::move(subscriber)); }

  const ClusterViewPtr& view() const { return view_; }
  // Members that are up, without this node. As of the current view, like misses_member.
  const std::vector<NodeId>& up_peers() const { return up_peers_; }
  // Some member of the topology is down.
  bool misses_member() const { return misses_member_; }
  // This node reaches no member that it knows. Its volume may have gone back to before the present members joined.
  bool MayLackMembers() const { return up_peers_.empty(); }

  NodeId self_id() const { return table.self().id; }
  ClusterId cluster() const { return topology ? topology->cluster : ClusterId{}; }
  // Without a topology every node is a member.
  MembershipStatus StatusOf(NodeId node) const;
  bool IsMember(NodeId node) const { return StatusOf(node) == MembershipStatus::kMember; }
  // This node was removed from the cluster: by the topology it holds, or by a newer one.
  bool IsRemoved() const;

  TimePoint In(Duration delay) const { return env.clock->Now() + delay; }
  // Adds or subtracts up to a tenth, so that nodes that start together do not stay in step.
  Duration Jittered(Duration interval) const;
  // Counts a rejected message or update.
  void CountDropped(const char* reason) const;

 private:
  void MakeOwnShardTable();
  void LogUpChanges(const std::set<NodeId>& before, const std::set<NodeId>& after) const;
  std::vector<NodeId> FindUpPeers() const;
  bool FindMissingMember() const;

  std::shared_ptr<const ShardTables> shard_tables_ = std::make_shared<ShardTables>();
  ClusterViewPtr view_;
  uint64_t view_verdicts_ = 0;  // FailureDetector::verdicts when the view was last compared.
  // Computed with the view, because they are used in each round, and clusters may have a thousand members.
  std::vector<NodeId> up_peers_;
  bool misses_member_ = false;
  std::vector<std::function<void(ClusterViewPtr)>> subscribers_;
};

}  // namespace dynamo

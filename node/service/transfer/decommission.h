// Finishes a member's leaving, on shard 0. Once no shard of this node stores anything for others, it proposes that the
// member has left. It waits for a grace period first: a node that has left rejects clients, so load balancers must see
// before that it is not ready.
#pragma once

#include <functional>
#include <set>
#include <utility>

#include "node/core/topology/topology_change.h"
#include "node/env/async/job.h"

namespace dynamo {

class Decommission {
 public:
  using Decide = std::function<Async<Result<uint64_t>>(TopologyChange)>;

  // `grace`: the time between being drained and the proposal. `decide` proposes a topology change. It and the ports
  // outlive this.
  Decommission(const ShardEnv* env, Duration grace, Decide decide)
      : env_(env), grace_(grace), decide_(std::move(decide)) {}

  // At this epoch `self` is leaving and owns nothing, and this one of its `shards` stores neither objects nor hints.
  void OnDrained(NodeId self, uint64_t epoch, ShardIndex shard, ShardIndex shards);

 private:
  bool Drained() const { return drained_.size() == shards_; }
  // Proposes it until it is decided or the epoch has changed.
  Async<Result<Duration>> Propose();

  const ShardEnv* env_;
  Duration grace_;
  Decide decide_;
  ShardIndex shards_ = 1;
  uint64_t epoch_ = 0;
  std::set<ShardIndex> drained_;  // At that epoch.
  NodeId self_;
  Job job_{*env_, [this] { return Propose(); }};
};

}  // namespace dynamo

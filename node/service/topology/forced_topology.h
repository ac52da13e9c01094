// Forces a new topology generation when most voters are lost (disaster recovery), on
// shard 0. Instead of a majority of the voters, every member that is not declared lost
// must agree.
//
// First each of these survivors is reserved for the operation and returns its topology.
// The new topology is based on the newest of them, so that no change that a survivor has
// acted on is undone. If two operations share a survivor, one of them is refused. If they
// share none, the result is two clusters that refuse each other's members for good: see
// docs/operations.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/core/topology/topology_change.h"
#include "node/env/async/async.h"
#include "node/env/shard_env.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/membership.h"

namespace dynamo {

struct ForceConfig {
  Duration ask_timeout{3'000'000};   // For the answers of all survivors.
  Duration timeout{8'000'000};       // For the whole operation; less than `reservation`.
  Duration reservation{20'000'000};  // How long a survivor stays reserved.
};

class ForcedTopology {
 public:
  // All arguments outlive this object.
  ForcedTopology(ShardEnv env, ForceConfig config, NodeId self, Membership* membership);

  // `change.what` is a ForceTopology. Returns the new epoch once the topology is stored
  // here. The survivors receive it directly, or else by gossip. On an error nothing was
  // changed: as ApplyChange; kConflict: a member that is declared lost is up;
  // kUnavailable: a survivor did not answer, or is reserved for another operation.
  Async<Result<uint64_t>> Run(TopologyChange change);

  // Handles PrepareForce from a member.
  void OnPrepare(NodeId from, const peer::PrepareForce& request, const Responder& respond);

 private:
  std::shared_ptr<const Topology> topology() const { return membership_->view()->topology; }
  Status Reserve(const std::string& operation_id);
  Status CheckLostAreDown(const ForceTopology& change) const;
  std::vector<NodeId> Survivors(const ForceTopology& change) const;
  Async<Result<uint64_t>> RunReserved(TopologyChange change, TimePoint deadline);
  // Reserves the survivors and adopts the newest of their topologies.
  Async<Status> Gather(std::vector<NodeId> survivors, std::string operation_id, TimePoint deadline);
  Async<Result<Topology>> AskSurvivor(NodeId node, SharedBytes body, TimePoint deadline);
  Async<Status> Adopt(std::shared_ptr<const Topology> next, TimePoint deadline);
  static Async<> Offer(ForcedTopology* self, NodeId node, SharedBytes body);

  ShardEnv env_;
  ForceConfig config_;
  NodeId self_;
  Membership* membership_;
  std::string reserved_for_;  // Operation id. Applies until `reserved_until_`, and while the operation runs here.
  TimePoint reserved_until_{};
  bool running_ = false;
};

}  // namespace dynamo

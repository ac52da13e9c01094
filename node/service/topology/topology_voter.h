// A voter of the topology consensus, on shard 0. It stores its promises and accepted
// proposals durably before it answers.
#pragma once

#include <functional>
#include <set>

#include "common/base/failure_log.h"
#include "node/core/paxos/acceptor.h"
#include "node/env/async/key_locks.h"
#include "node/env/shard_env.h"
#include "node/service/membership/membership.h"
#include "node/service/topology/consensus_config.h"
#include "node/service/topology/vote_codec.h"

namespace dynamo {

class TopologyVoter {
 public:
  // All arguments outlive this object. `on_rolled_back` is called if another voter
  // knows a later incarnation of this node than its volume: the volume is stale.
  TopologyVoter(ShardEnv env, ConsensusConfig config, NodeId self, Membership* membership,
                std::function<void()> on_rolled_back);

  // Reads the stored state. kCorrupt, kStorage.
  Async<Status> Load();
  // Asks the other voters which incarnation of this node they know, until a majority
  // of the voters (this node included) confirms that the volume is not stale. The
  // node does not vote before that.
  Async<> ConfirmVolume();

  void OnVote(NodeId from, VoteRequest request, Responder respond);
  void OnCheck(NodeId from, const Responder& respond) const;

  // Stops voting for good: the volume is stale.
  void Disable() { disabled_ = true; }
  bool disabled() const { return disabled_; }
  const AcceptorState& state() const { return state_; }

  static bool IsVoter(const Topology& topology, NodeId node);
  void CountRefused(const char* reason) const;

 private:
  Async<> Vote(VoteRequest request, Responder respond);
  Status CheckVote(const Topology* topology, const VoteRequest& request) const;
  Async<Status> Store(AcceptorState next);
  Async<> ConfirmWith(NodeId voter);
  std::shared_ptr<const Topology> topology() const { return membership_->view()->topology; }

  ShardEnv env_;
  ConsensusConfig config_;
  NodeId self_;
  Membership* membership_;
  std::function<void()> on_rolled_back_;
  AcceptorState state_;
  bool disabled_ = false;
  bool volume_confirmed_ = false;
  std::set<NodeId> confirmed_by_;
  // Votes are processed one by one: each stores its state before the next one starts.
  Mutex turns_{env_.scope, config_.votes_waiting_max};
  FailureLog failures_{LogLevel::kError, "vote_not_stored"};
};

}  // namespace dynamo

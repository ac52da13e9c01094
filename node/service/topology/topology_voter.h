// A voter of the topology consensus, on shard 0. It stores its promises and accepted
// proposals durably before it answers.
#pragma once

#include "common/base/failure_log.h"
#include "node/core/paxos/acceptor.h"
#include "node/env/async/key_locks.h"
#include "node/env/shard_env.h"
#include "node/service/membership/membership.h"
#include "node/service/membership/volume_check.h"
#include "node/service/topology/consensus_config.h"
#include "node/service/topology/vote_codec.h"

namespace dynamo {

class TopologyVoter {
 public:
  // All arguments outlive this object. A volume that has gone back has lost promises, so the node votes only while a
  // majority of the voters confirms its volume.
  TopologyVoter(ShardEnv env, ConsensusConfig config, NodeId self, Membership* membership, const VolumeCheck* volume);

  // Reads the stored state. kCorrupt, kStorage.
  Async<Status> Load();

  void OnVote(NodeId from, VoteRequest request, Responder respond);

  // The volume has gone back.
  bool disabled() const { return volume_->state() == VolumeCheck::State::kRolledBack; }
  const AcceptorState& state() const { return state_; }

  static bool IsVoter(const Topology& topology, NodeId node);
  void CountRefused(const char* reason) const;

 private:
  Async<> Vote(VoteRequest request, Responder respond);
  Status CheckVote(const Topology* topology, const VoteRequest& request) const;
  Async<Status> Store(AcceptorState next);
  std::shared_ptr<const Topology> topology() const { return membership_->view()->topology; }

  ShardEnv env_;
  ConsensusConfig config_;
  NodeId self_;
  Membership* membership_;
  const VolumeCheck* volume_;
  AcceptorState state_;
  // Votes are processed one by one: each stores its state before the next one starts.
  Mutex turns_{env_.scope, config_.votes_waiting_max};
  FailureLog failures_{LogLevel::kError, "vote_not_stored"};
};

}  // namespace dynamo

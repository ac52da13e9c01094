// Changes the topology by a majority decision of its voters, on shard 0. The
// algorithm is in core/paxos.
//
// Membership adopts and gossips only topologies that were decided. Reads and writes
// never wait for a decision.
#pragma once

#include <memory>

#include "node/core/paxos/proposer.h"
#include "node/core/topology/topology_change.h"
#include "node/env/async/job.h"
#include "node/service/membership/membership.h"
#include "node/service/membership/node_identity.h"
#include "node/service/topology/consensus_config.h"
#include "node/service/topology/forced_topology.h"
#include "node/service/topology/topology_voter.h"

namespace dynamo {

class TopologyConsensus {
 public:
  // All arguments outlive this object.
  TopologyConsensus(ShardEnv env, ConsensusConfig config, const StoredIdentity& identity, Membership* membership,
                    const VolumeCheck* volume);

  // Loads the stored state of the voter and starts the background loops.
  Async<Status> Start();

  // Handles Vote and PrepareForce; refuses requests of non-members.
  void OnRequest(NodeId from, const peer::Request& request, Responder respond);

  // Returns the epoch that contains the change, once it is decided and stored here.
  // A repeated operation id returns the same epoch, at any node. A ForceTopology is
  // not put to the vote: see ForcedTopology. Errors: as ApplyChange;
  // kQuorumUnmet: too few voters answered in time, and nothing was changed;
  // kTimeout: too few voters answered in time, but the change may still be decided:
  // repeat it with the same operation id.
  Async<Result<uint64_t>> Change(TopologyChange change);

 private:
  using Phase = Proposer::Phase;

  // One attempt at one decision. Requests to voters that are still pending share it.
  struct Attempt {
    Attempt(Scope& scope, std::shared_ptr<const Topology> on, Ballot ballot, Bytes proposal)
        : base(std::move(on)), proposer(base->voters, ballot, std::move(proposal)), prepared(scope), ended(scope) {}
    std::shared_ptr<const Topology> base;
    Proposer proposer;
    Event prepared, ended;  // Set at the end of kPreparing, and at the end of the attempt.
    // Number of voters that have neither answered nor failed, for each phase.
    size_t to_prepare = base->voters.size(), to_accept = base->voters.size();
    Bytes decided;  // The topology of a voter that has already adopted the decision.
  };
  using AttemptPtr = std::shared_ptr<Attempt>;

  // Progress of one change over all its attempts.
  struct Progress {
    TimePoint deadline;
    bool may_be_decided = false;  // Voters were asked to accept the change.
    size_t answered = 0, voters = 0;
  };

  std::shared_ptr<const Topology> topology() const { return membership_->view()->topology; }
  Async<Result<uint64_t>> RunChange(TopologyChange change);
  Status CheckCanPropose() const;
  // Makes one attempt. If it succeeds, topology() changes.
  Async<> TryDecide(Bytes proposal, std::shared_ptr<const Topology> base, Progress* progress);
  Async<> AskVoters(AttemptPtr attempt, Phase phase, TimePoint deadline);
  Async<> AskVoter(AttemptPtr attempt, NodeId voter, Phase phase, TimePoint deadline);
  Async<Result<VoterAnswer>> AskOnce(NodeId voter, VoteRequest request, TimePoint deadline);
  Async<> Adopt(std::shared_ptr<const Topology> decided, TimePoint deadline);
  Async<Result<Duration>> FinishAbandoned();
  Ballot NextBallot(const TopologyVersion& decision);
  static Error ErrorOf(const Progress& progress);

  ShardEnv env_;
  ConsensusConfig config_;
  NodeId self_;
  Membership* membership_;
  TopologyVoter voter_;
  ForcedTopology force_;
  TopologyVersion decision_;  // The decision that both ballots belong to.
  Ballot last_ballot_;        // The last one that this node used.
  Ballot highest_;            // The highest one that a voter reported.
  size_t changes_in_flight_ = 0;
  std::optional<TopologyVersion> decision_seen_;  // By the last turn of the job.
  Job finishing_{env_, [this] { return FinishAbandoned(); }};
};

}  // namespace dynamo

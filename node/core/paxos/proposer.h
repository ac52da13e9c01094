// The proposer of Paxos: one attempt to decide the next topology.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/paxos/acceptor.h"
#include "node/core/paxos/ballot.h"

namespace dynamo {

// First the caller asks every voter to promise, then every voter to accept value():
// the proposal with the highest ballot that any voter of the majority has accepted,
// or this proposer's own if there is none. A decision that was made, or may have
// been made, is therefore repeated and not replaced.
class Proposer {
 public:
  enum class Phase : uint8_t {
    kPreparing,
    kAccepting,
    // Final phases:
    kChosen,       // value() is decided.
    kDecided,      // A voter has adopted the decision already: adopt its topology.
    kOutbid,       // Another proposer is active: retry later with a ballot above highest().
    kUnreachable,  // Too few voters answer.
  };

  // `voters`: those that the previous topology names.
  Proposer(std::vector<NodeId> voters, Ballot ballot, Bytes proposal);

  // The answer to the request of phase `asked_in` (kPreparing or kAccepting). Ignores
  // answers that are late, repeated, for another ballot, or not from a voter.
  Phase OnAnswer(NodeId from, Phase asked_in, const VoterAnswer& answer);
  // The voter refused that request or did not answer it.
  Phase OnFailure(NodeId from, Phase asked_in);

  Phase phase() const { return phase_; }
  const Ballot& ballot() const { return ballot_; }
  // The topology that voters are asked to accept. Set from kAccepting on.
  const Bytes& value() const { return value_; }
  bool is_own() const { return value_ == proposal_; }
  // The attempt reached kAccepting: value() may be decided even if the attempt fails.
  bool asked_to_accept() const { return asked_to_accept_; }
  const Ballot& highest() const { return highest_; }
  // Number of voters that answered in any phase, late answers included.
  size_t answered() const { return answered_.size(); }

 private:
  size_t majority() const { return voters_.size() / 2 + 1; }
  void UpdateState();

  std::set<NodeId> voters_;
  Ballot ballot_;
  Bytes proposal_;
  Phase phase_ = Phase::kPreparing;
  std::set<NodeId> agreed_, refused_;  // In the current phase.
  std::set<NodeId> answered_;
  bool outbid_ = false;
  bool asked_to_accept_ = false;
  Ballot highest_;
  Ballot best_accepted_;
  Bytes value_;
};

}  // namespace dynamo

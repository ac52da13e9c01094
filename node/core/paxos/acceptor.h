// The acceptor of Paxos, for one decision at a time: which topology comes next
// (Lamport 2001; CASPaxos, Rystsov 2018).
//
// Each epoch is one decision, made by a majority of the voters that the previous
// topology names. A voter takes part only in the decision that follows the topology
// it has adopted. So epochs increase by one, and all participants of a decision
// know the same voters.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/paxos/ballot.h"
#include "node/core/topology/topology.h"

namespace dynamo {

// Durable state of a voter. It must be on stable storage before an answer that
// depends on it is sent.
struct AcceptorState {
  TopologyVersion decision;  // The decision that the other fields belong to; epoch 0: none yet.
  Ballot promised;           // Lower ballots are refused.
  Ballot accepted;           // The highest accepted ballot, if any.
  Bytes value;               // The encoded topology that was accepted with it.

  friend bool operator==(const AcceptorState&, const AcceptorState&) = default;
};

// The decision that comes after the adopted topology.
inline TopologyVersion NextDecision(const TopologyVersion& adopted) { return {adopted.generation, adopted.epoch + 1}; }

struct VoterAnswer {
  enum class Kind : uint8_t {
    kPromised = 1,  // Includes the proposal that the voter has accepted, if any.
    kAccepted = 2,
    kOutbid = 3,   // The voter has promised the higher ballot `highest`.
    kDecided = 4,  // The voter has adopted this decision or a later one.
    kBehind = 5,   // The voter has not adopted the previous topology yet.
  };
  Kind kind = Kind::kBehind;
  Ballot ballot;    // The ballot of the request.
  Ballot highest;   // Set with kOutbid.
  Ballot accepted;  // Set with kPromised, if the voter has accepted a proposal.
  Bytes value;      // The proposal that `accepted` belongs to.
};

struct VoterStep {
  VoterAnswer answer;
  std::optional<AcceptorState> next;  // If set, it must be stored before the answer is sent.
};

// `adopted`: the topology version that the voter holds durably. `ballot` is not empty.
VoterStep OnPrepare(const AcceptorState& state, const TopologyVersion& adopted, const TopologyVersion& decision,
                    const Ballot& ballot);
VoterStep OnAccept(const AcceptorState& state, const TopologyVersion& adopted, const TopologyVersion& decision,
                   const Ballot& ballot, const Bytes& value);

Bytes EncodeAcceptorState(const AcceptorState& state);
// kCorrupt: malformed.
Result<AcceptorState> DecodeAcceptorState(std::string_view encoded);

}  // namespace dynamo

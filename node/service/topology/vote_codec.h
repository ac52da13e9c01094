// Converts requests to voters and their answers to and from peer messages.
#pragma once

#include "common/base/result.h"
#include "node/core/paxos/acceptor.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

struct VoteRequest {
  TopologyVersion decision;
  Ballot ballot;
  Bytes topology;  // The topology to accept; empty in a request to promise.
};

peer::Request ToProto(const VoteRequest& request);
// kInvalidArgument: the ballot or the epoch is missing.
Result<VoteRequest> FromProto(const peer::Vote& vote);

peer::Response ToProto(const VoterAnswer& answer);
// kCorrupt: unknown kind.
Result<VoterAnswer> FromProto(const peer::VoterReply& reply);

// Decodes a topology and checks that it can be the outcome of `decision`, the one
// after `base`: same cluster and ring, matching version. kInvalidArgument otherwise.
Result<Topology> DecodeProposal(const Bytes& encoded, const Topology& base, const TopologyVersion& decision);

}  // namespace dynamo

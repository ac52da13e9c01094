#include "node/service/topology/topology_voter.h"

#include <algorithm>
#include <utility>

#include "node/env/synced_write.h"
#include "node/protocol/messages.h"
#include "node/service/membership/membership_volume.h"

namespace dynamo {
namespace {

constexpr char kStateKey[] = "register";

}  // namespace

TopologyVoter::TopologyVoter(ShardEnv env, ConsensusConfig config, NodeId self, Membership* membership,
                             const VolumeCheck* volume)
    : env_(std::move(env)), config_(config), self_(self), membership_(membership), volume_(volume) {}

Async<Status> TopologyVoter::Load() {
  const auto stored = co_await env_.storage->Get(ColumnFamily::kMeta, kStateKey);
  if (!stored) co_return Fail(stored.error());
  if (!*stored) co_return Status{};
  auto decoded = DecodeAcceptorState(**stored);
  if (!decoded) co_return Fail(std::move(decoded.error()));
  state_ = std::move(*decoded);
  co_return Status{};
}

bool TopologyVoter::IsVoter(const Topology& topology, NodeId node) {
  return std::ranges::binary_search(topology.voters, node);
}

void TopologyVoter::CountRefused(const char* reason) const {
  env_.metrics
      ->counter("dynamo_register_refused_total", "Votes on the next topology that were refused", {{"reason", reason}})
      .Add();
}

void TopologyVoter::OnVote(NodeId from, VoteRequest request, Responder respond) {
  if (request.ballot.node != from) {
    CountRefused("malformed");
    return respond(EncodeFailure({Errc::kInvalidArgument, "the ballot belongs to another node than the sender"}));
  }
  env_.scope->Spawn(Vote(std::move(request), std::move(respond)));
}

Status TopologyVoter::CheckVote(const Topology* topology, const VoteRequest& request) const {
  const auto refuse = [this](Errc code, const char* reason, std::string why) -> Status {
    CountRefused(reason);
    return Fail(code, "node " + ToString(self_) + " does not vote: " + why);
  };
  if (topology == nullptr) return refuse(Errc::kUnavailable, "no_cluster", "it has not joined a cluster");
  if (disabled()) return refuse(Errc::kUnavailable, "rolled_back", "its volume has lost acknowledged writes");
  const bool takes_part = request.decision == NextDecision(topology->version);
  if (takes_part && !IsVoter(*topology, self_)) {
    return refuse(Errc::kInvalidArgument, "no_voter", "it is not a voter of the current topology");
  }
  if (takes_part && !volume_->IsConfirmedByMost(topology->voters)) {
    return refuse(Errc::kUnavailable, "not_sure", "the other voters have not confirmed yet that its volume is current");
  }
  if (!takes_part || request.topology.empty()) return {};
  const auto proposal = DecodeProposal(request.topology, *topology, request.decision);
  return proposal ? Status{} : refuse(Errc::kInvalidArgument, "malformed", proposal.error().message);
}

Async<> TopologyVoter::Vote(VoteRequest request, Responder respond) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) {
    CountRefused("overload");
    co_return respond(EncodeFailure({Errc::kOverloaded, "too many votes are queued at node " + ToString(self_)}));
  }
  const auto topology = this->topology();
  if (Status fit = CheckVote(topology.get(), request); !fit) co_return respond(EncodeFailure(fit.error()));
  VoterStep step = request.topology.empty()
                       ? OnPrepare(state_, topology->version, request.decision, request.ballot)
                       : OnAccept(state_, topology->version, request.decision, request.ballot, request.topology);
  if (step.answer.kind == VoterAnswer::Kind::kDecided) step.answer.value = EncodeTopology(*topology);
  Status stored;
  if (step.next) stored = co_await Store(std::move(*step.next));
  respond(stored ? EncodeResponse(ToProto(step.answer)) : EncodeFailure(stored.error()));
}

// After an error the disk may hold the new state all the same. That is harmless: it
// only promises more than the state in memory.
Async<Status> TopologyVoter::Store(AcceptorState next) {
  Status stored = co_await StoreMeta(env_.storage, kStateKey, EncodeAcceptorState(next));
  failures_.Record(env_.log, env_.clock->Now(), stored);
  if (stored) state_ = std::move(next);
  co_return stored;
}

}  // namespace dynamo

#include "node/service/topology/topology_consensus.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/version/ordered_bucket.h"
#include "node/env/async/awaited.h"
#include "node/protocol/messages.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/membership/cluster_view.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {

TopologyConsensus::TopologyConsensus(ShardEnv env, ConsensusConfig config, const StoredIdentity& identity,
                                     Membership* membership, const VolumeCheck* volume)
    : env_(env),
      config_(config),
      self_(identity.node),
      membership_(membership),
      voter_(env, config, identity.node, membership, volume),
      force_(std::move(env), {}, identity.node, membership) {
  last_ballot_.boot = identity.boot_number;
  last_ballot_.node = identity.node;
}

Async<Status> TopologyConsensus::Start() {
  Status loaded = co_await voter_.Load();
  if (!loaded) co_return loaded;
  finishing_.Wake();
  co_return Status{};
}

void TopologyConsensus::OnRequest(NodeId from, const peer::Request& request, Responder respond) {
  const auto topology = this->topology();
  if (topology == nullptr || topology->StatusOf(from) != MembershipStatus::kMember) {
    voter_.CountRefused("stranger");
    return respond(EncodeFailure({Errc::kWrongCluster, "node " + ToString(from) + " is not a member of the cluster"}));
  }
  if (request.has_prepare_force()) {
    if (Status can = CheckCanPropose(); !can) return respond(EncodeFailure(can.error()));
    return force_.OnPrepare(from, request.prepare_force(), respond);
  }
  auto vote = FromProto(request.vote());
  if (!vote) {
    voter_.CountRefused("malformed");
    return respond(EncodeFailure(vote.error()));
  }
  voter_.OnVote(from, std::move(*vote), std::move(respond));
}

Async<Result<uint64_t>> TopologyConsensus::Change(TopologyChange change) {
  if (changes_in_flight_ >= config_.changes_in_flight_max) {
    co_return Fail(Errc::kOverloaded, "this node is processing too many topology changes: try again later");
  }
  if (Status can = CheckCanPropose(); !can) co_return Fail(std::move(can.error()));
  ++changes_in_flight_;
  const uint64_t at_ms = env_.clock->WallNow() / 1000;
  const bool may_use_format_10 =
      topology()->NeedsFormat10() || CheckMembersSupport(*membership_->view(), kRelease040Version, "").has_value();
  if (auto* accepted = std::get_if<AcceptLoss>(&change.what)) {
    accepted->loss.at_ms = at_ms;
    accepted->may_mark_replicas = may_use_format_10;
  }
  if (auto* created = std::get_if<CreateBucketType>(&change.what))
    created->type.has_transactions |= may_use_format_10 && created->type.consistent() && IsTypeOfRedis(created->name);
  if (auto* forced = std::get_if<ForceTopology>(&change.what)) forced->loss.at_ms = at_ms;
  const bool by_force = std::holds_alternative<ForceTopology>(change.what);
  auto outcome = by_force ? co_await force_.Run(std::move(change)) : co_await RunChange(std::move(change));
  --changes_in_flight_;
  co_return outcome;
}

Status TopologyConsensus::CheckCanPropose() const {
  if (!topology()) return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  if (voter_.disabled()) {
    return Fail(Errc::kUnavailable, "this node's volume has lost acknowledged writes: use another node");
  }
  return {};
}

Async<Result<uint64_t>> TopologyConsensus::RunChange(TopologyChange change) {
  Progress progress;
  progress.deadline = env_.clock->Now() + config_.change_timeout;
  for (Backoff backoff(2 * config_.retry_min, config_.retry_max);;) {
    if (Status can = CheckCanPropose(); !can) co_return Fail(std::move(can.error()));
    const auto base = topology();
    auto changed = ApplyChange(*base, change);
    // The client has seen a later epoch than this node: wait until that topology arrives here.
    const bool behind = !changed && change.epoch && *change.epoch > base->version.epoch;
    if (!changed && !behind) co_return Fail(std::move(changed.error()));
    if (changed && !changed->next) co_return changed->epoch;
    if (Status readable = changed ? CheckMembersRead(*membership_->view(), *changed->next) : Status(); !readable)
      co_return Fail(std::move(readable.error()));
    if (env_.clock->Now() >= progress.deadline) {
      co_return behind ? Fail(std::move(changed.error())) : Fail(ErrorOf(progress));
    }
    if (changed) co_await TryDecide(EncodeTopology(*changed->next), base, &progress);
    if (topology() != base) {
      // If another change was decided, this one can no longer be decided by that attempt.
      progress.may_be_decided = false;
      continue;
    }
    const Duration delay = backoff.NextJittered(env_.random->rng());
    co_await env_.SleepUntil(std::min(progress.deadline, env_.clock->Now() + delay));
  }
}

Error TopologyConsensus::ErrorOf(const Progress& progress) {
  std::string why = fmt::format("topology change: {} of {} voters answered, and {} must agree", progress.answered,
                                progress.voters, progress.voters / 2 + 1);
  if (progress.may_be_decided) {
    return {Errc::kTimeout, why + "; the change may still take effect: repeat it with the same operation id"};
  }
  return {Errc::kQuorumUnmet, why + "; nothing was changed. Reads and writes are not affected"};
}

Ballot TopologyConsensus::NextBallot(const TopologyVersion& decision) {
  if (decision != decision_) {
    // Ballots of different decisions are independent.
    decision_ = decision;
    last_ballot_.round = 0;
    highest_ = voter_.state().decision == decision ? voter_.state().promised : Ballot{};
  }
  return last_ballot_ = Outbid(last_ballot_, highest_);
}

Async<> TopologyConsensus::TryDecide(Bytes proposal, std::shared_ptr<const Topology> base, Progress* progress) {
  const TopologyVersion decision = NextDecision(base->version);
  const auto attempt = std::make_shared<Attempt>(*env_.scope, base, NextBallot(decision), std::move(proposal));
  const auto deadline = [&] { return std::min(progress->deadline, env_.clock->Now() + config_.call_timeout); };
  co_await AskVoters(attempt, Phase::kPreparing, deadline());
  if (attempt->proposer.phase() == Phase::kAccepting) co_await AskVoters(attempt, Phase::kAccepting, deadline());

  const Proposer& proposer = attempt->proposer;
  progress->answered = std::max(progress->answered, proposer.answered());
  progress->voters = base->voters.size();
  progress->may_be_decided = progress->may_be_decided || (proposer.asked_to_accept() && proposer.is_own());
  if (decision == decision_) highest_ = std::max(highest_, proposer.highest());
  const bool chosen = proposer.phase() == Phase::kChosen;
  if (!chosen && proposer.phase() != Phase::kDecided) co_return;
  auto decided = DecodeTopology(chosen ? proposer.value() : attempt->decided);
  if (!decided) co_return;
  if (chosen) env_.log.Info("topology_decided epoch={} own={}", decision.epoch, proposer.is_own());
  co_await Adopt(std::make_shared<const Topology>(std::move(*decided)), progress->deadline);
}

// Returns at the end of the phase, without waiting for the remaining answers.
Async<> TopologyConsensus::AskVoters(AttemptPtr attempt, Phase phase, TimePoint deadline) {
  for (NodeId voter : attempt->base->voters) env_.scope->Spawn(AskVoter(attempt, voter, phase, deadline));
  Event& end = phase == Phase::kPreparing ? attempt->prepared : attempt->ended;
  co_await WaitUntil(end, *env_.clock, deadline);
}

Async<> TopologyConsensus::AskVoter(AttemptPtr attempt, NodeId voter, Phase phase, TimePoint deadline) {
  Proposer& proposer = attempt->proposer;
  VoteRequest request{NextDecision(attempt->base->version), proposer.ballot(), {}};
  if (phase == Phase::kAccepting) request.topology = proposer.value();
  auto answer = co_await AskOnce(voter, request, deadline);
  if (answer && answer->kind == VoterAnswer::Kind::kBehind && voter != self_) {
    peer::Request offer;
    offer.mutable_offer_topology()->set_topology(EncodeTopology(*attempt->base));
    if (co_await Ask(env_, voter, EncodeRequest(offer), deadline)) {
      answer = co_await AskOnce(voter, std::move(request), deadline);
    }
  }
  if (!answer) {
    proposer.OnFailure(voter, phase);
  } else {
    if (answer->kind == VoterAnswer::Kind::kDecided) attempt->decided = answer->value;
    proposer.OnAnswer(voter, phase, *answer);
  }
  size_t& missing = phase == Phase::kPreparing ? attempt->to_prepare : attempt->to_accept;
  --missing;
  // A majority is out of reach. Wait for the remaining voters all the same, so that the error reports how many
  // answered.
  if (proposer.phase() == Phase::kUnreachable && missing > 0) co_return;
  if (proposer.phase() != Phase::kPreparing) attempt->prepared.Set();
  if (proposer.phase() != Phase::kPreparing && proposer.phase() != Phase::kAccepting) attempt->ended.Set();
}

Async<Result<VoterAnswer>> TopologyConsensus::AskOnce(NodeId voter, VoteRequest request, TimePoint deadline) {
  Result<peer::Response> response = Fail(Errc::kTimeout, "no answer");
  if (voter == self_) {
    const Awaited<SharedBytes> answer(env_.scope);
    voter_.OnVote(self_, std::move(request), answer);
    if (co_await answer.WaitUntil(env_.clock, deadline)) response = ParseResponse(*answer.Take());
  } else {
    response = co_await Ask(env_, voter, EncodeRequest(ToProto(request)), deadline);
  }
  if (!response) co_return Fail(std::move(response.error()));
  if (!response->has_voter_reply()) co_return Fail(Errc::kCorrupt, "unexpected response: expected a vote");
  co_return FromProto(response->voter_reply());
}

// Gossip may bring the same topology or a newer one first.
Async<> TopologyConsensus::Adopt(std::shared_ptr<const Topology> decided, TimePoint deadline) {
  while (topology()->version < decided->version) {
    const Status adopted = co_await membership_->Adopt(decided);
    if (adopted || adopted.error().code != Errc::kUnavailable || env_.clock->Now() >= deadline) co_return;
    co_await env_.Sleep(config_.retry_min);
  }
}

// An acknowledged change must take effect even if its proposer is lost with its
// disk. So a voter that accepted a proposal and does not see its outcome finishes
// the decision itself.
Async<Result<Duration>> TopologyConsensus::FinishAbandoned() {
  const auto base = topology();
  const AcceptorState& state = voter_.state();
  const bool unfinished = base && state.accepted && state.decision == NextDecision(base->version);
  if (unfinished && state.decision == decision_seen_ && !voter_.disabled()) {
    Progress progress;
    progress.deadline = env_.clock->Now() + config_.change_timeout;
    co_await TryDecide(state.value, base, &progress);
  }
  decision_seen_ = voter_.state().decision;
  const int64_t mean = config_.finish_after.count();
  co_return Duration(env_.random->rng().Between(mean / 2, mean + mean / 2));
}

}  // namespace dynamo

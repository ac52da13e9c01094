#include "node/core/replication/replicated_write.h"

#include <algorithm>
#include <array>
#include <utility>

namespace dynamo {
namespace {

// For PW.
bool CountsAsOwner(const ReplicaTarget& target) { return !target.fallback_for; }

NodeId OwnerOf(const ReplicaTarget& target) { return target.fallback_for ? target.fallback_for : target.node; }

bool IsAmong(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

}  // namespace

std::optional<QuorumShortfall> ShortfallOfPlan(const ReplicaPlan& plan, const WriteQuorum& quorum) {
  using Which = QuorumShortfall::Which;
  const auto nodes = static_cast<uint32_t>(plan.targets.size() + plan.fallbacks.size());
  const auto owners = static_cast<uint32_t>(std::ranges::count_if(plan.targets, CountsAsOwner));
  const std::array<QuorumRequirement, 4> requirements{{{{Which::kW, quorum.w, nodes}, nodes},
                                                       {{Which::kPW, quorum.pw, owners}, owners},
                                                       {{Which::kDW, quorum.dw, nodes}, nodes},
                                                       {{Which::kNodeConfirms, quorum.node_confirms, nodes}, nodes}}};
  return FirstShortfall(requirements);
}

void DeferUnneededFallbacks(const WriteQuorum& quorum, ReplicaPlan* plan) {
  const size_t needed = std::max({quorum.w, quorum.dw, quorum.node_confirms});
  for (size_t i = plan->targets.size(); i > 0 && plan->targets.size() > needed; --i) {
    const auto target = plan->targets.begin() + static_cast<ptrdiff_t>(i - 1);
    if (!target->fallback_for) continue;
    plan->fallbacks.insert(plan->fallbacks.begin(), target->node);
    plan->without_fallback.push_back(target->fallback_for);
    plan->targets.erase(target);
  }
}

ReplicatedWrite::Actions ReplicatedWrite::Start(const ReplicaPlan& plan, WriteOwners now) {
  planned_for_ = plan.without_fallback;
  fallbacks_ = plan.fallbacks;
  asked_owners_.reserve(plan.targets.size());
  for (const ReplicaTarget& target : plan.targets) {
    if (CountsAsOwner(target)) asked_owners_.emplace_back(target.node, Verdict::kUndecided);
    planned_for_.push_back(OwnerOf(target));
    tally_.OnAsked(CountsAsOwner(target));
  }
  Actions actions = OnTopology(std::move(now));
  for (const ReplicaTarget& target : plan.targets) {
    if (target.node != self_) actions.emplace_back(SendTo(target));
  }
  return actions;
}

ReplicatedWrite::Actions ReplicatedWrite::OnReply(const Send& request, const ReplicaReply& reply) {
  const ReplicaTarget& to = request.to;
  if (!request.counted) return reply.stored() ? Actions{} : Actions{KeepHint{to.node}};
  switch (reply.kind) {
    case ReplicaReply::Kind::kStored:
    case ReplicaReply::Kind::kDurable:
      // Other nodes check this themselves before they answer.
      if (to.node == self_ && CountsAsOwner(to) && !IsAmong(now_.owners, self_)) break;
      return Stored(request, reply.kind == ReplicaReply::Kind::kDurable);
    case ReplicaReply::Kind::kOtherEpoch:
      if (reply.current <= request.epoch) break;
      return {SendAtEpoch{request, reply.current}};
    case ReplicaReply::Kind::kNewerGeneration:
    case ReplicaReply::Kind::kNeedsWhole: return {ResendCurrent{request, reply.current}};
    case ReplicaReply::Kind::kNotBatched: return OnReady(request, /*ready=*/true);
    case ReplicaReply::Kind::kTimedOut: {
      if (!MayTakeLonger(to.node)) break;
      Send again = SendTo(to);
      again.uses_client_deadline = true;
      return {KeepHint{OwnerOf(to)}, again};
    }
    case ReplicaReply::Kind::kLeaving:
    case ReplicaReply::Kind::kFailed: break;
  }
  return Failed(request);
}

ReplicatedWrite::Actions ReplicatedWrite::OnReady(const Send& request, bool ready) {
  const bool wanted = request.to.fallback_for || IsAmong(now_.owners, request.to.node);
  if (!ready || !wanted || past_deadline_) return Failed(request);
  return {SendTo(request.to)};
}

ReplicatedWrite::Actions ReplicatedWrite::OnTopology(WriteOwners now) {
  now_ = std::move(now);
  Actions actions;
  for (const NodeId owner : now_.pending) SendToNewOwner(owner, &actions);
  for (const NodeId owner : now_.owners) {
    if (!IsAmong(planned_for_, owner)) SendToNewOwner(owner, &actions);
  }
  return actions;
}

void ReplicatedWrite::SendToNewOwner(NodeId owner, Actions* actions) {
  if (!new_owners_.insert(owner).second) return;
  if (owner == self_) {
    actions->emplace_back(MergeHere{});
  } else if (past_deadline_ || IsAmong(now_.down, owner)) {
    actions->emplace_back(KeepHint{owner});
  } else {
    Send uncounted = SendTo({owner, {}});
    uncounted.counted = false;
    actions->emplace_back(uncounted);
  }
}

ReplicatedWrite::Actions ReplicatedWrite::Stored(const Send& request, bool durable) {
  const bool known = decided();
  tally_.OnStored(CountsAsOwner(request.to), durable);
  const Verdict of_node = durable || !needs_durable_ ? Verdict::kMet : Verdict::kUnreachable;
  return Decides(request.to, of_node, known) ? Actions{Decided{}} : Actions{};
}

ReplicatedWrite::Actions ReplicatedWrite::Failed(const Send& request) {
  const bool known = decided();
  const NodeId owner = OwnerOf(request.to);
  Actions actions;
  if (!fallbacks_.empty() && !IsFallbackUnneeded(request.to) && MayAskAnotherFor(owner)) {
    const ReplicaTarget next{fallbacks_.front(), owner};
    fallbacks_.erase(fallbacks_.begin());
    tally_.OnAsked(CountsAsOwner(next));
    actions.emplace_back(SendTo(next));
  } else if (request.to.node != self_) {
    actions.emplace_back(KeepHint{owner});
  }
  tally_.OnFailed(CountsAsOwner(request.to));
  if (Decides(request.to, Verdict::kUnreachable, known)) actions.emplace_back(Decided{});
  return actions;
}

bool ReplicatedWrite::Decides(const ReplicaTarget& to, Verdict of_node, bool was_decided) {
  if (was_decided) return false;
  for (auto& [node, verdict] : asked_owners_) {
    if (node == to.node && CountsAsOwner(to)) verdict = of_node;
  }
  by_all_owners_ =
      now_.all_owners_satisfy_quorum && tally_.verdict() != Verdict::kMet ? VerdictOfAllOwners() : std::nullopt;
  return decided();
}

// nullopt: one of them will not be counted.
std::optional<Verdict> ReplicatedWrite::VerdictOfAllOwners() const {
  Verdict all = Verdict::kMet;
  for (const NodeId owner : now_.owners) {
    const auto asked = std::ranges::find(asked_owners_, owner, &std::pair<NodeId, Verdict>::first);
    if (asked == asked_owners_.end() || asked->second == Verdict::kUnreachable) return std::nullopt;
    if (asked->second == Verdict::kUndecided) all = Verdict::kUndecided;
  }
  return all;
}

// If this node has failed, it keeps no hint in place of the fallback.
bool ReplicatedWrite::IsFallbackUnneeded(const ReplicaTarget& failed) const {
  if (!defers_fallbacks_ || failed.node == self_) return false;
  WriteTally without = tally_;
  without.OnFailed(CountsAsOwner(failed));
  return decided() || without.verdict() != Verdict::kUnreachable;
}

bool ReplicatedWrite::MayAskAnotherFor(NodeId owner) {
  if (past_deadline_) return false;
  return !decided() || ++late_fallbacks_[owner] <= kLateFallbacksMax;
}

// If no other node is left to ask, a slow replica may take until the client's deadline.
bool ReplicatedWrite::MayTakeLonger(NodeId node) {
  return fallbacks_.empty() && !past_deadline_ && !decided() && shortfall() && slow_.insert(node).second;
}

}  // namespace dynamo

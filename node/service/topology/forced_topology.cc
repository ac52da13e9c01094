#include "node/service/topology/forced_topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {

ForcedTopology::ForcedTopology(ShardEnv env, ForceConfig config, NodeId self, Membership* membership)
    : env_(std::move(env)), config_(config), self_(self), membership_(membership) {}

Status ForcedTopology::Reserve(const std::string& operation_id) {
  const TimePoint now = env_.clock->Now();
  const bool taken = reserved_for_ != operation_id && (running_ || now < reserved_until_);
  if (taken) {
    return Fail(Errc::kUnavailable,
                fmt::format("node {} is reserved for operation '{}', which also forces a topology: wait until it ends",
                            ToString(self_), reserved_for_));
  }
  reserved_for_ = operation_id;
  reserved_until_ = now + config_.reservation;
  return {};
}

void ForcedTopology::OnPrepare(NodeId from, const peer::PrepareForce& request, const Responder& respond) {
  const auto here = topology();
  Status reserved =
      here ? Reserve(request.operation_id()) : Fail(Errc::kUnavailable, "this node has not joined a cluster");
  if (!reserved) return respond(EncodeFailure(reserved.error()));
  env_.log.Warn("reserved_to_force_topology operation={} by={}", request.operation_id(), ToString(from));
  peer::Response response;
  response.mutable_force_prepared()->set_topology(EncodeTopology(*here));
  respond(EncodeResponse(response));
}

Async<Result<uint64_t>> ForcedTopology::Run(TopologyChange change) {
  if (topology() == nullptr) co_return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  auto possible = ApplyChange(*topology(), change);
  if (!possible) co_return Fail(std::move(possible.error()));
  if (!possible->next) co_return possible->epoch;
  if (running_) co_return Fail(Errc::kUnavailable, "this node is already forcing a topology: wait until it ends");
  if (Status free = Reserve(change.operation_id); !free) co_return Fail(std::move(free.error()));
  running_ = true;
  auto outcome = co_await RunReserved(std::move(change), env_.clock->Now() + config_.timeout);
  running_ = false;
  reserved_until_ = env_.clock->Now();
  co_return outcome;
}

Status ForcedTopology::CheckLostAreDown(const ForceTopology& change) const {
  const ClusterViewPtr view = membership_->view();
  for (const NodeId node : change.loss.nodes) {
    if (node != self_ && !view->IsUp(node)) continue;
    return Fail(Errc::kConflict, fmt::format("member {} is up, so its disk is not lost; if it has just stopped, try "
                                             "again in a few seconds",
                                             ToString(node)));
  }
  return {};
}

std::vector<NodeId> ForcedTopology::Survivors(const ForceTopology& change) const {
  std::vector<NodeId> survivors = topology()->MemberIds();
  std::erase_if(survivors, [&](NodeId member) {
    return member == self_ || std::ranges::find(change.loss.nodes, member) != change.loss.nodes.end();
  });
  return survivors;
}

Async<Result<uint64_t>> ForcedTopology::RunReserved(TopologyChange change, TimePoint deadline) {
  const ForceTopology what = std::get<ForceTopology>(change.what);
  if (Status down = CheckLostAreDown(what); !down) co_return Fail(std::move(down.error()));
  if (Status gathered = co_await Gather(Survivors(what), change.operation_id, deadline); !gathered) {
    co_return Fail(std::move(gathered.error()));
  }
  const auto base = topology();
  auto changed = ApplyChange(*base, change);
  if (!changed) co_return Fail(std::move(changed.error()));
  if (!changed->next) co_return changed->epoch;
  if (Status down = CheckLostAreDown(what); !down) co_return Fail(std::move(down.error()));
  // The survivors stay reserved until after the deadline, so no other operation can use them before it.
  if (env_.clock->Now() >= deadline) co_return Fail(Errc::kTimeout, "timed out, nothing was changed: try again");
  const auto next = std::make_shared<const Topology>(std::move(*changed->next));
  if (Status adopted = co_await Adopt(next, deadline); !adopted) co_return Fail(std::move(adopted.error()));
  env_.log.Warn("topology_forced operation={} generation={} epoch={} lost={}", change.operation_id,
                next->version.generation, next->version.epoch, what.loss.nodes.size());
  peer::Request offer;
  offer.mutable_offer_topology()->set_topology(EncodeTopology(*next));
  const SharedBytes body = EncodeRequest(offer);
  for (const NodeId node : Survivors(what)) env_.scope->Spawn(Offer(this, node, body));
  co_return changed->epoch;
}

Async<Status> ForcedTopology::Gather(std::vector<NodeId> survivors, std::string operation_id, TimePoint deadline) {
  if (survivors.empty()) co_return Status{};
  peer::Request request;
  request.mutable_prepare_force()->set_operation_id(operation_id);
  const SharedBytes body = EncodeRequest(request);
  const TimePoint ask_deadline = std::min(deadline, env_.clock->Now() + config_.ask_timeout);
  std::vector<Async<Result<Topology>>> calls;
  calls.reserve(survivors.size());
  for (const NodeId node : survivors) calls.push_back(AskSurvivor(node, body, ask_deadline));
  std::vector<Result<Topology>> answers = co_await AwaitAll(env_.scope, std::move(calls));
  const auto here = topology();
  const Topology* newest = here.get();
  std::vector<std::string> refused;
  for (size_t i = 0; i < survivors.size(); ++i) {
    if (!answers[i]) {
      refused.push_back(fmt::format("node {} ({})", ToString(survivors[i]), answers[i].error().message));
    } else if (newest->version < answers[i]->version) {
      newest = &*answers[i];
    }
  }
  if (!refused.empty()) {
    co_return Fail(Errc::kUnavailable,
                   fmt::format("every member that is not declared lost must agree: {}. Start these members again, or "
                               "declare them lost as well. Nothing was changed",
                               fmt::join(refused, "; ")));
  }
  if (newest == here.get()) co_return Status{};
  co_return co_await Adopt(std::make_shared<const Topology>(*newest), deadline);
}

Async<Result<Topology>> ForcedTopology::AskSurvivor(NodeId node, SharedBytes body, TimePoint deadline) {
  auto answer = co_await Ask(env_, node, std::move(body), deadline);
  if (!answer) co_return Fail(std::move(answer.error()));
  if (!answer->has_force_prepared()) co_return Fail(Errc::kCorrupt, "unexpected response: expected a topology");
  co_return DecodeTopology(answer->force_prepared().topology());
}

// Gossip may bring the same topology first.
Async<Status> ForcedTopology::Adopt(std::shared_ptr<const Topology> next, TimePoint deadline) {
  constexpr Duration kRetry{20'000};
  for (;;) {
    Status adopted = co_await membership_->Adopt(next);
    if (adopted) co_return adopted;
    if (*topology() == *next) co_return Status{};
    const bool again = adopted.error().code == Errc::kUnavailable && env_.clock->Now() < deadline;
    if (!again) co_return adopted;
    co_await env_.Sleep(kRetry);
  }
}

Async<> ForcedTopology::Offer(ForcedTopology* self, NodeId node, SharedBytes body) {
  const auto adopted =
      co_await Ask(self->env_, node, std::move(body), self->env_.clock->Now() + self->config_.ask_timeout);
  if (!adopted) {
    self->env_.log.Warn("forced_topology_not_adopted node={} error={}", ToString(node), adopted.error().message);
  }
}

}  // namespace dynamo

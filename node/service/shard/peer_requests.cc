#include "node/service/shard/peer_requests.h"

#include <memory>
#include <utility>

#include "node/protocol/messages.h"

namespace dynamo {
namespace {

// nullptr: the request is not for a key.
const peer::Key* KeyOf(const peer::Request& request) {
  switch (request.kind_case()) {
    case peer::Request::kReplicaGet: return &request.replica_get().key();
    case peer::Request::kReplicaPut: return &request.replica_put().key();
    case peer::Request::kForwardPut: return &request.forward_put().key();
    case peer::Request::kForwardDelete: return &request.forward_delete().key();
    case peer::Request::kForwardUpdate: return &request.forward_update().key();
    case peer::Request::kForwardCommands: return &request.forward_commands().key();
    default: return nullptr;
  }
}

// 0: the request names none.
uint64_t EpochOf(const peer::Request& request) {
  if (request.has_replica_get()) return request.replica_get().epoch();
  if (request.has_group()) return request.group().range().epoch();
  if (request.has_group_votes()) return request.group_votes().range().epoch();
  if (request.has_group_reads()) return request.group_reads().range().epoch();
  if (request.has_group_steps()) return request.group_steps().range().epoch();
  if (request.has_names_get()) return request.names_get().epoch();
  if (request.has_transfer_get()) return request.transfer_get().range().epoch();
  if (request.has_transfer_confirm()) return request.transfer_confirm().range().epoch();
  if (request.has_replica_put_many()) return request.replica_put_many().range().epoch();
  return request.has_replica_put() ? request.replica_put().epoch() : 0;
}

}  // namespace

Status PeerRequests::CheckMember(NodeId from) const {
  if (!context_->has_topology()) return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  const auto reject = [from](Counter& counter, Errc code, const char* why) {
    counter.Add();
    return Fail(code, "node " + ToString(from) + why);
  };
  ServiceMetrics& metrics = *context_->metrics;
  if (!from || from == context_->self) {
    return reject(metrics.refused_not_a_peer, Errc::kInvalidArgument,
                  " is not a peer: the request has this node's id, or none");
  }
  switch (context_->topology().StatusOf(from)) {
    case MembershipStatus::kMember: return {};
    case MembershipStatus::kRemoved:
      return reject(metrics.refused_removed, Errc::kWrongCluster, " was removed from the cluster");
    case MembershipStatus::kNonMember: break;
  }
  return reject(metrics.refused_non_members, Errc::kWrongCluster, " is not a member of the cluster");
}

void PeerRequests::OnPeerRequest(PeerRequest request, Responder respond) {
  Result<peer::Request> parsed = ParseRequest(std::exchange(request.body, {}));
  if (!parsed) return respond(EncodeFailure(parsed.error()));
  const peer::Key* key = KeyOf(*parsed);
  const peer::RangeId* range = key == nullptr ? PeerHandlers::RangeOf(*parsed) : nullptr;
  if (key == nullptr && range == nullptr) {
    return ServeNode(request.from, request.deadline, std::move(*parsed), std::move(respond));
  }
  if (forwards_->RepeatRejection(request.from, *parsed, respond)) return;
  const Status wanted = CheckMember(request.from);
  if (!wanted) return forwards_->Reject(request.from, request.deadline, *parsed, wanted.error(), std::move(respond));
  KeyPtr placed = key == nullptr ? nullptr : PlaceOnRing(FromProto(*key), context_->topology());
  // A partition that does not exist is rejected by whichever shard gets the request.
  const PartitionId partition = placed == nullptr ? range->partition() : placed->partition;
  const ShardIndex owner = context_->ShardOf(partition);
  if (owner == context_->env.link->self()) {
    Serve(request.from, request.deadline, std::move(placed), std::move(*parsed), std::move(respond));
  } else {
    HandOver(owner, request.from, request.deadline, std::move(placed), std::move(*parsed), std::move(respond));
  }
}

void PeerRequests::OnPeerUnreachable(NodeId peer) {
  if (reports_->on_sign) reports_->on_sign(peer, false);
}

void PeerRequests::CompareEpoch(NodeId from, const peer::Request& request) {
  const uint64_t epoch = EpochOf(request);
  if (epoch != 0 && epoch != context_->epoch() && reports_->on_other_epoch) reports_->on_other_epoch(from);
}

void PeerRequests::Serve(NodeId from, TimePoint deadline, KeyPtr key, peer::Request request, Responder respond) {
  if (forwards_->RepeatRejection(from, request, respond)) return;
  if (!context_->serving) {
    return forwards_->Reject(from, deadline, request, context_->WhyNotServing(), std::move(respond));
  }
  CompareEpoch(from, request);
  if ((request.has_replica_put() || request.has_replica_put_many()) && !context_->sites().name.empty())
    context_->cross_site_writes.last_from[from] = context_->Now();
  if (key == nullptr) return handlers_->Handle(from, std::move(request), std::move(respond));
  Scope* const scope = context_->env.scope;
  scope->trace() = {TenantOf(key->key.type, key->key.bucket)};
  if (request.has_replica_get()) {
    replica_->OnGet(key, request.replica_get(), std::move(respond));
  } else if (request.has_replica_put()) {
    scope->Spawn(replica_->Put(std::move(key), std::move(*request.mutable_replica_put()), std::move(respond)));
  } else {
    forwards_->OnForward(from, deadline, std::move(key), std::move(request), std::move(respond));
  }
  scope->trace() = {};
}

void PeerRequests::ServeNode(NodeId from, TimePoint deadline, peer::Request request, Responder respond) {
  if (context_->env.link->self() == 0) {
    if (handlers_->Has(request)) {
      const Status wanted = CheckMember(from);
      if (!wanted) return respond(EncodeFailure(wanted.error()));
      CompareEpoch(from, request);
      return handlers_->Handle(from, std::move(request), std::move(respond));
    }
    if (reports_->on_membership) return reports_->on_membership(from, request, std::move(respond));
    return respond(EncodeFailure({Errc::kUnavailable, "this node is starting"}));
  }
  PeerRequests* there = of_shard_(0);
  auto moved = std::make_shared<const peer::Request>(std::move(request));
  Responder relay = Relay(there, deadline, std::move(respond));
  context_->env.link->Post(
      0, [there, from, deadline, moved, relay = std::move(relay)] { there->ServeNode(from, deadline, *moved, relay); });
}

Responder PeerRequests::Relay(PeerRequests* there, TimePoint deadline, Responder respond) {
  // After its deadline a caller no longer waits for the answer.
  while (!handed_over_.empty() && handed_over_.begin()->second.deadline < context_->Now()) {
    handed_over_.erase(handed_over_.begin());
  }
  const uint64_t id = ++next_handed_over_;
  handed_over_[id] = {deadline, std::move(respond)};
  return [this, there, back = context_->env.link->self(), id](SharedBytes answer) {
    there->context_->env.link->Post(back, [this, id, answer = std::move(answer)] {
      const auto waiting = handed_over_.find(id);
      if (waiting == handed_over_.end()) return;
      const Responder answer_peer = std::move(waiting->second.respond);
      handed_over_.erase(waiting);
      answer_peer(answer);
    });
  };
}

void PeerRequests::HandOver(ShardIndex to, NodeId from, TimePoint deadline, KeyPtr key, peer::Request request,
                            Responder respond) {
  PeerRequests* there = of_shard_(to);
  auto moved = std::make_shared<peer::Request>(std::move(request));
  Responder relay = Relay(there, deadline, std::move(respond));
  context_->env.link->Post(to,
                           [there, from, deadline, key = std::move(key), moved, relay = std::move(relay)]() mutable {
                             there->Serve(from, deadline, std::move(key), std::move(*moved), std::move(relay));
                           });
}

}  // namespace dynamo

#include "node/service/consistent/group_context.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "common/base/error_phrases.h"
#include "node/core/topology/disaster_recovery.h"
#include "node/protocol/messages.h"
#include "node/service/consistent/group_batches.h"
#include "node/service/consistent/group_messages.h"

namespace dynamo::consistent {

const Majorities& GroupContext::majorities() {
  const Topology& topology = shard->topology();
  if (std::exchange(majorities_at_, topology.version) == topology.version) return majorities_;
  const uint32_t n_val = range().n_val;
  std::vector<NodeId> future;
  std::set<NodeId> lost;
  if (!topology.pending.empty() && !topology.HasMoved(id.partition)) {
    future = env->future->For(id.partition, n_val).owners;
    const auto type = topology.types.find(id.type);
    lost = LostToMajorities(topology, id.partition, type != topology.types.end() && type->second.deleted());
  }
  majorities_ = MajoritiesOf(shard->OwnersOf(id.partition, n_val), std::move(future), lost);
  return majorities_;
}

Result<KeyPtr> GroupContext::Place(const KeyName& name) const {
  KeyPtr key = PlaceOnRing({id.type, name.bucket, name.key}, shard->topology());
  if (key->partition == id.partition) return key;
  return Fail(Errc::kInvalidArgument, "the keys of one request must be in one partition");
}

Reply GroupContext::RunProcedure(ProcedureId procedure, std::string_view arguments, View* view) const {
  const auto known = env->procedures.find(procedure);
  if (known == env->procedures.end()) return Fail(Errc::kUnsupported, "the leader's release lacks this request");
  return known->second(id.type, arguments, view);
}

Procedure GroupContext::ProcedureOf(const peer::GroupCall& call) const {
  return [this, &call](View* view) {
    return RunProcedure(static_cast<ProcedureId>(call.procedure()), call.arguments(), view);
  };
}

std::vector<KeyName> GroupContext::MissingKeysOf(const peer::GroupCall& call, const Objects& objects) const {
  const auto further = env->further_keys.find(static_cast<ProcedureId>(call.procedure()));
  if (further == env->further_keys.end()) return {};
  std::vector<KeyName> names = further->second(id, call, objects);
  std::erase_if(names, [&objects](const KeyName& name) { return objects.contains(name); });
  return names;
}

Error GroupContext::NoMajority() const {
  return {Errc::kUnavailable, fmt::format("{} of partition {} answers, which the consistent bucket type {} needs",
                                          phrase::kNoMajority, id.partition, id.type)};
}

// ---- Messages

SharedBytes GroupContext::Encode(peer::GroupRequest* request) const {
  dynamo::ToProto(*shard, {id.partition, 0}, request->mutable_range());
  request->set_type(id.type);
  peer::Request envelope;
  envelope.mutable_group()->Swap(request);
  SharedBytes body = EncodeRequest(envelope);
  envelope.mutable_group()->Swap(request);
  return body;
}

void GroupContext::Send(NodeId to, SharedBytes body, TimePoint deadline, OnAnswer on_answer) {
  shard->peers.Call(to, std::move(body), deadline,
                    [this, on_answer = std::move(on_answer)](Result<peer::Response> response) {
                      if (!response) return on_answer(Fail(std::move(response.error())));
                      if (!response->has_group())
                        return on_answer(Fail(Errc::kInternal, "unexpected response from peer"));
                      OnTerm(TermOf(response->group().term()));
                      on_answer(std::move(*response->mutable_group()));
                    });
}

void GroupContext::SendCall(NodeId to, peer::GroupCall call, TimePoint deadline, OnAnswer on_answer) {
  call.set_request_id(shard->env.random->rng().Next());
  call.set_hop_boot(boot());
  call.set_hop_count(++calls_sent_);
  call.set_timeout_us(static_cast<uint64_t>(std::max(deadline - shard->Now(), Duration(0)).count()));
  peer::GroupRequest request;
  *request.mutable_call() = std::move(call);
  shard->metrics->forwards.Add();
  SharedBytes body = Encode(&request);
  env->batches->Send(this, to, request, std::move(body), deadline, std::move(on_answer));
}

// ---- This owner's store

// A long catch-up may leave out what was missed meanwhile. But on a slow disk none is quick.
void GroupContext::OnCaughtUp(uint64_t misses, Duration took) {
  constexpr int kSlowCatchUpsMax = 3;
  if (took >= std::chrono::seconds(1) && ++slow_catch_ups_ < kSlowCatchUpsMax) return;
  slow_catch_ups_ = 0;
  misses_fetched_ = misses;
}

// ---- The leader

void GroupContext::OnTerm(const Ballot& term) {
  if (term <= highest_term_) return;
  highest_term_ = term;
  if (resigned_ == term.node) resigned_ = {};
}

void GroupContext::OnHeardFrom(NodeId leader, size_t bytes) {
  heard_from_ = leader;
  loyal_until_ = shard->DeadlineAfter(kLoyalFor, bytes);
}

void GroupContext::OnSilent(NodeId leader) {
  if (heard_from_ == leader) heard_from_ = {};
}

void GroupContext::OnResigned(NodeId owner) {
  resigned_ = owner;
  resigned_at_ = shard->Now();
}

void GroupContext::OnBusy(NodeId leader) {
  busy_ = leader;
  busy_until_ = shard->Now() + kBusyFor;
  if (leader == heard_from_) loyal_until_ = std::max(loyal_until_, shard->Now() + kLoyalFor);
}

bool GroupContext::HasResigned(NodeId owner) const {
  if (owner == shard->self && (env->stopping || behind())) return true;
  return owner == resigned_ && shard->Now() < resigned_at_ + kResignedFor;
}

NodeId GroupContext::ActiveLeader() {
  if (!heard_from_ || shard->Now() >= loyal_until_ || HasResigned(heard_from_)) return {};
  return shard->IsUp(heard_from_) && majorities().IsPresentOwner(heard_from_) ? heard_from_ : NodeId{};
}

NodeId GroupContext::BestOwner() {
  const std::vector<NodeId>& owners = majorities().present;
  const auto best = std::ranges::min_element(owners, {}, [this](NodeId owner) {
    return std::tuple(!shard->TakesWrites(owner), HasResigned(owner), shard->HasFullDisk(owner),
                      shard->HasWrongClock(owner));
  });
  return best != owners.end() && shard->IsUp(*best) ? *best : NodeId{};
}

NodeId GroupContext::ExpectedLeader() {
  const NodeId last = highest_term_.node;
  return majorities().IsPresentOwner(last) && shard->TakesWrites(last) && !HasResigned(last) ? last : BestOwner();
}

void GroupEnv::OnCallsRan(TimePoint began) {
  constexpr Duration kLong = std::chrono::milliseconds(2);
  if (shard->Now() - began < kLong || std::exchange(time_slice_is_used, true)) return;
  shard->env.scope->Spawn([](GroupEnv* env) -> Async<> {
    co_await env->shard->env.scope->Yield();
    env->time_slice_is_used = false;
  }(this));
}

}  // namespace dynamo::consistent

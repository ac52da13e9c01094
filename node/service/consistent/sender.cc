#include "node/service/consistent/sender.h"

#include <algorithm>
#include <optional>

#include "common/base/backoff.h"
#include "common/base/check.h"
#include "node/service/base/phase_messages.h"

namespace dynamo::consistent {
namespace {

constexpr Duration kPauseFirst = std::chrono::milliseconds(10), kPauseMax = std::chrono::milliseconds(100);

// The last two are errors of responses that cannot be read.
bool MayHaveRun(Errc code) { return code == Errc::kTimeout || code == Errc::kCorrupt || code == Errc::kInternal; }

// Other owners would answer the same.
bool IsFinalRefusal(Errc code) {
  return code == Errc::kOverloaded || code == Errc::kTooLarge || code == Errc::kInvalidArgument;
}

}  // namespace

// Of one call. An answer counts also after the next attempt has begun.
struct Sender::Attempts {
  Attempts(Scope* scope, Error none_yet) : trace(scope->trace()), changed(*scope), error(std::move(none_yet)) {}

  Trace trace;
  Event changed;
  Error error;  // The latest.
  std::optional<Reply> reply;
  uint32_t begun = 0, refused = 0;
  uint32_t deferred = 0;    // Of the refused ones.
  bool must_defer = false;  // The latest one is such.
  TimePoint next_at = TimePoint::min();
  NodeId awaited;  // The owner of the latest attempt, until it answers.

  bool had_no_effect() const { return refused == begun; }
};

Async<Reply> Sender::Run(peer::GroupCall call, TimePoint deadline) {
  call.set_sender(shard_->self.value);
  const Tenant tenant = shard_->env.scope->trace().tenant;
  call.set_tenant(static_cast<uint64_t>(tenant));
  if (call.mode() != peer::GroupCall::CHANGE) {
    Reply reply = co_await Deliver(&call, deadline);
    if (!reply) reply.error().effect = Effect::kUnstated;
    co_return reply;
  }
  // The receipt has all replies from the oldest call that this node still waits for, which the message names as
  // `floor`.
  const size_t limit = shard_->config->requests_in_flight_max, replies = waiting_.size() + kept_.size();
  if (replies >= limit && (replies >= 2 * limit || !waiting_of_tenants_.IsModest(tenant, 1, limit))) {
    shard_->metrics->shed.Add();
    co_return Fail({Errc::kOverloaded, "overload: too many requests wait for the key's partition", Effect::kNone});
  }
  call.set_boot(group_->boot());
  call.set_count(++changes_);
  waiting_.insert(call.count());
  const TenantUsage::Hold waits(&waiting_of_tenants_, tenant, 1);
  Reply reply = co_await Deliver(&call, deadline);
  waiting_.erase(call.count());
  const bool was_shed = !reply && reply.error().code == Errc::kOverloaded && reply.error().effect == Effect::kNone;
  if (!waiting_.empty() && !was_shed) kept_.insert(call.count());
  kept_.erase(kept_.begin(), waiting_.empty() ? kept_.end() : kept_.lower_bound(*waiting_.begin()));
  deferred_.erase(call.count());
  ResumeDeferred();
  co_return reply;
}

void Sender::Defer(const peer::GroupCall& call, const std::shared_ptr<Attempts>& attempts) {
  if (call.count() == *waiting_.begin()) return;
  deferred_[call.count()] = attempts;
  attempts->next_at = TimePoint::max();
}

// More than one, so that their number grows again once the replies are short.
void Sender::ResumeDeferred() {
  for (int resumed = 0; resumed < 2 && !deferred_.empty(); ++resumed) {
    const std::shared_ptr<Attempts> first = std::move(deferred_.extract(deferred_.begin()).mapped());
    first->next_at = TimePoint::min();
    first->changed.Set();
  }
}

void Sender::Review() {
  if (shard_->Now() < clear_at_) return;
  clear_at_ = TimePoint::max();
  shard_->env.scope->Spawn(ClearReceipt());
}

Async<> Sender::ClearReceipt() {
  const bool has_majority = ReachesMajority();
  if (!has_majority || !co_await Run({}, shard_->Now() + shard_->config->request_timeout)) OnValuesInReceipt();
}

Async<Reply> Sender::Deliver(peer::GroupCall* call, TimePoint deadline) {
  const auto attempts = std::make_shared<Attempts>(shard_->env.scope, group_->NoMajority());
  const TimePoint began = shard_->Now(), patient_until = began + kWithoutMajorityMax;
  std::set<NodeId> asked;
  for (Backoff backoff(kPauseFirst, kPauseMax); !attempts->reply && shard_->Now() < deadline;) {
    if (std::exchange(attempts->must_defer, false)) {
      asked.clear();
      Defer(*call, attempts);
    }
    if (attempts->had_no_effect() && IsFinalRefusal(attempts->error.code)) break;
    // The call may not have reached the busy leader, so some time is left to ask another owner.
    if (attempts->awaited) {
      attempts->next_at =
          std::max(attempts->next_at, std::min(group_->BusyUntil(attempts->awaited), deadline - kSilenceMax));
    }
    if (shard_->Now() < attempts->next_at) {
      attempts->changed = Event(*shard_->env.scope);
      co_await WaitUntil(attempts->changed, *shard_->env.clock, std::min(attempts->next_at, deadline));
      continue;
    }
    const bool may_succeed = call->mode() == peer::GroupCall::STALE_READ || ReachesMajority();
    if (const NodeId owner = may_succeed ? NextOwner(asked) : NodeId{}) {
      call->set_route(asked.empty() ? peer::GroupCall::FIND_LEADER : peer::GroupCall::TAKE_OVER);
      if (call->mode() == peer::GroupCall::CHANGE) call->set_floor(*waiting_.begin());
      DYNAMO_CHECK(call->floor() <= call->count());  // Rule 9: a receipt keeps the reply that is waited for.
      asked.insert(owner);
      Attempt(owner, *call, deadline, attempts);
      continue;
    }
    if (!may_succeed) attempts->error = group_->NoMajority();
    const bool fails_for_long = attempts->error.code != Errc::kUnavailable && shard_->Now() >= patient_until;
    // Owners that only other nodes reach are of no use once the reachable owners have refused to pass the call on.
    const bool has_majority = group_->majorities().AreReached([this](NodeId owner) { return shard_->IsUp(owner); });
    // The client of a change would rather wait than not know its outcome.
    const bool may_give_up = attempts->had_no_effect() || (!may_succeed && call->mode() != peer::GroupCall::CHANGE);
    if (may_give_up && (has_majority ? fails_for_long : GivesUpWithoutMajority(call->mode(), patient_until))) break;
    asked.clear();
    attempts->next_at = shard_->Now() + backoff.NextJittered(shard_->env.random->rng());
  }
  if (!attempts->reply && shard_->Now() >= deadline && deadline < group_->BusyUntil(group_->ExpectedLeader()))
    attempts->error = {Errc::kOverloaded, "overload: large values or long-running requests delay the key's leader"};
  if (deferred_.contains(call->count()))
    attempts->error = {Errc::kOverloaded, "overload: too many long replies of the key's partition are under way"};
  if (!attempts->reply && attempts->error.code == Errc::kOverloaded)
    attempts->trace.Add(Phase::kQueue, shard_->Now() - began);
  OnEnded(*attempts, began);
  if (attempts->reply) co_return *std::move(attempts->reply);
  if (attempts->had_no_effect()) co_return Fail({attempts->error.code, attempts->error.message, Effect::kNone});
  co_return Fail({Errc::kTimeout, attempts->error.message, Effect::kPossible});
}

bool Sender::GivesUpWithoutMajority(peer::GroupCall::Mode mode, TimePoint patient_until) {
  GroupEnv& env = *group_->env;
  if (mode == peer::GroupCall::LEADER_READ && env.HasWaitedForTheseMembers()) return true;
  const TimePoint now = shard_->Now();
  if (now < patient_until && now >= env.refuses_at_once_until) return false;
  env.refuses_at_once_until = now + kWithoutMajorityMax;
  env.view_without_majority = shard_->view();
  return true;
}

void Sender::OnEnded(const Attempts& attempts, TimePoint began) {
  const Errc code = attempts.error.code;
  if (!attempts.reply && (code == Errc::kUnavailable || code == Errc::kTimeout))
    shard_->metrics->calls_without_majority.Add();
  if (attempts.begun <= 1 + attempts.deferred) return;
  const Duration waited = shard_->Now() - began;
  shard_->metrics->group_pauses.Record(waited);
  last_pause_ = {shard_->Now(), began <= last_pause_.ended ? std::max(last_pause_.length, waited) : waited};
}

bool Sender::ReachesMajority() {
  return group_->majorities().AreReached(
      [this](NodeId owner) { return shard_->IsUp(owner) || shard_->view()->reached_by_others.contains(owner); });
}

NodeId Sender::NextOwner(const std::set<NodeId>& asked) {
  const Majorities& majorities = group_->majorities();
  const auto is_left = [&](NodeId node) {
    return majorities.IsPresentOwner(node) && shard_->IsUp(node) && !asked.contains(node);
  };
  if (shard_->view()->reached_by_others.contains(group_->highest_term().node) && is_left(answered_last_))
    return answered_last_;
  if (const NodeId leader = group_->ExpectedLeader(); is_left(leader)) return leader;
  const auto next = std::ranges::find_if(majorities.present, is_left);
  return next == majorities.present.end() ? NodeId{} : *next;
}

void Sender::Attempt(NodeId owner, const peer::GroupCall& call, TimePoint deadline,
                     const std::shared_ptr<Attempts>& attempts) {
  attempts->next_at = shard_->DeadlineAfter(kSilenceMax, call.arguments().size());
  attempts->awaited = owner;
  OnAnswer on_answer = [this, owner, attempts, number = ++attempts->begun](Answer answer) {
    if (number == attempts->begun) attempts->awaited = {};
    if (answer && answer->verdict() == peer::GroupAnswer::REFUSED) {
      ++attempts->refused;
      ++attempts->deferred;
      attempts->must_defer = number == attempts->begun;
      if (attempts->must_defer) attempts->next_at = TimePoint::min();
    } else if (answer) {
      answered_last_ = owner;
      AddPhases(answer->phases(), attempts->trace);
      attempts->reply = ReplyIn(*std::move(answer));
    } else {
      if (!MayHaveRun(answer.error().code)) ++attempts->refused;
      if (number == attempts->begun) attempts->next_at = TimePoint::min();
      attempts->error = std::move(answer.error());
    }
    attempts->changed.Set();
  };
  if (owner == shard_->self) return here_({call, deadline, std::move(on_answer)});
  group_->SendCall(owner, call, deadline, std::move(on_answer));
}

}  // namespace dynamo::consistent

#include "node/service/consistent/round.h"

#include <algorithm>
#include <utility>

#include "node/service/consistent/group_batches.h"

namespace dynamo::consistent {

Round::Round(GroupContext* group, Question question)
    : group_(group),
      shard_(group->shard),
      question_(std::move(question)),
      request_bytes_(question_.request.ByteSizeLong()),
      changed_(*shard_->env.scope) {}

TimePoint Round::Deadline() const {
  return shard_->ReplicaDeadline(HasLargeAnswers() ? 2 * kCallBytesMax : request_bytes_);
}

void Round::Begin() {
  version_ = shard_->topology().version;
  majorities_ = question_.request.has_fetch() ? group_->majorities().OfStores() : group_->majorities();
  agreed_.clear();
  refused_.clear();
  spared_.clear();
  if (!majorities_.IsPresentOwner(shard_->self)) return;
  body_ = group_->Encode(&question_.request);
  std::erase_if(question_.preferred, [this](NodeId owner) { return !shard_->IsUp(owner); });
  const std::vector<NodeId> first = majorities_.FewestOf(std::exchange(question_.preferred, {}));
  for (const NodeId owner : majorities_.All()) {
    if (!shard_->IsUp(owner)) continue;
    first.empty() || std::ranges::count(first, owner) != 0 ? Ask(owner) : spared_.push_back(owner);
  }
}

bool Round::IsHopeless() const {
  if (!majorities_.IsPresentOwner(shard_->self)) return true;
  const auto may_agree = [this](NodeId owner) { return shard_->IsUp(owner) && !refused_.contains(owner); };
  return !refused_.empty() && !majorities_.AreReached(may_agree);
}

Async<Result<Agreements>> Round::Run() {
  const size_t bytes = request_bytes_ + question_.answer_bytes;
  const TimePoint deadline = Deadline();
  Duration repeat_after = kRepeatAfter;
  TimePoint repeat_at = shard_->DeadlineAfter(repeat_after, bytes);
  const TimePoint hedge_at = shard_->Now() + kHedgeAfter;
  Begin();
  while (!majorities_.AreReached([this](NodeId owner) { return agreed_.contains(owner); })) {
    if (shard_->Now() >= deadline || IsHopeless()) co_return Fail(group_->NoMajority());
    if (version_ != shard_->topology().version) {
      Begin();
    } else if (!spared_.empty() && shard_->Now() >= hedge_at) {
      for (const NodeId owner : std::exchange(spared_, {})) Ask(owner);
    } else if (shard_->Now() >= repeat_at) {
      // Further copies of a large answer would delay the first one.
      if (HasLargeAnswers()) repeat_after *= 2;
      repeat_at = shard_->DeadlineAfter(repeat_after, bytes);
      question_.request.set_needed(true);
      body_ = group_->Encode(&question_.request);
      for (const NodeId owner : majorities_.All()) Ask(owner);
    } else {
      changed_ = Event(*shard_->env.scope);
      co_await WaitUntil(changed_, *shard_->env.clock, std::min(spared_.empty() ? repeat_at : hedge_at, deadline));
    }
  }
  co_return std::exchange(agreed_, {});
}

void Round::Ask(NodeId owner) {
  if (agreed_.contains(owner) || shard_->topology().StatusOf(owner) != MembershipStatus::kMember) return;
  if (owner == shard_->self) return shard_->env.scope->Spawn(AskSelf(shared_from_this()));
  // A silent owner must not keep the step in memory.
  group_->env->batches->Send(group_, owner, question_.request, body_, Deadline(),
                             [weak = weak_from_this(), on_lagging = question_.on_lagging,
                              needed = question_.request.needed(), owner, at = version_](Answer answer) {
                               if (on_lagging && answer && answer->verdict() == peer::GroupAnswer::NEEDS_PREVIOUS)
                                 on_lagging(owner, needed);
                               if (const std::shared_ptr<Round> round = weak.lock())
                                 round->Count(owner, at, std::move(answer));
                             });
}

Async<> Round::AskSelf(std::shared_ptr<Round> round) {
  const TopologyVersion at = round->version_;
  Async<Answer> own = round->question_.own(at);
  // A disk that stands still must not keep the answers of an ended round in memory.
  const std::weak_ptr<Round> weak = std::exchange(round, nullptr);
  Answer answer = co_await std::move(own);
  if (const std::shared_ptr<Round> running = weak.lock()) running->Count(running->shard_->self, at, std::move(answer));
}

void Round::Count(NodeId owner, const TopologyVersion& at, Answer answer) {
  if (!answer || at != version_) return;
  switch (answer->verdict()) {
    case peer::GroupAnswer::AGREED: agreed_.emplace(owner, *std::move(answer)); break;
    case peer::GroupAnswer::REFUSED: refused_.insert(owner); break;
    case peer::GroupAnswer::OTHER_TOPOLOGY:
      return shard_->env.scope->Spawn(AwaitEpoch(shared_from_this(), answer->epoch()));
    default: return;
  }
  changed_.Set();
}

// The owner that has seen an older epoch sends its topology.
Async<> Round::AwaitEpoch(std::shared_ptr<Round> round, uint64_t epoch) {
  if (co_await round->shard_->WaitForEpoch(epoch, round->shard_->Now() + kRepeatAfter)) round->changed_.Set();
}

}  // namespace dynamo::consistent

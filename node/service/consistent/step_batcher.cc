#include "node/service/consistent/step_batcher.h"

#include <algorithm>

#include "node/core/consistent/step_list.h"
#include "node/service/consistent/round.h"

namespace dynamo::consistent {
namespace {

constexpr size_t kStepListBytes = 256u << 10;

}  // namespace

struct StepBatcher::Entry {
  NextStep step;
  Trace trace;
  Scope::Ticket leader = {};
  std::vector<NodeId> agreed = {};
  size_t awaited = 0;        // Answers, with that of this node.
  bool needs_round = false;  // An owner has said more than that it has failed.
  bool is_settled = false;
  Outcome outcome = Outcome::kUndecided;
};

// The steps of one wake-up.
struct StepBatcher::InFlightBatch {
  std::vector<Entry> entries;
  TopologyVersion at;
  TimerId timer = 0;
  size_t ended = 0;
};

Async<StepBatcher::Outcome> StepBatcher::Decide(NextStep step) {
  // A larger one needs a room at each owner.
  if (BytesOf(step.proposal.step) > MemoryQuota::kUncountedBytes) co_return Outcome::kUndecided;
  Scope* const scope = shard_->env.scope;
  if (next_ == nullptr) {
    next_ = std::make_shared<InFlightBatch>();
    scope->Spawn(Propose());
  }
  const std::shared_ptr<InFlightBatch> batch = next_;
  const size_t place = batch->entries.size();
  batch->entries.push_back({std::move(step), scope->trace()});
  co_await scope->Suspend([&](Scope::Ticket ticket) { batch->entries[place].leader = ticket; });
  co_return batch->entries[place].outcome;
}

void StepBatcher::FindReceivers(GroupContext* group, std::vector<NodeId>* receivers) const {
  const Majorities& majorities = group->majorities();
  *receivers = majorities.present;
  if (!majorities.future.empty()) *receivers = majorities.All();
  std::erase_if(*receivers, [this](NodeId owner) { return owner == shard_->self || !shard_->IsUp(owner); });
}

StepBatcher::Outbox& StepBatcher::OutboxOf(NodeId owner, PartitionId partition) {
  Outbox& outbox = outboxes_[{owner, shard_->ShardAt(owner, partition)}];
  outbox.partition = partition;
  return outbox;
}

// Rule 2.
Async<> StepBatcher::Propose() {
  shard_->env.scope->trace() = {};
  co_await shard_->env.scope->Yield();
  const std::shared_ptr<InFlightBatch> batch = std::exchange(next_, nullptr);
  const TimePoint began = shard_->Now();
  batch->at = shard_->topology().version;
  batch->timer = shard_->env.clock->At(began + Round::kRepeatAfter, [this, batch] {
    for (Entry& entry : batch->entries) {
      if (!entry.is_settled) End(batch.get(), &entry, Outcome::kLate);
    }
  });
  StagedSteps staged;
  for (size_t place = 0; place < batch->entries.size(); ++place) {
    Entry& entry = batch->entries[place];
    const NextStep& step = entry.step;
    if (!step.group->majorities().IsPresentOwner(shard_->self) ||
        !step.acceptor->TryStore(step.proposal, batch->at, &staged)) {
      End(batch.get(), &entry, Outcome::kUndecided);
      continue;
    }
    FindReceivers(step.group, &receivers_);
    entry.awaited = 1 + receivers_.size();
    entry.agreed.reserve(entry.awaited);
    for (const NodeId owner : receivers_) AddStep(owner, batch, place);
  }
  if (staged.empty()) co_return;
  for (auto& [to, outbox] : outboxes_) {
    if (!outbox.places.empty()) Send(to.first, &outbox, batch);
  }
  Status stored = co_await StagedSteps::Write(shard_, std::move(staged));
  if (stored) stored = co_await shard_->store.SyncAll();
  const Duration took = shard_->Now() - began;
  for (Entry& entry : batch->entries) {
    if (entry.is_settled) continue;
    entry.trace.Add(Phase::kDisk, took);
    --entry.awaited;
    entry.needs_round |= !stored;
    if (stored) entry.agreed.push_back(shard_->self);
  }
  Settle(batch);
}

void StepBatcher::AddStep(NodeId owner, const std::shared_ptr<InFlightBatch>& batch, size_t place) {
  const NextStep& step = batch->entries[place].step;
  const GroupId& id = step.group->id;
  Outbox& outbox = OutboxOf(owner, id.partition);
  std::erase_if(outbox.decided, [&step](const auto& notice) { return notice.first == step.group; });
  AppendStep({id.type, id.partition, step.proposal.slot(), *step.proposal.step.writes}, &outbox.list);
  outbox.places.push_back(place);
  if (outbox.list.size() >= kStepListBytes) Send(owner, &outbox, batch);
}

void StepBatcher::Send(NodeId owner, Outbox* outbox, std::shared_ptr<InFlightBatch> batch) {
  for (const auto& [group, slot] : outbox->decided)
    AppendStep({group->id.type, group->id.partition, slot, std::nullopt}, &outbox->list);
  outbox->decided.clear();
  const TimePoint deadline = shard_->ReplicaDeadline(outbox->list.size());
  peer::GroupSteps message;
  dynamo::ToProto(*shard_, {outbox->partition, 0}, message.mutable_range());
  message.set_list(std::exchange(outbox->list, {}));
  auto on_reply = [this, owner, batch = std::move(batch),
                   places = std::exchange(outbox->places, {})](const Result<peer::GroupStepsVoted>& voted) {
    if (batch == nullptr) return;
    Count(owner, places, voted, batch.get());
    Settle(batch);
  };
  shard_->peers.Call<peer::GroupStepsVoted>(owner, std::move(message), deadline, std::move(on_reply));
}

void StepBatcher::Count(NodeId owner, const std::vector<size_t>& places, const Result<peer::GroupStepsVoted>& voted,
                        InFlightBatch* batch) {
  const bool is_answered = voted && voted->steps() == places.size();
  for (const size_t place : places) {
    Entry& entry = batch->entries[place];
    --entry.awaited;
    if (is_answered) entry.agreed.push_back(owner);
  }
  if (!is_answered) return;
  for (const peer::GroupStepsVoted::Objection& objection : voted->objections()) {
    if (objection.place() >= places.size()) continue;
    Entry& entry = batch->entries[places[objection.place()]];
    const peer::GroupAnswer& answer = objection.answer();
    std::erase(entry.agreed, owner);
    entry.needs_round |= answer.verdict() != peer::GroupAnswer::FAILED;
    entry.step.group->OnTerm(TermOf(answer.term()));
    if (answer.verdict() == peer::GroupAnswer::NEEDS_PREVIOUS) entry.step.on_lagging(owner);
  }
}

void StepBatcher::Settle(const std::shared_ptr<InFlightBatch>& batch) {
  // Rule 10.
  const bool is_current = batch->at == shard_->topology().version;
  StagedSteps staged;
  std::vector<Entry*> merging;
  for (Entry& entry : batch->entries) {
    if (entry.is_settled) continue;
    const auto agrees = [&entry](NodeId owner) { return std::ranges::count(entry.agreed, owner) != 0; };
    if (is_current && entry.step.group->majorities().AreReached(agrees)) {
      entry.is_settled = true;
      if (entry.step.acceptor->TryMerge(entry.step.proposal.slot(), &staged)) {
        merging.push_back(&entry);
      } else {
        End(batch.get(), &entry, Outcome::kDecided);
      }
    } else if (!is_current || entry.needs_round || entry.awaited == 0) {
      End(batch.get(), &entry, Outcome::kUndecided);
    }
  }
  if (!merging.empty()) shard_->env.scope->Spawn(Merge(batch, std::move(merging), std::move(staged)));
}

Async<> StepBatcher::Merge(std::shared_ptr<InFlightBatch> batch, std::vector<Entry*> entries, StagedSteps staged) {
  const Status merged = co_await StagedSteps::Write(shard_, std::move(staged));
  for (Entry* const entry : entries) End(batch.get(), entry, merged ? Outcome::kMerged : Outcome::kDecided);
}

void StepBatcher::End(InFlightBatch* batch, Entry* entry, Outcome outcome) {
  entry->is_settled = true;
  entry->outcome = outcome;
  // A silent owner must not keep the step in memory.
  entry->step.proposal.step.writes = nullptr;
  shard_->env.scope->Resume(entry->leader);
  if (++batch->ended == batch->entries.size()) shard_->env.clock->Cancel(batch->timer);
}

// ---- Notices

void StepBatcher::OnDecided(GroupContext* group, const Slot& step) {
  FindReceivers(group, &receivers_);
  for (const NodeId owner : receivers_) OutboxOf(owner, group->id.partition).decided.emplace_back(group, step);
  if (std::exchange(sends_notices_soon_, true)) return;
  shard_->env.clock->At(shard_->Now() + kNoticeDelay, [this] {
    sends_notices_soon_ = false;
    SendNotices();
  });
}

void StepBatcher::SendNotices() {
  for (auto& [to, outbox] : outboxes_) {
    if (!outbox.decided.empty()) Send(to.first, &outbox, nullptr);
  }
}

}  // namespace dynamo::consistent

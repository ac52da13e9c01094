#include "node/service/values/table/table_calls.h"

#include <fmt/format.h>

#include <set>

#include "node/env/async/shard_call.h"
#include "node/env/async/task_group.h"

namespace dynamo::table {

Async<consistent::Reply> TableCalls::Run(consistent::Call call) {
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  // Shards adopt a topology one after the other.
  if (!groups_->Has(type_)) co_return Fail(Errc::kUnavailable, "the bucket type " + type_ + " is being created");
  call.group.type = type_;
  const TimePoint deadline = call.deadline = std::min(call.deadline, NewDeadline());
  if (shard_->Now() >= deadline) co_return Fail({Errc::kUnavailable, "the request has taken too long", Effect::kNone});
  const ShardIndex index = shard_->ShardOf(call.group.partition);
  TableCalls* const there = of_shard_(index);
  if (there == this) co_return co_await groups_->Run(std::move(call));
  ShardWork<consistent::Reply> work = [there, call = std::move(call)]() mutable { return there->Run(std::move(call)); };
  co_return co_await CallShard<consistent::Reply>(shard_->env, there->shard_->env, index, deadline + kShardGrace,
                                                  std::move(work));
}

Async<consistent::WideReplies> TableCalls::ReadWide(consistent::WideRead read) {
  std::vector<consistent::WideRead::Part> parts = std::exchange(read.parts, {});
  std::map<ShardIndex, std::vector<size_t>> places;
  for (size_t place = 0; place < parts.size(); ++place)
    places[shard_->ShardOf(parts[place].partition)].push_back(place);
  std::vector<Async<Result<consistent::WideReplies>>> reads;
  for (const auto& [index, of_shard] : places) {
    consistent::WideRead own = read;
    for (const size_t place : of_shard) own.parts.push_back(std::move(parts[place]));
    reads.push_back(ReadWideAt(index, std::move(own)));
  }
  std::vector<Result<consistent::WideReplies>> of_shards = co_await AwaitAll(shard_->env.scope, std::move(reads));
  consistent::WideReplies replies(parts.size());
  auto next = of_shards.begin();
  for (const auto& [index, of_shard] : places) {
    Result<consistent::WideReplies>& own = *next++;
    for (size_t i = 0; own && i < of_shard.size(); ++i) replies[of_shard[i]] = std::move((*own)[i]);
  }
  co_return replies;
}

Async<Result<consistent::WideReplies>> TableCalls::ReadWideAt(ShardIndex index, consistent::WideRead read) {
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  TableCalls* const there = of_shard_(index);
  if (there == this) co_return co_await groups_->ReadWide(std::move(read));
  const TimePoint deadline = read.deadline + kShardGrace;
  ShardWork<Result<consistent::WideReplies>> work = [there, index, read = std::move(read)]() mutable {
    return there->ReadWideAt(index, std::move(read));
  };
  co_return co_await CallShard<Result<consistent::WideReplies>>(shard_->env, there->shard_->env, index, deadline,
                                                                std::move(work));
}

void TableCalls::OnLogProgress(uint64_t bytes, const std::vector<PartitionId>& unfinished, Duration copying_for) {
  // A slow destination takes seconds for each file.
  static constexpr Duration kFarBehindAfter = std::chrono::seconds(5), kFarBehindFor = std::chrono::seconds(20);
  const bool is_far_behind = copying_for > kFarBehindAfter;
  std::set<ShardIndex> behind;
  for (const PartitionId partition : unfinished) behind.insert(shard_->ShardOf(partition));
  for (const ShardIndex index : behind) {
    shard_->env.link->Post(index, [there = of_shard_(index), share = bytes / behind.size(), is_far_behind] {
      WriterPace& pace = there->consumers_.Log();
      pace.OnBehind(share, there->shard_->Now());
      if (is_far_behind) pace.OnFarBehind(there->shard_->Now() + kFarBehindFor);
    });
  }
}

// After a long round, or one that only the pace has kept short, unchecked writers would make the next one longer still.
void TableCalls::OnLogCopied(Duration took) {
  constexpr Duration kLongRound = std::chrono::seconds(3);
  for (ShardIndex index = 0; index < shard_->env.link->count(); ++index) {
    shard_->env.link->Post(index, [there = of_shard_(index), is_long = took > kLongRound] {
      WriterPace& pace = there->consumers_.Log();
      if (!is_long && !pace.HoldsWritersBack(there->shard_->Now())) return pace.OnCaughtUp();
      pace.OnRest(there->shard_->config->log_round_interval, there->shard_->Now());
    });
  }
}

Async<> TableCalls::PauseWriter(Duration pause, TimePoint deadline) {
  pause = std::min(pause, ShortlyBefore(deadline) - shard_->Now());
  if (pause <= Duration(0)) co_return;
  paused_ms_.Add(static_cast<uint64_t>(std::chrono::round<std::chrono::milliseconds>(pause).count()));
  co_await shard_->env.Sleep(pause, Phase::kQueue);
}

Async<Result<KeyLocks::Guard>> TableCalls::AwaitTurnIn(PartitionId partition, TimePoint deadline) {
  Result<KeyLocks::Guard> turn = co_await turns_.Acquire(Hash128{partition, 0});
  if (turn && shard_->Now() < deadline) co_return turn;
  co_return Fail(Errc::kOverloaded, "overload: too many large transactions wait for the partition of their items");
}

bool TableCalls::HasMajority(PartitionId partition) const {
  const std::vector<NodeId>& owners = shard_->OwnersOf(partition, shard_->NOf({type_, {}, {}}));
  const auto is_reached = [this](NodeId owner) {
    return shard_->IsUp(owner) || shard_->view()->reached_by_others.contains(owner);
  };
  // A change of members has other majorities.
  return !shard_->topology().pending.empty() || 2 * std::ranges::count_if(owners, is_reached) > std::ssize(owners);
}

Async<> TableCalls::RunInto(consistent::Call call, consistent::Reply* reply) { *reply = co_await Run(std::move(call)); }

Async<Status> TableCalls::RunAll(std::vector<consistent::Call> calls) {
  std::vector<consistent::Reply> replies = co_await RunEach(std::move(calls));
  for (consistent::Reply& reply : replies) {
    if (!reply) co_return Fail(std::move(reply.error()));
  }
  co_return Status{};
}

Async<std::vector<consistent::Reply>> TableCalls::RunEach(std::vector<consistent::Call> calls) {
  std::vector<consistent::Reply> replies(calls.size());
  TaskGroup running(shard_->env.scope);
  for (size_t i = 0; i < calls.size(); ++i) {
    running.Spawn(RunInto(std::move(calls[i]), &replies[i]));
    co_await running.WaitBelow(kCallsAtOnce);
  }
  co_await running.WaitAll();
  co_return replies;
}

Async<> TableCalls::DeliverInto(consistent::Call call, consistent::Reply* reply) {
  *reply = co_await Run(std::move(call));
  if (waiting_relays_.empty()) {
    --deliveries_;
  } else {
    shard_->env.scope->Resume(waiting_relays_.front());
    waiting_relays_.pop_front();
  }
}

Async<std::vector<consistent::Reply>> TableCalls::DeliverEach(std::vector<consistent::Call> calls, Duration patience) {
  std::vector<consistent::Reply> replies(calls.size());
  TaskGroup running(shard_->env.scope);
  for (size_t i = 0; i < calls.size(); ++i) {
    if (deliveries_ < kDeliveriesAtOnce) {
      ++deliveries_;
    } else {
      co_await shard_->env.scope->Suspend([this](Scope::Ticket ticket) { waiting_relays_.push_back(ticket); });
    }
    calls[i].deadline = shard_->DeadlineAfter(patience, calls[i].arguments.size());
    running.Spawn(DeliverInto(std::move(calls[i]), &replies[i]));
  }
  co_await running.WaitAll();
  co_return replies;
}

Async<Result<FenceAndPage>> TableCalls::ReadWithFence(Range range, Look look) {
  for (;;) {
    Result<Records> found =
        (co_await Run(CallOnFenceAndRange(layout(), range, look, peer::GroupCall::READ))).and_then(Decode<Records>);
    if (!found || found->records.empty()) co_return Fail(found ? MalformedRecord() : std::move(found.error()));
    Result<Fence> fence = DecodeFence(found->records.front().value);
    if (!fence) co_return Fail(std::move(fence.error()));
    found->records.erase(found->records.begin());
    if (!found->records.empty() || !found->through) co_return FenceAndPage{*std::move(fence), *std::move(found)};
    range.KeepAfter(*found->through);
  }
}

Async<Status> TableCalls::SweepRange(consistent::Call call) {
  while (!call.range->empty()) {
    const Result<Swept> swept = (co_await Run(call)).and_then(Decode<Swept>);
    if (!swept) co_return Fail(swept.error());
    if (!swept->through) break;
    call.range->KeepAfter(*swept->through);
  }
  co_return Status{};
}

Async<Result<Records>> TableCalls::ReadKeys(std::vector<KeyName> names, TimePoint deadline) {
  const size_t count = names.size();
  consistent::Call call = Until(deadline, CallOn(std::move(names), Look(), peer::GroupCall::READ));
  Result<Records> found = (co_await Run(std::move(call))).and_then(Decode<Records>);
  if (found && found->records.size() != count) co_return Fail(MalformedRecord());
  co_return found;
}

Async<Result<Records>> TableCalls::ReadRecords(Range range, TimePoint deadline, Look look) {
  for (;;) {
    consistent::Call call = Until(deadline, CallOnRange(range, look, peer::GroupCall::READ));
    Result<Records> page = (co_await Run(std::move(call))).and_then(Decode<Records>);
    if (!page || !page->records.empty() || !page->through) co_return page;
    range.KeepAfter(*page->through);
  }
}

Async<TableCalls::Seals> TableCalls::SealEach(std::map<PartitionId, Seal> seals) {
  Seals sealed;
  std::vector<PartitionId> asked;
  std::vector<consistent::Call> calls;
  for (const auto& [partition, seal] : seals) {
    sealed[partition] = Fail(Errc::kUnavailable, "no majority of its owners is up");
    if (!HasMajority(partition)) continue;
    asked.push_back(partition);
    calls.push_back(CallOn({layout().Fence(partition)}, seal));
  }
  const std::vector<consistent::Reply> replies = co_await RunEach(std::move(calls));
  for (size_t i = 0; i < asked.size(); ++i) sealed[asked[i]] = replies[i].and_then(Decode<Sealed>);
  co_return sealed;
}

Async<TableCalls::Seals> TableCalls::SealAll(Seal seal) {
  std::map<PartitionId, Seal> seals;
  for (PartitionId partition = 0; partition < layout().partitions(); ++partition) seals[partition] = seal;
  return SealEach(std::move(seals));
}

Async<Result<bool>> TableCalls::LeadsHere(PartitionId partition) { co_return TermLed(partition).has_value(); }

Async<bool> TableCalls::NodeLeads(PartitionId partition) {
  const ShardIndex index = shard_->ShardOf(partition);
  TableCalls* const there = of_shard_(index);
  if (there == this) co_return TermLed(partition).has_value();
  ShardWork<Result<bool>> work = [there, partition] { return there->LeadsHere(partition); };
  co_return (co_await CallShard<Result<bool>>(shard_->env, there->shard_->env, index, NewDeadline(), std::move(work)))
      .value_or(false);
}

Stamp HighestClock(const TableCalls::Seals& seals) {
  Stamp highest = 0;
  for (const auto& [partition, sealed] : seals) highest = std::max(highest, sealed ? sealed->clock : 0);
  return highest;
}

Status CheckAllSealed(const TableCalls::Seals& seals) {
  for (const auto& [partition, sealed] : seals) {
    if (!sealed) return Fail(Errc::kUnavailable, fmt::format("partition {}: {}", partition, sealed.error().message));
  }
  return {};
}

}  // namespace dynamo::table

#include "node/service/sites/gap_closer.h"

#include "node/env/async/task_group.h"

namespace dynamo {
namespace {

constexpr size_t kComparisonsAtOnce = 8, kQuestionsAtOnce = 16;
constexpr Duration kLookForGaps = std::chrono::milliseconds(250);
// Bounds the messages of a shard that has gaps in many types.
constexpr Duration kTimeForAQuestion = std::chrono::milliseconds(2);

}  // namespace

GapCloser::GapCloser(const SiteComparison::Parts& parts, SiteSenders* senders)
    : parts_(parts), shard_(parts.shard), senders_(senders) {
  shard_->peer_handlers.Add(this, &GapCloser::OnGapClose);
  shard_->peer_handlers.Add(this, &GapCloser::OnHintedGet);
}

NodeId GapCloser::ComparerOf(const SharedRange& range, const std::string& site) const {
  if (!shard_->serving || !parts_.links->reachable.contains(site) || !shard_->sites().Flows(range.type, site))
    return {};
  NodeId first;
  for (const NodeId owner : PreferenceListOf(*shard_, range).owners) {
    // It has to store what only the other owners have.
    if (shard_->TakesWrites(owner) && !shard_->HasFullDisk(owner)) return owner;
    if (!first && shard_->IsUp(owner)) first = owner;
  }
  return first;
}

Async<> GapCloser::KeepComparing(SiteSender* sender) {
  const Duration interval = shard_->config->site_compare_interval;
  Rng& rng = shard_->env.random->rng();
  TaskGroup running(shard_->env.scope);
  Setbacks setbacks;
  for (TimePoint scheduled = shard_->Now() + Duration(rng.Between(interval.count() / 2, interval.count()));;) {
    co_await shard_->env.Sleep(kLookForGaps);
    if (shard_->Now() >= scheduled) {
      scheduled = shard_->Now() + interval;
      sender->OpenAllGaps(kNoneMissing);
    }
    std::vector<std::pair<uint64_t, SharedRange>> due;
    const uint64_t shuffle = rng.Next();
    for (const auto& [range, gap] : sender->gaps().open()) {
      const bool waits = setbacks.contains(range) && shard_->Now() < setbacks[range].until;
      if (!waits && ComparerOf(range, sender->site()) == shard_->self)
        due.emplace_back(HashOf("", shuffle + range.partition).low, range);
    }
    // In a random order, two sites seldom seed the same range at once, and the later one finds it equal. The types of a
    // partition stay together, because they share a tree.
    std::ranges::sort(due);
    for (const auto& [order, range] : due) {
      co_await running.WaitBelow(kComparisonsAtOnce);
      if (ComparerOf(range, sender->site()) != shard_->self) continue;
      setbacks[range].until = TimePoint::max();
      running.Spawn(Compare(sender, range, &setbacks));
    }
  }
}

Async<> GapCloser::Compare(SiteSender* sender, SharedRange range, Setbacks* setbacks) {
  Status compared;
  if (const auto gap = sender->gaps().open().find(range); gap != sender->gaps().open().end()) {
    const TimePoint began = shard_->Now();
    SiteComparison comparison(parts_, sender, range, gap->second.awaited);
    compared = co_await comparison.Run();
    compared ? sender->gaps().OnCompared(range, began) : sender->OnFailure(compared.error());
  }
  Setback& setback = (*setbacks)[range];
  setback.until = shard_->Now() + setback.backoff.Next();
  if (compared) setbacks->erase(range);
}

Async<> GapCloser::KeepAsking(SiteSender* sender) {
  for (int64_t asked = 0;;) {
    co_await shard_->env.Sleep(kLookForGaps + std::exchange(asked, 0) * kTimeForAQuestion);
    if (!parts_.links->reachable.contains(sender->site())) continue;
    TaskGroup asking(shard_->env.scope);
    const auto open = sender->gaps().open();
    for (const auto& [range, gap] : open) {
      const NodeId owner = ComparerOf(range, sender->site());
      if (!owner || owner == shard_->self) continue;
      ++asked;
      asking.Spawn(Ask(sender, owner, range, gap));
      co_await asking.WaitBelow(kQuestionsAtOnce);
    }
    co_await asking.WaitAll();
  }
}

// The time of the messages makes the gap seem younger there, and the comparison older here.
Async<> GapCloser::Ask(SiteSender* sender, NodeId owner, SharedRange range, Gaps::Gap gap) {
  const TimePoint sent = shard_->Now();
  peer::GapClose close;
  close.mutable_range()->set_partition(range.partition);
  close.set_type(range.type);
  close.set_site(sender->site());
  close.set_age(AgeOf(gap.opened, sent));
  close.set_awaited(gap.awaited);
  const auto compared =
      co_await shard_->peers.Call<peer::GapCompared>(owner, std::move(close), shard_->ReplicaDeadline());
  if (!compared) co_return;
  sender->gaps().OnCompared(range, TimeOfAge(compared->age(), sent));
  parts_.cursors->Take(sender->site(), range, *compared, sent);
}

void GapCloser::OnGapClose(NodeId from, peer::GapClose close, PeerReply<peer::GapCompared> reply) {
  const SharedRange range{close.range().partition(), std::move(*close.mutable_type())};
  const Status may =
      CheckOwnsShared(*shard_, range).and_then([&] { return CheckFlows(*shard_, range.type, close.site()); });
  if (!may) return reply(Fail(may.error()));
  Gaps& gaps = senders_->at(close.site()).gaps();
  // The asking member goes on answering for the writes.
  gaps.Open(range, {kNoneMissing, TimeOfAge(close.age(), shard_->Now()), close.awaited()});
  peer::GapCompared compared;
  compared.set_age(AgeOf(gaps.ComparedAt(range), shard_->Now()));
  parts_.cursors->Give(close.site(), range, from, &compared);
  reply(compared);
}

void GapCloser::OnHintedGet(NodeId /*from*/, peer::HintedGet get, PeerReply<peer::Hinted> reply) {
  peer::Hinted hinted;
  if (shard_->hints.HasIn(get.range().partition())) {
    for (const NodeId owner : shard_->hints.OwnersWithHints()) hinted.add_owners(owner.value);
  }
  reply(hinted);
}

}  // namespace dynamo

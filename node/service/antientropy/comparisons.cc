#include "node/service/antientropy/comparisons.h"

#include <algorithm>
#include <utility>

#include "node/service/antientropy/pull.h"
#include "node/service/antientropy/walk.h"

namespace dynamo {

Comparisons::Comparisons(LocalShard* shard)
    : shard_(shard),
      scheduled_(&shard->env, &shard->background_admission, Urgency::kScheduled,
                 shard->config->anti_entropy_bytes_per_second),
      awaited_(&shard->env, &shard->background_admission, Urgency::kAwaited, /*bytes_per_second=*/0),
      corrupt_keys_(shard, &scheduled_),
      server_(shard, [this](Urgency urgency) { return ReaderFor(urgency); }),
      turns_(shard->env.scope, shard->config->key_waiters_max) {}

SliceReader Comparisons::ReaderFor(Urgency urgency) {
  return {shard_, urgency == Urgency::kAwaited ? &awaited_ : &scheduled_,
          [this](const Bytes& storage_key) { corrupt_keys_.Add(storage_key); }};
}

Comparison Comparisons::Begin(ReplicaRange range, NodeId peer, Urgency urgency) {
  return {shard_, ReaderFor(urgency), urgency, range, peer};
}

Comparison Comparisons::BeginWithin(ReplicaRange range, NodeId peer, Urgency urgency, Throttle* throttle) {
  Comparison comparison = Begin(range, peer, urgency);
  if (throttle != nullptr) comparison.reader.throttle = throttle;
  for (const auto& [name, type] : shard_->topology().types) {
    if (PlacedBy(type) != range.n_val) comparison.excluded.insert(name);
  }
  comparison.goes_on_when_full = true;
  return comparison;
}

Async<Result<Differences>> Comparisons::CompareAll(ReplicaRange range, NodeId peer, Urgency urgency, Throttle* throttle,
                                                   std::function<bool()> wanted) {
  Comparison comparison = BeginWithin(range, peer, urgency, throttle);
  const Status done = co_await WalkPartition(&comparison, std::move(wanted));
  co_return done.map([&comparison] { return std::move(comparison.found); });
}

Async<Result<std::vector<LeafIndex>>> Comparisons::DifferingLeaves(ReplicaRange range, NodeId peer,
                                                                   Throttle* throttle) {
  Comparison comparison = BeginWithin(range, peer, Urgency::kAwaited, throttle);
  co_return co_await FindDifferingLeaves(&comparison);
}

Async<bool> Comparisons::FetchAllOf(ReplicaRange range, NodeId peer) {
  Comparison comparison = Begin(range, peer, Urgency::kAwaited);
  Pull pull(&comparison, &turns_);
  Status done = co_await pull.ReadJournal();
  if (done) done = co_await pull.WalkOwed();
  shard_->metrics->keys_repaired.Add(comparison.found.keys_repaired);
  if (done) {
    const std::map<NodeId, JournalCursor>& cursors = shard_->journal.StateOf(range.partition).cursors;
    const bool excludes_the_range = std::ranges::any_of(shard_->topology().types, [&](const auto& type) {
      return PlacedBy(type.second) == range.n_val && comparison.excluded.contains(type.first);
    });
    co_return !excludes_the_range && cursors.contains(peer) && cursors.at(peer).owed.empty();
  }
  if (done.error().code != Errc::kNotFound) co_return false;
  const Result<Differences> found = co_await CompareAll(range, peer, Urgency::kAwaited);
  co_return found && found->lacks_nothing();
}

Async<Result<Differences>> Comparisons::PullJournal(ReplicaRange range, NodeId peer) {
  // What this node has missed is in the journals of all other owners, and should be fetched from only one of them.
  constexpr Duration kLookEvery = std::chrono::milliseconds(20), kRepairsBeginWithin = std::chrono::seconds(1);
  for (const TimePoint until = shard_->Now() + kRepairsBeginWithin; pulls_.contains(range.partition);) {
    if (pulls_.at(range.partition)->found.keys_repaired > 0) co_return Differences();
    if (shard_->Now() >= until) break;
    co_await shard_->env.Sleep(kLookEvery);
  }
  Comparison comparison = Begin(range, peer, Urgency::kScheduled);
  const bool is_first = pulls_.emplace(range.partition, &comparison).second;
  Pull pull(&comparison, &turns_);
  const Status read = co_await pull.ReadJournal();
  if (is_first) pulls_.erase(range.partition);
  co_return read.map([&comparison] { return std::move(comparison.found); });
}

Async<Result<Differences>> Comparisons::WalkOwed(ReplicaRange range, NodeId peer) {
  Comparison comparison = Begin(range, peer, Urgency::kScheduled);
  Pull pull(&comparison, &turns_);
  co_return (co_await pull.WalkOwed()).map([&comparison] { return std::move(comparison.found); });
}

}  // namespace dynamo

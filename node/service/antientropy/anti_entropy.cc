#include "node/service/antientropy/anti_entropy.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/core/topology/ns_in_use.h"
#include "node/service/antientropy/intact_owner.h"
#include "node/service/antientropy/pull.h"
#include "node/service/antientropy/roots.h"

namespace dynamo {
namespace {

// Between the attempts to fetch lost objects. Each wait is twice as long as the one before.
constexpr Duration kFirstRefetchWait{500'000}, kLastRefetchWait{16'000'000};

}  // namespace

bool InitiatesExchange(NodeId self, NodeId peer, PartitionId partition) {
  return (self < peer) == (partition % 2 == 0);
}

AntiEntropy::AntiEntropy(LocalShard* shard)
    : shard_(shard),
      comparisons_(shard),
      pulling_(shard->env, [this] { return PullAll(); }),
      walking_(shard->env, [this] { return WalkAllOwed(); }),
      rescanning_(shard->env, [this] { return RepairOrRescan(); }),
      refetching_(shard->env, {{2 * kFirstRefetchWait, kLastRefetchWait}}, [this] { return RefetchLost(); }) {}

void AntiEntropy::Start() {
  if (!shard_->lost_objects.partitions().empty()) refetching_.Wake(kFirstRefetchWait);
  if (IsScheduled()) pulling_.Wake();
}

void AntiEntropy::OnMemberUp() {
  if (IsScheduled()) pulling_.Hurry();
}

void AntiEntropy::StartRepair(RepairRequest request) {
  requests_.push_back(std::move(request));
  rescanning_.Hurry();
}

std::vector<NodeId> AntiEntropy::OtherOwnersOf(ReplicaRange range) {
  std::vector<NodeId> owners = shard_->OwnersOf(range.partition, range.n_val);
  std::erase(owners, shard_->self);
  return owners;
}

std::map<PartitionId, std::vector<ReplicaRange>> AntiEntropy::OwnedByPartition() {
  std::map<PartitionId, std::vector<ReplicaRange>> owned;
  for (const ReplicaRange range : OwnedRanges(*shard_)) owned[range.partition].push_back(range);
  return owned;
}

std::vector<AntiEntropy::Step> AntiEntropy::StepsOfCursors() {
  std::vector<Step> steps;
  std::set<std::pair<PartitionId, NodeId>> taken;
  for (const ReplicaRange range : OwnedRanges(*shard_)) {
    for (const NodeId peer : OtherOwnersOf(range)) {
      if (shard_->IsUp(peer) && taken.emplace(range.partition, peer).second) steps.push_back({range, peer});
    }
  }
  return steps;
}

void AntiEntropy::Record(Step step, const Result<Differences>& found) {
  if (!found) {
    shard_->metrics->tree_exchanges_failed.Add();
    return shard_->env.log.Debug("anti_entropy_failed partition={} n={} peer={} error={}", step.range.partition,
                                 step.range.n_val, ToString(step.peer), found.error().message);
  }
  shard_->metrics->tree_exchanges.Add();
  shard_->metrics->leaves_differing.Add(found->leaves_differing);
  shard_->metrics->keys_repaired.Add(found->keys_repaired);
  if (found->leaves_differing + found->keys_repaired + found->keys_failed == 0) return;
  shard_->env.log.Info("anti_entropy_repaired partition={} n={} peer={} leaves={} keys={} failed={}",
                       step.range.partition, step.range.n_val, ToString(step.peer), found->leaves_differing,
                       found->keys_repaired, found->keys_failed);
}

// ---- On schedule

Async<Result<Duration>> AntiEntropy::PullAll() {
  if (!shard_->serving) co_return Job::kUntilWoken;
  std::map<PeerShard, std::pair<std::vector<Step>, peer::JournalPoll>> polls;
  for (const Step step : StepsOfCursors()) {
    auto& [steps, poll] = polls[{step.peer, shard_->ShardAt(step.peer, step.range.partition)}];
    const std::map<NodeId, JournalCursor>& cursors = shard_->journal.StateOf(step.range.partition).cursors;
    const auto cursor = cursors.find(step.peer);
    steps.push_back(step);
    ToProto(step.range.partition, cursor == cursors.end() ? JournalPosition() : cursor->second.position,
            poll.add_cursors());
  }
  // The peers delete the chunks before these cursors.
  if (!polls.empty() && co_await shard_->journal.CloseAllAndSync()) {
    // A peer that has just failed delays no other one.
    constexpr size_t kPollsAtOnce = 4;
    for (auto& [to, poll] : polls) {
      if (!polled_.insert(to).second) continue;
      polls_.Spawn(PollAndPull(to, std::move(poll.first), std::move(poll.second)));
      co_await polls_.WaitBelow(kPollsAtOnce);
    }
  }
  walking_.Wake();
  rescanning_.Wake();
  const Duration interval = shard_->config->anti_entropy_interval;
  co_return interval / 2 + Duration(shard_->env.random->rng().Between(0, interval.count()));
}

Async<> AntiEntropy::PollAndPull(PeerShard to, std::vector<Step> steps, peer::JournalPoll poll) {
  const NodeId peer = to.first;
  ToProto(*shard_, steps.front().range, poll.mutable_range());
  const auto news = co_await shard_->peers.Call<peer::JournalNews>(peer, std::move(poll), shard_->ReplicaDeadline());
  if (!news) Record(steps.front(), Fail(news.error()));
  for (size_t i = 0; news && i < steps.size(); ++i) {
    const Step step = steps[i];
    Result<Differences> found;
    if (std::ranges::count(news->partitions(), step.range.partition) > 0)
      found = co_await comparisons_.PullJournal(step.range, peer);
    Record(step, found);
    if (Owes(shard_, step.range.partition, peer)) walking_.Wake();
    if (!found && found.error().code == Errc::kTimeout) break;
  }
  polled_.erase(to);
  if (shard_->HasFullDisk(shard_->self)) walking_.Wake();
}

Async<Result<Duration>> AntiEntropy::WalkAllOwed() {
  // A full disk takes only the tombstones that a walk finds, so the rest stays owed. It walks rarely, and then for all
  // that the pulls of one interval have left.
  constexpr Duration kPauseOnFullDisk = std::chrono::minutes(10);
  const bool is_full = shard_->HasFullDisk(shard_->self);
  if (is_full && (shard_->Now() < next_walk_on_full_disk_ || !polled_.empty())) co_return Job::kUntilWoken;
  for (const Step step : StepsOfCursors()) {
    if (!shard_->serving || !shard_->IsUp(step.peer) || !Owes(shard_, step.range.partition, step.peer)) continue;
    if (is_full) next_walk_on_full_disk_ = shard_->Now() + kPauseOnFullDisk;
    Record(step, co_await comparisons_.WalkOwed(step.range, step.peer));
  }
  co_return Job::kUntilWoken;
}

// ---- Reading everything

Async<Result<Duration>> AntiEntropy::RepairOrRescan() {
  const auto every = static_cast<uint64_t>(shard_->config->anti_entropy_rescan.count());
  for (auto& [partition, ranges] : OwnedByPartition()) {
    if (!IsScheduled() || !shard_->serving || !requests_.empty()) break;
    const uint64_t last = shard_->journal.StateOf(partition).rescanned;
    if (last == 0 || (every > 0 && shard_->journal.Now() >= last + every))
      co_await Rescan(partition, std::move(ranges));
  }
  while (!requests_.empty()) {
    RepairRequest request = std::move(requests_.front());
    requests_.pop_front();
    co_await RunRepair(std::move(request));
  }
  co_return Job::kUntilWoken;
}

Async<> AntiEntropy::Rescan(PartitionId partition, std::vector<ReplicaRange> ranges) {
  // Repairs on demand take precedence.
  const auto wanted = [this] { return requests_.empty(); };
  // Before its first rescan, the partition has had no cursors, and so is walked anyway.
  const bool walks = shard_->journal.StateOf(partition).rescanned != 0;
  const CorruptKeys::Checked checked = co_await comparisons_.corrupt_keys().Check(partition, wanted);
  for (const ReplicaRange range : ranges) {
    if (check_beside_objects_) static_cast<void>(co_await check_beside_objects_(range));
    for (const NodeId peer : OtherOwnersOf(range)) {
      const bool initiates = checked.has_unreadable || (walks && InitiatesExchange(shard_->self, peer, partition));
      if (initiates && shard_->IsUp(peer) && wanted())
        Record({range, peer}, co_await comparisons_.CompareAll(range, peer, Urgency::kScheduled, nullptr, wanted));
    }
  }
  if (wanted() && (checked.complete || walks)) shard_->journal.Change(partition).rescanned = shard_->journal.Now();
}

Async<> AntiEntropy::RunRepair(RepairRequest request) {
  std::map<PartitionId, std::vector<ReplicaRange>> owned = OwnedByPartition();
  std::erase_if(owned, [&request](const auto& each) { return request.partition && *request.partition != each.first; });
  std::map<ReplicaRange, std::vector<NodeId>> peers;
  RepairProgress progress;
  progress.operation_id = request.operation_id;
  progress.began_us = shard_->env.clock->WallNow();
  for (const auto& [partition, ranges] : owned) {
    for (const ReplicaRange range : ranges) progress.exchanges += (peers[range] = OtherOwnersOf(range)).size();
  }
  if (progress_) progress_(progress);
  for (const auto& [partition, ranges] : owned) {
    const CorruptKeys::Checked checked = co_await comparisons_.corrupt_keys().Check(partition, [] { return true; });
    progress.keys_repaired += checked.repaired;
    bool readable = checked.complete && !checked.has_corrupt;
    const uint64_t failed = progress.keys_failed;
    for (const ReplicaRange range : ranges) {
      if (check_beside_objects_ && !co_await check_beside_objects_(range)) readable = false;
      // Without other owners it is not known what was there.
      if (peers[range].empty() && checked.has_unreadable) readable = false;
      // Includes owners that are marked down, because an administrator asked for it.
      for (const NodeId peer : peers[range]) co_await RepairWith({range, peer}, &progress);
    }
    // Owners compare only the heads of large sets.
    if (!readable && progress.keys_failed == failed) ++progress.keys_failed;
  }
  progress.state = RepairProgress::State::kDone;
  progress.ended_us = shard_->env.clock->WallNow();
  if (progress_) progress_(progress);
}

Async<> AntiEntropy::RepairWith(Step step, RepairProgress* progress) {
  Result<Differences> found;
  // The comparison may meet objects that are damaged here, and goes well once those are repaired.
  for (uint64_t readable_again = 1; readable_again > 0;) {
    const uint64_t before = comparisons_.corrupt_keys().repaired();
    found = co_await comparisons_.CompareAll(step.range, step.peer, Urgency::kScheduled);
    Record(step, found);
    if (!found) break;
    if (found->keys_failed > 0) co_await comparisons_.corrupt_keys().RepairAll();
    readable_again = found->keys_failed > 0 ? comparisons_.corrupt_keys().repaired() - before : 0;
    progress->keys_repaired += found->keys_repaired + readable_again;
  }
  ++(found ? progress->exchanges_done : progress->exchanges_failed);
  progress->leaves_differing += found ? found->leaves_differing : 0;
  progress->keys_failed += found ? found->keys_failed : 0;
  if (progress_) progress_(*progress);
}

// ---- For those who wait

Async<uint32_t> AntiEntropy::CompareWithOwners(ReplicaRange range) {
  uint32_t compared = 0;
  for (const NodeId peer : OtherOwnersOf(range)) {
    if (shard_->IsUp(peer) && co_await FetchAllOf(range, peer)) ++compared;
  }
  co_return compared;
}

Async<Result<Duration>> AntiEntropy::RefetchLost() {
  if (!shard_->serving) co_return Job::kUntilWoken;
  LostObjects& lost = shard_->lost_objects;
  for (const PartitionId partition : std::set(lost.partitions())) {
    if (co_await Refetch(partition)) co_await lost.OnRefetched(partition);
  }
  if (!lost.partitions().empty()) co_return Fail(Errc::kUnavailable, "some partitions were not fetched");
  shard_->env.log.Info("lost_objects_fetched shard={}", shard_->env.link->self());
  co_return Job::kUntilWoken;
}

Async<bool> AntiEntropy::Refetch(PartitionId partition) {
  const TopologyVersion began_at = shard_->topology().version;
  // The tables may have held a copy that this node has reported as complete, and on which majorities will rely.
  bool complete = !shard_->topology().HasConsistentTypes() ||
                  std::ranges::none_of(NsInUse(shard_->topology()), [&](uint32_t n_val) {
                    return MayHold(*shard_, shard_->self, {partition, n_val}) && !Owns(*shard_, {partition, n_val});
                  });
  for (const ReplicaRange range : OwnedRanges(*shard_)) {
    if (range.partition != partition) continue;
    const bool has_all = co_await RefetchRange(range);
    complete = complete && has_all;
  }
  co_return shard_->topology().version == began_at&& complete;
}

Async<bool> AntiEntropy::RefetchRange(ReplicaRange range) {
  std::vector<NodeId> sources = OtherOwnersOf(range);
  const auto has_keys = [range](const auto& type) {
    return !type.second.deleted() && PlacedBy(type.second) == range.n_val;
  };
  if (shard_->lost_objects.is_accepted() || std::ranges::none_of(shard_->topology().types, has_keys)) {
    std::erase_if(sources, [this](NodeId owner) { return !shard_->IsUp(owner); });
    co_return co_await CompareWithOwners(range) >= sources.size();
  }
  const bool has_source = co_await HasIntactOwner(range);
  const uint32_t compared = co_await CompareWithOwners(range);
  co_return has_source&& compared == sources.size();
}

Async<bool> AntiEntropy::HasIntactOwner(ReplicaRange range) {
  for (const NodeId owner : OtherOwnersOf(range)) {
    if (shard_->IsUp(owner) && co_await CheckIsIntact(shard_, range, owner)) co_return true;
  }
  co_return false;
}

Async<Result<std::vector<TreeRoot>>> AntiEntropy::Roots(PartitionId partition) {
  const TimePoint deadline = shard_->Now() + shard_->config->anti_entropy_timeout;
  return ReadRoots(comparisons_.ReaderFor(Urgency::kAwaited), partition, deadline);
}

}  // namespace dynamo

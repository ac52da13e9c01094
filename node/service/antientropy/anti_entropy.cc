#include "node/service/antientropy/anti_entropy.h"

#include <algorithm>
#include <utility>

#include "node/core/replication/local_state.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/values/encoded_value.h"

namespace dynamo {
namespace {

// Corrupt keys that could not be repaired are tried again this often at least.
constexpr Duration kCorruptRetry{10'000'000};
// Between the attempts to fetch lost objects. Each wait is twice as long as the one before.
constexpr Duration kFirstRefetchWait{500'000}, kLastRefetchWait{16'000'000};

}  // namespace

bool InitiatesExchange(NodeId self, NodeId peer, PartitionId partition) {
  return (self < peer) == (partition % 2 == 0);
}

AntiEntropy::AntiEntropy(LocalShard* shard, PeerHandlers* handlers)
    : shard_(shard),
      throttle_(&shard->env, &shard->background_admission, Urgency::kScheduled,
                shard->config->anti_entropy_bytes_per_second),
      awaited_(&shard->env, &shard->background_admission, Urgency::kAwaited, /*bytes_per_second=*/0),
      trees_(shard, &throttle_, &awaited_),
      server_(shard, &trees_, handlers),
      job_(shard->env, [this] { return Turn(); }),
      refetching_(shard->env, {{2 * kFirstRefetchWait, kLastRefetchWait}}, [this] { return RefetchLost(); }) {
  trees_.OnCorrupt([this](const Bytes& storage_key) { OnCorrupt(storage_key); });
}

void AntiEntropy::OnCorrupt(const Bytes& storage_key) {
  if (corrupt_.size() >= shard_->config->corrupt_keys_max) return;
  if (corrupt_.insert(storage_key).second) job_.Hurry();
}

void AntiEntropy::StartRepair(RepairRequest request) {
  requests_.push_back(std::move(request));
  job_.Hurry();
}

TimePoint AntiEntropy::DrawNext(TimePoint now) {
  const Duration interval = shard_->config->anti_entropy_interval;
  if (interval <= Duration::zero()) return TimePoint::max();
  return now + interval / 2 + Duration(shard_->env.random->rng().Between(0, interval.count()));
}

void AntiEntropy::Start() {
  if (!shard_->lost_objects.partitions().empty()) refetching_.Wake(kFirstRefetchWait);
  rescan_ = shard_->Now() + shard_->config->anti_entropy_rescan;
  next_schedule_ = DrawNext(shard_->Now());
  job_.Wake();
}

Async<Result<Duration>> AntiEntropy::Turn() {
  static_cast<void>(co_await RepairCorrupt());
  while (!requests_.empty()) {
    RepairRequest request = std::move(requests_.front());
    requests_.pop_front();
    co_await RunRepair(std::move(request));
  }
  if (shard_->Now() >= next_schedule_) {
    co_await RunSchedule();
    next_schedule_ = DrawNext(shard_->Now());
  }
  const Duration pause = next_schedule_ == TimePoint::max() ? Job::kUntilWoken : next_schedule_ - shard_->Now();
  co_return corrupt_.empty() ? pause : std::min(pause, kCorruptRetry);
}

std::vector<AntiEntropy::Step> AntiEntropy::StepsOf(ReplicaRange tree, bool all_owners) {
  // A node with unreadable leaves must compare with all other owners.
  const bool all = all_owners || trees_.HasUnreadable(tree);
  std::vector<Step> steps;
  for (const NodeId owner : shard_->PreferenceListOf(tree.partition, tree.n_val).owners) {
    if (owner == shard_->self) continue;
    if (all || InitiatesExchange(shard_->self, owner, tree.partition)) steps.push_back({tree, owner});
  }
  return steps;
}

Async<> AntiEntropy::RunSchedule() {
  const Duration rescan_every = shard_->config->anti_entropy_rescan;
  const bool rescan = rescan_every > Duration::zero() && shard_->Now() >= rescan_;
  if (rescan) rescan_ = shard_->Now() + rescan_every;
  for (const ReplicaRange tree : trees_.Owned()) {
    if (!trees_.Owns(tree)) continue;
    if (rescan) {
      trees_.MarkAll(tree);
      // Also if the peer starts the exchange, because it may be down.
      static_cast<void>(co_await trees_.Refresh(tree, Urgency::kScheduled));
      if (check_beside_objects_) static_cast<void>(co_await check_beside_objects_(tree));
    }
    for (const Step step : StepsOf(tree, /*all_owners=*/false)) {
      if (!shard_->IsUp(step.peer)) continue;
      static_cast<void>(co_await Exchange(step, nullptr));
      static_cast<void>(co_await RepairCorrupt());
      // Repairs on demand take precedence over the schedule.
      if (!requests_.empty()) co_return job_.Hurry();
    }
  }
}

Async<Result<ExchangeResult>> AntiEntropy::ExchangeFrom(Step step, LeafIndex first) {
  TreeExchange exchange(shard_, &trees_, &throttle_, Urgency::kScheduled, step.tree, step.peer);
  Result<ExchangeResult> result = co_await exchange.Run(first);
  if (!result) {
    shard_->metrics->tree_exchanges_failed.Add();
    shard_->env.log.Debug("anti_entropy_failed partition={} n={} peer={} error={}", step.tree.partition,
                          step.tree.n_val, ToString(step.peer), result.error().message);
    co_return result;
  }
  shard_->metrics->tree_exchanges.Add();
  shard_->metrics->leaves_differing.Add(result->leaves_differing);
  shard_->metrics->keys_repaired.Add(result->keys_repaired);
  if (result->leaves_differing > 0) {
    shard_->env.log.Info("anti_entropy_repaired partition={} n={} peer={} leaves={} keys={} failed={}",
                         step.tree.partition, step.tree.n_val, ToString(step.peer), result->leaves_differing,
                         result->keys_repaired, result->keys_failed);
  }
  co_return result;
}

Async<bool> AntiEntropy::Exchange(Step step, RepairProgress* progress) {
  if (progress == nullptr) {
    const auto from = continue_at_.extract({step.tree, step.peer});
    const Result<ExchangeResult> result = co_await ExchangeFrom(step, from ? from.mapped() : 0);
    if (result && result->next) continue_at_[{step.tree, step.peer}] = *result->next;
    co_return result.has_value();
  }
  for (std::optional<LeafIndex> next = 0; next;) {
    const Result<ExchangeResult> result = co_await ExchangeFrom(step, *next);
    if (!result) co_return false;
    progress->keys_repaired += result->keys_repaired;
    if (result->keys_failed > 0) {
      const uint64_t readable_again = co_await RepairCorrupt();
      progress->keys_repaired += readable_again;
      if (readable_again > 0) continue;
    }
    progress->leaves_differing += result->leaves_differing;
    progress->keys_failed += result->keys_failed;
    next = result->next;
  }
  co_return true;
}

Async<uint32_t> AntiEntropy::CompareWithOwners(ReplicaRange tree) {
  uint32_t compared = 0;
  for (const Step step : StepsOf(tree, /*all_owners=*/true)) {
    if (shard_->IsUp(step.peer) && co_await FetchAll(step)) ++compared;
  }
  co_return compared;
}

Async<bool> AntiEntropy::FetchAll(Step step) {
  for (std::optional<LeafIndex> next = 0; next;) {
    TreeExchange exchange(shard_, &trees_, &awaited_, Urgency::kAwaited, step.tree, step.peer);
    const Result<ExchangeResult> result = co_await exchange.Run(*next);
    if (!result || result->keys_missed > 0 || !result->unreadable.empty()) co_return false;
    next = result->next;
  }
  co_return true;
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
                    return trees_.MayHold({partition, n_val}) && !trees_.Owns({partition, n_val});
                  });
  for (const ReplicaRange tree : trees_.Owned()) {
    if (tree.partition != partition) continue;
    const size_t others = StepsOf(tree, /*all_owners=*/true).size();
    if (co_await CompareWithOwners(tree) < others) complete = false;
  }
  co_return shard_->topology().version == began_at&& complete;
}

Async<> AntiEntropy::RunRepair(RepairRequest request) {
  std::map<ReplicaRange, std::vector<Step>> trees;
  RepairProgress progress;
  progress.operation_id = request.operation_id;
  for (const ReplicaRange tree : trees_.Owned()) {
    if (request.partition && *request.partition != tree.partition) continue;
    trees_.MarkAll(tree);
    trees[tree] = StepsOf(tree, /*all_owners=*/true);
    progress.exchanges += trees[tree].size();
  }
  progress.state = RepairProgress::State::kRunning;
  if (progress_) progress_(progress);
  for (const auto& [tree, steps] : trees) {
    bool readable = co_await RepairOwn(tree, &progress);
    if (check_beside_objects_ && !co_await check_beside_objects_(tree)) readable = false;
    // Without other owners it is not known what was there.
    if (steps.empty() && trees_.HasUnreadable(tree)) readable = false;
    const uint64_t failed = progress.keys_failed;
    for (const Step step : steps) {
      // Includes owners that are marked down, because an administrator asked for it.
      const bool compared = co_await Exchange(step, &progress);
      ++(compared ? progress.exchanges_done : progress.exchanges_failed);
      if (progress_) progress_(progress);
    }
    // Owners compare only the heads of large sets.
    if (!readable && progress.keys_failed == failed) ++progress.keys_failed;
  }
  progress.state = RepairProgress::State::kDone;
  if (progress_) progress_(progress);
}

Async<bool> AntiEntropy::RepairOwn(ReplicaRange tree, RepairProgress* progress) {
  for (;;) {
    const Status read = co_await trees_.Refresh(tree, Urgency::kScheduled);
    if (!read) co_return false;
    const uint64_t repaired = co_await RepairCorrupt();
    progress->keys_repaired += repaired;
    if (repaired == 0)
      co_return std::ranges::none_of(corrupt_, [&](const Bytes& storage_key) {
        return PartitionOf(PositionOfStorageKey(storage_key), shard_->topology().partitions) == tree.partition;
      });
  }
}

Async<uint64_t> AntiEntropy::RepairCorrupt() {
  // Keys that are added meanwhile wait for the next round.
  const std::vector<Bytes> keys(corrupt_.begin(), corrupt_.end());
  uint64_t repaired = 0;
  for (const Bytes& storage_key : keys) {
    const Result<KeyPtr> key = PlaceStorageKey(storage_key, shard_->topology());
    if (!key || co_await RepairCorruptKey(*key)) repaired += corrupt_.erase(storage_key);
  }
  co_return repaired;
}

// Also for unowned objects, which can be cleaned up only if they are readable.
Async<bool> AntiEntropy::RepairCorruptKey(KeyPtr key) {
  const Result<Bytes> own = co_await shard_->replica.Read(key);
  if (own && (own->empty() || DecodeValueHeader(*own))) co_return true;  // Written over since.
  if (repairing_) repairing_(*key);
  const bool last_copy = shard_->PreferenceListOf(*key).owners == std::vector{shard_->self};
  if (co_await shard_->replica.RepairRecords(key, last_copy)) co_return true;
  ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  std::optional<Bytes> joined = co_await JoinOfOthers(key, &reap_generation);
  if (!joined || joined->empty()) co_return false;
  const auto replaced = co_await shard_->replica.Replace(key, std::move(*joined), reap_generation);
  if (!replaced) co_return false;
  shard_->metrics->corrupt_repaired.Add();
  shard_->env.log.Info("corrupt_object_repaired key={} partition={}", ToString(key->key), key->partition);
  co_return true;
}

// nullopt: an owner did not answer. Owners whose copy is corrupt, or whose disk was declared lost, are skipped.
// `reap_generation` is lowered to the lowest of those that answered.
Async<std::optional<Bytes>> AntiEntropy::JoinOfOthers(KeyPtr key, ReapGeneration* reap_generation) {
  const std::vector<NodeId> owners = shard_->PreferenceListOf(*key).owners;
  Bytes joined;
  for (const NodeId owner : owners) {
    if (owner == shard_->self || shard_->topology().StatusOf(owner) == MembershipStatus::kRemoved) continue;
    const auto state =
        co_await shard_->peers.Call<peer::ReplicaState>(owner, ReplicaGetBody(*shard_, *key, /*digest_only=*/false),
                                                        shard_->ReplicaDeadline(shard_->config->stored_bytes_max()));
    if (!state && state.error().code == Errc::kCorrupt) continue;
    if (!state || !state->authoritative()) co_return std::nullopt;
    *reap_generation = std::min<ReapGeneration>(*reap_generation, state->reap_generation());
    Result<Bytes> join = JoinStates(joined, state->object());
    if (join) joined = std::move(*join);
  }
  co_return joined;
}

Async<Result<std::vector<TreeRoot>>> AntiEntropy::Roots(PartitionId partition) {
  std::vector<TreeRoot> roots;
  for (const ReplicaRange tree : trees_.Owned()) {
    if (tree.partition != partition) continue;
    const Status fresh = co_await trees_.Refresh(tree, Urgency::kScheduled);
    if (!fresh) co_return Fail(fresh.error());
    roots.push_back({tree.n_val, trees_.Nodes(tree, 0, {0}).front(), trees_.Marked(tree)});
  }
  co_return roots;
}

}  // namespace dynamo

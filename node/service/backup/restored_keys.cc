#include "node/service/backup/restored_keys.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/service/quorum/get_operation.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

uint32_t MajorityOf(size_t owners) { return static_cast<uint32_t>(owners / 2 + 1); }

}  // namespace

Async<Result<RestoreOutcome>> RestoredKeys::Restore(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                                    TimePoint deadline) {
  if (!shard_->serving) co_return Fail(shard_->WhyNotServing());
  if (shard_->TypeOf(key->key) == nullptr) co_await shard_->FetchTopologyIfTypeUnknown(key->key);
  const BucketType* const type = shard_->TypeOf(key->key);
  if (type == nullptr) {
    // A dry run does not create the types that are missing.
    if (dry_run) co_return RestoreOutcome::kRestored;
  } else if (type->consistent()) {
    co_return co_await values_->RestoreByLeader(std::move(key), std::move(backed_up), terms, dry_run, deadline);
  }
  const Result<KeyLocks::Guard> guard = co_await restoring_.Acquire(key->position);
  if (!guard) co_return Fail(guard.error());
  Result<RestoreDecision> decision = co_await Decide(key, std::move(backed_up), terms, dry_run, deadline);
  if (!decision) co_return Fail(std::move(decision.error()));
  if (decision->outcome != RestoreOutcome::kRestored || dry_run) co_return decision->outcome;

  const Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  Result<WriteTask> task = MakeWriteTask(*shard_, key, *properties, {}, deadline);
  if (!task) co_return Fail(std::move(task.error()));
  task->mutation = std::exchange(*decision, {}).mutation;
  // Buckets may ask for less, but the restore says what it has restored.
  task->quorum.w = std::max(task->quorum.w, MajorityOf(task->quorum.n));
  task->unavailable = shard_->view()->refuse_writes;
  const PutOperation::Outcome done = co_await PutOperation::Execute(shard_, std::move(*task));
  if (!done.written) co_return Fail(done.written.error());
  co_return RestoreOutcome::kRestored;
}

Async<Result<RestoreDecision>> RestoredKeys::Decide(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                                    TimePoint deadline) {
  const ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  const Result<Bytes> there = co_await Look(key, deadline);
  if (!there) co_return Fail(there.error());
  const Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  Result<RestoreDecision> decision = values_->DecideRestore(key, *there, std::move(backed_up), *properties, terms);
  if (!decision || decision->outcome != RestoreOutcome::kDone || dry_run) co_return decision;
  const Status written = co_await WriteAgain(key, {*there, reap_generation}, deadline);
  if (!written) co_return Fail(written.error());
  co_return decision;
}

bool RestoredKeys::AllOwnersAreUp(const PlacedKey& key) const {
  const std::vector<NodeId>& owners = shard_->PreferenceListOf(key).owners;
  return shard_->TypeOf(key.key) != nullptr && shard_->PendingOwnersOf(key).empty() &&
         shard_->IsOwner(shard_->self, key) &&
         std::ranges::all_of(owners, [this](NodeId owner) { return shard_->TakesWrites(owner); });
}

Async<std::vector<bool>> RestoredKeys::RestoreAbsent(std::shared_ptr<const std::vector<BackedUpObject>> objects,
                                                     RestoreTerms terms, bool dry_run) {
  std::vector<bool> restored(objects->size());
  std::vector<KeyLocks::Guard> guards;
  const ScopedCount undecided(&shard_->cross_site_writes.undecided);
  std::vector<ReapGeneration> generations(objects->size());
  std::vector<bool> is_new(objects->size());
  std::map<NodeId, std::vector<size_t>> of_owners;  // The indices of their keys.
  for (size_t i = 0; i < objects->size() && shard_->serving; ++i) {
    const PlacedKey& key = *(*objects)[i].key;
    if (!AllOwnersAreUp(key) || shard_->TypeOf(key.key)->consistent()) continue;
    if (!shard_->CheckSiteTakesWrites(key.key.type) || IsOversized(*shard_, (*objects)[i].object)) continue;
    std::optional<KeyLocks::Guard> guard = restoring_.TryAcquire(key.position);
    if (!guard) continue;
    guards.push_back(std::move(*guard));
    is_new[i] = true;
    generations[i] = shard_->generations.Of(key.partition);
    for (const NodeId owner : shard_->PreferenceListOf(key).owners) of_owners[owner].push_back(i);
  }

  std::vector<Async<Result<std::vector<bool>>>> looks;
  for (const auto& [owner, indices] : of_owners) {
    std::vector<KeyPtr> keys;
    for (const size_t i : indices) keys.push_back((*objects)[i].key);
    looks.push_back(AreAbsent(shard_, owner, std::move(keys)));
  }
  const auto looked = co_await AwaitAll(shard_->env.scope, std::move(looks));
  auto absent = looked.begin();
  for (const auto& [owner, indices] : of_owners) {
    for (size_t place = 0; place < indices.size(); ++place) {
      if (!*absent || !(**absent)[place]) is_new[indices[place]] = false;
    }
    ++absent;
  }

  std::vector<Bytes> messages(objects->size());
  for (size_t i = 0; i < objects->size(); ++i) {
    const BackedUpObject& one = (*objects)[i];
    if (!is_new[i]) continue;
    const Result<BucketProperties> properties = router_->PropertiesOf(one.key->key.type, one.key->key.bucket);
    auto decision =
        properties ? values_->DecideRestore(one.key, {}, one.object, *properties, terms) : Fail(properties.error());
    if (decision && decision->outcome == RestoreOutcome::kRestored) messages[i] = std::move(decision->first_write);
  }
  std::vector<Async<std::vector<Status>>> writes;
  for (const auto& [owner, indices] : of_owners) {
    std::vector<SentObject> sent;
    for (const size_t i : indices) {
      if (messages[i].empty()) continue;
      restored[i] = true;
      sent.push_back({(*objects)[i].key, messages[i], generations[i]});
    }
    if (!dry_run) writes.push_back(SendAll(shard_, owner, std::move(sent)));
  }
  const auto written = co_await AwaitAll(shard_->env.scope, std::move(writes));
  auto answer = written.begin();
  for (const auto& [owner, indices] : of_owners) {
    if (dry_run) break;
    auto stored = answer++->begin();
    for (const size_t i : indices) {
      // Restore finds what the others have, and writes it again.
      if (!messages[i].empty() && !*stored++) restored[i] = false;
    }
  }
  for (size_t i = 0; i < objects->size() && !dry_run; ++i) {
    const PlacedKey& key = *(*objects)[i].key;
    if (!messages[i].empty()) shard_->cross_site_writes.queue(key, {key.storage_key, shard_->Now()});
  }
  co_return restored;
}

Async<Status> RestoredKeys::WriteAgain(KeyPtr key, ObjectAtGeneration there, TimePoint deadline) {
  const std::vector<NodeId> owners = shard_->PreferenceListOf(*key).owners;
  const SharedBytes body = ReplicaPutBody(*shard_, *key, there, /*hint_for=*/{}, /*sync=*/true);
  std::vector<Async<Result<peer::ReplicaStored>>> calls;
  for (const NodeId owner : owners) {
    if (owner == shard_->self || !shard_->IsUp(owner)) continue;
    calls.push_back(shard_->peers.Call<peer::ReplicaStored>(owner, body, deadline));
  }
  const auto here = co_await shard_->replica.Merge(key, there.object, there.reap_generation, /*sync=*/true);
  const auto answers = co_await AwaitAll(shard_->env.scope, std::move(calls));
  const auto stored = std::ranges::count_if(answers, [](const auto& answer) { return answer.has_value(); });
  if (here && stored + 1 >= MajorityOf(owners.size())) co_return Status{};
  co_return Fail(Errc::kUnavailable, "too few owners have what was restored before");
}

Async<Result<Bytes>> RestoredKeys::Look(KeyPtr key, TimePoint deadline) {
  const auto owners = static_cast<uint32_t>(shard_->PreferenceListOf(*key).owners.size());
  PlanWithRole replicas = ChooseReplicas(*shard_, shard_->PreferenceListOf(*key), /*sloppy=*/true, {});
  if (!replicas.self || replicas.self_is_fallback_for)
    co_return Fail(Errc::kUnavailable, "this node does not own the key: ask an owner");
  const auto up =
      static_cast<uint32_t>(std::ranges::count(replicas.plan.targets, NodeId{}, &ReplicaTarget::fallback_for));
  // All that are up: one of them may have missed the removal of a tombstone that the others have reaped.
  const uint32_t majority = MajorityOf(owners);
  const uint32_t most = std::max(up, majority);
  // Not by ReadReplicas, which reports the latency as that of a client.
  auto found = co_await GetOperation::Execute(shard_, {key, {owners, most, most, 0}, true, false, deadline, replicas});
  if (!found) {
    const ReadQuorum fewer{owners, majority, majority, 0};
    found = co_await GetOperation::Execute(shard_, {key, fewer, true, false, deadline, std::move(replicas)});
  }
  if (!found) co_return Fail(std::move(found.error()));
  co_return std::move(found->joined);
}

}  // namespace dynamo

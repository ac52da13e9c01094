#include "node/service/quorum/restored_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/crdt/restored_crdt.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/restored_key.h"
#include "node/env/async/task_group.h"
#include "node/service/quorum/get_operation.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

uint32_t MajorityOf(size_t owners) { return static_cast<uint32_t>(owners / 2 + 1); }

// What to do about one key, and what is written.
struct Decision {
  RestoreOutcome outcome = RestoreOutcome::kNoValue;
  decltype(WriteTask::value) value;  // For kRestored.
};

Result<Decision> DecideObject(const DataPath& parts, const ObjectKey& key, const Bytes& there, const Bytes& backed_up,
                              const ConflictRule& conflicts, const RestoreTerms& terms) {
  Result<Object> wanted = DecodeObject(backed_up);
  if (!wanted) return Fail(wanted.error());
  Result<Object> existing = there.empty() ? Object() : DecodeObject(there);
  if (!existing) return Fail(Errc::kUnavailable, existing.error().message);
  RestoredObject restored = redis::IsRedisKey(key) && conflicts == ConflictRule()
                                ? redis::RestoreKey(*std::move(existing), *std::move(wanted), terms,
                                                    parts.replica->redis_format().Current(), parts.shard->TrueTime())
                                : RestoreObject(*existing, *wanted, conflicts, terms);
  return Decision{restored.outcome, RestoredWrite{terms.actor, std::move(restored.object)}};
}

Result<Decision> DecideData(const Bytes& there, const Bytes& backed_up, CrdtType type, const RestoreTerms& terms) {
  const Result<CrdtState> wanted = DecodeState(backed_up);
  if (!wanted) return Fail(wanted.error());
  if (wanted->head.type != type) {
    return Fail(Errc::kInvalidArgument, fmt::format("the backup has a {}, but the bucket type holds the data type {}",
                                                    CrdtTypeName(wanted->head.type), CrdtTypeName(type)));
  }
  Result<CrdtState> existing = there.empty() ? CrdtState() : DecodeState(there);
  if (!existing) return Fail(Errc::kUnavailable, existing.error().message);
  existing->head.type = type;
  RestoredCrdt restored = RestoreCrdt(*existing, *wanted, terms);
  return Decision{restored.outcome, std::move(restored.operation)};
}

Result<Decision> Decide(const DataPath& parts, const ObjectKey& key, const Bytes& there, const Bytes& backed_up,
                        const BucketProperties& properties, const RestoreTerms& terms) {
  const std::optional<CrdtType>& type = properties.datatype;
  if (type && IsCrdt(backed_up)) return DecideData(there, backed_up, *type, terms);
  if (!type && !IsCrdt(backed_up)) return DecideObject(parts, key, there, backed_up, properties.conflicts(), terms);
  return Fail(Errc::kInvalidArgument, type ? "the backup has an object, but the bucket type holds counters or sets"
                                           : "the backup has a counter or set, but the bucket type holds objects");
}

// What replicas merge where nothing was before.
SharedBytes MessageOf(const decltype(WriteTask::value)& value) {
  if (const auto* operation = std::get_if<CrdtOperation>(&value)) {
    return std::make_shared<const Bytes>(EncodeOperation(*operation));
  }
  return std::make_shared<const Bytes>(EncodeObject(std::get<RestoredWrite>(value).object));
}

}  // namespace

Async<Result<RestoreOutcome>> RestoredKeys::Restore(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                                    TimePoint deadline) {
  ShardContext& shard = *parts_.shard;
  if (!shard.serving) co_return Fail(shard.WhyNotServing());
  if (shard.TypeOf(key->key) == nullptr) co_await shard.FindType(key->key);
  // A dry run does not create the types that are missing.
  if (shard.TypeOf(key->key) == nullptr && dry_run) co_return RestoreOutcome::kRestored;
  const Result<KeyLocks::Guard> guard = co_await restoring_.Acquire(key->position);
  if (!guard) co_return Fail(guard.error());
  for (;;) {
    const ReapGeneration reap_generation = parts_.replica->generations().Of(key->partition);
    const Result<Bytes> there = co_await Look(key, deadline);
    if (!there) co_return Fail(there.error());
    const Result<BucketProperties> properties = coordinator_->PropertiesOf(key->key.type, key->key.bucket);
    if (!properties) co_return Fail(properties.error());
    Result<Decision> decision = Decide(parts_, key->key, *there, backed_up, *properties, terms);
    if (!decision) co_return Fail(std::move(decision.error()));
    if (decision->outcome == RestoreOutcome::kDone && !dry_run) {
      const Status written = co_await WriteAgain(key, {*there, reap_generation}, deadline);
      if (!written) co_return Fail(written.error());
    }
    if (decision->outcome != RestoreOutcome::kRestored || dry_run) co_return decision->outcome;

    Result<WriteTask> plan = MakeWriteTask(shard, key, *properties, {}, deadline);
    if (!plan) co_return Fail(std::move(plan.error()));
    plan->value = std::move(decision->value);
    // Buckets may ask for less, but the restore says what it has restored.
    plan->quorum.w = std::max(plan->quorum.w, MajorityOf(plan->quorum.n));
    plan->unavailable = shard.view()->refuse_writes;
    const PutOperation::Outcome done = co_await PutOperation::Execute(parts_, std::move(*plan));
    if (done.written) co_return RestoreOutcome::kRestored;
    if (!done.replan) co_return Fail(done.written.error());
  }
}

bool RestoredKeys::AllOwnersAreUp(const PlacedKey& key) const {
  ShardContext& shard = *parts_.shard;
  const std::vector<NodeId>& owners = shard.ListOf(key).owners;
  return shard.TypeOf(key.key) != nullptr && shard.PendingOwnersOf(key).empty() && shard.IsOwner(shard.self, key) &&
         std::ranges::all_of(owners, [&shard](NodeId owner) { return shard.TakesWrites(owner); });
}

Async<std::vector<bool>> RestoredKeys::RestoreAbsent(std::shared_ptr<const std::vector<BackedUpObject>> objects,
                                                     RestoreTerms terms, bool dry_run) {
  ShardContext& shard = *parts_.shard;
  std::vector<bool> restored(objects->size());
  std::vector<KeyLocks::Guard> guards;
  std::vector<ReapGeneration> generations(objects->size());
  std::vector<bool> is_new(objects->size());
  std::map<NodeId, std::vector<size_t>> of_owners;  // The indices of their keys.
  for (size_t i = 0; i < objects->size() && shard.serving; ++i) {
    const PlacedKey& key = *(*objects)[i].key;
    if (!AllOwnersAreUp(key)) continue;
    std::optional<KeyLocks::Guard> guard = restoring_.TryAcquire(key.position);
    if (!guard) continue;
    guards.push_back(std::move(*guard));
    is_new[i] = true;
    generations[i] = parts_.replica->generations().Of(key.partition);
    for (const NodeId owner : shard.ListOf(key).owners) of_owners[owner].push_back(i);
  }

  std::vector<Async<Result<std::vector<bool>>>> looks;
  for (const auto& [owner, indices] : of_owners) {
    std::vector<KeyPtr> keys;
    for (const size_t i : indices) keys.push_back((*objects)[i].key);
    looks.push_back(AreAbsent(parts_, owner, std::move(keys)));
  }
  const auto looked = co_await AwaitAll(shard.env.scope, std::move(looks));
  auto absent = looked.begin();
  for (const auto& [owner, indices] : of_owners) {
    for (size_t place = 0; place < indices.size(); ++place) {
      if (!*absent || !(**absent)[place]) is_new[indices[place]] = false;
    }
    ++absent;
  }

  std::vector<SharedBytes> messages(objects->size());
  for (size_t i = 0; i < objects->size(); ++i) {
    const BackedUpObject& one = (*objects)[i];
    if (!is_new[i]) continue;
    const Result<BucketProperties> properties = coordinator_->PropertiesOf(one.key->key.type, one.key->key.bucket);
    const auto decision =
        properties ? Decide(parts_, one.key->key, {}, one.object, *properties, terms) : Fail(properties.error());
    if (decision && decision->outcome == RestoreOutcome::kRestored) messages[i] = MessageOf(decision->value);
  }
  std::vector<Async<std::vector<Status>>> writes;
  for (const auto& [owner, indices] : of_owners) {
    std::vector<SentObject> sent;
    for (const size_t i : indices) {
      if (messages[i] == nullptr) continue;
      restored[i] = true;
      sent.push_back({(*objects)[i].key, *messages[i], generations[i]});
    }
    if (!dry_run) writes.push_back(SendAll(parts_, owner, std::move(sent)));
  }
  const auto written = co_await AwaitAll(shard.env.scope, std::move(writes));
  auto answer = written.begin();
  for (const auto& [owner, indices] : of_owners) {
    if (dry_run) break;
    auto stored = answer++->begin();
    for (const size_t i : indices) {
      // Restore finds what the others have, and writes it again.
      if (messages[i] != nullptr && !*stored++) restored[i] = false;
    }
  }
  co_return restored;
}

Async<Status> RestoredKeys::WriteAgain(KeyPtr key, ObjectAtGeneration there, TimePoint deadline) {
  ShardContext& shard = *parts_.shard;
  const std::vector<NodeId> owners = shard.ListOf(*key).owners;
  const SharedBytes body = ReplicaPutBody(shard, *key, there, /*hint_for=*/{}, /*sync=*/true);
  std::vector<Async<Result<peer::ReplicaStored>>> calls;
  for (const NodeId owner : owners) {
    if (owner == shard.self || !shard.IsUp(owner)) continue;
    calls.push_back(parts_.peers->Call<peer::ReplicaStored>(owner, body, deadline));
  }
  const auto here = co_await parts_.replica->Merge(key, there.object, there.reap_generation, /*sync=*/true);
  const auto answers = co_await AwaitAll(shard.env.scope, std::move(calls));
  const auto stored = std::ranges::count_if(answers, [](const auto& answer) { return answer.has_value(); });
  if (here && stored + 1 >= MajorityOf(owners.size())) co_return Status{};
  co_return Fail(Errc::kUnavailable, "too few owners have what was restored before");
}

Async<Result<Bytes>> RestoredKeys::Look(KeyPtr key, TimePoint deadline) {
  ShardContext& shard = *parts_.shard;
  const auto owners = static_cast<uint32_t>(shard.ListOf(*key).owners.size());
  ChosenReplicas replicas = ChooseReplicas(shard, shard.ListOf(*key), /*sloppy=*/true, {});
  if (!replicas.self || replicas.self_for)
    co_return Fail(Errc::kUnavailable, "this node does not own the key: ask an owner");
  const auto up =
      static_cast<uint32_t>(std::ranges::count(replicas.plan.targets, NodeId{}, &ReplicaTarget::fallback_for));
  // All that are up: one of them may have missed the removal of a tombstone that the others have reaped.
  const uint32_t majority = MajorityOf(owners);
  const uint32_t most = std::max(up, majority);
  // Not by ReadReplicas, which reports the latency as that of a client.
  auto found = co_await GetOperation::Execute(parts_, {key, {owners, most, most, 0}, true, false, deadline, replicas});
  if (!found) {
    const ReadQuorum fewer{owners, majority, majority, 0};
    found = co_await GetOperation::Execute(parts_, {key, fewer, true, false, deadline, std::move(replicas)});
  }
  if (!found) co_return Fail(std::move(found.error()));
  co_return std::move(found->joined);
}

}  // namespace dynamo

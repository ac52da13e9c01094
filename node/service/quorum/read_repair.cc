#include "node/service/quorum/read_repair.h"

#include <utility>

namespace dynamo {
namespace {

Async<> RepairSelf(LocalShard* shard, KeyPtr key, Bytes joined, ReapGeneration reap_generation, NodeId fallback_for) {
  if (fallback_for) {
    static_cast<void>(
        co_await shard->hint_writer.KeepHint(key, fallback_for, std::move(joined), reap_generation, false));
  } else {
    static_cast<void>(co_await shard->replica.Merge(key, std::move(joined), reap_generation, false));
  }
}

// Ownership may have changed since the read began. A late write here would leave an unowned object, or a hint, on a
// node that may have reported that it has none.
bool MayRepairSelf(ShardContext& shard, const PlacedKey& key, NodeId fallback_for) {
  if (fallback_for) return !shard.leaving();
  return shard.IsOwner(shard.self, key) || shard.IsPendingOwner(shard.self, key);
}

void SendRepair(LocalShard* shard, const KeyPtr& key, const ObjectAtGeneration& joined,
                const std::vector<ReplicaTarget>& behind) {
  SharedBytes to_owners;
  for (const ReplicaTarget& target : behind) {
    shard->metrics->read_repairs.Add();
    if (target.node == shard->self) {
      if (MayRepairSelf(*shard, *key, target.fallback_for)) {
        shard->env.scope->Spawn(RepairSelf(shard, key, joined.object, joined.reap_generation, target.fallback_for));
      }
      continue;
    }
    SharedBytes body = to_owners;
    if (target.fallback_for || body == nullptr) {
      body = ReplicaPutBody(*shard, *key, joined, target.fallback_for, false);
    }
    if (!target.fallback_for) to_owners = body;
    const TimePoint deadline = shard->ReplicaDeadline(joined.object.size());
    shard->peers.Call(target.node, std::move(body), deadline, [](Result<peer::Response>) {});
  }
}

// Changes that a replica of a counter, a set or a large hash lacks are mostly on their way.
constexpr Duration kOnTheWay{1'000'000};

// See StateDigest::seen.
Async<Result<Bytes>> SeenBy(LocalShard* shard, KeyPtr key, NodeId node) {
  if (node == shard->self) {
    const Result<Bytes> own = co_await shard->replica.ReadForDigest(std::move(key));
    co_return own ? DigestStateOf(*own).seen : Result<Bytes>(Fail(own.error()));
  }
  const SharedBytes body = ReplicaGetBody(*shard, *key, /*digest_only=*/true);
  auto state = co_await shard->peers.Call<peer::ReplicaState>(node, body, shard->ReplicaDeadline());
  if (!state) co_return Fail(std::move(state.error()));
  co_return std::move(*state->mutable_seen());
}

// Repairs where something is still missing once what is on its way has arrived.
Async<> RepairLater(LocalShard* shard, KeyPtr key, Bytes joined, ReapGeneration reap_generation,
                    std::vector<ReplicaTarget> behind, MemoryShare::Hold /*counts_joined*/) {
  const Result<KeyLocks::Guard> guard = co_await shard->comparisons.Acquire(key->position);
  if (!guard) co_return;
  co_await shard->env.Sleep(kOnTheWay);
  std::vector<ReplicaTarget> lacking;
  for (const ReplicaTarget& target : behind) {
    // A fallback keeps single operations, and a large hash only if a quorum needs it.
    if (target.fallback_for) continue;
    const Result<Bytes> seen = co_await SeenBy(shard, key, target.node);
    if (seen && !HasAllChanges(*seen, joined)) lacking.push_back(target);
  }
  SendRepair(shard, key, {joined, reap_generation}, lacking);
}

}  // namespace

void RepairReplicas(LocalShard* shard, const KeyPtr& key, const ObjectAtGeneration& state,
                    std::vector<ReplicaTarget> behind) {
  if (!ChangesInSteps(state.object)) return SendRepair(shard, key, state, behind);
  // One repair at a time is enough for a key.
  if (shard->comparisons.IsHeld(key->position)) return;
  std::optional<MemoryShare::Hold> kept = shard->memory.kept_for_repairs.TryTake(state.object.size());
  if (!kept) return;
  shard->env.scope->Spawn(
      RepairLater(shard, key, state.object, state.reap_generation, std::move(behind), *std::move(kept)));
}

}  // namespace dynamo

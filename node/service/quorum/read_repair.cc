#include "node/service/quorum/read_repair.h"

#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/large_key.h"
#include "node/core/replication/local_state.h"

namespace dynamo {
namespace {

Async<> RepairSelf(Replica* replica, KeyPtr key, Bytes joined, ReapGeneration reap_generation, NodeId fallback_for) {
  if (fallback_for) {
    static_cast<void>(co_await replica->KeepHint(key, fallback_for, std::move(joined), reap_generation, false));
  } else {
    static_cast<void>(co_await replica->Merge(key, std::move(joined), reap_generation, false));
  }
}

// Ownership may have changed since the read began. A late write here would leave an unowned object, or a hint, on a
// node that may have reported that it has none.
bool MayRepairSelf(ShardContext& shard, const PlacedKey& key, NodeId fallback_for) {
  if (fallback_for) return !shard.leaving();
  return shard.IsOwner(shard.self, key) || shard.IsPendingOwner(shard.self, key);
}

void SendRepair(const DataPath& parts, const KeyPtr& key, const ObjectAtGeneration& joined,
                const std::vector<ReplicaTarget>& behind) {
  SharedBytes to_owners;
  for (const ReplicaTarget& target : behind) {
    parts.shard->metrics->read_repairs.Add();
    if (target.node == parts.shard->self) {
      if (MayRepairSelf(*parts.shard, *key, target.fallback_for)) {
        parts.shard->env.scope->Spawn(
            RepairSelf(parts.replica, key, joined.object, joined.reap_generation, target.fallback_for));
      }
      continue;
    }
    SharedBytes body = to_owners;
    if (target.fallback_for || body == nullptr) {
      body = ReplicaPutBody(*parts.shard, *key, joined, target.fallback_for, false);
    }
    if (!target.fallback_for) to_owners = body;
    const TimePoint deadline = parts.shard->ReplicaDeadline(joined.object.size());
    parts.peers->Call(target.node, std::move(body), deadline, [](Result<peer::Response>) {});
  }
}

// Changes that a replica of a counter, a set or a large hash lacks are mostly on their way.
constexpr Duration kOnTheWay{1'000'000};

// See StateDigest::seen.
Async<Result<Bytes>> SeenBy(DataPath parts, KeyPtr key, NodeId node) {
  ShardContext& shard = *parts.shard;
  if (node == shard.self) {
    const Result<Bytes> own = co_await parts.replica->ReadForDigest(std::move(key));
    co_return own ? DigestStateOf(*own).seen : Result<Bytes>(Fail(own.error()));
  }
  const SharedBytes body = ReplicaGetBody(shard, *key, /*digest_only=*/true);
  auto state = co_await parts.peers->Call<peer::ReplicaState>(node, body, shard.ReplicaDeadline());
  if (!state) co_return Fail(std::move(state.error()));
  co_return std::move(*state->mutable_seen());
}

// Whether a replica that has seen this has all of the state. `state`: a counter or set, or the head or the siblings of
// a large hash.
bool HasAllChanges(const Bytes& seen, const Bytes& state) {
  if (IsCrdt(state)) return HasSeen(seen, SeenOf(state));
  ByteReader in(seen);
  const VersionVector theirs = VersionVector::DecodeFrom(in);
  return in.at_end() && CoversSeen(theirs, DigestStateOf(state).seen);
}

// Repairs where something is still missing once what is on its way has arrived. `head`: of a large hash or set.
Async<> RepairLater(DataPath parts, KeyPtr key, Bytes joined, std::optional<Bytes> head, ReapGeneration reap_generation,
                    std::vector<ReplicaTarget> behind, KeptBytes::Share /*counts_joined*/) {
  ShardContext& shard = *parts.shard;
  const Result<KeyLocks::Guard> guard = co_await parts.replica->comparisons().Acquire(key->position);
  if (!guard) co_return;
  co_await SleepUntil(*shard.env.scope, *shard.env.clock, shard.Now() + kOnTheWay);
  std::vector<ReplicaTarget> lacking;
  for (const ReplicaTarget& target : behind) {
    // A fallback keeps single operations, and a large hash only if a quorum needs it.
    if (target.fallback_for) continue;
    const Result<Bytes> seen = co_await SeenBy(parts, key, target.node);
    if (seen && !HasAllChanges(*seen, head ? *head : joined)) lacking.push_back(target);
  }
  SendRepair(parts, key, {joined, reap_generation}, lacking);
}

}  // namespace

void RepairReplicas(const DataPath& parts, const KeyPtr& key, const ObjectAtGeneration& state,
                    std::vector<ReplicaTarget> behind) {
  std::optional<Bytes> head = redis::HeadOf(state.object);
  if (!head && !IsCrdt(state.object) && !redis::HasLargeSiblings(state.object))
    return SendRepair(parts, key, state, behind);
  // One repair at a time is enough for a key.
  if (parts.replica->comparisons().IsHeld(key->position)) return;
  std::optional<KeptBytes::Share> kept = parts.replica->kept_for_repairs().TryTake(state.object.size());
  if (!kept) return;
  parts.shard->env.scope->Spawn(RepairLater(parts, key, state.object, std::move(head), state.reap_generation,
                                            std::move(behind), *std::move(kept)));
}

}  // namespace dynamo

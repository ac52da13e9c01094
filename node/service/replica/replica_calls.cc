#include "node/service/replica/replica_calls.h"

#include <set>
#include <utility>

#include "node/protocol/messages.h"
#include "node/protocol/reap_messages.h"

namespace dynamo {

PlanWithRole ChooseReplicas(const ShardContext& shard, const PreferenceList& list, bool sloppy,
                            const std::set<NodeId>& unavailable) {
  const auto is_up = [&](NodeId node) { return shard.IsUp(node) && !unavailable.contains(node); };
  return WithOwnRole(PlanReplicas(list, sloppy, is_up), shard.self);
}

SharedBytes ReplicaGetBody(const ShardContext& shard, const PlacedKey& key, bool digest_only, ReadLimits limits) {
  peer::Request request;
  peer::ReplicaGet* get = request.mutable_replica_get();
  ToProto(key.key, get->mutable_key());
  get->set_digest_only(digest_only);
  get->set_unless_large(limits.unless_large);
  get->set_bytes_max(limits.bytes_max);
  get->set_epoch(shard.topology().version.epoch);
  return EncodeRequest(request);
}

SharedBytes ReplicaPutBody(const ShardContext& shard, const PlacedKey& key, const ObjectAtGeneration& object,
                           NodeId hint_for, bool sync) {
  peer::Request request;
  peer::ReplicaPut* put = request.mutable_replica_put();
  ToProto(key.key, put->mutable_key());
  put->set_object(object.object);
  put->set_reap_generation(object.reap_generation);
  put->set_hint_for(hint_for.value);
  put->set_sync(sync);
  put->set_epoch(shard.topology().version.epoch);
  return EncodeRequest(request);
}

SharedBytes ReapRaiseBody(const ShardContext& shard, ReplicaRange range, ReapGeneration generation,
                          const SiteProofs& proofs) {
  peer::ReapRaise raise;
  ToProto(shard, range, raise.mutable_range());
  raise.set_reap_generation(generation);
  ToProto(proofs, raise.mutable_proofs());
  return RequestBody(std::move(raise));
}

Async<> AskToRaise(LocalShard* shard, NodeId peer, ReplicaRange range) {
  SharedBytes raise = ReapRaiseBody(*shard, range, shard->generations.Of(range.partition));
  static_cast<void>(co_await shard->peers.Ask(peer, std::move(raise), shard->ReplicaDeadline()));
}

Async<Status> MergeFetched(LocalShard* shard, NodeId peer, KeyPtr key, Bytes object, ReapGeneration reap_generation) {
  auto merged = co_await shard->replica.Merge(key, std::move(object), reap_generation, /*sync=*/false);
  if (merged || merged.error().code != Errc::kConflict) co_return merged;
  co_await AskToRaise(shard, peer, {key->partition, shard->NOf(key->key)});
  co_return merged;
}

}  // namespace dynamo

#include "node/service/replica/replica_server.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/protocol/messages.h"

namespace dynamo {
namespace {

// What an answer says about this node, as it was before the read.
peer::Response ResponseOfReplica(LocalShard* shard, const PlacedKey& key) {
  peer::Response response;
  peer::ReplicaState* out = response.mutable_replica_state();
  // Only an owner's empty state proves that there is no object.
  out->set_authoritative(shard->IsOwner(shard->self, key));
  out->set_reap_generation(shard->generations.Of(key.partition));
  out->set_read_only(shard->store.read_only());
  out->set_may_have_lost(shard->lost_objects.MayBeIn(key.partition));
  return response;
}

void SetDigest(const Hash128& digest, peer::ReplicaState* out) {
  if (digest != Hash128{}) out->set_digest(ToBytes(digest));
}

SharedBytes EncodeDigest(const Result<StateDigest>& state, bool withheld, peer::Response response) {
  if (!state) return EncodeFailure(state.error());
  peer::ReplicaState* out = response.mutable_replica_state();
  out->set_withheld(withheld);
  SetDigest(state->digest, out);
  out->set_object_bytes(static_cast<uint32_t>(state->bytes));
  out->set_seen(state->seen);
  return EncodeResponse(response);
}

// `state`: as ReadForDigest returns it.
bool Exceeds(const Result<Bytes>& state, size_t bytes_max) {
  if (!state || bytes_max == 0) return false;
  return (IsHeadOfRecords(*state) ? DigestStateOf(*state).bytes : state->size()) > bytes_max;
}

// `bytes_max`: as in ReadLimits.
SharedBytes EncodeStateResponse(Result<Bytes> state, bool digest_only, size_t bytes_max, peer::Response response) {
  if (!state) return EncodeFailure(state.error());
  const bool withheld = !digest_only && Exceeds(state, bytes_max);
  if (digest_only || withheld) return EncodeDigest(DigestStateOf(*state), withheld, std::move(response));
  SetDigest(DigestOf(*state), response.mutable_replica_state());
  response.mutable_replica_state()->set_object(std::move(*state));
  return EncodeResponse(response);
}

SharedBytes EncodeStored(bool durable) {
  peer::Response response;
  response.mutable_replica_stored()->set_durable(durable);
  return EncodeResponse(response);
}

SharedBytes EncodeWrongEpoch(uint64_t epoch) {
  peer::Response response;
  response.mutable_wrong_epoch()->set_epoch(epoch);
  return EncodeResponse(response);
}

SharedBytes EncodeStale(PartitionId partition, ReapGeneration generation) {
  peer::Response response;
  response.mutable_stale_generation()->set_partition(partition);
  response.mutable_stale_generation()->set_reap_generation(generation);
  return EncodeResponse(response);
}

// On the wire, it is a StaleGeneration with the sender's own generation.
SharedBytes EncodeNeedsWhole(PartitionId partition, ReapGeneration of_sender) {
  return EncodeStale(partition, of_sender);
}

}  // namespace

Status CheckSentToOwner(ShardContext* shard, const PlacedKey& key, uint64_t epoch) {
  if (shard->IsOwner(shard->self, key)) return shard->CheckEpochCoversOwnerChange(key, epoch);
  if (shard->IsPendingOwner(shard->self, key)) return {};
  return Fail(Errc::kNotOwner, "this node does not own the key");
}

void ReplicaServer::OnGet(const KeyPtr& key, const peer::ReplicaGet& get, Responder respond) {
  const ReadLimits limits{get.unless_large(), get.bytes_max()};
  if (SharedBytes answer = AnswerFromMemory(*key, get.digest_only(), limits)) return respond(std::move(answer));
  shard_->env.scope->Spawn(ReadAndRespond(key, get.digest_only(), limits, std::move(respond)));
}

SharedBytes ReplicaServer::AnswerFromMemory(const PlacedKey& key, bool digest_only, const ReadLimits& limits) {
  const bool unless_large = limits.unless_large && shard_->IsOwner(shard_->self, key);
  const bool by_size = !digest_only && (unless_large || limits.bytes_max != 0);
  const std::optional<ObjectSummary> known = by_size ? shard_->replica.CachedHeader(key) : std::nullopt;
  digest_only = digest_only || (unless_large && known && known->large_siblings);
  const bool withheld =
      !digest_only && known && !known->has_records && limits.bytes_max != 0 && known->bytes > limits.bytes_max;
  if (digest_only || withheld) {
    const auto digest = shard_->replica.TryDigest(key);
    return digest ? EncodeDigest(*digest, withheld, ResponseOfReplica(shard_, key)) : nullptr;
  }
  auto state = shard_->replica.TryRead(key);
  if (!state) return nullptr;
  const bool large = unless_large && *state && HasLargeSiblings(**state);
  return EncodeStateResponse(std::move(*state), large, limits.bytes_max, ResponseOfReplica(shard_, key));
}

Async<> ReplicaServer::ReadAndRespond(KeyPtr key, bool digest_only, ReadLimits limits, Responder respond) {
  // Many requests for the size or digest of one value share a read of it.
  const std::optional<KeyLocks::Guard> alone = disk_reads_.TryAcquire(key->position);
  if (!alone && co_await shard_->replica.ReadHeader(key)) {
    if (SharedBytes answer = AnswerFromMemory(*key, digest_only, limits)) co_return respond(std::move(answer));
  }
  peer::Response response = ResponseOfReplica(shard_, *key);
  const bool owner = response.replica_state().authoritative();
  const auto in_time = [shard = shard_, until = shard_->Now() + shard_->config->request_timeout] {
    return shard->Now() < until;
  };
  Result<Bytes> state = co_await shard_->replica.ReadInTurn(key, /*digest_only=*/true, in_time);
  digest_only = digest_only || (limits.unless_large && owner && state && HasLargeSiblings(*state));
  // Only a head is less than the object.
  if (state && IsHeadOfRecords(*state)) {
    digest_only = digest_only || limits.unless_large;
    if (!digest_only && !Exceeds(state, limits.bytes_max))
      state = co_await shard_->replica.ReadInTurn(key, /*digest_only=*/false, in_time);
  }
  respond(EncodeStateResponse(std::move(state), digest_only, limits.bytes_max, std::move(response)));
}

Status ReplicaServer::CheckPut(const PlacedKey& key, const peer::ReplicaPut& put) {
  const NodeId hint_for{put.hint_for()};
  if (hint_for && hint_for != shard_->self) {
    return shard_->leaving() ? Fail(Errc::kNotOwner, "this node is leaving or has left, and takes no hints") : Status{};
  }
  return CheckSentToOwner(shard_, key, put.epoch());
}

Async<Result<Replica::Patched>> ReplicaServer::Store(KeyPtr key, NodeId hint_for, Bytes object,
                                                     ReapGeneration reap_generation, bool sync) {
  const bool as_owner = !hint_for || hint_for == shard_->self;
  if (MergeMethodOf(object) == MergeMethod::kAsPatch) {
    // Hints are whole objects.
    if (!as_owner) co_return Replica::Patched::kNeedsWhole;
    co_return co_await shard_->replica.MergePatch(std::move(key), std::move(object), reap_generation, sync);
  }
  const Status stored =
      as_owner
          ? co_await shard_->replica.Merge(std::move(key), std::move(object), reap_generation, sync)
          : co_await shard_->hint_writer.KeepHint(std::move(key), hint_for, std::move(object), reap_generation, sync);
  co_return stored.map([] { return Replica::Patched::kStored; });
}

Async<> ReplicaServer::Put(KeyPtr key, peer::ReplicaPut put, Responder respond) {
  if (!CheckPut(*key, put)) co_return respond(EncodeWrongEpoch(shard_->epoch()));
  const ReapGeneration reap_generation = put.reap_generation();
  const auto stored =
      co_await Store(key, NodeId{put.hint_for()}, std::move(*put.mutable_object()), reap_generation, put.sync());
  // The coordinator then reads the object again, and sends all of it, which a full disk would refuse.
  if (stored == Replica::Patched::kNeedsWhole) {
    const Status space = co_await shard_->store.CheckSpace();
    co_return respond(space ? EncodeNeedsWhole(key->partition, reap_generation) : EncodeFailure(space.error()));
  }
  if (!stored && stored.error().code == Errc::kConflict) {
    // This node may be adopting the next generation: one that reads again with it is not rejected again.
    const ReapGeneration here = shard_->generations.Of(key->partition);
    co_return respond(EncodeStale(key->partition, std::max(here, reap_generation + 1)));
  }
  if (!stored) co_return respond(EncodeFailure(stored.error()));
  // Ownership may have changed meanwhile, and new owners may rely on this node having stored nothing since.
  respond(CheckPut(*key, put) ? EncodeStored(put.sync()) : EncodeWrongEpoch(shard_->epoch()));
}

}  // namespace dynamo

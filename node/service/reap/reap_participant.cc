#include "node/service/reap/reap_participant.h"

#include <utility>

#include "node/core/reap/prune.h"
#include "node/core/values/encoded_value.h"
#include "node/protocol/reap_messages.h"

namespace dynamo {

ReapParticipant::ReapParticipant(LocalShard* shard, consistent::Groups* groups, Throttle* throttle,
                                 PeerHandlers* handlers)
    : shard_(shard), groups_(groups), throttle_(throttle) {
  handlers->Add(this, &ReapParticipant::OnCheck);
  handlers->Add(this, &ReapParticipant::OnRaise);
  handlers->Add(this, &ReapParticipant::OnRemove);
}

template <class Message>
Result<ReapItems> ReapParticipant::ItemsOf(NodeId from, const Message& message) const {
  if (Status known = CheckRange(*shard_, message.range()); !known) return Fail(std::move(known.error()));
  const ReplicaRange tree = NameOf(message.range());
  auto items = ItemsToReap(message.keys(), message.vectors(), tree.partition, shard_->topology().partitions);
  if (!items) return items;
  const PreferenceList& list = shard_->PreferenceListOf(tree.partition, tree.n_val);
  if (!items->empty() && !(list.Owns(shard_->self) && list.Owns(from))) {
    return Fail(Errc::kNotOwner, "reap: not both nodes own the partition");
  }
  return items;
}

void ReapParticipant::OnCheck(NodeId from, peer::ReapCheck check, Reply reply) {
  Result<ReapItems> items = ItemsOf(from, check);
  if (!items) return reply(Fail(std::move(items.error())));
  // The clock of this node never goes below it again, and all later timestamps exceed it.
  if (check.clock() > kCounterMax / 2) return reply(Fail(Errc::kInvalidArgument, "reap: invalid time"));
  ReapRequest request{ReapRound::Phase::kCheck, NameOf(check.range()), 0,
                      std::move(*items),        check.clock(),         ProofsOf(check.proofs())};
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerPeer(std::move(request))));
}

void ReapParticipant::OnRaise(NodeId, peer::ReapRaise raise, Reply reply) {
  if (Status known = CheckRange(*shard_, raise.range()); !known) return reply(Fail(std::move(known.error())));
  ReapRequest request{ReapRound::Phase::kRaise, NameOf(raise.range()), raise.reap_generation(), {}, 0,
                      ProofsOf(raise.proofs())};
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerPeer(std::move(request))));
}

void ReapParticipant::OnRemove(NodeId from, peer::ReapRemove remove, Reply reply) {
  Result<ReapItems> items = ItemsOf(from, remove);
  if (!items) return reply(Fail(std::move(items.error())));
  const ReplicaRange tree = NameOf(remove.range());
  if (shard_->generations.Of(tree.partition) < remove.reap_generation()) {
    return reply(Fail(Errc::kUnavailable, "reap: this node has not adopted the reap generation"));
  }
  ReapRequest request{ReapRound::Phase::kRemove, tree, remove.reap_generation(), std::move(*items), 0};
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerPeer(std::move(request))));
}

Async<Result<peer::ReapState>> ReapParticipant::AnswerPeer(ReapRequest request) {
  const Result<ReapAnswer> answer = co_await Answer(std::move(request));
  if (!answer) co_return Fail(answer.error());
  peer::ReapState state;
  ToProto(*answer, &state);
  co_return state;
}

Async<Result<ReapAnswer>> ReapParticipant::Answer(ReapRequest request) {
  ReapGenerations& generations = shard_->generations;
  const PartitionId partition = request.tree.partition;
  if (request.phase == ReapRound::Phase::kRaise || request.phase == ReapRound::Phase::kSeal) {
    const Status raised = co_await generations.Raise(partition, request.generation);
    if (!raised) co_return Fail(raised.error());
  }
  const bool remove = request.phase == ReapRound::Phase::kRemove;
  const bool of_sites = !request.proofs.empty();
  if (!remove && !of_sites && HasSharedKeys(request.items))
    co_return Fail(Errc::kConflict, "reap: a shared bucket type needs the proofs of all its sites");
  // After the generation: what is read in one generation may carry any proof that this node gets during it.
  const Status noted = co_await generations.RaiseProofs(partition, std::move(request.proofs));
  if (!noted) co_return Fail(noted.error());
  // This precedes the adoption of the round's reap generation at every member. With last-writer-wins, a write that
  // follows the removal of a tombstone must be later than the tombstone: nothing else makes older values obsolete.
  const Status observed = co_await shard_->hybrid_clock.ObserveDurably(request.clock);
  if (!observed) co_return Fail(observed.error());
  ReapAnswer answer;
  answer.generation = generations.Of(partition);
  answer.version = shard_->topology().version;
  auto differing = remove ? co_await Remove(request.items) : co_await FindDiffering(request.items);
  if (!differing) co_return Fail(differing.error());
  if (of_sites) shard_->cross_site_writes.on_reap_check(partition, request.items);
  answer.differing = std::move(*differing);
  answer.entries = request.items.entries();
  // A crash must neither undo a removal nor lose an object that was found here.
  const Status synced = co_await shard_->store.SyncAll();
  if (!synced) co_return Fail(synced.error());
  if (!shard_->serving || answer.version != shard_->topology().version ||
      answer.generation != generations.Of(partition)) {
    co_return Fail(Errc::kUnavailable, "reap: the topology or the reap generation has changed; try again");
  }
  const bool held = generations.held();
  answer.clean = generations.clean(partition) && !held;
  answer.busy = generations.HasHints(partition) || generations.cleaning(partition) || held;
  answer.proofs = generations.ProofsOf(partition);
  answer.run = generations.run();
  answer.clock = shard_->hybrid_clock.last();
  co_return answer;
}

bool ReapParticipant::HasSharedKeys(const ReapItems& items) const {
  return !shard_->sites().name.empty() && std::ranges::any_of(items.ByType(), [this](const auto& type) {
    return shard_->sites().SharingOf(type.first) != nullptr;
  });
}

Async<Result<std::vector<uint32_t>>> ReapParticipant::FindDiffering(const ReapItems& items) {
  std::vector<uint32_t> differing;
  uint64_t bytes = 0;
  uint32_t index = 0;
  for (const LeafEntry& object : items.objects) {
    const Result<KeyPtr> key = PlaceStorageKey(object.storage_key, shard_->topology());
    const auto known = key ? shard_->replica.TryDigest(**key) : std::nullopt;
    if (key && groups_->Has((*key)->key.type) && !co_await groups_->MayReap(*key)) {
      differing.push_back(index);
    } else if (!known || !*known || (*known)->digest != object.digest) {
      const auto stored = co_await shard_->objects.Get(object.storage_key);
      const std::string_view encoded = stored && *stored ? std::string_view(**stored) : std::string_view();
      if (!stored || DigestOf(encoded) != object.digest) differing.push_back(index);
      bytes += encoded.size();
    }
    ++index;
  }
  for (const EntriesToPrune& vector : items.vectors) {
    const auto stored = co_await shard_->objects.Get(vector.storage_key);
    const auto object = stored && *stored ? DecodeObjectOrHead(**stored) : Result<Object>(Object());
    for (const Dot& entry : vector.entries.entries()) {
      if (!object || !HasDead(*object, entry)) differing.push_back(index);
      ++index;
    }
    bytes += stored && *stored ? (*stored)->size() : 0;
  }
  co_await throttle_->SpendForPeer(bytes);
  co_return differing;
}

Async<Result<std::vector<uint32_t>>> ReapParticipant::Remove(const ReapItems& items) {
  std::vector<StoredObject> objects;
  for (const LeafEntry& object : items.objects) {
    Result<KeyPtr> key = PlaceStorageKey(object.storage_key, shard_->topology());
    if (!key) co_return Fail(std::move(key.error()));
    objects.push_back({std::move(*key), object.digest});
  }
  const Result<std::vector<Removal>> removed = co_await shard_->pruner.ReapAll(std::move(objects));
  if (!removed) co_return Fail(removed.error());
  std::vector<uint32_t> kept;
  for (uint32_t index = 0; index < removed->size(); ++index) {
    if ((*removed)[index] == Removal::kKept) kept.push_back(index);
  }
  for (const EntriesToPrune& vector : items.vectors) {
    const Result<KeyPtr> key = PlaceStorageKey(vector.storage_key, shard_->topology());
    const Status pruned = key ? co_await shard_->pruner.PruneVector(*key, vector.entries) : Status{};
    if (!pruned) co_return Fail(pruned.error());
  }
  co_return kept;
}

}  // namespace dynamo

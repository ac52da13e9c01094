#include "node/service/handoff/hinted_handoff.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/env/async/awaited.h"
#include "node/env/async/task_group.h"
#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

constexpr int kBackOffMax = 16;
constexpr size_t kReferencesAtOnce = 16;

// Whether the node has all that this node's replica has, on stable storage. `head`: of the replica; empty if that is no
// large hash or set. A patch without changes costs nothing if the node has it already.
Async<bool> SendReplica(LocalShard* shard, KeyPtr key, ReplicaTarget to, Bytes head, ReapGeneration reap_generation) {
  if (to.node == shard->self) co_return true;
  const Awaited<bool> durable(shard->env.scope);
  PatchQueues::Write write;
  if (!head.empty()) write.patch = std::make_shared<const Bytes>(EmptyPatchOf(head));
  write.reap_generation = reap_generation;
  write.sync = true;
  write.done = [durable](const Result<peer::Response>& response) {
    durable(response && response->replica_stored().durable());
  };
  shard->patch_queues.Add(key, to, std::move(write));
  co_await durable.Wait();
  co_return durable.Take();
}

Async<bool> AllSucceed(Scope* scope, std::vector<Async<bool>> deliveries) {
  bool all = true;
  for (size_t next = 0; next < deliveries.size();) {
    std::vector<Async<bool>> some;
    while (next < deliveries.size() && some.size() < kReferencesAtOnce) some.push_back(std::move(deliveries[next++]));
    const std::vector<bool> done = co_await AwaitAll(scope, std::move(some));
    all = all && std::ranges::count(done, false) == 0;
  }
  co_return all;
}

}  // namespace

struct HintedHandoff::Delivery {
  const Hint* hint;
  KeyPtr key;
  HintRoute route;
  std::vector<NodeId> failed;  // Of `route.to`.
};

HintedHandoff::HintedHandoff(LocalShard* shard)
    : shard_(shard), job_(shard->env, {{shard->config->hint_retry, kBackOffMax * shard->config->hint_retry}}, [this] {
        return Turn();
      }) {}

void HintedHandoff::Wake(bool at_once) {
  // While deliveries fail, a new hint does not cut the back-off short.
  at_once ? job_.Hurry() : job_.Wake();
}

void HintedHandoff::ReloadAll() {
  look_again_ = true;
  job_.Hurry();
}

Async<Result<Duration>> HintedHandoff::Turn() {
  // A stale volume must not send anything to other nodes.
  if (!shard_->serving || !AnyDeliverable()) co_return Job::kUntilWoken;
  const bool all_looked_at = std::exchange(look_again_, false);
  if (co_await DeliverAll()) co_return Job::kNoPause;
  look_again_ = look_again_ || all_looked_at;
  co_return Fail(Errc::kUnavailable, "some hints were not delivered");
}

bool HintedHandoff::AnyDeliverable() const {
  const std::vector<NodeId> owners = shard_->hints.OwnersWithHints();
  if (owners.empty()) return false;
  if (look_again_ || shard_->departing()) return true;
  return std::any_of(owners.begin(), owners.end(), [this](NodeId owner) { return MayDeliver(owner); });
}

bool HintedHandoff::MayDeliver(NodeId owner) const { return shard_->TakesWrites(owner) || shard_->departing(); }

bool HintedHandoff::IsTried(NodeId owner) const { return MayDeliver(owner) && !refusing_.contains(owner); }

HintRoute HintedHandoff::RouteOf(const PlacedKey& key, NodeId owner) const {
  const BucketType* type = shard_->TypeOf(key.key);
  const HintedKey owners{shard_->PreferenceListOf(key), shard_->PendingOwnersOf(key),
                         type != nullptr && type->n_since != 0};
  const auto takes_writes = [this](NodeId node) { return shard_->TakesWrites(node); };
  return RouteHint(owner, owners, takes_writes, shard_->departing() ? shard_->self : NodeId{});
}

Async<bool> HintedHandoff::DeliverAll() {
  const std::vector<PartitionId> partitions = shard_->hints.PartitionsWithHints();
  bool all = !partitions.empty();
  refusing_.clear();
  for (const PartitionId partition : partitions) {
    if (!co_await DeliverPartition(partition)) all = false;
  }
  co_return all;
}

Async<bool> HintedHandoff::DeliverPartition(PartitionId partition) {
  const ServiceConfig& config = *shard_->config;
  bool all = true;
  Bytes after;
  do {
    const ReapGeneration reap_generation = shard_->generations.Of(partition);
    auto page = co_await shard_->hints.ReadPage(partition, after, config.hint_batch, config.hint_batch_bytes);
    if (!page) {
      shard_->actors.RetireActorOf(partition);
      failures_.Failed(shard_->env.log, shard_->Now(),
                       fmt::format("partition={} error={}", partition, page.error().message));
      co_return false;
    }
    if (after.empty() && page->hints.empty()) all = false;
    after = std::move(page->last);
    if (page->unreadable > 0) {
      all = false;
      failures_.Failed(shard_->env.log, shard_->Now(),
                       fmt::format("partition={} error=\"some hints cannot be read\"", partition));
    }
    uint64_t bytes = 0;
    for (const Hint& hint : page->hints) bytes += IsTried(hint.owner) ? hint.object.size() : 0;
    if (!co_await DeliverBatch(std::move(page->hints), reap_generation)) all = false;
    co_await shard_->background_admission.Spend(bytes);
  } while (!after.empty());
  shard_->hints.ReleaseSpace(partition);
  co_return all;
}

Async<bool> HintedHandoff::DeliverBatch(std::vector<Hint> hints, ReapGeneration reap_generation) {
  std::vector<Delivery> deliveries;
  std::vector<Async<bool>> references;
  bool all = true;
  for (const Hint& hint : hints) {
    Result<KeyPtr> key = PlaceStorageKey(hint.storage_key, shard_->topology());
    if (key && !hint.is_reference() && !DecodeValueHeader(hint.object)) {
      if (!co_await DropCorrupt(*key, &hint)) all = false;
      continue;
    }
    HintRoute route = key && !refusing_.contains(hint.owner) ? RouteOf(**key, hint.owner) : HintRoute{};
    if (!route.deliverable()) {
      all = all && !MayDeliver(hint.owner);
      continue;
    }
    if (hint.is_reference()) {
      references.push_back(DeliverReference(*key, hint.owner, std::move(route)));
      continue;
    }
    deliveries.push_back({&hint, std::move(*key), std::move(route), {}});
  }
  co_await SendToOwners(&deliveries, reap_generation);
  co_await SendToFallbacks(&deliveries, reap_generation);
  LookForRefusals(deliveries);
  std::vector<DeliveredHint> delivered;
  for (const Delivery& delivery : deliveries) {
    if (delivery.failed.empty() && delivery.route.keep_for.empty()) {
      delivered.push_back({delivery.key, delivery.hint->owner, delivery.hint->digest});
    } else if (!co_await Conclude(&delivery, reap_generation)) {
      all = false;
    }
  }
  const std::vector<Removal> dropped = co_await shard_->hint_writer.DropHints(std::move(delivered));
  const auto gone = static_cast<size_t>(std::ranges::count(dropped, Removal::kRemoved));
  shard_->metrics->hints_delivered.Add(gone);
  if (!co_await AllSucceed(shard_->env.scope, std::move(references))) all = false;
  co_return all&& gone == dropped.size();
}

Async<> HintedHandoff::SendToOwners(std::vector<Delivery>* deliveries, ReapGeneration reap_generation) {
  struct ToOwner {
    std::vector<SentObject> objects;
    std::vector<Delivery*> deliveries;
  };
  std::map<NodeId, ToOwner> owners;
  for (Delivery& delivery : *deliveries) {
    for (const ReplicaTarget& target : delivery.route.to) {
      if (target.fallback_for) continue;
      ToOwner& owner = owners[target.node];
      owner.objects.push_back({delivery.key, delivery.hint->object, reap_generation});
      owner.deliveries.push_back(&delivery);
    }
  }
  std::vector<Async<std::vector<Status>>> calls;
  for (auto& [node, owner] : owners) calls.push_back(SendAll(shard_, node, std::move(owner.objects)));
  const auto answers = co_await AwaitAll(shard_->env.scope, std::move(calls));
  auto stored = answers.begin();
  for (const auto& [node, owner] : owners) {
    for (size_t i = 0; i < owner.deliveries.size(); ++i) {
      if (!(*stored)[i]) owner.deliveries[i]->failed.push_back(node);
    }
    ++stored;
  }
}

Async<> HintedHandoff::SendToFallbacks(std::vector<Delivery>* deliveries, ReapGeneration reap_generation) {
  std::vector<Async<bool>> calls;
  std::vector<std::pair<Delivery*, NodeId>> targets;
  for (Delivery& delivery : *deliveries) {
    for (const ReplicaTarget& target : delivery.route.to) {
      if (!target.fallback_for) continue;
      calls.push_back(Send(delivery.key, delivery.hint, target, reap_generation));
      targets.emplace_back(&delivery, target.node);
    }
  }
  const std::vector<bool> stored = co_await AwaitAll(shard_->env.scope, std::move(calls));
  for (size_t i = 0; i < targets.size(); ++i) {
    if (!stored[i]) targets[i].first->failed.push_back(targets[i].second);
  }
}

Async<bool> HintedHandoff::Send(KeyPtr key, const Hint* hint, ReplicaTarget to, ReapGeneration reap_generation) {
  SharedBytes body = ReplicaPutBody(*shard_, *key, {hint->object, reap_generation}, to.fallback_for, /*sync=*/true);
  const auto stored =
      co_await shard_->peers.Call<peer::ReplicaStored>(to.node, body, shard_->ReplicaDeadline(hint->object.size()));
  co_return stored && stored->durable();
}

Async<bool> HintedHandoff::DeliverReference(KeyPtr key, NodeId owner, HintRoute route) {
  // Under the lock, so that the replica has each write that has renewed the hint.
  Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key);
  if (!guard) co_return false;
  const uint64_t renewal = shard_->hints.RenewalOf(key->position, owner);
  const ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  const Result<Bytes> stored = co_await shard_->replica.ReadForDigest(key);
  guard->Release();
  if (!stored) co_return false;
  // If this node no longer stores the object, all its owners have it.
  if (stored->empty()) route = {};
  const Bytes head = IsHeadOfHashOrSet(*stored) ? *stored : Bytes();
  for (const ReplicaTarget& target : route.to) {
    if (co_await SendReplica(shard_, key, target, head, reap_generation)) continue;
    // As in Conclude.
    if (target.node == owner || shard_->departing()) co_return false;
    route.keep_for.push_back(target.node);
  }
  for (const NodeId node : route.keep_for) {
    if (!co_await shard_->hint_writer.KeepReference(key, node)) co_return false;
  }
  const Result<Removal> dropped = co_await shard_->hint_writer.DropReference(key, owner, renewal);
  co_await shard_->background_admission.Spend(DigestStateOf(*stored).bytes);
  if (dropped != Removal::kRemoved) co_return false;
  shard_->metrics->hints_delivered.Add();
  co_return true;
}

// It cannot be delivered, and while it exists this node cannot read the key.
Async<bool> HintedHandoff::DropCorrupt(KeyPtr key, const Hint* hint) {
  shard_->metrics->corrupt.Add();
  shard_->env.log.Error("corrupt_hint_dropped key={} owner={}", ToString(key->key), ToString(hint->owner));
  const Status dropped = co_await shard_->hint_writer.DropHint(key, hint->owner, hint->digest);
  co_return dropped.has_value();
}

// A node that rejects a whole batch, for example because its disk is full, is tried again in the next pass.
void HintedHandoff::LookForRefusals(const std::vector<Delivery>& deliveries) {
  std::map<NodeId, bool> took;
  for (const Delivery& delivery : deliveries) {
    const NodeId owner = delivery.hint->owner;
    if (std::ranges::find(delivery.route.to, owner, &ReplicaTarget::node) == delivery.route.to.end()) continue;
    const bool failed = std::ranges::find(delivery.failed, owner) != delivery.failed.end();
    took[owner] = took[owner] || !failed;
  }
  for (const auto& [owner, some] : took) {
    if (!some) refusing_.insert(owner);
  }
}

// Deletes the hint if all its targets have the object, or other hints exist for those that lack it.
Async<bool> HintedHandoff::Conclude(const Delivery* delivery, ReapGeneration reap_generation) {
  const Hint& hint = *delivery->hint;
  std::vector<NodeId> keep_for = delivery->route.keep_for;
  for (const NodeId node : delivery->failed) {
    // This hint stays for its owner, and a leaving member stores no new hints.
    if (node == hint.owner || shard_->departing()) co_return false;
    keep_for.push_back(node);
  }
  for (const NodeId node : keep_for) {
    if (!co_await shard_->hint_writer.KeepHint(delivery->key, node, hint.object, reap_generation, /*sync=*/true))
      co_return false;
  }
  const Status dropped = co_await shard_->hint_writer.DropHint(delivery->key, hint.owner, hint.digest);
  if (dropped) shard_->metrics->hints_delivered.Add();
  co_return dropped.has_value();
}

}  // namespace dynamo

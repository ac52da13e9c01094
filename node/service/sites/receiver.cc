#include "node/service/sites/receiver.h"

#include "common/base/check.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/env/async/task_group.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

constexpr size_t kDeliveriesAtOnce = 512;
constexpr int kFewOperations = 8;

bool IsOwnerDown(const Error& why) {
  return why.code == Errc::kUnavailable || why.code == Errc::kTimeout || why.code == Errc::kReadOnly;
}

// After any other reason the sender tries the whole value, which is of no use while no majority can store it.
Error ReasonToRefuse(const LocalShard& shard, const std::vector<NodeId>& owners,
                     const std::map<NodeId, Error>& failed) {
  const auto is_down = [&](NodeId owner) {
    return failed.contains(owner) && (IsOwnerDown(failed.at(owner)) || shard.HasFullDisk(owner));
  };
  if (std::cmp_less(std::ranges::count_if(owners, std::not_fn(is_down)), MajorityAmong(owners.size())))
    return {Errc::kUnavailable, "too many owners are down or have full disks at the receiving site"};
  const auto other = std::ranges::find_if(failed, [&](const auto& each) { return !is_down(each.first); });
  return (other == failed.end() ? failed.begin() : other)->second;
}

void AddLack(uint32_t place, const Error& why, peer::SiteLacks* lacks) {
  lacks->add_places(place);
  lacks->set_why(why.message);
  if (IsOwnerDown(why)) lacks->set_owners_down(true);
}

}  // namespace

Status SiteReceiver::Admit(const std::string& site, const Arrival& arrival) const {
  const PlacedKey& key = *arrival.key;
  if (Status flows = CheckFlows(*shard_, key.key.type, site); !flows) return flows;
  if (Status valid = CheckName(key.key); !valid) return valid;
  for (const Bytes& part : arrival.object.parts()) {
    if (Status valid = CheckForeignValue(part); !valid) return valid;
  }
  const auto fits_type = [&](const Bytes& part) {
    return (MergeMethodOf(part) == MergeMethod::kByContent) == MergesByContent(*shard_, key.key);
  };
  if (!std::ranges::all_of(arrival.object.parts(), fits_type))
    return Fail(Errc::kInvalidArgument, ToString(key.key) + " is not of the kind that its bucket type holds");
  const SiteProof here = shard_->generations.ProofOf(key.partition, site);
  // Rule 14.
  if (here.proved < arrival.object.needed()) {
    suspect_(site, key.partition, arrival.object.needed());
    return Fail(Errc::kConflict, "the receiving node's volume is an old copy");
  }
  // Rule 6.
  if (arrival.object.proved() < here.needed)
    return Fail(Errc::kConflict, "tombstones were removed since the object was read");
  return {};
}

Async<Result<peer::SiteLacks>> SiteReceiver::Store(std::string site, std::vector<Arrival> arrivals) {
  Result<KeyLocks::Guard> turn;
  if (std::ranges::any_of(arrivals, [](const Arrival& each) { return each.object.parts_size() > kFewOperations; }))
    turn = co_await turns_.Lock();
  if (!turn) co_return Fail(turn.error());
  peer::SiteLacks lacks;
  for (auto arrival = arrivals.begin(); arrival != arrivals.end();) {
    std::vector<Delivery> deliveries;
    for (; arrival != arrivals.end() && deliveries.size() < kDeliveriesAtOnce; ++arrival) {
      if (const Status admitted = Admit(site, *arrival); !admitted) {
        AddLack(arrival->place, admitted.error(), &lacks);
        continue;
      }
      // Rule 6: the reap generation is that of the instant of the admission.
      const KeyPtr& key = arrival->key;
      DYNAMO_CHECK(arrival->object.proved() >= shard_->generations.ProofOf(key->partition, site).needed);
      for (Bytes& part : *arrival->object.mutable_parts())
        deliveries.push_back({{key, std::move(part), shard_->generations.Of(key->partition)},
                              arrival->place,
                              shard_->PreferenceListOf(*key).owners,
                              shard_->PendingOwnersOf(*key)});
    }
    co_await Deliver(std::move(deliveries), &lacks);
  }
  co_return lacks;
}

Async<> SiteReceiver::SendTo(NodeId node, std::vector<Delivery*> deliveries) {
  std::vector<SentObject> objects;
  std::vector<Delivery*> of_objects;
  for (Delivery* delivery : deliveries) {
    const SentObject& sent = delivery->sent;
    if (!shard_->TakesWrites(node)) {
      delivery->failed[node] = {Errc::kUnavailable, "too many owners are down at the receiving site"};
    } else if (node != shard_->self || MergeMethodOf(sent.object) != MergeMethod::kAsPatch) {
      objects.push_back(sent);
      of_objects.push_back(delivery);
    } else if (co_await shard_->replica.MergePatch(sent.key, sent.object, sent.reap_generation, /*sync=*/false) !=
               Replica::Patched::kStored) {
      delivery->failed[node] = {Errc::kConflict, "a patch does not apply"};
    }
  }
  if (objects.empty()) co_return;
  const std::vector<Status> stored = co_await SendAll(shard_, node, std::move(objects));
  for (size_t i = 0; i < stored.size(); ++i) {
    if (!stored[i]) of_objects[i]->failed[node] = stored[i].error();
  }
}

Async<> SiteReceiver::Deliver(std::vector<Delivery> deliveries, peer::SiteLacks* lacks) {
  std::map<NodeId, std::vector<Delivery*>> of_nodes;
  bool patches_here = false;
  for (Delivery& delivery : deliveries) {
    for (const NodeId node : delivery.pending) of_nodes[node].push_back(&delivery);
    for (const NodeId node : delivery.owners) of_nodes[node].push_back(&delivery);
    patches_here |= MergeMethodOf(delivery.sent.object) == MergeMethod::kAsPatch;
  }
  TaskGroup sending(shard_->env.scope);
  for (auto& [node, some] : of_nodes) sending.Spawn(SendTo(node, std::move(some)));
  co_await sending.WaitAll();

  std::vector<Async<Status>> hinting;
  for (const Delivery& delivery : deliveries) {
    if (!delivery.failed.empty()) hinting.push_back(KeepHints(&delivery));
  }
  const std::vector<Status> hinted = co_await AwaitAll(shard_->env.scope, std::move(hinting));
  Status synced;
  if (patches_here || !hinted.empty()) synced = co_await shard_->store.SyncAll();
  auto next = hinted.begin();
  for (const Delivery& delivery : deliveries) {
    const PlacedKey& key = *delivery.sent.key;
    Status stored = delivery.failed.empty() ? Status() : *next++;
    if (delivery.owners != shard_->PreferenceListOf(key).owners || delivery.pending != shard_->PendingOwnersOf(key))
      stored = Fail(Errc::kNotOwner, "the key is moving at the receiving site");
    if (!stored || !synced) AddLack(delivery.place, stored ? synced.error() : stored.error(), lacks);
  }
}

Async<Status> SiteReceiver::KeepHints(const Delivery* delivery) {
  const auto& [sent, place, owners, pending, failed] = *delivery;
  const auto copies = static_cast<size_t>(
      std::ranges::count_if(owners, [delivery](NodeId node) { return !delivery->failed.contains(node); }));
  const bool owns = std::ranges::count(owners, shard_->self) > 0,
             needs_this_disk = copies < MajorityAmong(owners.size());
  if (copies == 0 || copies + (owns ? 0 : 1) < MajorityAmong(owners.size()))
    co_return Fail(ReasonToRefuse(*shard_, owners, failed));
  DYNAMO_CHECK(!needs_this_disk || (!owns && !failed.empty()));  // Rule 2: a hint here completes the majority.
  for (const auto& [node, error] : failed) {
    Status kept = Fail(error);
    if (MergeMethodOf(sent.object) != MergeMethod::kAsPatch) {
      kept = co_await shard_->hint_writer.KeepHint(sent.key, node, sent.object, sent.reap_generation, /*sync=*/false);
    } else if (owns && !failed.contains(shard_->self)) {
      kept = co_await shard_->hint_writer.KeepReference(sent.key, node);
    }
    // Anti-entropy brings an owner what no hint does.
    if (!kept && (needs_this_disk || std::ranges::count(pending, node) > 0)) co_return kept;
  }
  co_return Status{};
}

}  // namespace dynamo

#include "node/service/replica/object_batches.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/replica/replica_server.h"

namespace dynamo {
namespace {

constexpr size_t kMessageObjectsMax = 1024;
constexpr size_t kMessageBytesMax = 1u << 20;  // Or one larger object.
constexpr size_t kSingleMessages = 32;         // At the same time.

// Indices of items that one message can have, because one shard of the peer has them.
using Group = std::vector<size_t>;

template <class Items, class BytesOfItem>
std::vector<Group> GroupsFor(const ShardContext& shard, NodeId peer, const Items& items, BytesOfItem bytes_of) {
  struct Open {
    Group group;
    size_t bytes = 0;
  };
  std::map<uint32_t, Open> open;
  std::vector<Group> groups;
  for (size_t i = 0; i < items.size(); ++i) {
    const auto& [partition, bytes] = bytes_of(items[i]);
    Open& last = open[shard.ShardAt(peer, partition)];
    const bool full = last.bytes + bytes > kMessageBytesMax || last.group.size() == kMessageObjectsMax;
    if (full && !last.group.empty()) groups.push_back(std::exchange(last, {}).group);
    last.group.push_back(i);
    last.bytes += bytes;
  }
  for (auto& [index, last] : open) groups.push_back(std::move(last.group));
  return groups;
}

Async<Status> SendOne(LocalShard* shard, NodeId owner, const SentObject* sent) {
  SharedBytes body = ReplicaPutBody(*shard, *sent->key, {sent->object, sent->reap_generation}, NodeId{}, /*sync=*/true);
  const TimePoint deadline = shard->DeadlineAfter(shard->config->transfer_timeout, sent->object.size());
  const auto stored = co_await shard->peers.Call<peer::ReplicaStored>(owner, std::move(body), deadline);
  if (!stored) co_return Fail(stored.error());
  if (!stored->durable()) co_return Fail(Errc::kInternal, "the owner did not store the object durably");
  co_return Status{};
}

// Appends to `alone` what the owner has not stored.
Async<> SendGroup(LocalShard* shard, NodeId owner, const std::vector<SentObject>* objects, Group group,
                  std::vector<Status>* results, Group* alone) {
  peer::ReplicaPutMany put;
  ToProto(*shard, {(*objects)[group.front()].key->partition, 0}, put.mutable_range());
  size_t bytes = 0;
  for (const size_t i : group) {
    const SentObject& sent = (*objects)[i];
    AddObject(*sent.key, {sent.object, sent.reap_generation}, &put);
    bytes += sent.object.size();
  }
  const TimePoint deadline = shard->DeadlineAfter(shard->config->transfer_timeout, bytes);
  const auto answer = co_await shard->peers.Call<peer::ReplicaStoredMany>(owner, std::move(put), deadline);
  for (size_t place = 0; place < group.size(); ++place) {
    if (!answer) {
      (*results)[group[place]] = Fail(answer.error());
    } else if (!WasStored(*answer, place)) {
      alone->push_back(group[place]);
    }
  }
}

Async<std::vector<Status>> StoreHere(LocalShard* shard, std::vector<SentObject> objects, Caching caching, bool sync) {
  std::vector<Status> merged = co_await MergeInBatches(shard, std::move(objects), caching);
  if (!sync) co_return merged;
  const Status synced = co_await shard->store.SyncAll();
  if (!synced) co_return std::vector<Status>(merged.size(), synced);
  co_return merged;
}

Async<Result<std::vector<bool>>> AreAbsentHere(LocalShard* shard, std::vector<KeyPtr> keys) {
  std::vector<bool> absent(keys.size());
  std::vector<size_t> on_disk;
  std::vector<Bytes> to_read;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (shard->hints.Has(keys[i]->position)) continue;
    // Remembers that there is none: the write that follows does not look again.
    if (const auto known = shard->replica.TryRead(*keys[i])) {
      absent[i] = *known && (*known)->empty();
    } else if (to_read.empty() || to_read.back() < keys[i]->storage_key) {
      on_disk.push_back(i);
      to_read.push_back(keys[i]->storage_key);
    }
  }
  const auto look = [&](size_t index, const Result<std::optional<Bytes>>& value) {
    absent[on_disk[index]] = value && !*value;
  };
  const Status read =
      co_await ReadSorted(shard->objects.many(), std::move(to_read), shard->config->background_page_bytes, look);
  if (!read) co_return Fail(read.error());
  co_return absent;
}

}  // namespace

void AddObject(const PlacedKey& key, ObjectAtGeneration object, peer::ReplicaPutMany* put) {
  peer::SentObject* added = put->add_objects();
  added->set_storage_key(key.storage_key);
  added->set_object(object.object);
  added->set_reap_generation(object.reap_generation);
}

bool WasStored(const peer::ReplicaStoredMany& answer, size_t place) {
  return place < answer.stored().size() && answer.stored()[place] == 1;
}

Async<std::vector<Status>> SendAll(LocalShard* shard, NodeId owner, std::vector<SentObject> objects) {
  if (owner == shard->self) co_return co_await StoreHere(shard, std::move(objects), Caching::kNone, /*sync=*/true);
  std::vector<Status> results(objects.size());
  Group alone;
  const auto size_of = [](const SentObject& sent) { return std::pair(sent.key->partition, sent.object.size()); };
  TaskGroup sending(shard->env.scope);
  for (Group& group : GroupsFor(*shard, owner, objects, size_of)) {
    sending.Spawn(SendGroup(shard, owner, &objects, std::move(group), &results, &alone));
  }
  co_await sending.WaitAll();
  for (size_t first = 0; first < alone.size(); first += kSingleMessages) {
    std::vector<Async<Status>> calls;
    const size_t end = std::min(first + kSingleMessages, alone.size());
    for (size_t i = first; i < end; ++i) calls.push_back(SendOne(shard, owner, &objects[alone[i]]));
    const std::vector<Status> sent = co_await AwaitAll(shard->env.scope, std::move(calls));
    for (size_t i = first; i < end; ++i) results[alone[i]] = sent[i - first];
  }
  co_return results;
}

Async<Result<std::vector<bool>>> AreAbsent(LocalShard* shard, NodeId owner, std::vector<KeyPtr> keys) {
  if (owner == shard->self) co_return co_await AreAbsentHere(shard, std::move(keys));
  const auto size_of = [](const KeyPtr& key) { return std::pair(key->partition, key->storage_key.size()); };
  std::vector<bool> absent(keys.size());
  for (const Group& group : GroupsFor(*shard, owner, keys, size_of)) {
    peer::AbsenceCheck check;
    ToProto(*shard, {keys[group.front()]->partition, 0}, check.mutable_range());
    for (const size_t i : group) check.add_storage_keys(keys[i]->storage_key);
    const TimePoint deadline = shard->Now() + shard->config->transfer_timeout;
    const auto answer = co_await shard->peers.Call<peer::AbsenceChecked>(owner, std::move(check), deadline);
    if (!answer) co_return Fail(answer.error());
    const Bytes& found = answer->absent();
    for (size_t place = 0; place < std::min(group.size(), found.size()); ++place) {
      absent[group[place]] = found[place] == 1;
    }
  }
  co_return absent;
}

// ---- The receiving side

ObjectBatches::ObjectBatches(LocalShard* shard, PeerHandlers* handlers) : shard_(shard) {
  handlers->Add(this, &ObjectBatches::OnPut);
  handlers->Add(this, &ObjectBatches::OnCheck);
}

void ObjectBatches::OnPut(NodeId /*from*/, peer::ReplicaPutMany put, PeerReply<peer::ReplicaStoredMany> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Store(std::move(put))));
}

void ObjectBatches::OnCheck(NodeId /*from*/, peer::AbsenceCheck check, PeerReply<peer::AbsenceChecked> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Look(std::move(check))));
}

// The sender may not know how many shards this node has since its last start.
KeyPtr ObjectBatches::KeyHere(Bytes storage_key) const {
  Result<KeyPtr> key = PlaceStorageKey(std::move(storage_key), shard_->topology());
  const bool here = key && HasValidPosition(**key, shard_->topology()) &&
                    shard_->ShardOf((*key)->partition) == shard_->env.link->self();
  return here ? std::move(*key) : nullptr;
}

Async<Result<peer::ReplicaStoredMany>> ObjectBatches::Store(peer::ReplicaPutMany put) {
  const uint64_t epoch = put.range().epoch();
  std::vector<KeyPtr> keys;
  std::vector<int> places;
  std::vector<SentObject> objects;
  for (int place = 0; place < put.objects_size(); ++place) {
    peer::SentObject& sent = *put.mutable_objects(place);
    KeyPtr key = KeyHere(std::move(*sent.mutable_storage_key()));
    if (key == nullptr || !CheckSentToOwner(shard_, *key, epoch)) continue;
    keys.push_back(key);
    places.push_back(place);
    objects.push_back({std::move(key), std::move(*sent.mutable_object()), sent.reap_generation()});
  }
  const auto caching = put.of_clients() ? Caching::kKeep : Caching::kNone;
  const std::vector<Status> merged = co_await StoreHere(shard_, std::move(objects), caching, !put.without_sync());
  Bytes stored(static_cast<size_t>(put.objects_size()), '\0');
  bool any = false;
  for (size_t i = 0; i < merged.size(); ++i) {
    // Ownership may have changed meanwhile, and new owners may rely on this node having stored nothing since.
    if (!merged[i] || !CheckSentToOwner(shard_, *keys[i], epoch)) continue;
    stored[static_cast<size_t>(places[i])] = 1;
    any = true;
  }
  // A full disk takes none of them, also not one by one.
  const auto full = [](const Status& status) { return !status && status.error().code == Errc::kReadOnly; };
  const auto refused = std::ranges::find_if(merged, full);
  if (!any && refused != merged.end()) co_return Fail(refused->error());
  peer::ReplicaStoredMany answer;
  answer.set_stored(std::move(stored));
  co_return answer;
}

Async<Result<peer::AbsenceChecked>> ObjectBatches::Look(peer::AbsenceCheck check) {
  std::vector<KeyPtr> keys;
  std::vector<int> places;
  for (int place = 0; place < check.storage_keys_size(); ++place) {
    KeyPtr key = KeyHere(std::move(*check.mutable_storage_keys(place)));
    // What another node has nothing of proves nothing.
    if (key == nullptr || !shard_->IsOwner(shard_->self, *key)) continue;
    keys.push_back(std::move(key));
    places.push_back(place);
  }
  const auto found = co_await AreAbsentHere(shard_, std::move(keys));
  if (!found) co_return Fail(found.error());
  Bytes absent(static_cast<size_t>(check.storage_keys_size()), '\0');
  for (size_t i = 0; i < places.size(); ++i) absent[static_cast<size_t>(places[i])] = (*found)[i] ? 1 : 0;
  peer::AbsenceChecked answer;
  answer.set_absent(std::move(absent));
  co_return answer;
}

}  // namespace dynamo

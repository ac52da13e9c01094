#include "node/service/consistent/decided_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "node/core/consistent/carried_receipts.h"
#include "node/core/values/encoded_value.h"
#include "node/service/records/key_properties.h"

namespace dynamo::consistent {
namespace {

struct OwnCopy {
  ObjectHeader header;
  Bytes object;  // Empty: there is none.
};

// Empty: there is none.
Async<Result<Bytes>> ReadOwnBytes(LocalShard* shard, KeyPtr key) {
  std::optional<Result<Bytes>> stored = shard->store.TryGet(*key);
  if (!stored) stored = co_await shard->store.Get(key);
  if (!*stored) co_return Fail(stored->error().WithCode(Errc::kStorage));
  co_return *std::move(stored);
}

Error OnUndecodable(LocalShard* shard, const PlacedKey& key, const Error& error) {
  shard->store.OnReadFailed(key, error);
  return error.WithCode(Errc::kStorage);
}

Async<Result<OwnCopy>> ReadOwnCopy(LocalShard* shard, KeyPtr key) {
  Result<Bytes> stored = co_await ReadOwnBytes(shard, key);
  if (!stored) co_return Fail(std::move(stored.error()));
  if (stored->empty()) co_return OwnCopy();
  Result<ObjectHeader> header = DecodeObjectHeader(*stored);
  if (!header) co_return Fail(OnUndecodable(shard, *key, header.error()));
  co_return OwnCopy{*std::move(header), *std::move(stored)};
}

struct NewerObject {
  KeyPtr key;
  KeyLocks::Guard guard;
  bool had_value = false;
  ListedObject listed;
};

Async<Status> AddIfNewer(LocalShard* shard, KeyPtr key, ListedObject listed, std::vector<NewerObject>* newer) {
  LocalStore& store = shard->store;
  Result<KeyLocks::Guard> guard = co_await store.Lock(key);
  if (!guard) co_return Fail(std::move(guard.error()));
  const std::optional<ObjectSummary> cached = store.Cached(key->position);
  const Result<OwnCopy> own = cached ? OwnCopy{cached->header, {}} : co_await ReadOwnCopy(shard, key);
  if (!own) co_return Fail(own.error());
  if (own->header.timestamp >= listed.header.timestamp) co_return Status{};
  newer->push_back({std::move(key), *std::move(guard), own->header.has_value, std::move(listed)});
  co_return Status{};
}

// Returns nullopt if it is not in memory, or cannot be read.
std::optional<ObjectHeader> TryOwnHeader(LocalStore* store, const PlacedKey& key) {
  if (std::optional<ObjectSummary> cached = store->Cached(key.position)) return std::move(cached->header);
  const std::optional<Result<Bytes>> stored = store->TryGet(key);
  if (!stored || !*stored) return std::nullopt;
  Result<ObjectHeader> header = (*stored)->empty() ? ObjectHeader() : DecodeObjectHeader(**stored);
  return header ? std::optional(*std::move(header)) : std::nullopt;
}

// The key index needs the batch to be written in the same step.
void AddToBatch(std::vector<NewerObject> newer, LocalStore* store, LocalStore::Batch* batch) {
  for (auto& [key, guard, had_value, listed] : newer) {
    if (!IsOrdered(key->key) || !IsReadOnce(key->key)) {
      const auto object = std::make_shared<const Bytes>(listed.object);
      batch->kept.push_back({key->position, SummaryOfObject(listed.header, *object), object});
    }
    WriteOps ops = store->ObjectOps(*key, Bytes(listed.object));
    store->Add(key, std::move(guard), std::move(ops), {had_value, listed.header.has_value}, batch);
  }
}

Result<std::vector<ListedObject>> ObjectsToMerge(std::string_view list) {
  Result<std::vector<ListedObject>> objects = ReadObjects(list);
  if (objects && !objects->empty() && IsCarrier(objects->back().name)) objects->pop_back();
  return objects;
}

// 0: unknown.
size_t KnownBytesOf(const GroupContext& group, const Hash128& position) {
  if (const auto cached = group.shard->store.cache().Peek(position)) return cached->bytes;
  return group.last_large_read.first == position ? group.last_large_read.second : 0;
}

}  // namespace

std::optional<Bytes> ReplyWithoutLoading(GroupContext* group, const peer::GroupCall& call) {
  if (call.mode() == peer::GroupCall::CHANGE || call.keys_size() != 1 || group->last_large_read.second == 0)
    return std::nullopt;
  const auto by_size = group->env->replies_by_size.find(static_cast<ProcedureId>(call.procedure()));
  const Result<KeyPtr> key = group->Place({call.keys(0).bucket(), call.keys(0).key()});
  if (by_size == group->env->replies_by_size.end() || !key) return std::nullopt;
  return by_size->second(call.arguments(), KnownBytesOf(*group, (*key)->position));
}

Status MakeRoom(size_t bytes, LoadedObjects* loaded) {
  if (loaded->room.Grow(bytes)) return {};
  loaded->wanted_bytes = bytes;
  return Fail(Errc::kOverloaded, "overload: too many large values at once");
}

Async<Result<Object>> LoadObject(GroupContext* group, KeyPtr key, LoadedObjects* loaded) {
  Status room = MakeRoom(loaded->bytes + KnownBytesOf(*group, key->position), loaded);
  if (!room) co_return Fail(std::move(room.error()));
  const Result<Bytes> own = co_await ReadOwnBytes(group->shard, key);
  if (!own) co_return Fail(own.error());
  if (own->size() > MemoryQuota::kUncountedBytes) group->last_large_read = {key->position, own->size()};
  loaded->bytes += own->size();
  room = MakeRoom(loaded->bytes, loaded);
  if (!room) co_return Fail(std::move(room.error()));
  Result<Object> object = own->empty() ? Object() : DecodeObject(*own);
  if (!object) co_return Fail(OnUndecodable(group->shard, *key, object.error()));
  co_return object;
}

std::optional<Object> TryLoadSmallObject(GroupContext* group, const KeyName& name) {
  const Result<KeyPtr> key = group->Place(name);
  if (!key || group->last_large_read.first == (*key)->position) return std::nullopt;
  const std::optional<Result<ObjectCache::Found>> found = group->shard->store.TryLoad(**key);
  if (!found || !*found) return std::nullopt;
  const EncodedObject& stored = (*found)->object;
  if (stored == nullptr) return Object();
  if (stored->size() > MemoryQuota::kUncountedBytes) return std::nullopt;
  Result<Object> object = DecodeObject(*stored);
  return object ? std::optional(*std::move(object)) : std::nullopt;
}

Async<Status> LoadObjects(GroupContext* group, std::vector<KeyName> names, LoadedObjects* loaded) {
  size_t bytes_max = loaded->bytes + kCallBytesMax;
  for (KeyName& name : names) {
    if (loaded->objects.contains(name)) continue;
    Result<KeyPtr> key = group->Place(name);
    if (!key) co_return Fail(std::move(key.error()));
    const size_t bytes_before = loaded->bytes;
    Result<Object> object = co_await LoadObject(group, *key, loaded);
    // A receipt can have the reply to a read of as much as one call may read.
    if (name.bucket == kReceiptBucket) bytes_max += loaded->bytes - bytes_before;
    if (loaded->bytes > bytes_max) {
      co_return Fail(Errc::kTooLarge,
                     fmt::format("a request to a consistent bucket type can read at most {} bytes", kCallBytesMax));
    }
    if (!object) co_return Fail(std::move(object.error()));
    loaded->objects.emplace(std::move(name), *std::move(object));
    loaded->keys.push_back(*std::move(key));
  }
  co_return Status{};
}

// Further keys may follow the one that did not fit.
size_t RoomToLoad(const LoadedObjects& loaded) {
  return std::max({loaded.bytes, loaded.wanted_bytes, 2 * loaded.room.bytes()});
}

Async<Status> MergeDecided(GroupContext* group, ObjectList list, std::optional<ReapGeneration> read_at, WriteOps also) {
  LocalShard* const shard = group->shard;
  const PartitionId partition = group->id.partition;
  Result<std::vector<ListedObject>> objects = ObjectsToMerge(*list);
  if (!objects) co_return Fail(std::move(objects.error()));
  if (read_at) {
    if (Status raised = co_await shard->generations.Raise(partition, *read_at); !raised) co_return raised;
  }
  // Two merges that lock their keys in one order cannot wait for each other.
  std::ranges::sort(*objects, {}, &ListedObject::name);
  LocalStore::Batch batch;
  batch.ops = std::move(also);
  batch.writing.push_back(shard->generations.WritingObject(partition));
  std::vector<NewerObject> newer;
  for (ListedObject& listed : *objects) {
    Result<KeyPtr> key = group->Place(listed.name);
    if (!key) co_return Fail(std::move(key.error()));
    if (Status added = co_await AddIfNewer(shard, *std::move(key), std::move(listed), &newer); !added) co_return added;
  }
  AddToBatch(std::move(newer), &shard->store, &batch);
  if (read_at) {
    if (Status admitted = shard->generations.Admit(partition, *read_at); !admitted) co_return admitted;
  }
  if (!MayHold(*shard, shard->self, group->range()))
    co_return Fail(Errc::kNotOwner, "this node no longer owns the key");
  if (!batch.objects.empty()) group->last_large_read = {};
  co_return co_await WriteDecided(shard, std::move(batch));
}

bool TryAddDecided(GroupContext* group, std::string_view list, LocalStore::Batch* batch) {
  LocalShard* const shard = group->shard;
  Result<std::vector<ListedObject>> objects = ObjectsToMerge(list);
  if (!objects || !MayHold(*shard, shard->self, group->range())) return false;
  std::vector<NewerObject> newer;
  newer.reserve(objects->size());
  for (ListedObject& listed : *objects) {
    Result<KeyPtr> key = group->Place(listed.name);
    std::optional<KeyLocks::Guard> guard = key ? shard->store.locks().TryAcquire((*key)->position) : std::nullopt;
    const std::optional<ObjectHeader> own = guard ? TryOwnHeader(&shard->store, **key) : std::nullopt;
    if (!own) return false;
    if (own->timestamp < listed.header.timestamp)
      newer.push_back({*std::move(key), *std::move(guard), own->has_value, std::move(listed)});
  }
  if (newer.empty()) return true;
  batch->writing.push_back(shard->generations.WritingObject(group->id.partition));
  group->last_large_read = {};
  AddToBatch(std::move(newer), &shard->store, batch);
  return true;
}

Async<Status> WriteDecided(LocalShard* shard, LocalStore::Batch batch) {
  for (WriteOp& op : batch.ops) op.uses_reserve = true;
  return shard->store.WriteBatch(std::move(batch));
}

Status CheckStoreCounts(GroupContext* group) {
  if (!group->shard->lost_objects.MayBeIn(group->id.partition)) return {};
  return Fail(MayHaveLostObjects());
}

Async<Answer> ReadNewer(GroupContext* group, peer::GroupFetch fetch) {
  LocalShard* const shard = group->shard;
  if (Status counts = CheckStoreCounts(group); !counts) co_return Fail(std::move(counts.error()));
  peer::GroupAnswer answer;
  answer.set_boot(group->boot());
  answer.set_reap_generation(shard->generations.Of(group->id.partition));
  for (const peer::GroupKey& asked : fetch.keys()) {
    answer.set_more(answer.objects().size() >= kCallBytesMax);
    if (answer.more()) break;
    const KeyName name{asked.bucket(), asked.key()};
    const Result<KeyPtr> key = group->Place(name);
    if (!key) co_return Fail(key.error());
    const Result<OwnCopy> own = co_await ReadOwnCopy(shard, *key);
    if (!own) co_return Fail(own.error());
    if (own->header.timestamp > asked.version()) AppendObject(name, own->object, answer.mutable_objects());
  }
  co_return answer;
}

}  // namespace dynamo::consistent

#include "node/service/replica/stubs/object_reader.h"

#include <algorithm>
#include <utility>

#include "node/core/antientropy/journal_format.h"
#include "node/core/values/stub.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

std::optional<Stub> StubIn(const ReadValue& stored) { return stored && *stored ? DecodeStub(**stored) : std::nullopt; }

bool HasCopyIn(const ReadValue& entry) { return entry && *entry && KeyIndex::HasCopy(**entry); }

bool IsCopyOf(const Stub& stub, const ReadValue& entry) { return HasCopyIn(entry) && DigestOf(**entry) == stub.digest; }

size_t BytesWithObject(const ObjectReader::Stored& stored) {
  if (const std::optional<Stub> stub = StubIn(stored.value)) return stored.storage_key.size() + stub->object_bytes;
  return stored.storage_key.size() + (stored.value && *stored.value ? (*stored.value)->size() : 0);
}

}  // namespace

bool ObjectReader::HasPairsAt(std::string_view storage_key) const {
  return index_->complete(PartitionOf(PositionOfStorageKey(storage_key), shard_->topology().partitions));
}

std::optional<ReadValue> ObjectReader::TryGet(const Bytes& storage_key) const {
  Storage* const storage = shard_->env.storage;
  if (MayHaveStub(storage_key) && ReadsCopyFirst(storage_key)) {
    std::optional<ReadValue> entry = storage->TryGet(ColumnFamily::kNames, index_->KeyOfName(NameIn(storage_key)));
    if (!entry || HasCopyIn(*entry)) return entry;
  }
  std::optional<ReadValue> stored = storage->TryGet(ColumnFamily::kObjects, storage_key);
  if (stored && StubIn(*stored)) return std::nullopt;
  return stored;
}

Async<ReadValue> ObjectReader::GetBy(StorageGet get, Bytes storage_key) const {
  if (MayHaveStub(storage_key)) return GetCopyOrObject(get, std::move(storage_key));
  return (shard_->env.storage->*get)(ColumnFamily::kObjects, std::move(storage_key));
}

Async<ReadValue> ObjectReader::GetCopyOrObject(StorageGet get, Bytes storage_key) const {
  Storage* const storage = shard_->env.storage;
  const bool has_pairs = HasPairsAt(storage_key);
  if (ReadsCopyFirst(storage_key)) {
    ReadValue entry = co_await storage->GetSmall(ColumnFamily::kNames, index_->KeyOfName(NameIn(storage_key)));
    if (HasCopyIn(entry)) co_return entry;
  }
  ReadValue stored = co_await (storage->*get)(ColumnFamily::kObjects, storage_key);
  if (!StubIn(stored)) co_return stored;
  co_return co_await ReadPair(storage, std::move(storage_key), has_pairs);
}

// Two reads may have a write between them, so only this one tells that a stub is alone (rule S5).
Async<ReadValue> ObjectReader::ReadPair(StorageScanner* source, Bytes storage_key, bool has_pairs) const {
  std::vector<KeyInFamily> keys{{ColumnFamily::kObjects, storage_key},
                                {ColumnFamily::kNames, index_->KeyOfName(NameIn(storage_key))}};
  Result<std::vector<ReadValue>> pair = co_await source->GetTogether(std::move(keys));
  if (!pair) co_return Fail(std::move(pair.error()));
  ReadValue &stored = pair->front(), &entry = pair->back();
  const std::optional<Stub> stub = StubIn(stored);
  if (!stub) co_return std::move(stored);
  if (!entry || IsCopyOf(*stub, entry)) co_return std::move(entry);
  if (!*entry && !has_pairs) co_return std::nullopt;
  co_return Fail(Errc::kCorrupt, "the key index lacks the object, or has it damaged");
}

Async<std::vector<ReadValue>> ObjectReader::GetMany(std::vector<Bytes> storage_keys, size_t max_bytes) const {
  Storage* const storage = shard_->env.storage;
  if (std::ranges::none_of(storage_keys, MayHaveStub))
    co_return co_await storage->GetMany(ColumnFamily::kObjects, std::move(storage_keys), max_bytes);
  const bool has_pairs = std::ranges::all_of(storage_keys, [this](const Bytes& key) { return HasPairsAt(key); });
  std::vector<ReadValue> values = co_await storage->GetMany(ColumnFamily::kObjects, storage_keys, max_bytes);
  std::vector<Stored> found;
  for (size_t i = 0; i < values.size(); ++i) found.push_back({std::move(storage_keys[i]), std::move(values[i])});
  const Status resolved = co_await Resolve(storage, has_pairs, max_bytes, &found);
  if (!resolved) co_return std::vector<ReadValue>{Fail(resolved.error())};
  values.clear();
  for (Stored& stored : found) values.push_back(std::move(stored.value));
  co_return values;
}

Async<Status> ObjectReader::Resolve(StorageScanner* source, bool has_pairs, size_t max_bytes,
                                    std::vector<Stored>* found) const {
  size_t kept = 0;
  for (size_t bytes = 0; kept < found->size() && (kept == 0 || bytes < max_bytes); ++kept)
    bytes += BytesWithObject((*found)[kept]);
  found->resize(kept);
  std::vector<Stored*> stubs;
  for (Stored& stored : *found) {
    if (StubIn(stored.value)) stubs.push_back(&stored);
  }
  if (stubs.empty()) co_return Status{};
  // In the order of the key index, since neighbours share a block there.
  std::ranges::sort(stubs, {}, [](const Stored* stub) { return NameIn(stub->storage_key); });
  std::vector<KeyInFamily> keys;
  keys.reserve(stubs.size());
  for (const Stored* stub : stubs) keys.push_back({ColumnFamily::kNames, index_->KeyOfName(NameIn(stub->storage_key))});
  Result<std::vector<ReadValue>> entries = co_await source->GetTogether(std::move(keys));
  if (!entries) co_return Fail(std::move(entries.error()));
  for (size_t i = 0; i < stubs.size(); ++i) {
    ReadValue& value = stubs[i]->value;
    if (IsCopyOf(*StubIn(value), (*entries)[i])) {
      value = std::move((*entries)[i]);
      continue;
    }
    value = co_await ReadPair(source, stubs[i]->storage_key, has_pairs);
    if (!value && value.error().code != Errc::kCorrupt) co_return Fail(value.error());
  }
  co_return Status{};
}

}  // namespace dynamo

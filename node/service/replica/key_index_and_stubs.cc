#include "node/service/replica/key_index_and_stubs.h"

#include <algorithm>
#include <utility>

#include "node/core/antientropy/journal_format.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/core/consistent/range.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/stub.h"
#include "node/core/version/object.h"
#include "node/core/version/ordered_bucket.h"
#include "node/env/synced_write.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/membership/node_identity.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

// The partitions that are complete, each with the prefix of its index.
constexpr const char* kCompletePrefix = "names/";
// Follows those. It exists once the store may have stubs, and has the prefix of their entries.
constexpr const char* kPrefixWithIdsKey = "names/with-ids";
constexpr size_t kNamesPageItems = 4096;
// After a failed read or write, or damaged objects, which the other owners repair.
constexpr Duration kCollectAgainAfter{30'000'000};

// No encoded object begins so.
constexpr char kOnlyTimestamp = 0;

// Such a copy adds little to its entry.
constexpr size_t kAlwaysCopiedBytes = 256;

Bytes OrderedEntryOf(const ObjectKey& key, const Bytes& object) {
  if (object.size() <= kAlwaysCopiedBytes || (object.size() <= KeyIndex::kCopiedBytesMax && IsReadWithNeighbours(key)))
    return object;
  Bytes entry(1, kOnlyTimestamp);
  ByteWriter(&entry).U64(KeyIndex::TimestampIn(object));
  // Earlier releases ignore what follows the timestamp.
  if (object.size() <= KeyIndex::kCopiedBytesMax) entry += 's';
  return entry;
}

}  // namespace

bool KeyIndex::LacksSmallCopy(std::string_view entry) {
  return entry.starts_with(kOnlyTimestamp) && entry.size() > 1 + sizeof(uint64_t);
}

bool KeyIndex::HasCopy(std::string_view entry) { return !entry.empty() && !entry.starts_with(kOnlyTimestamp); }

bool KeyIndex::GetsStub(std::string_view storage_key, std::string_view object) {
  return object.size() <= kCopiedBytesMax && MayHaveStub(storage_key);
}

uint64_t KeyIndex::TimestampIn(std::string_view entry) {
  if (entry.starts_with(kOnlyTimestamp)) return ByteReader(entry.substr(1)).U64();
  return DecodeObjectHeader(entry).value_or(ObjectHeader()).timestamp;
}

KeyIndex::KeyIndex(ShardContext* shard)
    : shard_(shard),
      throttle_(&shard->env, &shard->background_admission, Urgency::kScheduled,
                shard->config->transfer_bytes_per_second) {}

Async<Status> KeyIndex::Load() {
  const Result<uint64_t> first_boot = co_await FirstBootOfNames(shard_->env);
  if (!first_boot) co_return Fail(first_boot.error());
  prefix_.clear();
  ByteWriter(&prefix_).U64(*first_boot);
  const auto stored = co_await shard_->env.storage->Scan(ColumnFamily::kMeta, kCompletePrefix,
                                                         EndOfPrefix(kCompletePrefix), kPartitionsMax + 1, 1u << 24);
  if (!stored) co_return Fail(stored.error());
  writes_stubs_ = !stored->empty() && stored->back().key == kPrefixWithIdsKey;
  prefix_with_ids_ = writes_stubs_ ? stored->back().value : prefix_;
  complete_.assign(shard_->topology().partitions, false);
  for (const KeyValue& entry : *stored) {
    ByteReader key(std::string_view(entry.key).substr(std::string_view(kCompletePrefix).size()));
    const PartitionId partition = key.U32();
    if (partition < complete_.size() && entry.value == prefix_) complete_[partition] = true;
  }
  incomplete_ = 0;
  for (PartitionId partition = 0; partition < complete_.size(); ++partition) {
    if (IsHere(partition) && !complete_[partition]) ++incomplete_;
  }
  co_return Status{};
}

Async<Status> KeyIndex::BeginStubs() {
  // Rule S1.
  if (Status raised = co_await shard_->env.storage->RaiseFormat(); !raised) co_return raised;
  Status stored = co_await StoreMeta(shard_->env.storage, kPrefixWithIdsKey, prefix_with_ids_);
  writes_stubs_ = stored.has_value();
  co_return stored;
}

Bytes KeyIndex::KeyOfName(std::string_view name) const {
  const Bytes& prefix = name.starts_with(kNamesWithIds) ? prefix_with_ids_ : prefix_;
  Bytes key;
  key.reserve(prefix.size() + name.size());
  key.append(prefix).append(name);
  return key;
}

Bytes KeyIndex::KeyOfBucket(std::string_view type, std::string_view bucket) const {
  Bytes name;
  ByteWriter out(&name);
  out.String(type);
  out.String(bucket);
  return KeyOfName(name);
}

Async<Result<std::optional<Bytes>>> KeyIndex::NextBucketWithId(Bytes after) const {
  const Bytes all = KeyOfName(kNamesWithIds);
  Bytes begin = after.empty() ? all : EndOfPrefix(KeyOfBucket(kTablesType, after));
  const auto first = co_await shard_->env.storage->Scan(ColumnFamily::kNames, std::move(begin), EndOfPrefix(all), 1, 1);
  if (!first) co_return Fail(first.error());
  if (first->empty()) co_return std::nullopt;
  co_return std::optional<Bytes>(BucketWithIdIn(std::string_view(first->front().key).substr(prefix_.size())));
}

WriteOp KeyIndex::NameOp(std::string_view storage_key, bool has_value) const {
  const auto kind = has_value ? WriteOp::Kind::kPut : WriteOp::Kind::kDelete;
  return {kind, ColumnFamily::kNames, KeyOfName(NameIn(storage_key)), {}};
}

void KeyIndex::OnWrite(const PlacedKey& key, ValuePresence change, WriteOps* ops) {
  if (collecting_ == key.partition) written_.insert(key.position);
  if (change.before == true && MayExpire(key.key)) replaced_key_bytes_ += key.storage_key.size();
  if (change.after && IsReadInRanges(key.key)) {
    const auto put = std::find_if(ops->rbegin(), ops->rend(), [&key](const WriteOp& op) {
      return op.family == ColumnFamily::kObjects && op.key == key.storage_key;
    });
    WriteOp name = NameOp(key.storage_key, /*has_value=*/true);
    if (put != ops->rend() && writes_stubs_ && GetsStub(key.storage_key, put->value)) {
      name.value = std::exchange(put->value, StubOf(put->value));
    } else if (put != ops->rend()) {
      name.value = OrderedEntryOf(key.key, put->value);
    }
    return ops->push_back(std::move(name));
  }
  if (change.before == change.after && complete(key.partition)) return;
  ops->push_back(NameOp(key.storage_key, change.after));
}

void KeyIndex::OnWriteFailed(PartitionId partition) {
  if (collecting_ == partition) collecting_.reset();
}

Async<> KeyIndex::Run(std::function<Async<Status>(PartitionId)> prepare) {
  const uint32_t to_collect = incomplete_;
  while (incomplete_ > 0) {
    for (PartitionId partition = 0; partition < complete_.size(); ++partition) {
      if (!IsHere(partition) || complete_[partition]) continue;
      const Status prepared = co_await prepare(partition);
      if (!prepared) continue;
      collecting_ = partition;
      const bool is_complete = co_await Collect(partition);
      collecting_.reset();
      written_.clear();
      if (!is_complete) continue;
      complete_[partition] = true;
      --incomplete_;
    }
    if (incomplete_ == 0) break;
    co_await shard_->env.Sleep(kCollectAgainAfter);
  }
  if (to_collect > 0) {
    shard_->env.log.Info("names_collected shard={} partitions={}", shard_->env.link->self(), to_collect);
  }
  if (shard_->env.link->self() == 0) co_await DeleteOlder();
}

void KeyIndex::AddCollected(const KeyValue& object, WriteOps* ops) const {
  ops->push_back(NameOp(object.key, /*has_value=*/true));
  const Result<KeyPtr> key = PlaceStorageKey(object.key, shard_->topology());
  if (key && IsReadInRanges((*key)->key)) ops->back().value = OrderedEntryOf((*key)->key, object.value);
  auto note = key ? ExpiryNote(prefix_, **key, object.value, shard_->CorrectedWallTime()) : std::nullopt;
  if (note) ops->push_back(std::move(*note));
}

Async<bool> KeyIndex::Collect(PartitionId partition) {
  if (!co_await CollectNames(partition)) co_return false;
  for (Bytes bucket; prefix_with_ids_ != prefix_;) {
    const Result<std::optional<Bytes>> next = co_await NextBucketWithId(bucket);
    if (!next) co_return false;
    if (!*next) break;
    bucket = **next;
    if (!co_await DeleteEntriesWithoutObjects(partition, bucket)) co_return false;
  }
  WriteOps complete{{WriteOp::Kind::kPut, ColumnFamily::kMeta, kCompletePrefix, prefix_}};
  ByteWriter(&complete.front().key).U32(partition);
  co_return co_await WriteCollected(partition, std::move(complete));
}

// Writes are visible in their order, so the next read has all that began before this one. After a failed write of an
// object, `written_` misses later ones.
Async<bool> KeyIndex::WriteCollected(PartitionId partition, WriteOps ops) {
  if (collecting_ != partition) co_return false;
  written_.clear();
  const auto written = co_await shard_->env.storage->Write(std::move(ops));
  co_return written&& collecting_ == partition;
}

Async<bool> KeyIndex::CollectNames(PartitionId partition) {
  const ObjectReader reader(shard_, this);
  ObjectScan scan(&reader, LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1),
                  ObjectScan::Shows::kAlsoLostObjects);
  WriteOps ops;
  uint64_t bytes = 0;
  while (co_await WriteCollected(partition, std::exchange(ops, {}))) {
    if (scan.at_end()) co_return true;
    co_await throttle_.Spend(bytes);
    const auto page = co_await scan.Next(kNamesPageItems, shard_->config->background_page_bytes);
    if (!page || scan.unreadable() > 0) break;
    bytes = BytesOf(*page);
    for (const KeyValue& item : *page) {
      const Result<ObjectHeader> header = item.value.empty() ? ObjectHeader() : DecodeValueHeader(item.value);
      if (!header) co_return false;
      if (written_.contains(PositionOfStorageKey(item.key))) continue;
      if (header->has_value) AddCollected(item, &ops);
      // Rule S4.
      if (item.value.empty()) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kObjects, item.key, {}});
    }
  }
  co_return false;
}

// Rule S4.
Async<bool> KeyIndex::DeleteEntriesWithoutObjects(PartitionId partition, Bytes bucket) {
  Storage* const storage = shard_->env.storage;
  const size_t page_bytes = shard_->config->background_page_bytes;
  const Bytes names = KeyOfBucket(kTablesType, bucket);
  const consistent::Range range = consistent::Range{bucket}.Within(partition);
  const Bytes end = range.end.empty() ? EndOfPrefix(names) : names + range.end;
  for (Bytes begin = names + range.begin;;) {
    const auto page = co_await storage->Scan(ColumnFamily::kNames, begin, end, kNamesPageItems, page_bytes);
    if (!page || page->empty()) co_return page.has_value();
    begin = page->back().key + '\0';
    std::vector<Bytes> keys;
    for (const KeyValue& entry : *page)
      keys.push_back(StorageKeyOf({kTablesType, bucket, entry.key.substr(names.size())}, shard_->topology().ring_seed));
    std::ranges::sort(keys);
    std::vector<size_t> lost;
    const auto look = [&lost](size_t index, const ReadValue& stored) {
      if (stored && !HasValue(stored->value_or(Bytes()))) lost.push_back(index);
    };
    if (!co_await ReadSorted(StoredIn(storage, ColumnFamily::kObjects), keys, page_bytes, look)) co_return false;
    WriteOps ops;
    for (const size_t index : lost) {
      if (!written_.contains(PositionOfStorageKey(keys[index])))
        ops.push_back(NameOp(keys[index], /*has_value=*/false));
    }
    if (!co_await WriteCollected(partition, std::move(ops))) co_return false;
    co_await throttle_.Spend(BytesOf(*page));
  }
}

// Prefixes increase from one index to the next.
Async<> KeyIndex::DeleteOlder() {
  if (prefix_with_ids_ == prefix_) co_return co_await DeleteRange({}, prefix_);
  // Rule S2.
  const Bytes kept = KeyOfName(kNamesWithIds);
  co_await DeleteRange({}, kept);
  co_await DeleteRange(EndOfPrefix(kept), prefix_);
}

// Page by page, because the store has no range deletions.
Async<> KeyIndex::DeleteRange(Bytes begin, Bytes end) {
  Storage* storage = shard_->env.storage;
  for (;;) {
    const auto page = co_await storage->Scan(ColumnFamily::kNames, begin, end, kNamesPageItems,
                                             shard_->config->background_page_bytes);
    if (page && page->empty()) co_return;
    WriteOps ops;
    for (size_t i = 0; page && i < page->size(); ++i) {
      ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kNames, (*page)[i].key, {}});
    }
    const auto deleted = co_await storage->Write(std::move(ops));
    if (page && deleted) {
      begin = page->back().key;
      co_await throttle_.Spend(BytesOf(*page));
    } else {
      co_await shard_->env.Sleep(kCollectAgainAfter);
    }
  }
}

}  // namespace dynamo

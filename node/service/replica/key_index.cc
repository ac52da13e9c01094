#include "node/service/replica/key_index.h"

#include <algorithm>
#include <utility>

#include "node/core/antientropy/leaf_range.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/core/version/ordered_bucket.h"
#include "node/service/base/range_scan.h"
#include "node/service/membership/node_identity.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

// The partitions that are complete, each with the prefix of its index.
constexpr const char* kCompletePrefix = "names/";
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
                                                         EndOfPrefix(kCompletePrefix), kPartitionsMax, 1u << 24);
  if (!stored) co_return Fail(stored.error());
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

WriteOp KeyIndex::NameOp(std::string_view storage_key, bool has_value) const {
  const auto kind = has_value ? WriteOp::Kind::kPut : WriteOp::Kind::kDelete;
  return {kind, ColumnFamily::kNames, Bytes(prefix_).append(storage_key.substr(kHash128Bytes)), {}};
}

void KeyIndex::OnWrite(const PlacedKey& key, ValuePresence change, WriteOps* ops) {
  if (collecting_ == key.partition) written_.insert(key.position);
  if (change.after && IsReadInRanges(key.key)) {
    const auto put = std::find_if(ops->rbegin(), ops->rend(), [&key](const WriteOp& op) {
      return op.family == ColumnFamily::kObjects && op.key == key.storage_key;
    });
    WriteOp name = NameOp(key.storage_key, /*has_value=*/true);
    if (put != ops->rend()) name.value = OrderedEntryOf(key.key, put->value);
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
      co_await Collect(partition);
      collecting_.reset();
      written_.clear();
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

// Leaves the partition incomplete if anything fails. After a failed write of an object, `written_` misses later ones.
Async<> KeyIndex::Collect(PartitionId partition) {
  Storage* storage = shard_->env.storage;
  const uint32_t partitions = shard_->topology().partitions;
  RangeScan scan(storage, ColumnFamily::kObjects, partitions, LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1));
  collecting_ = partition;
  WriteOps names;
  uint64_t bytes = 0;
  for (;;) {
    // Writes are visible in their order: the next page has all that began before this one.
    written_.clear();
    const auto written = co_await storage->Write(std::exchange(names, {}));
    if (!written || collecting_ != partition) co_return;
    if (scan.at_end()) break;
    co_await throttle_.Spend(bytes);
    const auto page = co_await scan.Next(kNamesPageItems, shard_->config->background_page_bytes);
    if (!page || scan.unreadable() > 0 || collecting_ != partition) co_return;
    bytes = BytesOf(*page);
    for (const KeyValue& item : *page) {
      const Result<ObjectHeader> header = DecodeValueHeader(item.value);
      if (!header) co_return;
      const bool is_written = written_.contains(PositionOfStorageKey(item.key));
      if (header->has_value && !is_written) AddCollected(item, &names);
    }
  }
  WriteOp complete{WriteOp::Kind::kPut, ColumnFamily::kMeta, kCompletePrefix, prefix_};
  ByteWriter(&complete.key).U32(partition);
  names.push_back(std::move(complete));
  const auto written = co_await storage->Write(std::move(names));
  if (!written) co_return;
  complete_[partition] = true;
  --incomplete_;
}

// Page by page, because the store has no range deletions. Prefixes increase from one index to the next.
Async<> KeyIndex::DeleteOlder() {
  Storage* storage = shard_->env.storage;
  Bytes begin;
  for (;;) {
    const auto page = co_await storage->Scan(ColumnFamily::kNames, begin, prefix_, kNamesPageItems,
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

// Where the objects of tables are: their buckets and keys, and the stored form of an item.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/hash.h"
#include "node/core/consistent/range.h"
#include "node/core/consistent/step.h"
#include "node/core/table/definition.h"
#include "node/core/table/expression/expression.h"

namespace dynamo::table {

using consistent::KeyName;
using consistent::Range;

inline constexpr size_t kPartitionKeyBytesMax = 2048, kSortKeyBytesMax = 1024;
inline constexpr uint32_t kCatalogPartition = 0;

// The byte that follows the mark of an ordered bucket.
enum class BucketKind : char {
  kNone = 0,
  kCatalog = 'c',
  kTasks = 'w',
  kItems = 't',
  kLocalIndex = 'l',
  kGlobalIndex = 'g',
  kFences = 'f',
  kFeeds = 'r',
  kMarks = 'm',
  kParked = 'q',
  kStream = 's',
  kStatuses = 'x',
  kPrepared = 'p',
  kOutbox = 'o',
  kDeleteMarkers = 'd',
  kPartsOfRedisKeys = kBucketOfPartsKind
};
BucketKind KindOf(std::string_view bucket);
// Of a bucket of items, of an index, or of a replica.
uint64_t IdOf(std::string_view bucket);

// Whether owners drop the keys of such a bucket once it is deleted. No item and no index entry has a bare prefix as its
// key.
inline bool IsDroppable(BucketKind kind) {
  return kind == BucketKind::kItems || kind == BucketKind::kLocalIndex || kind == BucketKind::kGlobalIndex;
}

// Whether the key is that of an item in a table without a sort key. Also true for one in 65,536 other items.
bool IsWholeCollection(std::string_view bucket, std::string_view key);

// The condition of a Query on the sort attribute that follows those with a fixed value.
struct SortCondition {
  Op op = Op::kEqual;  // A comparison other than kNotEqual, kBetween or kBeginsWith.
  Value value, upper = {};
};

// Of a record in its shard. The default precedes all records.
struct StreamPosition {
  consistent::Version version = 0;
  uint64_t count = 0;

  friend auto operator<=>(const StreamPosition&, const StreamPosition&) = default;
  static auto Fields(auto& self) { return std::tie(self.version, self.count); }
};
// `shard`: the key that Layout::Shard returns.
Bytes KeyInShard(Bytes shard, StreamPosition position);
StreamPosition PositionInShard(std::string_view key);

// `index`: nullptr for the table itself.
class Layout {
 public:
  explicit Layout(uint32_t partitions) : partitions_(partitions) {}

  uint32_t partitions() const { return partitions_; }
  Bytes Bucket(BucketKind kind) const { return OrderedBucket(partitions_, Bytes(1, static_cast<char>(kind))); }
  Bytes Bucket(const Schema& schema, const Index* index) const;
  Bytes Bucket(BucketKind kind, uint64_t id) const;

  // nullopt: an attribute of the key is absent, empty, too long or of another type.
  std::optional<KeyName> NameOf(const Schema& schema, const Index* index, std::string_view item) const;
  // `fixed`: the values of the first attributes of the key, at least those of the partition key.
  Range Query(const Schema& schema, const Index* index, std::span<const Value> fixed,
              const std::optional<SortCondition>& next = {}) const;
  // An equal share of the prefixes.
  Range Segment(const Schema& schema, const Index* index, uint64_t segment = 0, uint64_t segments = 1) const;

  KeyName Fence(uint32_t partition) const { return InPartition(BucketKind::kFences, partition, {}); }
  // Ascends with the version, and within one change with the count.
  KeyName FeedEntry(uint32_t partition, consistent::Version version, uint64_t count = 0) const {
    return InPartition(BucketKind::kFeeds, partition, {version, count});
  }
  KeyName Mark(uint32_t target, uint32_t source) const { return InPartition(BucketKind::kMarks, target, {source}); }

  // The queue of a parked target, at the source. The key of each change begins with this key, and ends with that of its
  // entry.
  KeyName Queue(uint32_t source, uint32_t target) const { return InPartition(BucketKind::kParked, source, {target}); }

  // Holds the key of the last trimmed record. The keys of the records begin with this key.
  KeyName Shard(uint64_t stream_id, uint32_t shard) const;
  Range ShardRecords(uint64_t stream_id, uint32_t shard, StreamPosition from = {}) const;

  // Holds the partition's ReplicaRecord. The keys of its outbox begin with this key.
  KeyName RecordOf(ReplicaId replica, uint32_t partition) const;
  // `end`: the position that follows the entry.
  KeyName OutboxEntry(ReplicaId replica, uint32_t partition, uint64_t end) const;
  KeyName DeleteMarker(ReplicaId replica, Bytes key) const {
    return {Bucket(BucketKind::kDeleteMarkers, replica), std::move(key)};
  }

  KeyName StatusOf(const Hash128& token) const { return {Bucket(BucketKind::kStatuses), ToBytes(token)}; }
  // Names another status of the token, in this partition.
  Hash128 TokenIn(uint32_t partition, const Hash128& token) const;
  KeyName Prepared(uint32_t partition, uint64_t transaction, uint64_t item) const {
    return InPartition(BucketKind::kPrepared, partition, {transaction, item});
  }

  // `name`: the table's name, a slash and the label.
  KeyName StreamEntryOf(std::string_view name) const { return InCatalog("stream/", name); }
  KeyName CatalogHead() const { return InCatalog("head", ""); }
  KeyName DefinitionOf(std::string_view table) const { return InCatalog("name/", table); }
  KeyName NameOfId(uint64_t table_id) const { return InCatalog("id/", std::to_string(table_id)); }
  // Has the name of a table that the cluster is restoring. Without an id: the prefix of all such keys.
  KeyName RestoreOf(std::optional<uint64_t> table_id) const {
    return InCatalog("restore/", table_id ? std::to_string(*table_id) : "");
  }
  KeyName StateOfLog() const { return InCatalog("log", ""); }
  KeyName RunningExports() const { return InCatalog("exports", ""); }
  KeyName EndedExport(std::string_view id) const { return InCatalog("export/", id); }
  KeyName TaskOf(Revision revision, uint64_t count) const {
    return InPartition(BucketKind::kTasks, kCatalogPartition, {revision, count});
  }

 private:
  KeyName InPartition(BucketKind kind, uint32_t partition, std::initializer_list<uint64_t> numbers) const;
  KeyName InCatalog(std::string_view kind, std::string_view name) const;

  uint32_t partitions_;
};

// The attributes from which Layout::NameOf has made the key of an item, in a table with this key. kCorrupt: malformed.
Result<Item> KeyAttributesOf(const KeySchema& schema, std::string_view key);

// The value of an item's object, or of an index entry: a version byte, the expiry, the size, then the attributes.
struct StoredItem {
  uint64_t expiry_seconds = 0;  // 0: never.
  size_t size = 0;
  std::string_view item;
};
// DynamoDB ignores an expiry that is more than five years past.
inline bool IsTooLongAgo(uint64_t expiry_seconds, WallMicros now) {
  return expiry_seconds + uint64_t{1826} * 86'400 < now / 1'000'000;
}
Bytes EncodeStoredItem(std::string_view item, uint64_t expiry_seconds = 0);
// Points into `stored`, which is empty for an absent item. kCorrupt: malformed.
Result<StoredItem> DecodeStoredItem(std::string_view stored);
// Of an encoded object; empty for a tombstone. kCorrupt: malformed.
Result<Bytes> ValueOfObject(std::string_view object);

}  // namespace dynamo::table

#include "node/core/table/layout.h"

#include <map>

#include "common/base/prefix.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/key_values.h"

namespace dynamo::table {
namespace {

constexpr uint8_t kItemFormat = 1;
constexpr size_t kKindOffset = kOrderedMark.size() + 1;

Bytes KeyOfValues(const Schema& schema, const Index* index, std::span<const Value> values) {
  const auto hashed =
      static_cast<size_t>(std::ranges::count(index != nullptr ? index->key : schema.key, false, &KeyAttribute::sorts));
  Bytes key;
  for (const Value value : values.first(hashed)) AppendKeyValue(value, &key);
  // A local index has the prefix of its item.
  key.insert(0, KeyOfPrefix(HashOf(key, index != nullptr && index->global ? index->id : schema.seed_of_keys()).high %
                            kPrefixes));
  for (const Value value : values.subspan(hashed)) AppendKeyValue(value, &key);
  return key;
}

bool CollectKeyValues(const KeySchema& key, std::string_view item, std::vector<Value>* values) {
  for (const KeyAttribute& attribute : key) {
    const Value value = AttributeOf(item, attribute.name).value_or(Value());
    const size_t bytes_max = attribute.sorts ? kSortKeyBytesMax : kPartitionKeyBytesMax;
    if (value.type != attribute.type || value.payload.empty() || value.payload.size() > bytes_max) return false;
    values->push_back(value);
  }
  return true;
}

}  // namespace

BucketKind KindOf(std::string_view bucket) {
  return PartitionBitsOf(bucket) != 0 && bucket.size() > kKindOffset ? BucketKind{bucket[kKindOffset]}
                                                                     : BucketKind::kNone;
}

uint64_t IdOf(std::string_view bucket) { return ByteReader(bucket.substr(kKindOffset + 1)).U64(); }

// The prefix is a hash of the partition key, and the name of the bucket ends with the seed of that hash.
bool IsWholeCollection(std::string_view bucket, std::string_view key) {
  constexpr size_t kPrefixBytes = kPrefixBits / 8;
  if (KindOf(bucket) != BucketKind::kItems || key.size() <= kPrefixBytes) return false;
  const uint64_t seed = ByteReader(bucket.substr(bucket.size() - std::min(bucket.size(), sizeof(uint64_t)))).U64();
  return HashOf(key.substr(kPrefixBytes), seed).high % kPrefixes == PrefixOfKey(key);
}

Hash128 Layout::TokenIn(uint32_t partition, const Hash128& token) const {
  const int bits = std::countr_zero(partitions_);
  return {uint64_t{partition} << (64 - bits) | token.high >> bits, ~token.low};
}

Bytes Layout::Bucket(BucketKind kind, uint64_t id) const {
  Bytes bucket = Bucket(kind);
  ByteWriter(&bucket).U64(id);
  return bucket;
}

Bytes Layout::Bucket(const Schema& schema, const Index* index) const {
  if (index != nullptr) return Bucket(index->global ? BucketKind::kGlobalIndex : BucketKind::kLocalIndex, index->id);
  Bytes bucket = Bucket(BucketKind::kItems, schema.id);
  if (schema.first_id) ByteWriter(&bucket).U64(*schema.first_id);
  return bucket;
}

KeyName Layout::RecordOf(ReplicaId replica, uint32_t partition) const {
  KeyName name{Bucket(BucketKind::kOutbox, replica), {}};
  name.key = FirstKeyIn(name.bucket, partition);
  return name;
}

KeyName Layout::OutboxEntry(ReplicaId replica, uint32_t partition, uint64_t end) const {
  KeyName name = RecordOf(replica, partition);
  ByteWriter(&name.key).U64(end);
  return name;
}

std::optional<KeyName> Layout::NameOf(const Schema& schema, const Index* index, std::string_view item) const {
  std::vector<Value> values;
  if (index != nullptr && !CollectKeyValues(index->key, item, &values)) return std::nullopt;
  if (!CollectKeyValues(schema.key, item, &values)) return std::nullopt;
  return KeyName{Bucket(schema, index), KeyOfValues(schema, index, values)};
}

Range Layout::Query(const Schema& schema, const Index* index, std::span<const Value> fixed,
                    const std::optional<SortCondition>& next) const {
  const Bytes base = KeyOfValues(schema, index, fixed);
  Range range{Bucket(schema, index), base, EndOfPrefix(base)};
  if (!next) return range;
  const Op op = next->op;
  Bytes lower = base, upper = base;
  AppendKeyValue(next->value, &lower);
  AppendKeyValue(op == Op::kBetween ? next->upper : next->value, &upper);
  if (op == Op::kBeginsWith) upper = lower.erase(lower.size() - kEndOfText.size());
  if (op != Op::kLess && op != Op::kLessOrEqual) range.begin = op == Op::kGreater ? EndOfPrefix(lower) : lower;
  if (op != Op::kGreater && op != Op::kGreaterOrEqual) range.end = op == Op::kLess ? upper : EndOfPrefix(upper);
  return range;
}

Range Layout::Segment(const Schema& schema, const Index* index, uint64_t segment, uint64_t segments) const {
  const auto first_key = [segments](uint64_t of) {
    return KeyOfPrefix(static_cast<uint32_t>(of * kPrefixes / segments));
  };
  return {Bucket(schema, index), first_key(segment), first_key(segment + 1)};
}

Bytes KeyInShard(Bytes shard, StreamPosition position) {
  for (const uint64_t number : {position.version, position.count}) ByteWriter(&shard).U64(number);
  return shard;
}

StreamPosition PositionInShard(std::string_view key) {
  ByteReader in(key);
  in.Raw(kPrefixBits / 8);
  return {in.U64(), in.U64()};
}

KeyName Layout::Shard(uint64_t stream_id, uint32_t shard) const {
  // This step, the golden section, spreads any number of shards evenly, and gives each its own prefix.
  constexpr uint64_t kStep = 40'503;
  return {Bucket(BucketKind::kStream, stream_id), KeyOfPrefix((stream_id + shard * kStep) % kPrefixes)};
}

Range Layout::ShardRecords(uint64_t stream_id, uint32_t shard, StreamPosition from) const {
  const KeyName name = Shard(stream_id, shard);
  return {name.bucket, KeyInShard(name.key, from), KeyInShard(name.key, {UINT64_MAX})};
}

KeyName Layout::InPartition(BucketKind kind, uint32_t partition, std::initializer_list<uint64_t> numbers) const {
  KeyName name{Bucket(kind), {}};
  name.key = FirstKeyIn(name.bucket, partition);
  for (const uint64_t number : numbers) ByteWriter(&name.key).U64(number);
  return name;
}

KeyName Layout::InCatalog(std::string_view kind, std::string_view name) const {
  KeyName entry = InPartition(BucketKind::kCatalog, kCatalogPartition, {});
  entry.key.append(kind).append(name);
  return entry;
}

Result<Item> KeyAttributesOf(const KeySchema& schema, std::string_view key) {
  key.remove_prefix(std::min<size_t>(key.size(), kPrefixBits / 8));
  std::map<std::string_view, OwnedValue> values;
  for (const KeyAttribute& attribute : schema) {
    std::optional<OwnedValue> value = TakeKeyValue(attribute.type, &key);
    if (!value) return Fail(MalformedRecord());
    values[attribute.name] = *std::move(value);
  }
  Item item;
  for (const auto& [name, value] : values) AppendElement(Type::kMap, {name, value}, &item);
  return item;
}

Bytes EncodeStoredItem(std::string_view item, uint64_t expiry_seconds) {
  Bytes stored = Encode(kItemFormat, expiry_seconds, ItemSize(item));
  stored += item;
  return stored;
}

Result<StoredItem> DecodeStoredItem(std::string_view stored) {
  if (stored.empty()) return StoredItem();
  ByteReader in(stored);
  if (in.U8() != kItemFormat) in.Invalidate();
  const StoredItem decoded{in.Varint(), in.Varint(), in.Raw(in.remaining())};
  if (!in.ok()) return Fail(MalformedRecord());
  return decoded;
}

Result<Bytes> ValueOfObject(std::string_view object) {
  return FirstValueIn(object).map([](std::string_view value) { return Bytes(value); });
}

}  // namespace dynamo::table

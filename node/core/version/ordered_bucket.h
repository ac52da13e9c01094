// Ordered buckets, which hold the data of tables, and the parts and locks of consistent Redis keys.
// The first two bytes of a key, its *prefix*, choose its partition, so
// that a range of keys can be read from one partition. The hash of the key chooses the position within the partition,
// so that keys with one prefix spread over all leaves of the Merkle tree.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <string_view>

#include "node/core/version/object_key.h"

namespace dynamo {

// Only these bucket types have ordered buckets.
inline constexpr char kTablesType[] = "tables";
inline constexpr std::string_view kRedisTypeName = "redis", kConsistentRedisTypeName = "redis-consistent";
inline bool IsTypeOfRedis(std::string_view type) { return type == kRedisTypeName || type == kConsistentRedisTypeName; }

// Begins the name of an ordered bucket. The next byte is the binary logarithm of the number of partitions.
inline constexpr std::string_view kOrderedMark{"\1\0\xff", 3};
// Follows that byte in the buckets that have the parts of Redis keys.
inline constexpr char kBucketOfPartsKind = 'h';
inline constexpr int kPrefixBits = 16;
inline constexpr uint32_t kPrefixes = 1u << kPrefixBits;

// 0: the name is not that of an ordered bucket.
inline int PartitionBitsOf(std::string_view bucket) {
  if (bucket.size() <= kOrderedMark.size() || !bucket.starts_with(kOrderedMark)) return 0;
  const int bits = static_cast<uint8_t>(bucket[kOrderedMark.size()]);
  return bits <= kPrefixBits ? bits : 0;
}

inline bool IsOrdered(std::string_view type, std::string_view bucket) {
  return PartitionBitsOf(bucket) != 0 && (type == kTablesType || IsTypeOfRedis(type));
}
inline bool IsOrdered(const ObjectKey& key) { return IsOrdered(key.type, key.bucket); }

// `partitions`: a power of two.
inline Bytes OrderedBucket(uint32_t partitions, std::string_view name) {
  return Bytes(kOrderedMark).append(1, static_cast<char>(std::countr_zero(partitions))).append(name);
}

// Of the bucket of a table, an index, a stream or a replica: the mark, the bits, a byte for the kind, and an id.
inline constexpr size_t kBucketWithIdBytes = 13;
// Begins the names (object_key.h) of all keys in such buckets, and no others.
inline constexpr std::string_view kNamesWithIds{"\6tables\x0d\1\0\xff", 11};
// Of such a name without its key.
inline constexpr size_t kNameOfBucketWithIdBytes = kNamesWithIds.size() - kOrderedMark.size() + kBucketWithIdBytes;

// nullopt: the name is in no such bucket.
inline std::optional<std::string_view> BucketWithIdIn(std::string_view name) {
  if (name.size() < kNameOfBucketWithIdBytes || !name.starts_with(kNamesWithIds)) return std::nullopt;
  return name.substr(kNameOfBucketWithIdBytes - kBucketWithIdBytes, kBucketWithIdBytes);
}

inline uint64_t IdOfBucket(std::string_view bucket_with_id) {
  return ByteReader(bucket_with_id.substr(kBucketWithIdBytes - sizeof(uint64_t))).U64();
}

inline uint32_t PrefixOfKey(std::string_view key) {
  ByteReader in(key);
  const uint32_t high = in.U8();
  return high << 8 | in.U8();
}

// The lowest key with this prefix. Empty for kPrefixes, which is the open end of a range.
inline Bytes KeyOfPrefix(uint32_t prefix) {
  return prefix == kPrefixes ? Bytes() : Bytes{static_cast<char>(prefix >> 8), static_cast<char>(prefix)};
}

inline uint32_t PartitionOfPrefix(uint32_t prefix, uint32_t partitions) { return prefix * partitions / kPrefixes; }

inline uint32_t PartitionIn(std::string_view bucket, std::string_view key) {
  return PrefixOfKey(key) >> (kPrefixBits - PartitionBitsOf(bucket));
}

inline Bytes FirstKeyIn(std::string_view bucket, uint32_t partition) {
  return KeyOfPrefix(partition << (kPrefixBits - PartitionBitsOf(bucket)));
}

}  // namespace dynamo

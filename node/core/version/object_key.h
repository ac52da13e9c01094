// Names of objects and their positions on the ring.
#pragma once

#include <compare>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/result.h"

namespace dynamo {

// Identifies an object by bucket type, bucket and key, which are arbitrary byte strings.
struct ObjectKey {
  std::string type;
  std::string bucket;
  std::string key;

  friend auto operator<=>(const ObjectKey&, const ObjectKey&) = default;
};

// The key's position on the ring: XXH3-128 of the length-prefixed parts, with a seed for each cluster. The prefixes
// keep different keys with the same concatenation apart.
//
// Of a key in a bucket whose name begins with kPositionInKeyMark, the first kPositionInKeyBytes are those of its
// position. Ordered buckets have a similar rule (ordered_bucket.h).
Hash128 PositionOf(const ObjectKey& key, uint64_t ring_seed);

inline constexpr char kPositionInKeyMark = '\0';
inline constexpr size_t kPositionInKeyBytes = 6;

// The same for a *name*: a storage key without its position.
Hash128 PositionOfName(std::string_view name, uint64_t ring_seed);

// Layout: 128-bit position | varint length + type | varint length + bucket | key. Stored keys are thus in ring order,
// and a partition is one contiguous range.
Bytes StorageKeyOf(const ObjectKey& key, uint64_t ring_seed);
// Parses without hashing again. kCorrupt: malformed.
Result<ObjectKey> ParseStorageKey(std::string_view storage_key);
// Returns the first 16 bytes.
Hash128 PositionOfStorageKey(std::string_view storage_key);

// Returns "type/bucket/key" with unprintable bytes escaped.
std::string EscapedName(const ObjectKey& key);

}  // namespace dynamo

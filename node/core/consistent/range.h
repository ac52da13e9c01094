// A range of keys in an ordered bucket (core/version/ordered_bucket.h), and a page of its objects.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/core/version/object.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::consistent {

inline constexpr uint32_t kPageKeysMax = 1024;
inline constexpr size_t kPageBytesMax = 1u << 20;

struct Range {
  Bytes bucket;
  Bytes begin = {}, end = {};  // Without `end`. An empty end is the end of the bucket.
  bool backward = false;
  // A page ends with the object that reaches one of these limits.
  uint32_t keys_max = kPageKeysMax;
  size_t bytes_max = kPageBytesMax;

  bool empty() const { return !end.empty() && begin >= end; }
  bool Contains(const Bytes& key) const { return key >= begin && (end.empty() || key < end); }

  void BeginAt(const Bytes& key) { begin = std::max(begin, key); }
  void EndAt(const Bytes& key) {
    if (end.empty() || (!key.empty() && key < end)) end = key;
  }
  // These two keep what follows the key in the range's direction, and all the rest.
  void KeepAfter(const Bytes& key) { backward ? EndAt(key) : BeginAt(key + '\0'); }
  void KeepThrough(const Bytes& key) { backward ? BeginAt(key) : EndAt(key + '\0'); }

  Range Within(uint32_t partition) const {
    Range part = *this;
    part.BeginAt(FirstKeyIn(bucket, partition));
    part.EndAt(FirstKeyIn(bucket, partition + 1));
    return part;
  }
};

struct Page {
  std::vector<std::pair<Bytes, Sibling>> values;  // By key, in the range's direction. No tombstones.
  // The page has all values through this key, and more may follow, also if the page is empty. nullopt: none follow.
  std::optional<Bytes> through;
};

}  // namespace dynamo::consistent

// The mapping between ring positions and the leaves of a partition's Merkle tree.
//
// A partition is divided into kTreeLeaves equal ranges. Stored keys are in ring order, so a leaf is one contiguous
// range of them.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "node/core/ring/token_map.h"

namespace dynamo {

// The shape is part of the protocol: all owners must use the same.
inline constexpr uint32_t kTreeFanOut = 32;
inline constexpr uint32_t kTreeLeaves = kTreeFanOut * kTreeFanOut;

using LeafIndex = uint32_t;

// The leaf that contains a position, in the tree of the position's partition.
LeafIndex LeafOf(const Hash128& position, uint32_t partitions);
LeafIndex LeafOfStorageKey(std::string_view storage_key, uint32_t partitions);

// Stored keys in [begin, end). An empty `end` is the end of the store.
struct KeyRange {
  Bytes begin;
  Bytes end;

  bool Contains(std::string_view key) const { return begin <= key && (end.empty() || key < end); }

  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

// The range of the leaves `first` to `last`, inclusive.
KeyRange LeafKeyRange(PartitionId partition, uint32_t partitions, LeafIndex first, LeafIndex last);

}  // namespace dynamo

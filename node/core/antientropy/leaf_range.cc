#include "node/core/antientropy/leaf_range.h"

#include <bit>

#include "node/core/version/object_key.h"

namespace dynamo {
namespace {

constexpr int kLeafBits = std::countr_zero(kTreeLeaves);

// A leaf's number on the whole ring is the top bits of its positions.
Bytes FirstKeyOfLeaf(uint64_t leaf_of_ring, uint32_t partitions) {
  const int bits = std::countr_zero(partitions) + kLeafBits;
  if (leaf_of_ring >> bits != 0) return {};
  return ToBytes(Hash128{leaf_of_ring << (64 - bits), 0});
}

}  // namespace

LeafIndex LeafOf(const Hash128& position, uint32_t partitions) {
  const int bits = std::countr_zero(partitions) + kLeafBits;
  return static_cast<LeafIndex>(position.high >> (64 - bits)) & (kTreeLeaves - 1);
}

LeafIndex LeafOfStorageKey(std::string_view storage_key, uint32_t partitions) {
  return LeafOf(PositionOfStorageKey(storage_key), partitions);
}

KeyRange LeafKeyRange(PartitionId partition, uint32_t partitions, LeafIndex first, LeafIndex last) {
  const uint64_t base = uint64_t{partition} * kTreeLeaves;
  return {FirstKeyOfLeaf(base + first, partitions), FirstKeyOfLeaf(base + last + 1, partitions)};
}

}  // namespace dynamo

#include "node/core/ring/token_map.h"

#include <algorithm>
#include <bit>

namespace dynamo {

bool IsValidPartitionCount(uint32_t partitions) {
  return std::has_single_bit(partitions) && partitions >= kPartitionsMin && partitions <= kPartitionsMax;
}

PartitionId PartitionOf(const Hash128& position, uint32_t partitions) {
  const int bits = std::countr_zero(partitions);
  return static_cast<PartitionId>(position.high >> (64 - bits));
}

uint32_t TokenMap::TokensOf(NodeId node) const {
  return static_cast<uint32_t>(std::count(owners_.begin(), owners_.end(), node));
}

}  // namespace dynamo

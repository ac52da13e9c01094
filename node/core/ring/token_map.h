// The ring: 2^k equal partitions of the 128-bit position space, each assigned to one node (Dynamo sections 4.2 and 6.2,
// strategy 3).
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "common/base/hash.h"
#include "common/base/ids.h"

namespace dynamo {

using PartitionId = uint32_t;

inline constexpr uint32_t kPartitionsMin = 8;
inline constexpr uint32_t kPartitionsMax = 4096;
inline constexpr uint32_t kPartitionsDefault = 256;

// A power of two in [kPartitionsMin, kPartitionsMax].
bool IsValidPartitionCount(uint32_t partitions);

// The top k bits of the position. `partitions` must be valid.
PartitionId PartitionOf(const Hash128& position, uint32_t partitions);

// owners()[p] is the node with token p. The ring order is the index order, and the last token is followed by the first.
class TokenMap {
 public:
  TokenMap() = default;
  explicit TokenMap(std::vector<NodeId> owners) : owners_(std::move(owners)) {}

  uint32_t partitions() const { return static_cast<uint32_t>(owners_.size()); }
  bool empty() const { return owners_.empty(); }
  NodeId owner(PartitionId partition) const { return owners_[partition]; }
  const std::vector<NodeId>& owners() const { return owners_; }
  uint32_t TokensOf(NodeId node) const;

  friend bool operator==(const TokenMap&, const TokenMap&) = default;

 private:
  std::vector<NodeId> owners_;
};

}  // namespace dynamo

// The Merkle tree over the objects of one partition and one N (Dynamo section 4.7).
//
// Owners with equal objects have equal trees, whatever the order in which the objects were written. Nodes above the
// leaves are hashed on demand, and again only after a leaf under them has changed.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/hash.h"
#include "common/base/ids.h"
#include "node/core/antientropy/leaf_range.h"

namespace dynamo {

// Combines the hashes of the objects under one leaf, in any order. Zero without objects.
class LeafHash {
 public:
  // Call it once for each key.
  void Add(std::string_view storage_key, const Hash128& digest);
  const Hash128& value() const { return value_; }

 private:
  Hash128 value_;
};

// The hash of a leaf that `node` cannot read. It differs from every leaf of a peer, even one that the peer cannot read
// either.
inline constexpr Hash128 UnreadableLeaf(NodeId node) { return {~uint64_t{0}, ~node.value}; }
inline constexpr bool IsUnreadable(const Hash128& leaf) { return leaf.high == ~uint64_t{0}; }

// Writes mark leaves, and a scan of the store recomputes the marked ones. In a new tree all leaves are marked.
class HashTree {
 public:
  // Counts the marks set in this tree.
  using MarkCount = uint64_t;

  HashTree();

  // Marks a leaf whose objects may have changed since it was hashed. Call it after the write has become visible to
  // scans.
  void Mark(LeafIndex leaf) { marks_[leaf] = ++mark_count_; }
  void MarkAll();
  bool IsMarked(LeafIndex leaf) const { return marks_[leaf] != 0; }
  uint32_t marked() const;

  // Returns the first and last leaf of the first run of marked leaves that begins at or after `from`. Skips leaves
  // hashed by a scan that began at `since` or later.
  static constexpr MarkCount kAnyTime = ~MarkCount{0};
  std::optional<std::pair<LeafIndex, LeafIndex>> NextMarked(LeafIndex from, MarkCount since = kAnyTime) const;

  // A scan calls Now before it reads, and SetLeaf after. SetLeaf removes the mark only if it was set before the scan
  // began, because the scan may have missed a later write. At most one scan of a leaf may run at a time.
  MarkCount Now() const { return mark_count_; }
  void SetLeaf(LeafIndex leaf, const Hash128& hash, MarkCount scan_began);

  // Level 0 is the root. Zero: no objects.
  Hash128 NodeAt(uint32_t level, uint32_t index) const;
  Hash128 root() const { return NodeAt(0, 0); }
  std::vector<Hash128> NodesAt(uint32_t level, const std::vector<uint32_t>& indices) const;

 private:
  std::vector<Hash128> leaves_;
  mutable std::vector<std::optional<Hash128>> above_;  // The root, then the level under it.
  std::vector<MarkCount> marks_;                       // Zero: the leaf's hash is up to date.
  std::vector<MarkCount> hashed_;                      // When the latest scan of the leaf began.

  MarkCount mark_count_ = 0;
};

}  // namespace dynamo

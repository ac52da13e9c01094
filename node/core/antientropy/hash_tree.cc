#include "node/core/antientropy/hash_tree.h"

#include <algorithm>

#include "common/base/bytes.h"

namespace dynamo {

void LeafHash::Add(std::string_view storage_key, const Hash128& digest) {
  Bytes entry;
  ByteWriter out(&entry);
  out.Hash(digest);
  out.Raw(storage_key);
  const Hash128 hash = HashOf(entry);
  // Exclusive or makes the result independent of the order of the keys.
  value_.high ^= hash.high;
  value_.low ^= hash.low;
}

static_assert(kTreeLevels == 3, "above_ has two levels");

HashTree::HashTree() : leaves_(kTreeLeaves), above_(1 + kTreeFanOut), marks_(kTreeLeaves), hashed_(kTreeLeaves) {
  MarkAll();
}

void HashTree::MarkAll() {
  ++mark_count_;
  std::fill(marks_.begin(), marks_.end(), mark_count_);
}

uint32_t HashTree::marked() const {
  return static_cast<uint32_t>(std::count_if(marks_.begin(), marks_.end(), [](MarkCount mark) { return mark != 0; }));
}

std::optional<std::pair<LeafIndex, LeafIndex>> HashTree::NextMarked(LeafIndex from, MarkCount since) const {
  const auto wanted = [this, since](LeafIndex leaf) { return IsMarked(leaf) && hashed_[leaf] < since; };
  LeafIndex first = from;
  while (first < kTreeLeaves && !wanted(first)) ++first;
  if (first >= kTreeLeaves) return std::nullopt;
  LeafIndex last = first;
  while (last + 1 < kTreeLeaves && wanted(last + 1)) ++last;
  return std::pair(first, last);
}

void HashTree::SetLeaf(LeafIndex leaf, const Hash128& hash, MarkCount scan_began) {
  if (leaves_[leaf] != hash) {
    leaves_[leaf] = hash;
    above_[0].reset();
    above_[1 + leaf / kTreeFanOut].reset();
  }
  if (marks_[leaf] <= scan_began) marks_[leaf] = 0;
  hashed_[leaf] = scan_began;
}

Hash128 HashTree::NodeAt(uint32_t level, uint32_t index) const {
  if (level + 1 == kTreeLevels) return leaves_[index];
  std::optional<Hash128>& known = above_[level + index];
  if (known) return *known;
  Bytes children;
  children.reserve(kTreeFanOut * sizeof(Hash128));
  ByteWriter out(&children);
  bool any = false;
  for (uint32_t child = index * kTreeFanOut; child < (index + 1) * kTreeFanOut; ++child) {
    const Hash128 hash = NodeAt(level + 1, child);
    any = any || hash != Hash128{};
    out.Hash(hash);
  }
  known = any ? HashOf(children) : Hash128{};
  return *known;
}

std::vector<Hash128> HashTree::NodesAt(uint32_t level, const std::vector<uint32_t>& indices) const {
  std::vector<Hash128> hashes;
  hashes.reserve(indices.size());
  for (const uint32_t index : indices) hashes.push_back(NodeAt(level, index));
  return hashes;
}

}  // namespace dynamo

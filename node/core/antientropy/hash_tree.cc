#include "node/core/antientropy/hash_tree.h"

#include <algorithm>
#include <span>
#include <utility>

namespace dynamo {
namespace {

Hash128 ParentOf(std::span<const Hash128> children) {
  if (std::ranges::all_of(children, [](const Hash128& child) { return child == Hash128{}; })) return {};
  Bytes all;
  ByteWriter out(&all);
  for (const Hash128& child : children) out.Hash(child);
  return HashOf(all);
}

}  // namespace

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

Hash128 HashTree::Root() const {
  std::vector<Hash128> level;
  level.reserve(kTreeLeaves);
  for (const LeafHash& leaf : leaves_) level.push_back(leaf.value());
  while (level.size() > 1) {
    std::vector<Hash128> parents;
    for (size_t first = 0; first < level.size(); first += kTreeFanOut)
      parents.push_back(ParentOf(std::span(level).subspan(first, kTreeFanOut)));
    level = std::move(parents);
  }
  return level.front();
}

}  // namespace dynamo

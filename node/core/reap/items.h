// The items of a round of tombstone removal: objects to remove, and dead entries of other objects' version vectors.
// A common index identifies them, objects first.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/antientropy/hash_tree.h"
#include "node/core/version/version_vector.h"

namespace dynamo {

struct EntriesToPrune {
  Bytes storage_key;
  VersionVector entries;  // Not empty.
};

// Both lists are in ascending order of keys.
struct ReapItems {
  std::vector<LeafEntry> objects;  // Removed where they are stored in exactly this state.
  std::vector<EntriesToPrune> vectors;

  bool empty() const { return objects.empty() && vectors.empty(); }
  bool Has(const Bytes& storage_key) const;
  uint32_t entries() const;
  uint32_t size() const { return static_cast<uint32_t>(objects.size()) + entries(); }
  // Returns the items with these indices, which must be ascending.
  ReapItems At(const std::vector<uint32_t>& indices) const;
  std::map<std::string, ReapItems> ByType() const;
  void RemoveType(const std::string& type);
};

}  // namespace dynamo

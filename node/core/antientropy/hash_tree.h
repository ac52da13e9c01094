// Hashes of stored objects (Dynamo section 4.7). Owners with equal objects have equal hashes, whatever the order in
// which the objects were written.
#pragma once

#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/ids.h"
#include "node/core/antientropy/leaf_range.h"

namespace dynamo {

// An object stored under a leaf.
struct LeafEntry {
  Bytes storage_key;
  Hash128 digest;        // Zero if corrupt.
  bool corrupt = false;  // Its checksum is wrong.

  friend bool operator==(const LeafEntry&, const LeafEntry&) = default;
};

// Combines the hashes of the objects under one leaf, in any order. Zero without objects.
class LeafHash {
 public:
  // Call it once for each key.
  void Add(std::string_view storage_key, const Hash128& digest);
  const Hash128& value() const { return value_; }

 private:
  Hash128 value_;
};

// The Merkle tree over all objects of one partition and one N. Nodes of different releases must compute the same root.
class HashTree {
 public:
  // As LeafHash::Add.
  void Add(LeafIndex leaf, std::string_view storage_key, const Hash128& digest) {
    leaves_[leaf].Add(storage_key, digest);
  }
  // The leaf then differs from that of every other node, even of one that cannot read it either.
  void AddUnreadable(LeafIndex leaf, NodeId self) { leaves_[leaf].Add("", {0, self.value}); }

  // Zero: no objects.
  Hash128 Root() const;

 private:
  std::vector<LeafHash> leaves_ = std::vector<LeafHash>(kTreeLeaves);
};

}  // namespace dynamo

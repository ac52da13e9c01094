// The change of one item, and what follows from the item alone: its expiry, and what its indexes and its writer get.
#pragma once

#include <string_view>
#include <vector>

#include "node/core/table/calls.h"

namespace dynamo::table {

inline constexpr uint64_t kMicrosOfSecond = 1'000'000;

// Of a change in a global table.
struct Replicated {
  WallMicros time = 0;
  uint64_t hash = 0;  // Of a delete marker.
  bool replaces_delete_marker = false;

  static auto Fields(auto& self) { return std::tie(self.time, self.hash, self.replaces_delete_marker); }
};

// All that a write stores. A transaction keeps it until its decision.
struct ItemChange {
  Bytes bucket, key;
  Item item;  // Empty: it is deleted.
  uint64_t expiry_seconds = 0;
  std::vector<IndexChange> local = {}, relayed = {};
  std::optional<Replicated> replicated = {};

  static auto Fields(auto& self) {
    return std::tie(self.bucket, self.key, self.item, self.expiry_seconds, self.local, self.relayed, self.replicated);
  }
};

// An upper bound for the values that the change writes: the item, its local entries, and the entry of the feed.
size_t BytesOf(const ItemChange& change);

// In seconds. 0: never. The result depends on no clock, because one that is years ahead would keep the item for good.
uint64_t ExpiryOf(const Schema& schema, std::string_view item);

// The attributes that the write asks for.
Item Returned(const WriteItem& write, std::string_view before, std::string_view after);

// The attributes that any index names, so that a wide item is searched once and not for each index.
std::vector<Path> IndexedPaths(const Schema& schema);

// The attributes that the changes project.
Item NeededBy(const std::vector<IndexChange>& changes, std::string_view item);

}  // namespace dynamo::table

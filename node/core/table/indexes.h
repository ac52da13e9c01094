// What a change of an item changes in an index. Local and global indexes, backfills and capacity figures all use this.
#pragma once

#include <string_view>
#include <vector>

#include "node/core/table/layout.h"

namespace dynamo::table {

// The key attributes of the table, and of the index unless that is nullptr. Sorted.
std::vector<Path> KeyPaths(const Schema& schema, const Index* index);
// Sorted. Empty: all attributes.
std::vector<Path> ProjectedPaths(const Schema& schema, const Index& index);
// As Project, but all for no paths.
Item ProjectOrAll(std::string_view item, std::span<const Path> paths);

struct IndexChange {
  Bytes bucket, key;
  bool deletes = false;
  std::vector<Path> projection = {};  // Of the new item.
  uint32_t write_units = 0;
  Bytes record = {};  // Not empty: the key is that of a shard, which gets this StreamRecord.

  static auto Fields(auto& self) { return std::tie(self.bucket, self.key, self.deletes, self.projection, self.record); }
};
// None, one or two, for items that differ. An item whose attributes make no valid key of the index has no entry.
std::vector<IndexChange> IndexChanges(const Layout& layout, const Schema& schema, const Index& index,
                                      const StoredItem& before, const StoredItem& after);

// kInvalidArgument, with DynamoDB's text: an attribute that differs from `before` cannot be a key of an index.
Status CheckIndexKeys(const Schema& schema, std::string_view before, std::string_view after);

// Capacity units by DynamoDB's rules. A read that is not consistent costs half as many.
inline uint32_t WriteUnits(size_t size) { return static_cast<uint32_t>(std::max<size_t>(1, (size + 1023) / 1024)); }
inline uint32_t ReadUnits(size_t size) { return (WriteUnits(size) + 3) / 4; }

}  // namespace dynamo::table

// The definition of a table, as the catalog stores it. docs/dev/tables.md has the rules that comments cite.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/time.h"
#include "node/core/table/item/value.h"

namespace dynamo::table {

// A version of the catalog's group.
using Revision = uint64_t;

// Of tables and indexes.
inline bool HasOnlyNameCharacters(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '.' ||
           c == '-';
  });
}
inline bool IsValidName(std::string_view name) {
  return name.size() >= 3 && name.size() <= 255 && HasOnlyNameCharacters(name);
}

struct KeyAttribute {
  std::string name;
  Type type = Type::kString;
  bool sorts = false;  // False: it is a part of the partition key.

  static auto Fields(auto& self) { return std::tie(self.name, self.type, self.sorts); }
};
// The partition key comes first. Only a global index has more than one attribute in either part.
using KeySchema = std::vector<KeyAttribute>;

// A table is kCreating while a restore fills it.
enum class State : uint8_t { kActive, kCreating, kDeleting };

struct Index {
  uint64_t id = 0;  // Random and not 0, as that of a table, so that a new index never meets old entries.
  std::string name;
  bool global = false;
  KeySchema key;
  bool projects_all = false;
  std::vector<std::string> included = {};  // Beside the keys.
  State state = State::kActive;
  Revision since = 0;  // That added the index to an existing table (rule 4).

  static auto Fields(auto& self) {
    return std::tie(self.id, self.name, self.global, self.key, self.projects_all, self.included, self.state,
                    self.since);
  }
};

// What procedures need of a definition.
struct Schema {
  uint64_t id = 0;
  KeySchema key;
  std::vector<Index> indexes = {};
  std::string ttl_attribute = {};  // Empty: items do not expire.

  // Of the table and of its indexes, each once.
  std::vector<KeyAttribute> KeyAttributes() const {
    std::vector<KeyAttribute> all = key;
    for (const Index& index : indexes) {
      for (const KeyAttribute& attribute : index.key) {
        if (std::ranges::count(all, attribute.name, &KeyAttribute::name) == 0) all.push_back(attribute);
      }
    }
    return all;
  }
  // nullptr: there is none.
  const Index* IndexWithId(uint64_t wanted) const {
    const auto found = std::ranges::find(indexes, wanted, &Index::id);
    return found == indexes.end() ? nullptr : &*found;
  }
  static auto Fields(auto& self) { return std::tie(self.id, self.key, self.indexes, self.ttl_attribute); }
};

struct Definition {
  std::string name;
  Schema schema;
  State state = State::kActive;
  Revision ttl_changing_since = 0;  // 0: all items go by the TTL attribute.
  WallMicros created_us = 0;
  Bytes settings = {};         // What only the API reads: tags, billing mode and the like.
  uint64_t restored_by = 0;    // The id of the restore that has created the table.
  uint64_t restored_from = 0;  // A hash of the backup and of the table in it.

  // No task for the table is left.
  bool settled() const {
    const auto is_active = [](const Index& index) { return index.state == State::kActive; };
    return state == State::kActive && ttl_changing_since == 0 && std::ranges::all_of(schema.indexes, is_active);
  }
  static auto Fields(auto& self) {
    return std::tie(self.name, self.schema, self.state, self.ttl_changing_since, self.created_us, self.settings,
                    self.restored_by, self.restored_from);
  }
};

// The work that a change of the catalog leaves.
struct Task {
  enum class Kind : uint8_t { kDropTable, kDropIndex, kBuildIndex, kApplyTtl, kPurge };
  Kind kind = Kind::kPurge;
  std::string table;
  uint64_t table_id = 0, index_id = 0;
  Revision revision = 0;  // Of the change.
  Bytes bucket = {};      // Whose keys the task walks through.
  bool fenced = false;    // All fences have reached the revision, or need not.
  Bytes next_key = {};

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.table, self.table_id, self.index_id, self.revision, self.bucket, self.fenced,
                    self.next_key);
  }
};

}  // namespace dynamo::table

// The definition of a table, as the catalog stores it. docs/dev/tables.md has the rules that comments cite.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/time.h"
#include "node/core/consistent/step.h"
#include "node/core/table/item/value.h"

namespace dynamo::table {

// A version of the catalog's group.
using Revision = uint64_t;

using consistent::Stamp;
// A struct leaves out a stamp that is 0, as release 0.2.0 has stored it.
inline std::optional<Stamp> UnlessZero(Stamp stamp) { return stamp == 0 ? std::nullopt : std::optional(stamp); }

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

// A table is kCreating while a restore or its other replicas fill it.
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
  // In a global table: the first settings of an added index, until this site has its own. Only the API reads them.
  Bytes settings = {};

  static auto Fields(auto& self) {
    return std::tie(self.id, self.name, self.global, self.key, self.projects_all, self.included, self.state, self.since,
                    self.settings);
  }
};

// Divides each shard of a stream into equally many (stream_shards.h).
struct Split {
  uint32_t shards = 0;  // In all, afterwards.
  WallMicros created_us = 0;
  State state = State::kCreating;  // kActive: the earlier shards are closed.
  Revision since = 0;

  static auto Fields(auto& self) { return std::tie(self.shards, self.created_us, self.state, self.since); }
};

struct Stream {
  static constexpr uint32_t kShardsMax = 64;  // At its start.

  uint64_t id = 0;    // As that of an index.
  std::string label;  // Names the stream among those of its table's name.
  bool has_old_images = false, has_new_images = false;
  uint32_t shards = 1;  // At its start.
  WallMicros created_us = 0;
  State state = State::kActive;
  // A partition adds records while its fence is in this interval, without `until` (rule 10).
  Revision since = 0, until = UINT64_MAX;
  std::vector<Split> splits = {};

  bool is_splitting() const { return !splits.empty() && splits.back().state != State::kActive; }
  static auto Fields(auto& self) {
    return std::tie(self.id, self.label, self.has_old_images, self.has_new_images, self.shards, self.created_us,
                    self.state, self.since, self.until, self.splits);
  }
};

std::string LabelOfStream(WallMicros created_us);

// The catalog's entry of a stream, which outlives the table.
struct StreamEntry {
  std::string table;
  KeySchema key;
  Stream stream;
  WallMicros closed_us = 0;  // 0: records may still arrive.

  static auto Fields(auto& self) { return std::tie(self.table, self.key, self.stream, self.closed_us); }
};

// ---- Global tables. The rules with a G are in docs/dev/global-tables.md.

using ReplicaId = uint64_t;  // Random and not 0.
enum class ReplicaPhase : uint8_t { kJoining, kActive, kLeaving, kStale };

struct ListedReplica {
  ReplicaId id = 0;
  std::string site;
  uint64_t rank = 0;                            // Above those of the replicas that were listed before it.
  ReplicaPhase phase = ReplicaPhase::kJoining;  // Of another site's replica, as that site has last said.

  static auto Fields(auto& self) { return std::tie(self.id, self.site, self.rank, self.phase); }
};

// What all replicas have in common besides the key. Each site has its own ids and states of the indexes.
struct SharedSchema {
  uint64_t number = 0;         // Of the change.
  std::vector<Index> indexes;  // By name.
  std::string ttl_attribute;

  static auto Fields(auto& self) { return std::tie(self.number, self.indexes, self.ttl_attribute); }
};

// What the sites tell each other, and merge.
struct Shared {
  std::vector<ListedReplica> replicas;  // The oldest first.
  std::vector<ReplicaId> removed = {};  // Sorted.
  SharedSchema shared_schema = {};

  // nullptr: it is not listed.
  const ListedReplica* Find(ReplicaId id) const {
    const auto found = std::ranges::find(replicas, id, &ListedReplica::id);
    return found == replicas.end() ? nullptr : &*found;
  }
  const ListedReplica* At(std::string_view site) const {
    const auto found = std::ranges::find(replicas, site, &ListedReplica::site);
    return found == replicas.end() ? nullptr : &*found;
  }
  static auto Fields(auto& self) { return std::tie(self.replicas, self.removed, self.shared_schema); }
};

struct Replication {
  ReplicaId self = 0;  // Is listed.
  Shared shared;
  std::vector<ReplicaId> sources = {};  // Listed before this replica. None: the table was made here.
  bool is_asked_to_leave = false;       // By another site, which meant to keep the table.

  ReplicaPhase phase() const { return shared.Find(self)->phase; }
  static auto Fields(auto& self) { return std::tie(self.self, self.shared, self.sources, self.is_asked_to_leave); }
};

// What procedures need of a Replication. The catalog derives it.
struct ReplicaTerms {
  ReplicaId id = 0;
  ReplicaPhase phase = ReplicaPhase::kJoining;
  Revision revision = 0;  // That has last changed the terms.
  uint64_t list = 0;      // A hash of the listed and the removed replicas.
  std::vector<ReplicaId> others = {}, sources = {};

  static auto Fields(auto& self) {
    return std::tie(self.id, self.phase, self.revision, self.list, self.others, self.sources);
  }
};

// What procedures need of a definition.
struct Schema {
  uint64_t id = 0;
  KeySchema key;
  std::vector<Index> indexes = {};
  std::string ttl_attribute = {};  // Empty: items do not expire.
  std::optional<Stream> stream = {};
  std::optional<Stamp> created = {};  // When the table became active. No client's write has a lower stamp (rule R4).
  std::optional<ReplicaTerms> replica = {};
  // Of a table that was made as a replica: the id of the first table. An item has the same key at all sites.
  std::optional<uint64_t> first_id = {};

  uint64_t seed_of_keys() const { return first_id.value_or(id); }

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
  static auto Fields(auto& self) {
    return std::tie(self.id, self.key, self.indexes, self.ttl_attribute, self.stream, self.created, self.replica,
                    self.first_id);
  }
};

// From where the cluster itself fills a table.
struct Restoring {
  std::string url;
  uint64_t source_id = 0;
  WallMicros time_us = 0;  // Or the pin.
  std::string pin = {};

  static auto Fields(auto& self) { return std::tie(self.url, self.source_id, self.time_us, self.pin); }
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
  std::string latest_stream_label = {};
  std::optional<Restoring> restoring = {};  // Counts only while the table is kCreating.
  std::optional<Replication> replication = {};
  std::optional<uint64_t> highest_rank = {};  // Of the replicas that the table has ever listed (rule G23).

  uint64_t next_rank() const { return highest_rank ? *highest_rank + 1 : 0; }

  // No task for the table is left.
  bool settled() const {
    const auto is_active = [](const Index& index) { return index.state == State::kActive; };
    return state == State::kActive && ttl_changing_since == 0 && std::ranges::all_of(schema.indexes, is_active) &&
           (!schema.stream || (schema.stream->state == State::kActive && !schema.stream->is_splitting()));
  }
  static auto Fields(auto& self) {
    return std::tie(self.name, self.schema, self.state, self.ttl_changing_since, self.created_us, self.settings,
                    self.restored_by, self.restored_from, self.latest_stream_label, self.restoring, self.replication,
                    self.highest_rank);
  }
};

// The work that a change of the catalog leaves.
struct Task {
  enum class Kind : uint8_t {
    kDropTable,
    kDropIndex,
    kBuildIndex,
    kApplyTtl,
    kPurge,
    kEnableStream,
    kDisableStream,
    kCloseStream,
    kSplitStream
  };
  Kind kind = Kind::kPurge;
  std::string table;
  uint64_t table_id = 0;
  uint64_t index_id = 0;  // Or the id of the stream.
  Revision revision = 0;  // Of the change.
  Bytes bucket = {};      // Whose keys the task walks through.
  bool fenced = false;    // All fences have reached the revision, or need not.
  Bytes next_key = {};
  std::string stream_label = {};
  // Where the task goes on in the partitions before that of `next_key`. It is done in the others of these.
  std::vector<Bytes> earlier_keys = {};

  bool ends_with_fences() const {
    return kind == Kind::kDropTable || kind == Kind::kDropIndex || kind == Kind::kEnableStream ||
           kind == Kind::kDisableStream;
  }

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.table, self.table_id, self.index_id, self.revision, self.bucket, self.fenced,
                    self.next_key, self.stream_label, self.earlier_keys);
  }
};

}  // namespace dynamo::table

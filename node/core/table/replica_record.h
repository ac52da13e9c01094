// What one partition of a global table stores about the exchange with the other replicas. docs/dev/global-tables.md has
// the rules and the terms.
#pragma once

#include <optional>
#include <vector>

#include "node/core/table/layout.h"

namespace dynamo::table {

// The higher one wins.
struct ItemStamp {
  // No sum of increments overflows it.
  static constexpr WallMicros kTimeMax = WallMicros{1} << 62;
  static constexpr uint64_t kHashOfDeletion = UINT64_MAX;

  WallMicros time = 0;
  uint64_t hash = 0;
  bool deleted = false;

  friend auto operator<=>(const ItemStamp&, const ItemStamp&) = default;
};
inline uint64_t HashOfItem(std::string_view item) { return HashOf(item).low; }

struct Grave {
  WallMicros time = 0;
  uint64_t hash = 0;
  uint64_t position = 0;  // The end of its entry in the outbox.

  static auto Fields(auto& self) { return std::tie(self.time, self.hash, self.position); }
};

// The positions of an outbox count bytes, so that the difference of two is about the space on the disk.
struct OutboxEntry {
  Bytes key;
  size_t item_bytes = 0;  // A later change may differ.

  uint64_t length() const { return key.size() + 128; }
  static auto Fields(auto& self) { return std::tie(self.key, self.item_bytes); }
};

struct Witness {
  uint64_t life = 0, changes = 0;

  friend bool operator==(const Witness&, const Witness&) = default;
  static auto Fields(auto& self) { return std::tie(self.life, self.changes); }
};

// What a receiver has of one sender. Positions are those of the sender's outbox.
struct Mark {
  Witness witness;
  uint64_t list = 0;      // As in ReplicaTerms.
  uint64_t through = 0;   // Up to here the outbox has arrived, since the walk began.
  uint64_t whole_at = 0;  // The end of the outbox when the walk has ended (rule G21).
  // All writes of the sender's own clients up to `through` have arrived, also without a proof.
  bool has_all_own = false;
  std::optional<uint64_t> proved = {};
  Bytes walk = {};  // The BucketKind and the key at which the walk goes on. Empty: there is no walk.

  friend bool operator==(const Mark&, const Mark&) = default;
  static auto Fields(auto& self) {
    return std::tie(self.witness, self.list, self.through, self.whole_at, self.has_all_own, self.proved, self.walk);
  }
};
// 0 without a proof.
inline uint64_t ProofIn(const std::optional<Mark>& mark) { return mark ? mark->proved.value_or(0) : 0; }

struct ReplicaRecord {
  static constexpr size_t kLivesMax = 256;

  struct Life {
    uint64_t id = 0, first_change = 0;

    static auto Fields(auto& self) { return std::tie(self.id, self.first_change); }
  };

  struct Other {
    ReplicaId id = 0;
    uint64_t needed = 0;                         // The proof of this partition that the other one must have (G11).
    std::optional<Mark> mark = {}, cursor = {};  // What this partition has of the other one, and the reverse.

    static auto Fields(auto& self) { return std::tie(self.id, self.needed, self.mark, self.cursor); }
  };

  Revision revision = 0;  // Of the terms that the partition has adopted.
  uint64_t list = 0;
  bool seeded = false, stale = false;
  uint64_t changes = 0;  // Of the outbox, the graves and the list.
  uint64_t floor = 0, end = 0;
  uint64_t last_own = 0, last_grave = 0;  // The positions of the last write of this site, and of the last grave.
  WallMicros purged = 0;                  // The highest time of a purged grave.
  std::vector<Life> lives = {};           // Those that a mark may name.
  std::vector<Other> others = {};

  // nullptr: the replica is not on the partition's list.
  Other* Find(ReplicaId id);
  const Other* Find(ReplicaId id) const;
  void CountChange(uint64_t life);
  Witness witness() const { return {lives.back().id, changes}; }
  // Rule G17. A witness that is older than all lives counts as known.
  bool Knows(const Witness& witness) const;
  // Raises the floor to the lowest cursor, and drops the lives that all cursors have passed.
  void Trim();
  // Rule G11.
  uint64_t ProvedByAll() const;
  // Rules G15 and G20.
  bool MayWalk() const;

  static auto Fields(auto& self) {
    return std::tie(self.revision, self.list, self.seeded, self.stale, self.changes, self.floor, self.end,
                    self.last_own, self.last_grave, self.purged, self.lives, self.others);
  }
};

// `value`: empty if the partition has not begun to exchange, and then the result is nullopt. `written` and `now`: the
// versions of the record and of the group, which show an accepted loss (rule G19). kCorrupt: malformed.
Result<std::optional<ReplicaRecord>> DecodeReplicaRecord(std::string_view value, consistent::Version written,
                                                         consistent::Version now);

// Rule G9. The position up to which the receiver has the writes of the sender's own clients. nullopt: it may lack any.
std::optional<uint64_t> OwnWritesIn(const std::optional<Mark>& mark);

// What follows the position of the mark's walk in the partition.
Range RangeOfWalk(const Layout& layout, const Schema& schema, uint32_t partition, const Mark& mark);

}  // namespace dynamo::table

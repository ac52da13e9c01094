// What one partition of a global table stores about the exchange with the other replicas. docs/dev/global-tables.md has
// the rules and the terms.
#pragma once

#include <optional>
#include <vector>

#include "node/core/table/layout.h"

namespace dynamo::table {

// The higher one wins.
struct ItemVersion {
  // No sum of increments overflows it.
  static constexpr WallMicros kTimeMax = WallMicros{1} << 62;
  static constexpr uint64_t kHashOfDeletion = UINT64_MAX;

  WallMicros time = 0;
  uint64_t hash = 0;
  bool deleted = false;

  friend auto operator<=>(const ItemVersion&, const ItemVersion&) = default;
};
inline uint64_t HashOfItem(std::string_view item) { return HashOf(item).low; }

struct DeleteMarker {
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

struct HistoryPoint {
  uint64_t leader_epoch = 0, changes = 0;

  friend bool operator==(const HistoryPoint&, const HistoryPoint&) = default;
  static auto Fields(auto& self) { return std::tie(self.leader_epoch, self.changes); }
};

// What a receiver has of one sender. Positions are those of the sender's outbox.
struct ReplicationProgress {
  HistoryPoint history_point;
  uint64_t list = 0;      // As in ReplicaTerms.
  uint64_t through = 0;   // Up to here the outbox has arrived, since the backfill began.
  uint64_t whole_at = 0;  // The end of the outbox when the backfill has ended (rule G21).
  // All writes of the sender's own clients up to `through` have arrived, also without a proof.
  bool has_all_own = false;
  std::optional<uint64_t> complete_through = {};
  Bytes backfill = {};  // The BucketKind and the key at which the backfill goes on. Empty: there is no backfill.

  friend bool operator==(const ReplicationProgress&, const ReplicationProgress&) = default;
  static auto Fields(auto& self) {
    return std::tie(self.history_point, self.list, self.through, self.whole_at, self.has_all_own, self.complete_through,
                    self.backfill);
  }
};
// 0 without a proof.
inline uint64_t ProofIn(const std::optional<ReplicationProgress>& progress) {
  return progress ? progress->complete_through.value_or(0) : 0;
}

struct ReplicaRecord {
  static constexpr size_t kLeaderEpochsMax = 256;

  struct LeaderEpoch {
    uint64_t id = 0, first_change = 0;

    static auto Fields(auto& self) { return std::tie(self.id, self.first_change); }
  };

  struct Other {
    ReplicaId id = 0;
    uint64_t needed = 0;  // The proof of this partition that the other one must have (G11).
    std::optional<ReplicationProgress> progress = {},
                                       cursor = {};  // What this partition has of the other one, and the reverse.

    static auto Fields(auto& self) { return std::tie(self.id, self.needed, self.progress, self.cursor); }
  };

  Revision revision = 0;  // Of the terms that the partition has adopted.
  uint64_t list = 0;
  bool seeded = false, stale = false;
  uint64_t changes = 0;  // Of the outbox, the delete markers and the list.
  uint64_t floor = 0, end = 0;
  uint64_t last_own = 0,
           last_delete_marker = 0;  // The positions of the last write of this site, and of the last delete marker.
  WallMicros purged = 0;            // The highest time of a purged delete marker.
  std::vector<LeaderEpoch> leader_epochs = {};  // Those that a progress record may name.
  std::vector<Other> others = {};

  // nullptr: the replica is not on the partition's list.
  Other* Find(ReplicaId id);
  const Other* Find(ReplicaId id) const;
  void CountChange(uint64_t leader_epoch);
  HistoryPoint history_point() const { return {leader_epochs.back().id, changes}; }
  // Rule G17. A history point that is older than all leader epochs counts as known.
  bool Knows(const HistoryPoint& history_point) const;
  // Raises the floor to the lowest cursor, and drops the leader epochs that all cursors have passed.
  void Trim();
  // Rule G11.
  uint64_t ProvedByAll() const;
  // Rules G15 and G20.
  bool MayBackfill() const;

  static auto Fields(auto& self) {
    return std::tie(self.revision, self.list, self.seeded, self.stale, self.changes, self.floor, self.end,
                    self.last_own, self.last_delete_marker, self.purged, self.leader_epochs, self.others);
  }
};

// `value`: empty if the partition has not begun to exchange, and then the result is nullopt. `written` and `now`: the
// versions of the record and of the group, which show an accepted loss (rule G19). kCorrupt: malformed.
Result<std::optional<ReplicaRecord>> DecodeReplicaRecord(std::string_view value, consistent::Version written,
                                                         consistent::Version now);

// Rule G9. The position up to which the receiver has the writes of the sender's own clients. nullopt: it may lack any.
std::optional<uint64_t> OwnWritesIn(const std::optional<ReplicationProgress>& progress);

// What follows the position of the progress's backfill in the partition.
Range RangeOfBackfill(const Layout& layout, const Schema& schema, uint32_t partition,
                      const ReplicationProgress& progress);

}  // namespace dynamo::table

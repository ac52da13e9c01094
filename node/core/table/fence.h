// The fence of a partition: the one object that every call on items reads. It has the lowest revision that the
// partition accepts for each table, the locks of transactions, and how far the partition's feed has been read.
//
// A fence that release 0.2.0 has stored ends with `locks`.
#pragma once

#include <algorithm>
#include <vector>

#include "node/core/table/locks.h"

namespace dynamo::table {

struct TableRevision {
  uint64_t table = 0;
  Revision revision = 0;
  WallMicros raised_us = 0;

  static auto Fields(auto& self) { return std::tie(self.table, self.revision, self.raised_us); }
};

// What the cursor of a log or of a backup has besides its key (seals.h).
struct FeedLease {
  uint64_t logged_bytes = 0;  // The partition's count at the cursor.
  WallMicros until_us = 0;    // Without a seal until then, the reader is dropped.

  static auto Fields(auto& self) { return std::tie(self.logged_bytes, self.until_us); }
};

// Has the feed up to this key.
struct FeedCursor {
  // Each change up to its cursor is delivered or parked.
  static constexpr uint64_t kRelay = 0;

  uint64_t reader = kRelay;
  Bytes through;
  std::optional<FeedLease> lease = {};  // Of all readers but the relay.

  static auto Fields(auto& self) { return std::tie(self.reader, self.through, self.lease); }
};

// A target partition that gets its changes from a queue, and not from the feed.
struct ParkedTarget {
  // With a change that has waited so long, the partition refuses writes that concern the target.
  static constexpr WallMicros kLateMicros = 60'000'000;

  uint32_t target = 0;
  Bytes first;  // No change in the queue is of an earlier key of the feed.
  WallMicros parked_us = 0;

  static auto Fields(auto& self) { return std::tie(self.target, self.first, self.parked_us); }
};

struct Fence {
  static constexpr size_t kLocksMax = 1024, kTablesMax = 64;
  // After this time all nodes have read the catalog again.
  static constexpr WallMicros kTableKeptMicros = 600'000'000;

  Revision revision = 0;  // Of all tables.
  std::vector<Lock> locks = {};
  std::vector<TableRevision> tables = {};  // Those that have changed lately.
  std::vector<FeedCursor> cursors = {};
  std::vector<ParkedTarget> parked = {};

  std::vector<Lock> ExclusiveLocks(uint64_t Lock::* member, uint64_t value) const;

  // Rule T1.
  Revision RevisionOf(uint64_t table) const;
  // False: it is that high already.
  bool Raise(const TableRevision& raised);
  // Moves the tables that are too many or too old into the common revision.
  void DropOldTables(WallMicros now);

  // Empty: the reader has none.
  Bytes CursorOf(uint64_t reader) const;
  // Whether a reader needs each change, and not only those of indexes and streams.
  bool Logs() const {
    return std::ranges::any_of(cursors, [](const FeedCursor& cursor) { return cursor.lease.has_value(); });
  }
  // A cursor never goes back.
  void MoveCursor(const FeedCursor& moved);
  // The entries of the feed up to this key are gone (rule F7). Empty: there is no floor.
  Bytes Floor() const;
  // nullptr: the target is not parked.
  const ParkedTarget* Parked(uint32_t target) const;
  // Whether all changes with lower keys than `end` have reached their targets (rule F6). `last`: the key of the last
  // such entry of the feed, or empty.
  bool HasDelivered(const Bytes& last, const Bytes& end) const;

  static auto Fields(auto& self) { return std::tie(self.revision, self.locks, self.tables, self.cursors, self.parked); }
};

// `value`: empty if the partition has no fence yet. kCorrupt: malformed.
Result<Fence> DecodeFence(std::string_view value);

// What was stamped by a clock that was far ahead counts as old, too, or it would stay for good.
inline bool AreApart(WallMicros a, WallMicros b, WallMicros age) { return std::max(a, b) - std::min(a, b) >= age; }

}  // namespace dynamo::table

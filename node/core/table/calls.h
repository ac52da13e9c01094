// The arguments and replies of the procedures of tables (procedures.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/core/table/change_consumers.h"
#include "node/core/table/fence.h"
#include "node/core/table/indexes.h"

namespace dynamo::table {

// Begins the arguments.
enum class Verb : uint8_t {
  kWrite,
  kGet,
  kSelect,
  kSweep,
  kLook,
  kPurge,
  kRaiseFence,
  kDeliver,
  kSwap,
  kSaveTask,
  kGetVersion,
  kBegin,
  kDecide,
  kFinish,
  kForget,
  kTrim,
  kEndStream,
  kAdvance,
  kUnpark,
  kWriteTogether,
  kReadTogether,
  kSeal,
  kSwapRecord,
  // These are in exchange_calls.h.
  kAdopt,
  kReadBatch,
  kArrive,
  kAcknowledge,
  kPurgeDeleteMarkers
};

// After such a verb follow the caller's revision and schema, and the call's first key is the fence. The call fails with
// kConflict if the revision is below the fence.
constexpr bool IsFenced(Verb verb) {
  return verb <= Verb::kSweep || verb == Verb::kGetVersion || verb == Verb::kWriteTogether ||
         verb == Verb::kReadTogether || verb >= Verb::kAdopt;
}

// `arguments`: encoded by this node, and so not empty.
inline Verb VerbOf(std::string_view arguments) { return static_cast<Verb>(arguments.front()); }

// The encoded arguments of a fenced verb, as its procedure reads them.
inline Bytes WithFence(std::string_view arguments, std::string_view revision_and_schema) {
  Bytes fenced;
  fenced.reserve(arguments.size() + revision_and_schema.size());
  fenced.append(arguments.substr(0, sizeof(Verb))).append(revision_and_schema).append(arguments.substr(sizeof(Verb)));
  return fenced;
}

// Such a call waits while the owners' compactions are behind. What follows an acknowledged write does not.
constexpr bool BeginsWrites(Verb verb) {
  return verb == Verb::kWrite || verb == Verb::kWriteTogether || verb == Verb::kSweep || verb == Verb::kArrive;
}

// In a global table, the keys of such a call are followed by the replica's record, and by the delete marker of each
// item.
constexpr bool NeedsReplica(Verb verb) {
  return verb == Verb::kWrite || verb == Verb::kWriteTogether || verb >= Verb::kAdopt;
}

struct Done {
  static auto Fields(auto&) { return std::tie(); }
};

// ---- One item, which is the call's second key

struct Written {
  // kIndexesBehind: nothing was written, because the partition's feed, or a target of the write, is a minute late.
  // kLocked: a transaction holds the item.
  enum class Outcome : uint8_t { kDone, kConditionFailed, kIndexesBehind, kLocked };
  struct IndexUnits {
    std::string name;
    bool global = false;
    uint32_t units = 0;
    static auto Fields(auto& self) { return std::tie(self.name, self.global, self.units); }
  };
  Outcome outcome = Outcome::kDone;
  Item attributes = {};  // Those that were asked for.
  uint32_t units = 0;
  std::vector<IndexUnits> indexes = {};
  std::optional<Stamp> prepared = {};     // Of the lock.
  std::optional<WallMicros> time = {};    // Of a prepared write to a global table (rule G1).
  std::optional<uint64_t> pause_us = {};  // For which the client's answer waits (rule F8).

  Duration pause() const { return std::min(Duration(pause_us.value_or(0)), WriterPace::kPauseMax); }
  static auto Fields(auto& self) {
    return std::tie(self.outcome, self.attributes, self.units, self.indexes, self.prepared, self.time, self.pause_us);
  }
};

struct PartOf {
  TransactionId transaction;
  bool waits = false;  // The caller repeats the write while the item is locked.

  static auto Fields(auto& self) { return std::tie(self.transaction, self.waits); }
};

// A logged change, which a restore applies to another table.
struct Replayed {
  Stamp stamp = 0;
  bool deletes = false;

  static auto Fields(auto& self) { return std::tie(self.stamp, self.deletes); }
};

struct WriteItem {
  static constexpr Verb kVerb = Verb::kWrite;
  using Reply = Written;
  // kRestore writes the item unless its key was written with the same stamp or a higher one (rule R12). kExpire deletes
  // the item if it has expired both at `expired_by` and by the leader's clock. kCheck only tests the condition.
  enum class Kind : uint8_t { kPut, kUpdate, kDelete, kRestore, kExpire, kCheck };
  enum class Returns : uint8_t { kNone, kAllOld, kUpdatedOld, kAllNew, kUpdatedNew };

  Kind kind = Kind::kPut;
  Item item;  // Or only its key.
  Expression condition = {}, update = {};
  Returns returns = Returns::kNone;
  bool returns_on_failure = false;  // A failed condition returns the item.
  WallMicros expired_by = 0;
  std::optional<PartOf> part_of = {};     // The write is only prepared, and the item is locked until a Finish.
  std::optional<Replayed> replayed = {};  // Of a kRestore. An item of a snapshot has the stamp 0.

  bool may_return() const { return returns != Returns::kNone || returns_on_failure; }

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.item, self.condition, self.update, self.returns, self.returns_on_failure,
                    self.expired_by, self.part_of, self.replayed);
  }
};

struct Got {
  std::optional<Item> item;
  size_t size = 0;               // Of the whole item.
  std::vector<Lock> locks = {};  // Of a transaction that changes the item if it has committed.

  static auto Fields(auto& self) { return std::tie(self.item, self.size, self.locks); }
};

struct GetItem {
  static constexpr Verb kVerb = Verb::kGet;
  using Reply = Got;

  std::vector<Path> projection = {};  // Sorted. Empty: all.
  size_t bytes_max = SIZE_MAX;        // kTooLarge: the reply would be longer.

  static auto Fields(auto& self) { return std::tie(self.projection, self.bytes_max); }
};

struct GotVersion : Got {
  uint64_t version = 0;  // Differs after each change, also if the item is absent again.
  size_t bytes = 0;      // Of the projected item, which is left out if they exceed `bytes_max`.

  static auto Fields(auto& self) { return std::tie(self.item, self.size, self.version, self.bytes, self.locks); }
};

struct GetVersion : GetItem {
  static constexpr Verb kVerb = Verb::kGetVersion;
  using Reply = GotVersion;
};

// ---- The page of the call's range

struct Selected {
  Bytes items;  // The payload of a list.
  uint64_t count = 0;
  uint64_t scanned = 0, size = 0;  // Before the filter.
  Item last_key;                   // Of the last item that was scanned.
  std::optional<Bytes> through;    // As in consistent::Page.
  uint64_t work = 0;               // Of the filter.
  std::vector<Lock> locks = {};    // As in Got, for all of the table's items in the partition.

  static auto Fields(auto& self) {
    return std::tie(self.items, self.count, self.scanned, self.size, self.last_key, self.through, self.work,
                    self.locks);
  }
};

struct SelectItems {
  static constexpr Verb kVerb = Verb::kSelect;
  using Reply = Selected;

  uint64_t index_id = 0;  // 0: the table.
  Expression filter = {};
  std::vector<Path> projection = {};
  bool only_counts = false;
  size_t size_max = SIZE_MAX;
  bool may_exceed = true;  // The item that reaches `size_max` is the last. False: the one before it is.

  static auto Fields(auto& self) {
    return std::tie(self.index_id, self.filter, self.projection, self.only_counts, self.size_max, self.may_exceed);
  }
};

struct Swept {
  size_t bytes = 0;
  std::optional<Bytes> through;

  static auto Fields(auto& self) { return std::tie(self.bytes, self.through); }
};

// Appends the items' entries of an index to the feed or, without an index, stores their expiry.
struct Sweep {
  static constexpr Verb kVerb = Verb::kSweep;
  using Reply = Swept;

  uint64_t index_id = 0;

  static auto Fields(auto& self) { return std::tie(self.index_id); }
};

// Deletes the page.
struct Purge {
  static constexpr Verb kVerb = Verb::kPurge;
  using Reply = Swept;

  Bytes bucket;
  // Instead stores the tombstone that makes each owner drop the bucket's keys in this partition (rule S7). Release
  // 0.3.0 does not know the field.
  std::optional<bool> drops = {};

  static auto Fields(auto& self) { return std::tie(self.bucket, self.drops); }
};

struct Record {
  Bytes key, value;  // The value of an absent key is empty, and its version 0.
  consistent::Version version = 0;
  WallMicros written_us = 0;

  static auto Fields(auto& self) { return std::tie(self.key, self.value, self.version, self.written_us); }
};

inline uint64_t BytesOfValues(const std::vector<Record>& records) {
  uint64_t bytes = 0;
  for (const Record& record : records) bytes += record.value.size();
  return bytes;
}

struct Records {
  std::vector<Record> records;
  std::optional<Bytes> through;
  consistent::Version next_version = 0;  // Of the group.

  static auto Fields(auto& self) { return std::tie(self.records, self.through, self.next_version); }
};

// Returns the call's keys, and then its page.
struct Look {
  static constexpr Verb kVerb = Verb::kLook;
  using Reply = Records;

  bool with_values = true;

  static auto Fields(auto& self) { return std::tie(self.with_values); }
};

// ---- Fences and feeds

struct Raised {
  std::vector<Lock> older;  // Taken under a lower fence.

  static auto Fields(auto& self) { return std::tie(self.older); }
};

// Its key is the fence.
struct RaiseFence {
  static constexpr Verb kVerb = Verb::kRaiseFence;
  using Reply = Raised;

  Revision revision = 0;  // For all tables. Only release 0.3.0 sends it, if it lacks a member's release.
  std::vector<TableRevision> tables = {};

  static auto Fields(auto& self) { return std::tie(self.revision, self.tables); }
};

// A change as the log and backups keep it.
struct Logged {
  Stamp stamp = 0;
  Bytes bucket, key;  // Of an item or of a definition.

  static auto Fields(auto& self) { return std::tie(self.stamp, self.bucket, self.key); }
};

// What one change of an item changes in global indexes and in the stream. The relay needs no definition to deliver it.
struct FeedEntry {
  Item item;  // The attributes that the changes project.
  std::vector<IndexChange> changes;
  Bytes key = {};                     // In the feed; only set in a Deliver.
  std::optional<Logged> logged = {};  // Then `item` is the whole item or definition, and empty for a deletion.

  static auto Fields(auto& self) { return std::tie(self.item, self.changes, self.key, self.logged); }
};

// Applies the entries that follow the mark, which is the call's key.
struct Deliver {
  static constexpr Verb kVerb = Verb::kDeliver;
  using Reply = Done;

  std::vector<FeedEntry> entries;  // In order, and only with the changes of this partition.

  static auto Fields(auto& self) { return std::tie(self.entries); }
};

struct Parking {
  uint32_t target = 0;
  Deliver deliver;

  static auto Fields(auto& self) { return std::tie(self.target, self.deliver); }
};

// Its key is the fence. Adds what the relay has not delivered to the queues of its targets, and moves a cursor.
struct Advance {
  static constexpr Verb kVerb = Verb::kAdvance;
  using Reply = Done;

  FeedCursor cursor;
  std::vector<Parking> parkings = {};

  static auto Fields(auto& self) { return std::tie(self.cursor, self.parkings); }
};

// Its key is the fence, and its range the target's queue. Deletes the delivered changes, and unparks the target if no
// others are left.
struct Unpark {
  static constexpr Verb kVerb = Verb::kUnpark;
  using Reply = Done;

  uint32_t target = 0;
  std::vector<Bytes> delivered = {};  // Keys in the queue. Sorted.

  static auto Fields(auto& self) { return std::tie(self.target, self.delivered); }
};

// The end of the entries up to a version.
struct FeedMark {
  consistent::Version version = 0;
  uint64_t logged_bytes = 0;  // As in consistent::PartitionCounters.

  static auto Fields(auto& self) { return std::tie(self.version, self.logged_bytes); }
};

struct Sealed {
  std::optional<FeedMark> cursor;  // nullopt: the partition does not have the reader.
  FeedMark end;
  Stamp clock = 0;
  Stamp closed = 0;  // No entry after `end` has this stamp or a lower one.

  static auto Fields(auto& self) { return std::tie(self.cursor, self.end, self.clock, self.closed); }
};

// Its key is the fence. Raises the partition's clock to the time and to `least`, and serves one reader (rule R6).
struct Seal {
  static constexpr Verb kVerb = Verb::kSeal;
  using Reply = Sealed;
  // kBegin adds the reader at the end of the feed, unless it is there.
  enum class Action : uint8_t { kRenew, kBegin, kEnd };

  Stamp least = 0;
  uint64_t reader = 0;  // 0: none.
  Action action = Action::kRenew;
  WallMicros lease_us = 0;
  std::optional<FeedMark> passed = {};  // The reader no longer needs the entries up to there.

  static auto Fields(auto& self) { return std::tie(self.least, self.reader, self.action, self.lease_us, self.passed); }
};

// ---- Transactions

// That of a cancelled transaction is deleted. If it has a turn and is no claim, it only loses its attempt (rule 23).
struct TransactionStatus {
  uint64_t attempt = 0;
  uint64_t request_hash = 0;  // 0: the client gave no token.
  bool committed = false;
  // This is only a *claim* of the token, and the status is in that partition (rule 22).
  std::optional<uint32_t> home = {};
  // A later request with the token gets a higher turn from the claim.
  std::optional<consistent::Version> turn = {};
  std::optional<Stamp> stamp = {};      // Of the commit (rule R2).
  std::optional<WallMicros> time = {};  // Of its writes to global tables (rule G1).

  bool answers_for_token() const { return request_hash != 0 && (committed || turn); }

  static auto Fields(auto& self) {
    return std::tie(self.attempt, self.request_hash, self.committed, self.home, self.turn, self.stamp, self.time);
  }
};

// Its key is the status. Stores the status unless one has committed, has just begun or has a later turn, and returns
// the stored one. A claim stays, and gets the attempt and a new turn if the request is the same.
struct Begin : TransactionStatus {
  static constexpr Verb kVerb = Verb::kBegin;
  using Reply = TransactionStatus;

  std::optional<Done> only_deletes = {};  // Then full disks take the status as they take a deletion.

  static auto Fields(auto& self) {
    return std::tuple_cat(TransactionStatus::Fields(self), std::tie(self.only_deletes));
  }
};

enum class Decision : uint8_t { kPending, kCommitted, kCancelled };

struct Decided {
  Decision decision = Decision::kPending;
  // These two are those of TransactionStatus, or 0.
  Stamp stamp = 0;
  WallMicros time = 0;

  // Without a stamp and a time, the encoding is that of the decision alone.
  void EncodeTo(ByteWriter& out) const {
    out.Varint(stamp << 2 | static_cast<uint64_t>(decision));
    if (time != 0) out.Varint(time);
  }
  static Decided DecodeFrom(ByteReader& in) {
    const uint64_t first = in.Varint();
    return {static_cast<Decision>(first & 3), first >> 2, in.at_end() ? 0 : in.Varint()};
  }
};

// The status has committed.
inline Decided DecisionIn(const TransactionStatus& status) {
  return {Decision::kCommitted, status.stamp.value_or(0), status.time.value_or(0)};
}

// Its key is the status. Decides a pending transaction, and returns the decision that holds.
struct Decide {
  static constexpr Verb kVerb = Verb::kDecide;
  using Reply = Decided;

  uint64_t attempt = 0;
  Decision wanted = Decision::kPending;
  std::optional<Stamp> stamp = {};  // Of a commit.
  std::optional<WallMicros> time = {};

  static auto Fields(auto& self) { return std::tie(self.attempt, self.wanted, self.stamp, self.time); }
};

struct Finished {
  std::optional<ReplicaId> needs = {};  // Nothing was done, because the call lacks the record of this replica.

  static auto Fields(auto& self) { return std::tie(self.needs); }
};

// Applies or drops a prepared write, and removes its lock. Its keys are the fence, the prepared write and, in a global
// table, the replica's record.
struct Finish {
  static constexpr Verb kVerb = Verb::kFinish;
  using Reply = Finished;

  uint64_t attempt = 0, item = 0;
  bool applies = false;
  std::optional<Stamp> stamp = {};  // Of the commit.
  std::optional<WallMicros> time = {};

  static auto Fields(auto& self) { return std::tie(self.attempt, self.item, self.applies, self.stamp, self.time); }
};

// Of the stored items of the next two calls, which fail with kTooLarge above it.
inline constexpr size_t kTogetherBytesMax = 512u << 10;

struct WrittenTogether {
  struct One {
    Written written;
    std::optional<std::string> invalid = {};  // The message of a kInvalidArgument.

    static auto Fields(auto& self) { return std::tie(self.written, self.invalid); }
  };

  std::vector<One> writes;                      // All have taken effect if all are done, otherwise none.
  std::optional<TransactionStatus> other = {};  // It keeps the transaction from running, as in Begin.

  static auto Fields(auto& self) { return std::tie(self.writes, self.other); }
};

// A whole transaction in one table and partition, without locks (rule 21). Its keys are the fence, the items and, with
// a token, the status.
struct WriteTogether {
  static constexpr Verb kVerb = Verb::kWriteTogether;
  using Reply = WrittenTogether;

  std::vector<WriteItem> writes;
  std::optional<TransactionStatus> status = {};

  static auto Fields(auto& self) { return std::tie(self.writes, self.status); }
};

// Its keys are the fence and the items.
struct ReadTogether {
  static constexpr Verb kVerb = Verb::kReadTogether;
  using Reply = std::vector<Got>;

  std::vector<GetItem> gets;
  size_t bytes_max = SIZE_MAX;  // kTooLarge: the stored items are larger.

  static auto Fields(auto& self) { return std::tie(self.gets, self.bytes_max); }
};

// Deletes the statuses of the page that no lock and no token needs.
struct Forget {
  static constexpr Verb kVerb = Verb::kForget;
  using Reply = Swept;

  consistent::Version before = 0;   // Later statuses stay.
  std::vector<uint64_t> held = {};  // The attempts that had locks after that version. Sorted.

  static auto Fields(auto& self) { return std::tie(self.before, self.held); }
};

// ---- Streams

struct StreamRecord {
  enum class Event : uint8_t { kInsert, kModify, kRemove, kExpire };

  Event event = Event::kInsert;
  Item key, new_image, old_image;
  WallMicros written_us = 0;  // To the shard, so the times of a shard ascend. The object stores it.

  static auto Fields(auto& self) { return std::tie(self.event, self.key, self.new_image, self.old_image); }
};

// Raises the floor of the shard, which is its key, past the first records of the page that have this age both at `now`
// and by the leader's clock.
struct Trim {
  static constexpr Verb kVerb = Verb::kTrim;
  using Reply = Swept;

  WallMicros age = 0, now = 0;
  std::optional<Done> by_floor = Done();  // Without it, a leader of release 0.3.0 also writes tombstones.

  static auto Fields(auto& self) { return std::tie(self.age, self.now, self.by_floor); }
};

// Closes the stream whose entry is the call's key, or deletes that entry and adds a task that purges the shards.
struct EndStream {
  static constexpr Verb kVerb = Verb::kEndStream;
  using Reply = Done;

  bool deletes = false;

  static auto Fields(auto& self) { return std::tie(self.deletes); }
};

// ---- The catalog

struct CatalogHead {
  static constexpr uint32_t kTablesMax = 2500, kGlobalTablesMax = 100;
  static constexpr size_t kChangesMax = 16;

  struct Change {
    consistent::Version before = 0;  // Of the head.
    std::string table;

    static auto Fields(auto& self) { return std::tie(self.before, self.table); }
  };

  struct Global {
    uint64_t table = 0;
    consistent::Version version = 0;  // Of the definition.

    static auto Fields(auto& self) { return std::tie(self.table, self.version); }
  };

  uint32_t tables = 0;
  // The last ones, without a gap.
  std::vector<Change> changes = {};
  std::vector<Global> global = {};  // The tables that have a replica here, which is not being dropped.

  static auto Fields(auto& self) { return std::tie(self.tables, self.changes, self.global); }
};

// Replaces a definition, and adds the tasks that the difference needs. Its keys are the head, the definition and the
// fence.
// kConflict: the definition has another version. kTooLarge: there are too many tables.
struct SwapDefinition {
  static constexpr Verb kVerb = Verb::kSwap;
  using Reply = std::optional<Definition>;  // As it is stored.

  consistent::Version expected = 0;
  std::optional<Definition> next;
  std::optional<Done> begins_changes = Done();  // Without it, a leader of release 0.3.0 lists no first change.

  static auto Fields(auto& self) { return std::tie(self.expected, self.next, self.begins_changes); }
};

// Replaces the value of its key, and returns the new version. An empty value deletes the key. kConflict: the key has
// another version.
struct SwapRecord {
  static constexpr Verb kVerb = Verb::kSwapRecord;
  using Reply = consistent::Version;

  consistent::Version expected = 0;
  Bytes value;

  static auto Fields(auto& self) { return std::tie(self.expected, self.value); }
};

// Replaces or deletes the task that is the call's key, unless that task has ended.
struct SaveTask {
  static constexpr Verb kVerb = Verb::kSaveTask;
  using Reply = Done;

  std::optional<Task> task;

  static auto Fields(auto& self) { return std::tie(self.task); }
};

}  // namespace dynamo::table

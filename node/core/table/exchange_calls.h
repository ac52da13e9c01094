// The arguments and replies of the procedures by which the replicas of a global table exchange items (exchange.h).
//
// Each call is fenced, and names `self`, this site's replica. kNotFound: the table no longer has that replica.
#pragma once

#include "node/core/table/calls.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/replica_record.h"

namespace dynamo::table {

struct BatchEntry {
  Bytes key;
  WallMicros time = 0;
  uint64_t hash = 0;  // Of a delete marker.
  Item item = {};     // Empty: a delete marker.

  ItemVersion stamp() const { return {time, item.empty() ? hash : HashOfItem(item), item.empty()}; }
  static auto Fields(auto& self) { return std::tie(self.key, self.time, self.hash, self.item); }
};

// Stands for a page of the backfill, which begins at the position of the progress that the batch continues.
struct PageHash {
  uint64_t hash = 0;
  size_t bytes = 0;
  std::optional<Bytes> through;  // As in consistent::Page.

  static auto Fields(auto& self) { return std::tie(self.hash, self.bytes, self.through); }
};

struct Batch {
  static constexpr size_t kKeysMax = 512;  // Of the outbox, and of a page.

  std::optional<ReplicationProgress> continues;
  ReplicationProgress progress;
  std::optional<ReplicationProgress> proof = {};  // The sender's progress of the receiver (rule G12).
  uint64_t needed = 0;                            // Rule G18.
  WallMicros purged = 0;                          // Rule G1.
  bool opens_term = false;
  Bounded<BatchEntry, 2 * kKeysMax> entries = {};
  std::optional<PageHash> page = {};

  static auto Fields(auto& self) {
    return std::tie(self.continues, self.progress, self.proof, self.needed, self.purged, self.opens_term, self.entries,
                    self.page);
  }
};

// Raises the fence to the replica's terms, and has the partition go by them. Returns the record, or nullopt while older
// locks keep the partition from beginning (rule G3).
struct Adopt {
  static constexpr Verb kVerb = Verb::kAdopt;
  using Reply = std::optional<ReplicaRecord>;

  ReplicaId self = 0;

  static auto Fields(auto& self) { return std::tie(self.self); }
};

struct BatchRead {
  Batch batch;
  uint64_t end = 0, last_own = 0;  // As in ReplicaRecord.
  bool may_backfill = false;

  static auto Fields(auto& self) { return std::tie(self.batch, self.end, self.last_own, self.may_backfill); }
};

// Only reads. Its keys are those of the entries of the outbox that follow `known`. Its range, if it has one, is
// RangeOfBackfill. kUnavailable: the partition is stale, or does not list the receiver.
struct ReadBatch {
  static constexpr Verb kVerb = Verb::kReadBatch;
  using Reply = BatchRead;

  ReplicaId self = 0, receiver = 0;
  size_t bytes_max = SIZE_MAX;  // Of the entries of the outbox, which end with the one that exceeds it.
  bool hashes_page = false;
  std::optional<ReplicationProgress> known = {};
  std::vector<uint64_t> ends = {};  // The position after each key.

  static auto Fields(auto& self) {
    return std::tie(self.self, self.receiver, self.bytes_max, self.hashes_page, self.known, self.ends);
  }
};

struct Arrived {
  // kOtherPage: the hash of the page differs. kOld: rule G12. kBusy: the partition's feed is late.
  enum class Outcome : uint8_t { kAccepted, kOtherProgress, kOtherPage, kOtherList, kOld, kLocked, kBusy, kStale };

  Outcome outcome = Outcome::kAccepted;
  uint64_t stored = 0;  // The entries that have won.
  std::optional<ReplicationProgress> progress = {};
  WallMicros now = 0;  // By the receiver's clock.

  static auto Fields(auto& self) { return std::tie(self.outcome, self.stored, self.progress, self.now); }
};

// Its keys are those of the entries, and its range is that of the hashed page. kInvalidArgument: an entry or a progress
// record is malformed.
struct Arrive {
  static constexpr Verb kVerb = Verb::kArrive;
  using Reply = Arrived;

  ReplicaId self = 0, sender = 0;
  Batch batch;

  static auto Fields(auto& self) { return std::tie(self.self, self.sender, self.batch); }
};

// Stores the progress with which a receiver has answered, and returns the record.
struct Acknowledge {
  static constexpr Verb kVerb = Verb::kAcknowledge;
  using Reply = ReplicaRecord;

  ReplicaId self = 0, receiver = 0;
  std::optional<ReplicationProgress> cursor;
  uint64_t leader_epoch = 0;  // Of the caller, which must be the leader: a former one would set the cursor back.

  static auto Fields(auto& self) { return std::tie(self.self, self.receiver, self.cursor, self.leader_epoch); }
};

struct DeleteMarkersPurged {
  size_t bytes = 0;
  uint64_t position = 0;   // Below that of the call if a replica lacks the proof again.
  bool has_early = false;  // A delete marker stays only because its time is in the future.
  std::optional<Bytes> through;

  static auto Fields(auto& self) { return std::tie(self.bytes, self.position, self.has_early, self.through); }
};

// Deletes the delete markers of the page that all receivers have, up to a position.
struct PurgeDeleteMarkers {
  static constexpr Verb kVerb = Verb::kPurgeDeleteMarkers;
  using Reply = DeleteMarkersPurged;

  ReplicaId self = 0;
  uint64_t position = 0;
  WallMicros slowest_clock = ItemVersion::kTimeMax;  // Of the other replicas.

  static auto Fields(auto& self) { return std::tie(self.self, self.position, self.slowest_clock); }
};

}  // namespace dynamo::table

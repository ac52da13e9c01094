// Removes the Redis keys and the items of tables that have expired. Such Redis keys show no value before.
//
// The first owner leads. While all members are up, it removes many keys at once at all owners that hold the same, as
// tombstones are removed, and nothing is left of them. Otherwise it deletes them one by one as a client would: the
// deletion covers what a quorum has, so that a key stays that the other side of a network partition has renewed.
#pragma once

#include <map>
#include <span>

#include "node/env/async/job.h"
#include "node/service/reap/reaper.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/values/note_sweep.h"
#include "node/service/values/redis/command_requests.h"
#include "node/service/values/table/tables.h"

namespace dynamo {

class Expirer {
 public:
  // All outlive it.
  Expirer(LocalShard* shard, CommandRequests* commands, table::Tables* tables, Reaper* reaper)
      : shard_(shard), commands_(commands), tables_(tables), reaper_(reaper) {}

  // Call it once the shard serves.
  void Start() {
    job_.Wake(kInterval);
    sweep_.Start();
  }

 private:
  static constexpr Duration kInterval = std::chrono::seconds(5);

  // What becomes of a note.
  enum class Verdict : uint8_t {
    kServed,  // The key is gone, or was renewed and has another note.
    kStays,
    kWaits,  // For a clock, a site or another owner, perhaps for long.
    kNeedsWrite,
  };
  struct DueKey {
    KeyPtr key;
    WallMicros due = 0;
    WriteOp deletion;  // Of the note.
    Verdict verdict = Verdict::kStays;
  };
  struct Expired {
    Hash128 digest;
    size_t bytes = 0;  // The memory that its removal takes at each owner.
  };

  Async<Result<Duration>> Turn();
  bool IsHere(const Result<KeyPtr>& key) const;
  Async<bool> MoveEarlierNotes();
  Async<> RemoveDue(NotesScan scan);
  // These set the verdicts. The keys outlive the calls.
  Async<> ExamineAll(std::span<DueKey> keys);
  // Returns the bytes that it has read.
  Async<size_t> Examine(DueKey* key);
  Async<> RemoveAsClient(DueKey* key);
  Async<> ReapExpired();

  LocalShard* shard_;
  CommandRequests* commands_;
  table::Tables* tables_;
  Reaper* reaper_;
  std::map<ReplicaRange, std::map<Bytes, Expired>> expired_;  // By storage key.
  size_t expired_keys_ = 0;
  bool notes_moved_ = false;
  // While many notes wait, most turns begin where the last one has ended.
  size_t waiting_ = 0;
  TimePoint all_read_at_;
  WallMicros read_through_ = 0;
  NoteSweep sweep_{shard_};
  Job job_{shard_->env, [this] { return Turn(); }};
};

}  // namespace dynamo

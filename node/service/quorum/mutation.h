// The seam between replication and the kinds of value. A mutation makes the new version of one key in the key's
// critical section (Dynamo section 4.4). PutOperation brings that version to the replicas without knowing what it is.
#pragma once

#include <memory>

#include "node/core/version/restored_object.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

struct NewVersion {
  NewState state;
  Dot dot;                         // Of this write. Each stored state that contains the write Includes it.
  bool by_timestamp = false;       // Last write wins: `dot` holds a timestamp, and is not in the version vector.
  bool needs_whole_value = false;  // `state` is a patch, but the value has become too small to be stored as records.
};

// What replication needs to know about a mutation.
struct WriteTraits {
  bool by_client = true;     // Otherwise the write is background work.
  bool by_clock = false;     // The coordinator needs a correct clock.
  bool needs_owner = false;  // No fallback may coordinate the write.
  // The result depends on the previous write. So all nodes send the key's writes to one owner (first_owner.h), and
  // that owner waits for other owners before it counts fallbacks.
  bool at_first_owner = false;
};

// The key is locked from before Read until the new version is stored. A mutation may outlive the client's request.
class Mutation {
 public:
  Mutation(LocalShard* shard, KeyPtr key, WriteTraits traits)
      : room(shard->memory.values.TakeNothing()), shard_(shard), key_(std::move(key)), traits_(traits) {
    traits_.needs_owner |= shard->sites().SharingOf(key_->key.type) != nullptr;  // Only owners send to other sites.
  }
  Mutation(const Mutation&) = delete;
  Mutation& operator=(const Mutation&) = delete;
  virtual ~Mutation() = default;

  const WriteTraits& traits() const { return traits_; }

  // Reads this node's state of the key. kUnavailable: that state cannot be read.
  virtual Async<Status> Read(TimePoint deadline) = 0;
  // An error: what was read is no basis for a write any more, and the coordinator begins again.
  virtual Status CheckStillCurrent() const { return {}; }
  // Does not suspend, so that the version is created for the replicas that were just chosen. An error changes nothing.
  virtual Result<NewVersion> Apply() = 0;
  // Follows Apply if the version `needs_whole_value`, and replaces the patch by the whole value.
  virtual Async<Status> ReadWholeValue(NewVersion* /*version*/) { co_return Status{}; }

  MemoryQuota::Share room;  // For the key's value, until all replicas have answered.

 protected:
  // Call it in Apply before a value is copied. NeedsRoom.
  Status GrowRoom(size_t bytes) { return room.Grow(bytes) ? Status() : Fail(NeedsRoomError(bytes)); }

  LocalShard* const shard_;
  const KeyPtr key_;

 private:
  WriteTraits traits_;
};

// What a restore does about one key.
struct RestoreDecision {
  RestoreOutcome outcome = RestoreOutcome::kNoValue;
  std::shared_ptr<Mutation> mutation;
  Bytes first_write;  // If the owners have nothing: the message that the mutation would send.
};

}  // namespace dynamo

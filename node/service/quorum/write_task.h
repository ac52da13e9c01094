// What the coordinator has decided about a write before it runs, and what is written.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "node/core/crdt/crdt_state.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/key_name.h"
#include "node/core/replication/quorum.h"
#include "node/core/version/allow_mult.h"
#include "node/env/handler/request_handler.h"
#include "node/service/base/shard_context.h"
#include "node/service/base/value_room.h"
#include "node/service/quorum/key_holds.h"

namespace dynamo {

// A client's value, or the removal of what it has read.
struct ObjectWrite {
  ConflictRule conflicts;
  CausalContext context;
  bool tombstone = false;
  Content content = {};
};

// A client's change of a counter or set.
struct DatatypeWrite {
  CrdtChange change;
  std::optional<DotSet> seen;  // The client's context.
  bool whole = false;          // The reply needs the whole value.
};

// An object of a backup; see core/version/restored_object.h.
struct RestoredWrite {
  ActorId actor;
  Object object;
};

// Redis commands. The key's first owner runs them on what it has, in the key's critical section.
struct CommandsRun {
  std::vector<redis::Command> commands;
  int protocol = 2;
  redis::Rights denied = 0;
  size_t reply_bytes_max = 0;                 // As in CommandsRequest.
  KeyHolds* holds = nullptr;                  // Of the shard. Set before the commands run.
  Hash128 on_w_nodes = {};                    // The digest of a state that W nodes are known to have.
  std::optional<TimePoint> compared_at = {};  // When this node began to compare its state with that of others.
  ValueRoom::Share room = {};                 // For the key's value, until all replicas have answered.
  size_t room_needed = 0;                     // Not 0: the new value needs more room; nothing was written.
  WallMicros read_at = 0;                     // When the key was read.
  redis::Results results = {};
  size_t withheld_bytes = 0;  // As in CommandsReply.
  bool unchanged = false;     // They have run, and there is nothing to write.
};
using CommandsWrite = std::shared_ptr<CommandsRun>;

struct WriteTask {
  KeyPtr key;
  WriteQuorum quorum;
  bool sloppy = true;
  bool sync = true;  // Every ack is of stable storage.
  TimePoint deadline;
  uint32_t n_min = 0;                 // With fewer owners the request's quorums, if given as numbers, cannot be met.
  std::set<NodeId> unavailable = {};  // Found unreachable by this request.
  std::set<NodeId> full_disks = {};   // Found by this request, perhaps before a probe has told.
  // An operation is that of a restored counter or set.
  std::variant<ObjectWrite, RestoredWrite, DatatypeWrite, CrdtOperation, CommandsWrite> value = {};

  // Restores are background work.
  bool by_client() const {
    return !std::holds_alternative<RestoredWrite>(value) && !std::holds_alternative<CrdtOperation>(value);
  }
  // Whether it changes a counter or set.
  bool of_datatype() const {
    return std::holds_alternative<DatatypeWrite>(value) || std::holds_alternative<CrdtOperation>(value);
  }
  bool of_commands() const { return std::holds_alternative<CommandsWrite>(value); }
  // Whether no fallback may coordinate it: it builds on what an owner has, or writes a Redis key, which commands and
  // listings look for at the owners.
  bool needs_owner() const { return of_datatype() || of_commands() || (by_client() && redis::IsRedisKey(key->key)); }
};

// The quorum of a write, completed from the bucket's properties and checked against N; see ResolveRead.
Result<WriteQuorum> ResolveWrite(const WriteOptions& options, const BucketProperties& properties, uint32_t effective_n);

// All but the value. kInvalidArgument: see ResolveWrite.
Result<WriteTask> MakeWriteTask(ShardContext& shard, const KeyPtr& key, const BucketProperties& properties,
                                const WriteOptions& options, TimePoint deadline);

}  // namespace dynamo

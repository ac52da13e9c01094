// Creates the new version of a key, in the coordinator's critical section (Dynamo section 4.4).
//
// PutOperation and ReplicatedWrite bring a new version to the replicas without knowing what it is. An object is sent
// whole, and of a large hash or set a patch; of a counter or set, only the operation is sent. The coordinator makes the
// client's reply from `state`.
#pragma once

#include <memory>
#include <optional>
#include <variant>

#include "node/core/crdt/crdt_state.h"
#include "node/core/version/object.h"
#include "node/core/version/object_cache.h"
#include "node/env/storage.h"
#include "node/env/transport.h"
#include "node/service/quorum/write_task.h"
#include "node/service/replica/data_path.h"

namespace dynamo {

struct NewVersion {
  SharedBytes message;        // Sent to the other replicas and kept in hints.
  Dot dot;                    // Of this write. Each stored state that contains the write Includes it.
  bool by_timestamp = false;  // See Includes.
  WriteOps replica_ops;       // Make this node's own replica contain the write. They are moved out when it is stored.
  CachedState replica;        // This node's own replica after them.
  SharedBytes stored;         // See Replica::NewState, also for the next one.
  std::optional<WriteOps> records;
  // Of a set, all elements only if the plan asks for the whole value. After commands it has no siblings, unless
  // `message` is a patch.
  std::variant<Object, CrdtState> state;
};

// The local state of a key before a write.
struct StateBefore {
  // Of an object at least its version vector and timestamp, if the write supersedes all siblings.
  std::variant<Object, StoredCrdt> state;
  bool replica_has_value = false;  // This node's own replica, without hints.
  bool has_records = false;        // Likewise: it is a large hash or set.
  // The fields that the commands need. `state` is the head of the others.
  std::optional<redis::SomeFields> fields = std::nullopt;
};

// The caller holds the key's lock from before ReadBefore until the new version is stored. `plan` outlives the call.
// kUnavailable: this node cannot read its own state.
Async<Result<StateBefore>> ReadBefore(DataPath parts, const WriteTask* plan);
// Takes the content out of the plan. kTooManySiblings, kTooLarge. kUnavailable: this node's clock is wrong, and the
// last writer wins or the key is one of Redis. For counters and sets, the errors of CreateOperation.
Result<std::shared_ptr<NewVersion>> CreateVersion(DataPath parts, WriteTask* plan, const StateBefore& state);

// Whether the message is the patch of a hash or set that is large no more.
bool IsPatchOfSmall(const NewVersion& version);
// Replaces the patch by the whole object, before the new version is stored. kUnavailable: this node cannot read its own
// state.
Async<Status> MakeWhole(DataPath parts, KeyPtr key, NewVersion* version);

}  // namespace dynamo

// The identity of this node. It is created at the first start on a volume and never changes.
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/membership/volume_history.h"
#include "node/env/async/async.h"
#include "node/env/shard_env.h"

namespace dynamo {

// In ColumnFamily::kMeta: the boot number, as text, of the last start that has dropped damaged tables, or has gone on
// with a volume whose loss was accepted.
inline constexpr const char* kLastLossKey = "last_loss";
// Likewise, of the last start after an accepted loss.
inline constexpr const char* kAcceptedLossKey = "accepted_loss";
// The encoded VolumeHistory.
inline constexpr const char* kVolumeHistoryKey = "runs";

struct StoredIdentity {
  NodeId node;
  uint64_t boot_number = 0;  // Number of process starts. Stored durably before it is used.
  bool first_start = false;
  bool rolled_back = false;    // The volume is known to lack synced writes.
  VolumeHistory history = {};  // With this start.
};

// Reads or creates the identity. Increments the boot number and syncs it, so that each start has its own. Decides
// whether this start keeps the key index that it finds. kCorrupt: the stored identity is malformed; it is left
// unchanged.
Async<Result<StoredIdentity>> LoadIdentity(ShardEnv env);

// The boot number of the start that began the key index (service/replica/key_index_and_stubs.h). A new one begins if
// the last start was of a release without it, which wrote objects without their names, or if damaged tables were
// dropped.
Async<Result<uint64_t>> FirstBootOfNames(ShardEnv env);

// No later start may serve from this volume, until its loss is accepted.
Async<Status> MarkRolledBack(ShardEnv env);
// The next start goes on with what the volume has, and fetches what the other owners have beyond that.
Async<Status> MarkLossAccepted(ShardEnv env);

// A volume that has gone back is erased, and then belongs to a new node, which replaces the old one.
struct Succession {
  NodeId predecessor, successor;
};
Async<Result<std::optional<Succession>>> LoadSuccession(ShardEnv env);
Async<Status> StoreSuccession(ShardEnv env, Succession succession);
// The next start is the first one of the successor that was stored. It has only the addresses of the peers.
Async<Status> EraseForSuccessor(ShardEnv env);

}  // namespace dynamo

// The identity of this node. It is created at the first start on a volume and never changes.
#pragma once

#include <cstdint>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/env/async/async.h"
#include "node/env/shard_env.h"

namespace dynamo {

// In ColumnFamily::kMeta: the boot number, as text, of the last start that has dropped damaged tables.
inline constexpr const char* kLastLossKey = "last_loss";

struct StoredIdentity {
  NodeId node;
  uint64_t boot_number = 0;  // Number of process starts. Stored durably before it is used.
  bool first_start = false;
  bool rolled_back = false;  // MarkRolledBack was called on this volume.
};

// Reads or creates the identity. Increments the boot number and syncs it, so that each start has its own. Decides
// whether this start keeps the key index that it finds. kCorrupt: the stored identity is malformed; it is left
// unchanged.
Async<Result<StoredIdentity>> LoadIdentity(ShardEnv env);

// The boot number of the start that began the key index (service/replica/key_index.h). A new one begins if the
// last start was of a release without it, which wrote objects without their names, or if damaged tables were dropped.
Async<Result<uint64_t>> FirstBootOfNames(ShardEnv env);

// Marks the volume as stale (restored from a snapshot): no later start may serve from it.
Async<Status> MarkRolledBack(ShardEnv env);

}  // namespace dynamo

// Which writes a nearly full disk still accepts.
#pragma once

#include <cstdint>

#include "node/env/storage.h"

namespace dynamo {

enum class SpaceNeed : uint8_t {
  // Deletions of records, and metadata such as the topology: without them no node could be added to a cluster
  // with nearly full disks. Also the decided steps of consistent types, which their leaders admit by ReserveLevel.
  kNone,
  // Clients' deletes. They write tombstones, which take some space before they free any, so they are limited.
  kTombstones,
  kNewData,
};

SpaceNeed SpaceNeedOf(const WriteOps& ops);

// The operation removes an object or a hint, or stores a tombstone.
bool DeletesData(const WriteOp& op);

}  // namespace dynamo

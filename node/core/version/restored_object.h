// What a restore writes under one key. The rules and their reasons: docs/dev/backups.md.
//
// An object of a backup is written anew, with dots of the restore, and never merged as it was: in a cluster that lives
// on, that would bring deleted values back, or restore nothing.
#pragma once

#include <cstdint>

#include "common/base/time.h"
#include "node/core/version/allow_mult.h"
#include "node/core/version/object.h"

namespace dynamo {

// One restore, the same for all keys and nodes.
struct RestoreTerms {
  ActorId actor;  // Of all that it writes.
  // Timestamps of later writes exceed it by more than one, and so do dots of later changes of counters and sets. The
  // times of later siblings exceed `wall_us`.
  uint64_t timestamp = 0;
  WallMicros wall_us = 0;
  bool replace = false;       // Existing values give way.
  bool same_cluster = false;  // The backup was made by this cluster, so that its versions can be compared.
  // Since then the actors of counters are others than before the restore. Zero: not known.
  uint64_t renewed = 0;
};

enum class RestoreOutcome : uint8_t {
  kRestored,  // There is something to write.
  kDone,      // This restore has written the key already.
  kKept,      // The key has a value.
  kExpired,   // The backup has a key of Redis whose time to live has ended.
  kYounger,   // The key was written or deleted since the restore began.
  kNoValue,   // The key was deleted when the backup was made.
};

struct RestoredObject {
  RestoreOutcome outcome = RestoreOutcome::kNoValue;
  Object object;  // For kRestored. It contains `there`, and supersedes its values.
};

// `there`: what a quorum of the owners has. Repeated, also by another node, it gives the same dots to the same values.
RestoredObject RestoreObject(Object there, Object backed_up, const ConflictRule& rule, const RestoreTerms& terms);

}  // namespace dynamo

// Pruning of objects by tombstone removal. A deleted object disappears. Any other object keeps its siblings, with a
// version vector of only their actors. (A tombstone beside other siblings stays: without it the vector could be the
// same, and equal vectors must mean equal siblings.)
//
// Objects that are still written can lose single dead entries of their vector. An entry is dead if its actor has no
// sibling left: all its writes were superseded.
//
// Pruning is not a join, because the result contains less than before. It is correct only once superseded states exist
// nowhere any more, which a ReapRound proves.
#pragma once

#include <cstddef>
#include <limits>

#include "common/base/time.h"
#include "node/core/version/object.h"

namespace dynamo {

// Empty for last-writer-wins objects, whose vectors are never pruned.
VersionVector DeadEntriesOf(const Object& object);
// Whether the object has exactly this entry and the entry is dead.
bool HasDead(const Object& object, const Dot& entry);
// Removes the dead entries that are not later than those in `entries`.
Object PruneVector(Object object, const VersionVector& entries);

struct ReapLimits {
  // Longer vectors are pruned whatever their age, because frequently written keys need it most.
  size_t vclock_entries_max = 50;
  // Only older deletions are removed, since a round fails while copies are still on their way. Correctness does not
  // depend on it.
  WallMicros written_by = 0;
  // Later times come from a wrong clock and are ignored.
  WallMicros now = std::numeric_limits<WallMicros>::max();
};

// Whether the object is deleted or its vector is too long.
bool IsWorthReaping(const Object& object, const ReapLimits& limits);

}  // namespace dynamo

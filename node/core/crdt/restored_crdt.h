// What a restore writes under the key of a counter or set: one operation, as version/restored_object.h for objects.
#pragma once

#include "node/core/crdt/crdt_state.h"
#include "node/core/version/restored_object.h"

namespace dynamo {

struct RestoredCrdt {
  RestoreOutcome outcome = RestoreOutcome::kNoValue;
  // For kRestored. It removes what `there` has, and adds the value of the backup. Concurrent changes stay, and so do
  // increments of a counter since the restore began.
  CrdtOperation operation;
};

// Both have the same data type. Dots above `terms.timestamp` are of changes since the restore began. The operation has
// the same dots each time, so that replicas apply it once.
RestoredCrdt RestoreCrdt(const CrdtState& there, const CrdtState& backed_up, const RestoreTerms& terms);

}  // namespace dynamo

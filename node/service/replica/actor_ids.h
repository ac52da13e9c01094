// The actor ids under which this node creates versions: one for each process start and partition, until it is
// retired. Dynamo section 4.4.
//
// Invariant: a node that assigns the dot (a, k) on a key stores every earlier dot of actor a on that key, unless it was
// reaped.
#pragma once

#include "node/core/ring/by_partition.h"
#include "node/core/version/dot_set.h"
#include "node/core/version/version_vector.h"
#include "node/env/random.h"

namespace dynamo {

// In memory only: a restart draws new ids, so that new dots never equal old ones, whatever the disk has lost.
class ActorIds {
 public:
  explicit ActorIds(Random* random) : random_(random) {}

  ActorId ActorOf(PartitionId partition);

  // For Write::highest_reaped_counter: the highest counter of the actor that was reaped from any key of the partition.
  // The actor id stays valid after a reap, but must not use a reaped dot again.
  uint64_t HighestReapedCounterOf(PartitionId partition) const;
  // A reap round removes this version vector, or entries of it. A counter that the actor cannot have reached comes from
  // another site, and retires the actor, since the floor is that of all bucket types.
  void OnReaped(PartitionId partition, const VersionVector& vector);
  // The same for counters and sets, whose dots are times. `latest`: of this node's hybrid clock.
  uint64_t OperationFloorOf(PartitionId partition) const;
  void OnOperationsReaped(PartitionId partition, const DotSet& applied, uint64_t latest);

  // The partition gets a new actor id, because this node may no longer store, or cannot read, a version that it created
  // there. The reasons: hints were delivered, a read or a write failed, ownership changed.
  void RetireActorOf(PartitionId partition);
  // Later increments get entries of their own in counters, so that a restore can remove those before.
  void RetireAll() { actors_ = {}; }

 private:
  struct ActorState {
    ActorId actor;
    uint64_t floor = 0, operation_floor = 0;
  };

  Random* random_;
  ByPartition<ActorState> actors_;
};

}  // namespace dynamo

#include "node/service/replica/actor_ids.h"

#include <algorithm>

namespace dynamo {

ActorId ActorIds::ActorOf(PartitionId partition) {
  ActorId& actor = actors_[partition].actor;
  while (actor.value == 0) actor.value = random_->Secret();
  return actor;
}

uint64_t ActorIds::HighestReapedCounterOf(PartitionId partition) const { return actors_.Of(partition).floor; }

void ActorIds::OnReaped(PartitionId partition, const VersionVector& vector) {
  ActorState& state = actors_[partition];
  if (state.actor.value != 0) state.floor = std::max(state.floor, vector.Get(state.actor));
  if (state.floor > UINT32_MAX) RetireActorOf(partition);
}

uint64_t ActorIds::OperationFloorOf(PartitionId partition) const { return actors_.Of(partition).operation_floor; }

void ActorIds::OnOperationsReaped(PartitionId partition, const DotSet& applied, uint64_t latest) {
  ActorState& state = actors_[partition];
  if (state.actor.value != 0) state.operation_floor = std::max(state.operation_floor, applied.Last(state.actor));
  // Each addition of an operation takes a dot of its own.
  constexpr uint64_t kAheadMax = 60'000'000;
  if (state.operation_floor > latest + kAheadMax) RetireActorOf(partition);
}

void ActorIds::RetireActorOf(PartitionId partition) { actors_[partition] = {}; }

}  // namespace dynamo

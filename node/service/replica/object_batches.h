// Many objects in one message to one of their owners: hints, unowned objects, and those of a restore. The receiving
// side also serves WriteBatches.
#pragma once

#include <vector>

#include "node/service/base/typed_call.h"
#include "node/service/replica/batched_merge.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Stores the objects at a node that owns them, which may be this one. Returns for each whether it is on stable storage
// there; errors as for ReplicaPut.
Async<std::vector<Status>> SendAll(LocalShard* shard, NodeId owner, std::vector<SentObject> objects);

// Whether the owner, which may be this node, has neither an object nor a hint under these keys. Those that it cannot
// read count as present.
Async<Result<std::vector<bool>>> AreAbsent(LocalShard* shard, NodeId owner, std::vector<KeyPtr> keys);

// The parts of ReplicaPutMany and of its answer.
void AddObject(const PlacedKey& key, ObjectAtGeneration object, peer::ReplicaPutMany* put);
bool WasStored(const peer::ReplicaStoredMany& answer, size_t place);

// The receiving side.
class ObjectBatches {
 public:
  // All outlive it.
  ObjectBatches(LocalShard* shard, PeerHandlers* handlers);

 private:
  void OnPut(NodeId from, peer::ReplicaPutMany put, PeerReply<peer::ReplicaStoredMany> reply);
  void OnCheck(NodeId from, peer::AbsenceCheck check, PeerReply<peer::AbsenceChecked> reply);
  Async<Result<peer::ReplicaStoredMany>> Store(peer::ReplicaPutMany put);
  Async<Result<peer::AbsenceChecked>> Look(peer::AbsenceCheck check);
  // nullptr: it is no key of this shard.
  KeyPtr KeyHere(Bytes storage_key) const;

  LocalShard* shard_;
};

}  // namespace dynamo

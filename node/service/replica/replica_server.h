// Answers the reads and writes that coordinators send to this node's replicas. Dynamo sections 4.5 and 4.6.
#pragma once

#include "node/env/transport.h"
#include "node/protocol/peer.pb.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Whether this node takes a write that was sent to it as an owner of the key at that epoch. kNotOwner.
Status CheckSentToOwner(ShardContext* shard, const PlacedKey& key, uint64_t epoch);

// Encodes its responses itself, without the typed calls of typed_call.h: these two requests are the hot path, and a
// write has responses of three types.
class ReplicaServer {
 public:
  explicit ReplicaServer(LocalShard* shard) : shard_(shard), disk_reads_(shard->env.scope, /*waiters_max=*/0) {}

  // ReplicaState. Answers at once if memory has what is asked for.
  void OnGet(const KeyPtr& key, const peer::ReplicaGet& get, Responder respond);
  // ReplicaStored; WrongEpoch: by this node's topology the write was not sent to all current and pending owners, or
  // this node must not take it; StaleGeneration: the object was read before this node's reap generation, or it is a
  // patch that does not fit.
  Async<> Put(KeyPtr key, peer::ReplicaPut put, Responder respond);

 private:
  // nullptr: the disk has to be read.
  SharedBytes AnswerFromMemory(const PlacedKey& key, bool digest_only, const ReadLimits& limits);
  Async<> ReadAndRespond(KeyPtr key, bool digest_only, ReadLimits limits, Responder respond);
  Async<Result<Replica::Patched>> Store(KeyPtr key, NodeId hint_for, Bytes object, ReapGeneration reap_generation,
                                        bool sync);
  // Whether the topology here sends this write to this node.
  Status CheckPut(const PlacedKey& key, const peer::ReplicaPut& put);

  LocalShard* shard_;
  KeyLocks disk_reads_;
};

}  // namespace dynamo

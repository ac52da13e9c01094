// Reads and changes of counters and sets, for the keys of one shard. A write sends only its operation to the replicas.
#pragma once

#include "node/env/handler/crdt_handler.h"
#include "node/service/quorum/coordinator.h"

namespace dynamo {

class CrdtCoordinator {
 public:
  // Both outlive it.
  CrdtCoordinator(LocalShard* shard, Coordinator* coordinator)
      : shard_(shard),
        coordinator_(coordinator),
        room_(shard->env.scope, shard->env.clock, ValueRoom::BytesBeside(shard->config->object_cache_bytes)) {}

  // As CrdtHandler.
  Async<Result<FetchReply>> Fetch(KeyPtr key, FetchRequest request, Origin origin);
  Async<Result<UpdateReply>> Update(KeyPtr key, UpdateRequest request, Origin origin);

  // For Coordinator::Write.
  Result<WriteTask> Prepare(const KeyPtr& key, const BucketProperties& properties, UpdateRequest* request,
                            TimePoint deadline) const;
  Async<std::optional<Result<UpdateReply>>> RunHere(WriteTask task, BucketProperties properties,
                                                    UpdateRequest* request);

 private:
  Async<Result<FetchReply>> ReadValue(KeyPtr key, ReadOptions options, TimePoint deadline);

  LocalShard* shard_;
  Coordinator* coordinator_;
  ValueRoom room_;  // For the sets that are being read.
};

// `there`: what the owners have, joined. See core/crdt/restored_crdt.h.
Result<RestoreDecision> DecideCrdtRestore(LocalShard* shard, const KeyPtr& key, const Bytes& there,
                                          const Bytes& backed_up, CrdtType type, const RestoreTerms& terms);

}  // namespace dynamo

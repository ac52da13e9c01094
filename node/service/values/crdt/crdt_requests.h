// Reads and changes of counters and sets, for the keys of one shard. A write sends only its operation to the replicas.
#pragma once

#include "node/env/handler/crdt_handler.h"
#include "node/service/quorum/router.h"

namespace dynamo {

class CrdtRequests {
 public:
  // Both outlive it.
  CrdtRequests(LocalShard* shard, Router* router) : shard_(shard), router_(router) {}

  // As CrdtHandler.
  Async<Result<FetchReply>> Fetch(KeyPtr key, FetchRequest request, Origin origin);
  Async<Result<UpdateReply>> Update(KeyPtr key, UpdateRequest request, Origin origin);

  // For Router::Write.
  Result<WriteTask> Prepare(const KeyPtr& key, const BucketProperties& properties, UpdateRequest* request,
                            TimePoint deadline) const;
  Async<std::optional<Result<UpdateReply>>> RunHere(WriteTask task, BucketProperties properties,
                                                    UpdateRequest* request);

 private:
  Async<Result<FetchReply>> ReadValue(KeyPtr key, ReadOptions options, TimePoint deadline);

  LocalShard* shard_;
  Router* router_;
};

// `there`: what the owners have, joined. See core/crdt/restored_crdt.h.
Result<RestoreDecision> DecideCrdtRestore(LocalShard* shard, const KeyPtr& key, const Bytes& there,
                                          const Bytes& backed_up, CrdtType type, const RestoreTerms& terms);

}  // namespace dynamo

// Gets, puts and deletes of the objects in consistent bucket types, for the keys of one shard.
//
// The leader checks a condition and writes in one step. A context is a condition, too: the key must still have the
// version that was read. A read with R=1 may be stale, and all other quorums are ignored.
#pragma once

#include "node/env/handler/request_handler.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

class ConsistentObjects {
 public:
  // Both outlive it.
  ConsistentObjects(LocalShard* shard, consistent::Groups* groups);

  // Errors as RequestHandler and Groups::Run.
  Async<Result<GetReply>> Get(KeyPtr key, ReadOptions options, TimePoint deadline);
  Async<Result<PutReply>> Change(KeyPtr key, PutRequest request, TimePoint deadline);
  Async<Status> Change(KeyPtr key, DeleteRequest request, TimePoint deadline);

 private:
  // Returns the key's object after the call, with its content only for a read.
  Async<Result<GetReply>> Run(KeyPtr key, Bytes arguments, peer::GroupCall::Mode mode, TimePoint deadline);

  LocalShard* shard_;
  consistent::Groups* groups_;
};

}  // namespace dynamo

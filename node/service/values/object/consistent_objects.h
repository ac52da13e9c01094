// Gets, puts and deletes of the objects in consistent bucket types, for the keys of one shard.
//
// The leader checks a condition and writes in one step. A context is a condition, too: the key must still have the
// version that was read. A read with R=1 may be stale, and all other quorums are ignored.
#pragma once

#include "node/core/version/restored_object.h"
#include "node/env/handler/request_handler.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

class ConsistentObjects {
 public:
  // All outlive it. `room`: for the objects that leaders send.
  ConsistentObjects(LocalShard* shard, consistent::Groups* groups);

  // Errors as RequestHandler and Groups::Run.
  Async<Result<GetReply>> Get(KeyPtr key, ReadOptions options, TimePoint deadline);
  Async<Result<PutReply>> Change(KeyPtr key, PutRequest request, TimePoint deadline);
  Async<Status> Change(KeyPtr key, DeleteRequest request, TimePoint deadline);
  // See consistent::RestoreValue. A dry run writes nothing.
  Async<Result<RestoreOutcome>> Restore(KeyPtr key, Bytes backed_up, RestoreTerms terms, bool dry_run,
                                        TimePoint deadline) const;

 private:
  // As Groups::Run, but waits for the transactions that hold a Redis key.
  Async<consistent::Reply> Run(consistent::Call call) const;
  Async<consistent::Reply> RunOnRedisKey(consistent::Call call) const;
  // NeedsRoom: the object has more than `bytes_max`.
  Async<Result<GetReply>> GetWithin(KeyPtr key, ReadOptions options, size_t bytes_max, TimePoint deadline);
  // `encoded`: the key's object after a call, with its content only for a read.
  Result<GetReply> ReplyOf(const PlacedKey& key, const consistent::Reply& encoded) const;

  LocalShard* shard_;
  consistent::Groups* groups_;
};

}  // namespace dynamo

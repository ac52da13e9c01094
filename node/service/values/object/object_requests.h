// Gets, puts and deletes of objects, for the keys of one shard. Dynamo section 4.1.
#pragma once

#include "node/service/quorum/router.h"
#include "node/service/values/object/consistent_objects.h"

namespace dynamo {

class ObjectRequests {
 public:
  // All outlive it.
  ObjectRequests(LocalShard* shard, Router* router, consistent::Groups* groups)
      : shard_(shard), router_(router), consistent_(shard, groups) {}

  // As RequestHandler.
  Async<Result<GetReply>> Get(KeyPtr key, GetRequest request, Origin origin);
  Async<Result<PutReply>> Put(KeyPtr key, PutRequest request, Origin origin);
  Async<Status> Delete(KeyPtr key, DeleteRequest request, Origin origin);
  const ConsistentObjects& consistent() const { return consistent_; }

  // For Router::Write.
  Result<WriteTask> Prepare(const KeyPtr& key, const BucketProperties& properties, PutRequest* request,
                            TimePoint deadline) const;
  Result<WriteTask> Prepare(const KeyPtr& key, const BucketProperties& properties, DeleteRequest* request,
                            TimePoint deadline) const;
  Async<std::optional<Result<PutReply>>> RunHere(WriteTask task, BucketProperties properties, PutRequest* request);
  Async<std::optional<Status>> RunHere(WriteTask task, BucketProperties properties, DeleteRequest* request);

 private:
  // Coroutines, because the key's bucket type may be known only once the request is admitted.
  template <class Reply, class Request>
  Async<Reply> Change(KeyPtr key, Request request, Origin origin);
  Async<Result<GetReply>> Read(KeyPtr key, ReadOptions options, TimePoint deadline);
  Async<Result<GetReply>> ReadObject(KeyPtr key, BucketProperties properties, ReadOptions options, TimePoint deadline);
  // The siblings that a client is shown.
  Object ForClient(const PlacedKey& key, const BucketProperties& properties, Object object) const;
  Result<WriteTask> PrepareObject(const KeyPtr& key, const BucketProperties& properties, const WriteOptions& options,
                                  const Bytes& context, const PutCondition& condition, TimePoint deadline) const;
  // Checks the condition by a read, and binds the task's mutation to what was read. The task outlives the call.
  Async<Status> CheckCondition(const WriteTask* task, BucketProperties properties, PutCondition condition);

  LocalShard* shard_;
  Router* router_;
  ConsistentObjects consistent_;
};

}  // namespace dynamo

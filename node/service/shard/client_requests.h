// Answers the client requests that arrive at one shard: passes each to the shard that has the key.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/listing_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/service/shard/shard.h"

namespace dynamo {

// Sets the properties of a bucket, or with an empty bucket name those of a type; called on shard 0.
using SetBucketProperties = std::function<Async<Status>(std::string, std::string, BucketPropertiesChange)>;

class ClientRequests : public RequestHandler, public CrdtHandler, public RedisHandler, public ListingHandler {
 public:
  ClientRequests(Shard* shard, SetBucketProperties set_properties)
      : shard_(shard), set_properties_(std::move(set_properties)) {}

  Async<Result<GetReply>> Get(GetRequest request) override;
  Async<Result<PutReply>> Put(PutRequest request) override;
  Async<Status> Delete(DeleteRequest request) override;
  Async<Result<FetchReply>> Fetch(FetchRequest request) override;
  Async<Result<UpdateReply>> Update(UpdateRequest request) override;
  Async<Result<CommandsReply>> Execute(CommandsRequest request) override;
  bool IsConsistent(std::string_view type) const override { return shard_->groups().Has(type); }
  bool HasTransactions(std::string_view type) const override;
  bool HasType(std::string_view type) const override;
  Async<Status> CreateType(std::string type) override;
  WallMicros CorrectedWallTime() const override;
  Status CheckNotRemoved() const override;
  LongSteps& long_steps() override;
  Async<Result<NamePage>> List(ListRequest request) override;
  Async<Result<BucketProperties>> GetProperties(std::string type, std::string bucket) override;
  Async<Status> SetProperties(std::string type, std::string bucket, BucketPropertiesChange change) override;
  Async<Status> SetTypeProperties(std::string type, BucketPropertiesChange change) override;
  Async<Result<std::vector<PreferredNode>>> GetPreferenceList(ObjectKey key) override;
  std::vector<RingMember> RingMembers() const override;
  NodeId node_id() const override { return shard_->context().self; }
  bool Leaving() const override { return shard_->context().leaving(); }

 private:
  struct Routed {
    KeyPtr key;
    Origin origin;
    Shard* key_shard = nullptr;
  };
  // `timeout`: as the client asks for it. kInvalidArgument: not more than 0.
  Result<TimePoint> DeadlineOf(const std::optional<Duration>& timeout) const;
  Result<Routed> ValidateAndRoute(const ObjectKey& key, const std::optional<Duration>& timeout) const;
  // Calls the method of the shard that has the key.
  template <class Reply, class Request>
  Async<Reply> Dispatch(Request request);

  // An empty `bucket` is the type itself.
  Async<Status> ChangeProperties(std::string type, std::string bucket, BucketPropertiesChange change);

  Shard* shard_;
  SetBucketProperties set_properties_;
};

}  // namespace dynamo

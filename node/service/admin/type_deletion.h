// Deletes bucket types that have no keys, and lets their names be used again. All members must answer. On shard 0.
//
// A deletion hides the type from clients, and then asks each member once more, since a write may have come in between.
// If the deleting node stops meanwhile, the other members finish the deletion.
// The creation of a type with that name asks again. It also waits until the tombstones of the deleted type are reaped,
// unless they are harmless in the new type. Only a scan of all objects shows that.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "node/core/topology/topology_change.h"
#include "node/env/async/job.h"
#include "node/service/shard/client_requests.h"

namespace dynamo {

class TypeDeletion {
 public:
  using Decide = std::function<Async<Result<uint64_t>>(TopologyChange)>;

  // `shards` outlives it.
  TypeDeletion(const std::vector<std::unique_ptr<Shard>>* shards, Decide decide, SetBucketProperties set_properties);

  // Decides a DeleteBucketType. kConflict: the type has a key. kUnavailable: a member cannot tell. The type then stays.
  Async<Result<uint64_t>> Delete(TopologyChange change);
  // Sets `after_deletion` if a deleted type has the name. Errors as above; kUnavailable also while members search.
  // `wanted` outlives the call.
  Async<Status> CheckNameIsFree(CreateBucketType* wanted);
  void OnTopology();

 private:
  struct Search {
    peer::TypeCheck check;
    Event ended;
    Status outcome = {};
    PartitionId next = 0;
  };

  // Makes a hidden type deleted for good, or brings it back and returns the reason. kTimeout: neither was decided.
  Async<Status> Finish(std::string name);
  Async<Result<Duration>> FinishAbandoned();
  Async<Status> AskAllMembers(std::string type, bool leftovers);
  Async<> ResetProperties(std::string type);
  Async<Result<peer::Done>> OnCheck(peer::TypeCheck check);
  // The search goes on between the requests, because a large store takes long.
  Async<Status> AwaitSearch(peer::TypeCheck check);
  Async<> RunSearch(std::shared_ptr<Search> search);
  Async<Status> SearchPartition(std::string type, PartitionId partition);

  const std::vector<std::unique_ptr<Shard>>* shards_;
  LocalShard* shard_;
  Decide decide_;
  SetBucketProperties set_properties_;
  std::shared_ptr<Search> search_;
  std::set<uint64_t> unfinished_;  // The epochs of the deletions that the last turn of the job has seen.
  Job finishing_{shard_->env, [this] { return FinishAbandoned(); }};
};

}  // namespace dynamo

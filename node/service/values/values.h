// The kinds of value of one shard. The type of a request chooses the kind that serves it.
#pragma once

#include "node/service/values/crdt/crdt_requests.h"
#include "node/service/values/expirer.h"
#include "node/service/values/object/object_requests.h"

namespace dynamo {

class Values {
 public:
  // All outlive it.
  Values(LocalShard* shard, Router* router, consistent::Groups* groups, Reaper* reaper)
      : shard_(shard),
        objects_(shard, router, groups),
        crdts_(shard, router),
        redis_(shard, router, groups),
        tables_(shard, groups),
        expirer_(shard, &redis_, &tables_, reaper) {}

  // These need a topology. Run ends with the shard's scope.
  void OnView();
  void Start() { expirer_.Start(); }

  auto Serve(KeyPtr key, GetRequest get, Origin origin) { return objects_.Get(std::move(key), std::move(get), origin); }
  auto Serve(KeyPtr key, PutRequest put, Origin origin) { return objects_.Put(std::move(key), std::move(put), origin); }
  auto Serve(KeyPtr key, DeleteRequest request, Origin origin) {
    return objects_.Delete(std::move(key), std::move(request), origin);
  }
  auto Serve(KeyPtr key, FetchRequest request, Origin origin) {
    return crdts_.Fetch(std::move(key), std::move(request), origin);
  }
  auto Serve(KeyPtr key, UpdateRequest request, Origin origin) {
    return crdts_.Update(std::move(key), std::move(request), origin);
  }
  auto Serve(KeyPtr key, CommandsRequest request, Origin origin) {
    return redis_.Execute(std::move(key), std::move(request), origin);
  }
  table::Tables& tables() { return tables_; }
  RedisDatabases& databases() { return redis_.databases(); }
  LongSteps& long_steps() { return redis_.long_steps(); }

  // `there`: what the owners have, joined. kInvalidArgument: the bucket holds another kind of value than the backup.
  Result<RestoreDecision> DecideRestore(const KeyPtr& key, const Bytes& there, Bytes backed_up,
                                        const BucketProperties& properties, const RestoreTerms& terms) const;
  // How many times a restore has the encoded value in memory at once.
  static size_t CopiesToRestore(const ObjectKey& key, std::string_view backed_up);
  // As RestoredKeys::Restore, in a consistent bucket type.
  auto RestoreByLeader(KeyPtr key, Bytes backed_up, const RestoreTerms& terms, bool dry_run, TimePoint deadline) const {
    return objects_.consistent().Restore(std::move(key), std::move(backed_up), terms, dry_run, deadline);
  }

 private:
  LocalShard* shard_;
  ObjectRequests objects_;
  CrdtRequests crdts_;
  CommandRequests redis_;
  table::Tables tables_;
  Expirer expirer_;
};

}  // namespace dynamo

// The two bucket types of Redis databases on one shard: creates them, and ends the abandoned transactions of those that
// are consistent. Without such a type, nothing runs here.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "node/core/topology/topology_change.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo {

class RedisDatabases {
 public:
  // Both outlive it.
  RedisDatabases(LocalShard* shard, consistent::Groups* groups);

  // As AdminHandler::Change, from this shard.
  using ChangeTopology = std::function<Async<Result<uint64_t>>(TopologyChange)>;
  // Precedes all other calls.
  void Connect(const std::function<RedisDatabases*(ShardIndex)>& of_shard, ChangeTopology change_topology);
  void OnView();
  void OnLocked(const consistent::GroupId& group);

  // These two are as in RedisHandler.
  Async<Status> Create(std::string type);
  bool MayHaveTransactions(std::string_view type) const;
  // For a consistent type that was created beside release 0.3.0: sets BucketType::has_transactions. kUnavailable.
  Async<Status> AddTransactions(std::string type);
  // The same in the background, if all members are known to support that.
  void AddTransactionsSoon(const std::string& type);

  // `type` is one of the two.
  table::TableCalls* CallsOf(std::string_view type) { return &OfType(type).calls; }

 private:
  struct Type {
    Type(RedisDatabases* databases, consistent::Groups* groups, std::string_view name);

    table::TableCalls calls;
    std::map<PartitionId, table::LockResolver> resolvers;
    bool is_started = false;
    Job adding_transactions;
  };

  Type& OfType(std::string_view name);
  void Start(Type* type);
  // Returns once this shard has the result.
  Async<Status> Decide(CreateBucketType wanted);

  LocalShard* shard_;
  ChangeTopology change_topology_;
  Mutex changes_;  // All clients may send their first command at once.
  FailureLog lock_failures_{LogLevel::kWarn, "redis_lock_waits"};
  Type first_, further_;  // Of the databases 0 to 15, and of 100 to 115.
};

}  // namespace dynamo

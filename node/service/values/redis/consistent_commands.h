// Redis commands in a consistent bucket type, for the keys of one shard. The leader of the keys' partition runs all
// commands of a request in one step. If the keys have several partitions, or are too much for one step, this shard
// coordinates a transaction.
#pragma once

#include "node/env/handler/redis_handler.h"
#include "node/service/consistent/groups.h"
#include "node/service/values/redis/commands_mutation.h"
#include "node/service/values/redis/databases.h"
#include "node/service/values/redis/transaction_queue.h"

namespace dynamo {

class ConsistentCommands {
 public:
  // Both outlive it.
  ConsistentCommands(RedisKeys* keys, consistent::Groups* groups);

  // Errors as Groups::Run. kOverloaded also if the commands have waited until the deadline for a lock, for a hold
  // (KeyHolds) or for the end of a rest (LongSteps) at the leader.
  Async<Result<CommandsReply>> Execute(KeyPtr key, CommandsRequest request, TimePoint deadline);
  RedisDatabases& databases() { return databases_; }

 private:
  bool IsOfOnePartition(const PlacedKey& key, const CommandsRequest& request) const;
  // `request` outlives the call.
  Async<Result<CommandsReply>> RunAsOneStep(KeyPtr key, const CommandsRequest* request, TimePoint deadline);
  Async<Result<CommandsReply>> RunTransaction(CommandsRequest request, TimePoint deadline);
  uint32_t MajorityOf(const PlacedKey& key) const;

  RedisKeys* keys_;
  LocalShard* shard_;
  consistent::Groups* groups_;
  RedisDatabases databases_;
  TransactionQueue transactions_;
};

// By how much a request with many or large keys may exceed the usual timeout.
Duration ExtraTimeFor(const CommandsRequest& request);

}  // namespace dynamo

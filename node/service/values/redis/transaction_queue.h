// The transactions that one shard coordinates. Those with a common key wait here instead of competing for its lock, and
// then run as one transaction, a *batch*. So a busy key is locked once for many of them.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "node/env/handler/redis_handler.h"
#include "node/env/shard_env.h"

namespace dynamo {

class TransactionQueue {
 public:
  // As RunRedisTransaction.
  using RunTransaction = std::function<Async<Result<CommandsReply>>(CommandsRequest, TimePoint deadline)>;

  // `env` outlives it.
  TransactionQueue(const ShardEnv* env, RunTransaction run) : env_(env), run_(std::move(run)) {}

  // As RunRedisTransaction.
  Async<Result<CommandsReply>> Run(CommandsRequest request, TimePoint deadline);

 private:
  struct Member;
  using MemberPtr = std::shared_ptr<Member>;
  using Batch = std::vector<MemberPtr>;

  // Starts the waiting members whose keys are free, the oldest first.
  void StartBatches();
  Async<> RunBatch(Batch batch);
  void Forget(const Member& member);

  const ShardEnv* env_;
  RunTransaction run_;
  std::list<MemberPtr> waiting_;
  // Keys are hashes here. Two with the same hash only make their transactions wait for each other.
  std::set<uint64_t> running_keys_;
  std::map<uint64_t, size_t> members_of_key_;  // Running and waiting.
};

}  // namespace dynamo

// The Redis port of a simulated node, and connections to it: the bytes of a client go to a session of the real API.
#pragma once

#include <memory>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/reply.h"
#include "tests/oracle/history.h"
#include "tests/sim/cluster/cluster.h"

namespace dynamo::sim {

// It ends with the process of its node.
class RedisConnection {
 public:
  // The node's writes for this client have these options, as if they were the properties of all databases. Those reach
  // a new node only after some time, in which it would acknowledge writes with another W.
  RedisConnection(SimCluster* cluster, size_t node, Rng rng, const WriteOptions& options = {});
  ~RedisConnection();
  RedisConnection(const RedisConnection&) = delete;
  RedisConnection& operator=(const RedisConnection&) = delete;

  // Sends the commands as one pipeline, and returns a reply for each. One call at a time.
  //  kUnavailable  the connection has ended, and nothing was sent
  //  kTimeout      not all replies have come within `limit`; the commands may still run, and the connection has ended
  Async<Result<std::vector<redis::Reply>>> Send(std::vector<redis::Command> commands, Duration limit);

 private:
  void Close();

  SimCluster* cluster_;
  size_t node_;
  Rng rng_;
  ShardIndex shard_;
  std::weak_ptr<RedisPort> port_;
  std::weak_ptr<struct ServedClient> served_;
};

// What a reply says about the effect of its command.
oracle::Outcome OutcomeOfReply(const redis::Reply& reply);

}  // namespace dynamo::sim

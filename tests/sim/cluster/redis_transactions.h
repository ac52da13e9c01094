// Redis clients that read and write the keys of many partitions together, in a consistent database (P31).
#pragma once

#include <string>
#include <vector>

#include "node/core/redis/commands.h"
#include "tests/oracle/check.h"
#include "tests/oracle/serializable.h"
#include "tests/sim/cluster/clients.h"

namespace dynamo::sim {

class RedisTransactions {
 public:
  // `cluster` outlives it. It does nothing unless the plan has such clients.
  RedisTransactions(SimCluster* cluster, const ConsistentPlan& plan) : cluster_(cluster), plan_(plan) {}

  Status Create();
  void Start(Clients* clients);
  // After all faults and clients.
  Async<std::vector<oracle::Violation>> Check();
  const OperationCounts& counts() const { return counts_; }

 private:
  struct Request;

  Request Draw(Rng& rng);
  Async<> Operate(int id, Rng rng, std::string* changed);
  // Returns whether it has succeeded.
  Async<bool> Send(size_t node, Rng rng, Request request);

  SimCluster* cluster_;
  ConsistentPlan plan_;
  std::vector<oracle::KeysTransaction> history_;
  uint64_t events_ = 0, values_ = 0;
  OperationCounts counts_;
};

}  // namespace dynamo::sim

// Proposes changes of partition ownership, on shard 0: many partitions at a time, because each decision costs a vote,
// and all nodes work out the owners anew. Proposals that fail need no retry here, because the shards repeat their
// reports until the topology has changed.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "node/core/topology/topology_change.h"
#include "node/env/async/job.h"

namespace dynamo {

class OwnershipChanges {
 public:
  using Decide = std::function<Async<Result<uint64_t>>(TopologyChange)>;
  using TopologyNow = std::function<std::shared_ptr<const Topology>()>;

  // `decide` proposes a topology change. It, the ports and `topology` outlive this.
  OwnershipChanges(const ShardEnv* env, TopologyNow topology, Decide decide)
      : env_(env), topology_(std::move(topology)), decide_(std::move(decide)) {}

  // In the change that began at epoch `since`, all future owners of these partitions have copied them.
  void OnCovered(uint64_t since, const std::vector<PartitionId>& partitions);

 private:
  Async<Result<Duration>> Propose();
  // When to propose what is covered. Forgets what has moved.
  TimePoint Due();

  const ShardEnv* env_;
  TopologyNow topology_;
  Decide decide_;
  Job job_{*env_, [this] { return Propose(); }};
  uint64_t since_ = 0;
  std::set<PartitionId> covered_;
  TimePoint first_{};  // When the first of these was reported.
  TimePoint last_{};   // The last proposal.
};

}  // namespace dynamo

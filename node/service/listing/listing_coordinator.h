// Lists buckets and keys: asks few nodes that together own all partitions, and joins what they answer.
#pragma once

#include <string>
#include <vector>

#include "node/core/listing/coverage_plan.h"
#include "node/env/handler/listing_handler.h"
#include "node/service/base/memory_quota.h"
#include "node/service/listing/names_server.h"

namespace dynamo {

class ListingCoordinator {
 public:
  // All outlive it. `own`: answers for this node.
  ListingCoordinator(LocalShard* shard, NamesServer* own);

  // One page, as ListingHandler::List. Needs a topology.
  Async<Result<NamePage>> List(ListRequest request, TimePoint deadline);

 private:
  struct Progress;

  CoveragePlan NextNodes(const std::string& type, CoverageRound* round) const;
  // Returns the answers in the order of the plan.
  Async<std::vector<Result<peer::NamesPage>>> Ask(const CoveragePlan& plan, peer::NamesGet get,
                                                  TimePoint deadline) const;
  void OnAnswer(NodeId node, const std::vector<PartitionId>& asked, const Result<peer::NamesPage>& answer,
                Progress* progress) const;
  // Returns whether this node's topology was older than that of other members.
  Async<bool> CatchUp();
  Error WhyNotDone(const Progress& progress) const;

  LocalShard* shard_;
  NamesServer* own_;
};

}  // namespace dynamo

#include "node/core/listing/coverage_plan.h"

#include <algorithm>

namespace dynamo {

CoveragePlan CoverageRound::Next(const OwnersOf& owners) {
  CoveragePlan plan;
  uncovered_ = 0;
  for (PartitionId partition = 0; partition < covered_.size(); ++partition) {
    bool asks = false;
    for (const NodeId node : owners(partition)) {
      const std::pair<NodeId, PartitionId> request{node, partition};
      if (failed_.contains(node) || refused_.contains(request) || answered_.contains(request)) continue;
      plan[node].push_back(partition);
      asks = true;
    }
    if (!asks && !covered_[partition]) ++uncovered_;
  }
  return uncovered_ == 0 ? plan : CoveragePlan();
}

bool CoverageRound::LacksMajority(const OwnersOf& owners, const OfNode& is_up, const OfNode& is_full,
                                  bool may_hint) const {
  for (PartitionId partition = 0; partition < covered_.size(); ++partition) {
    std::vector<NodeId> rest = owners(partition);
    const size_t silent = std::erase_if(rest, [&](NodeId node) {
      const bool is_unable = !is_up(node) || failed_.contains(node) || incomplete_.contains(node);
      return is_unable && !answered_.contains({node, partition});
    });
    if (silent > 0 && silent >= rest.size()) return true;
    if ((silent > 0 || may_hint) && std::ranges::all_of(rest, is_full)) return true;
  }
  return false;
}

void CoverageRound::OnAnswer(NodeId node, const std::vector<PartitionId>& asked,
                             const std::vector<PartitionId>& refused) {
  for (const PartitionId partition : asked) {
    if (std::ranges::binary_search(refused, partition)) {
      refused_.insert({node, partition});
    } else {
      answered_.insert({node, partition});
      covered_[partition] = true;
    }
  }
}

}  // namespace dynamo

#include "node/core/listing/coverage_plan.h"

#include <algorithm>

namespace dynamo {

CoveragePlan CoverageRound::Next(const OwnersOf& owners) {
  CoveragePlan plan;
  uncovered_ = 0;
  for (PartitionId partition = 0; partition < answers_.size(); ++partition) {
    bool asks = false;
    for (const NodeId node : owners(partition)) {
      const std::pair<NodeId, PartitionId> request{node, partition};
      if (failed_.contains(node) || refused_.contains(request) || answered_.contains(request)) continue;
      plan[node].push_back(partition);
      asks = true;
    }
    if (!asks && answers_[partition] == 0) ++uncovered_;
  }
  return uncovered_ == 0 ? plan : CoveragePlan();
}

uint32_t CoverageRound::fewest_answers() const { return std::ranges::min(answers_); }

void CoverageRound::OnAnswer(NodeId node, const std::vector<PartitionId>& asked,
                             const std::vector<PartitionId>& refused) {
  for (const PartitionId partition : asked) {
    if (std::ranges::binary_search(refused, partition)) {
      refused_.insert({node, partition});
    } else if (answered_.insert({node, partition}).second) {
      ++answers_[partition];
    }
  }
}

}  // namespace dynamo

// Which nodes together answer for all partitions, each partition by all of its owners that are up.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/base/ids.h"
#include "node/core/ring/token_map.h"

namespace dynamo {

// The partitions that each node is asked about, ascending.
using CoveragePlan = std::map<NodeId, std::vector<PartitionId>>;

// A node that fails is not asked again, nor is one that refuses a partition asked about that one. One answer for each
// partition is enough if no other owner can be asked.
class CoverageRound {
 public:
  using OwnersOf = std::function<std::vector<NodeId>(PartitionId)>;

  explicit CoverageRound(PartitionId partitions) : covered_(partitions) {}

  // The next requests. `owners`: those of a partition that are up. Empty: all have answered, unless there are uncovered
  // partitions.
  CoveragePlan Next(const OwnersOf& owners);
  // Partitions without an answer and without an owner to ask, at the last call of Next.
  size_t uncovered() const { return uncovered_; }
  // Whether half of the owners of some partition, or more, are down, lack names, or have failed before they answered;
  // or one is, and the others have full disks, and so miss writes. A refusal by another topology does not count.
  // `owners`: all of a partition. `may_hint`: some node has space, so that writes go on also if all owners are full.
  using OfNode = std::function<bool(NodeId)>;
  bool LacksMajority(const OwnersOf& owners, const OfNode& is_up, const OfNode& is_full, bool may_hint) const;

  // `refused`: ascending. The node has answered for the others of `asked`.
  void OnAnswer(NodeId node, const std::vector<PartitionId>& asked, const std::vector<PartitionId>& refused);
  void OnFailure(NodeId node) { failed_.insert(node); }
  // The node has refused partitions that it owns, because it does not have all their names.
  void OnIncomplete(NodeId node) { incomplete_.insert(node); }
  // By a newer topology the nodes may answer for other partitions.
  void OnTopology() { refused_.clear(); }

 private:
  std::vector<bool> covered_;  // By at least one answer.
  std::set<NodeId> failed_, incomplete_;
  std::set<std::pair<NodeId, PartitionId>> answered_, refused_;
  size_t uncovered_ = 0;
};

}  // namespace dynamo

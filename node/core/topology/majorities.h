// Which owners of a group must agree, at one version of the topology (rule 10).
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "common/base/ids.h"

namespace dynamo::consistent {

struct Majorities {
  std::vector<NodeId> present;  // In the order of the preference list. Only these owners lead.
  std::vector<NodeId> future;   // Empty unless the partition is moving.
  bool after_loss = false;      // The present owners may lack decided steps.

  bool IsPresentOwner(NodeId node) const;
  // The present owners, then the other future owners.
  std::vector<NodeId> All() const;
  // Whether more than half of the present owners agree, and more than half of the future owners.
  bool AreReached(const std::function<bool(NodeId)>& agrees) const;
  // The shortest beginning of `owners` that makes the majorities. Empty: there is none.
  std::vector<NodeId> FewestOf(std::vector<NodeId> owners) const;
  // Only the present owners have the objects of earlier steps.
  Majorities OfStores() const { return {present, {}, after_loss}; }
};

// `lost`: the members without a disk, once an administrator has accepted a loss in the partition. They still count in
// a list that has a majority without them. The future owners take over if no present owner is left.
Majorities MajoritiesOf(std::vector<NodeId> present, std::vector<NodeId> future, const std::set<NodeId>& lost);

}  // namespace dynamo::consistent

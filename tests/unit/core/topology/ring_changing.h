// Test clusters with topology changes by administrators and nodes.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "node/core/topology/topology_change.h"
#include "tests/unit/core/ring/ring_testing.h"

namespace dynamo {

inline Topology ClusterOf(size_t members, uint32_t partitions = 32, size_t zones = 1, uint32_t n_val = 3) {
  ClusterSpec spec;
  spec.cluster = ClusterId{{1, 2}};
  spec.context_secret = "secret";
  spec.members = MakeMembers(members, zones);
  spec.partitions = partitions;
  spec.ring_seed = 1;
  spec.n_val = n_val;
  return *CreateTopology(spec);
}

inline std::string NextOperationId() {
  static int asked = 0;
  return "operation-" + std::to_string(++asked);
}

template <class What>
Result<ChangedTopology> Ask(const Topology& topology, What what, const std::string& id = "") {
  TopologyChange change;
  const bool of_nodes = std::is_same_v<What, FinishTransfer> || std::is_same_v<What, FinishLeaving>;
  if (!of_nodes) change.operation_id = id.empty() ? NextOperationId() : id;
  change.what = std::move(what);
  return ApplyChange(topology, change);
}

template <class What>
Topology After(const Topology& topology, What what, const std::string& id = "") {
  auto changed = Ask(topology, std::move(what), id);
  EXPECT_TRUE(changed.has_value()) << (changed ? "" : changed.error().message);
  return changed && changed->next ? *changed->next : topology;
}

// The code is 0 without an error.
template <class What>
Error ErrorOf(const Topology& topology, What what) {
  const auto changed = Ask(topology, std::move(what));
  return changed ? Error{Errc{}, ""} : changed.error();
}

template <class What>
Errc CodeOf(const Topology& topology, What what) {
  return ErrorOf(topology, std::move(what)).code;
}

inline std::vector<PartitionId> Unmoved(const Topology& topology) {
  std::vector<PartitionId> left;
  for (PartitionId p = 0; p < topology.pending.partitions(); ++p) {
    if (!topology.moved[p]) left.push_back(p);
  }
  return left;
}

inline Topology AllTakenOver(const Topology& topology) {
  return topology.pending.empty() ? topology
                                  : After(topology, FinishTransfer{topology.change_since, Unmoved(topology)});
}

// Moves a random part of the remaining partitions.
inline Topology SomeTakenOver(const Topology& topology, Rng& rng) {
  std::vector<PartitionId> some;
  const std::vector<PartitionId> left = Unmoved(topology);
  for (uint64_t i = 1 + rng.Below(4); i > 0; --i) some.push_back(left[rng.Below(left.size())]);
  return After(topology, FinishTransfer{topology.change_since, some});
}

}  // namespace dynamo

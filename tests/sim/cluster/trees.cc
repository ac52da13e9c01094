#include "tests/sim/cluster/trees.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "node/core/antientropy/hash_tree.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/core/version/object.h"

namespace dynamo::sim {
namespace {

// A key of the partition that some of its owners have, and that is not the same on all.
std::string DifferingKey(const std::vector<SimNode*>& owners, const Topology& topology, PartitionId partition) {
  for (SimNode* node : owners) {
    for (const auto& entry : node->disk().applied(ColumnFamily::kObjects)) {
      if (PartitionOf(PositionOfStorageKey(entry.first), topology.partitions) != partition) continue;
      const auto has_the_same = [&entry](SimNode* other) {
        const auto& objects = other->disk().applied(ColumnFamily::kObjects);
        const auto found = objects.find(entry.first);
        return found != objects.end() && DigestOf(found->second) == DigestOf(entry.second);
      };
      if (!std::ranges::all_of(owners, has_the_same)) return ToString(ParseStorageKey(entry.first).value());
    }
  }
  return "none";
}

}  // namespace

Hash128 RootFromDisk(SimDisk& disk, const Topology& topology, PartitionId partition, uint32_t n_val) {
  HashTree tree;
  for (const auto& [storage_key, object] : disk.applied(ColumnFamily::kObjects)) {
    const Hash128 position = PositionOfStorageKey(storage_key);
    if (PartitionOf(position, topology.partitions) != partition) continue;
    const auto type = topology.types.find(ParseStorageKey(storage_key).value().type);
    if (type == topology.types.end() || type->second.n_val != n_val) continue;
    tree.Add(LeafOf(position, topology.partitions), storage_key, DigestOf(object));
  }
  return tree.Root();
}

std::vector<std::string> CompareTrees(SimCluster& cluster) {
  std::vector<std::string> wrong;
  std::vector<SimNode*> nodes;
  bool any_lost = false;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.IsOut(i)) nodes.push_back(&cluster.node(i));
    any_lost = any_lost || cluster.node(i).disk().lost();
  }
  if (nodes.empty()) return {};
  const auto topology = nodes.front()->admin().CurrentTopology();
  for (PartitionId partition = 0; partition < topology->partitions; ++partition) {
    std::map<uint32_t, std::map<std::string, std::string>> roots;  // Nodes by N and root.
    std::map<uint32_t, std::vector<SimNode*>> owners;
    for (SimNode* node : nodes) {
      const auto trees = cluster.world().Await(node->scope(0), node->admin().TreeRoots(partition));
      if (!trees) continue;  // The node is no owner.
      for (const TreeRoot& tree : *trees) {
        roots[tree.n_val][ToHex(tree.root)] += " " + node->address();
        owners[tree.n_val].push_back(node);
        if (tree.root == RootFromDisk(node->disk(), *topology, partition, tree.n_val)) continue;
        wrong.push_back(fmt::format("partition {} N={} on {}: the tree is not what the disk holds", partition,
                                    tree.n_val, node->address()));
      }
    }
    for (const auto& [n_val, by_root] : roots) {
      if (by_root.size() < 2) continue;
      wrong.push_back(fmt::format("partition {} N={}: roots differ, as does the key {}", partition, n_val,
                                  DifferingKey(owners[n_val], *topology, partition)));
    }
    if (roots.empty() && !any_lost) {
      wrong.push_back(fmt::format("partition {}: no node has a tree of it", partition));
    }
  }
  return wrong;
}

}  // namespace dynamo::sim

#include "node/service/base/replica_range.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo {

bool MayHold(ShardContext& shard, NodeId node, ReplicaRange tree) {
  if (shard.PreferenceListOf(tree.partition, tree.n_val).Owns(node)) return true;
  const std::vector<NodeId>& pending = shard.PendingOwnersOf(tree.partition, tree.n_val);
  return std::find(pending.begin(), pending.end(), node) != pending.end();
}

void ToProto(const ShardContext& shard, ReplicaRange tree, peer::RangeId* out) {
  out->set_partition(tree.partition);
  out->set_n_val(tree.n_val);
  out->set_generation(shard.topology().version.generation);
  out->set_epoch(shard.topology().version.epoch);
}

ReplicaRange NameOf(const peer::RangeId& tree) { return {tree.partition(), tree.n_val()}; }

TopologyVersion VersionOf(const peer::RangeId& tree) { return {tree.generation(), tree.epoch()}; }

Status CheckTree(const ShardContext& shard, const peer::RangeId& tree) {
  const Topology& topology = shard.topology();
  if (tree.partition() < topology.partitions && NsInUse(topology).contains(tree.n_val())) return {};
  return Fail(Errc::kInvalidArgument, "tree: the partition does not exist, or no bucket type has this N");
}

Status CheckOwnsTree(ShardContext& shard, const peer::RangeId& tree) {
  if (Status known = CheckTree(shard, tree); !known) return known;
  const TopologyVersion here = shard.topology().version;
  if (VersionOf(tree) > here) {
    return Fail(Errc::kUnavailable,
                fmt::format("this node is behind: it holds epoch {}.{}", here.generation, here.epoch));
  }
  if (shard.PreferenceListOf(tree.partition(), tree.n_val()).Owns(shard.self)) return {};
  return Fail(Errc::kNotOwner, fmt::format("this node does not own partition {} with N={} in epoch {}.{}",
                                           tree.partition(), tree.n_val(), here.generation, here.epoch));
}

}  // namespace dynamo

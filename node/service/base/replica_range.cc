#include "node/service/base/replica_range.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace dynamo {

bool Owns(ShardContext& shard, ReplicaRange range) {
  return shard.PreferenceListOf(range.partition, range.n_val).Owns(shard.self);
}

std::vector<ReplicaRange> OwnedRanges(ShardContext& shard) {
  const std::set<uint32_t> n_vals = NsInUse(shard.topology());
  std::vector<ReplicaRange> owned;
  for (PartitionId partition = 0; partition < shard.topology().partitions; ++partition) {
    if (shard.ShardOf(partition) != shard.env.link->self()) continue;
    for (const uint32_t n_val : n_vals) {
      if (Owns(shard, {partition, n_val})) owned.push_back({partition, n_val});
    }
  }
  return owned;
}

bool MayHold(ShardContext& shard, NodeId node, ReplicaRange range) {
  if (shard.PreferenceListOf(range.partition, range.n_val).Owns(node)) return true;
  const std::vector<NodeId>& pending = shard.PendingOwnersOf(range.partition, range.n_val);
  return std::find(pending.begin(), pending.end(), node) != pending.end();
}

void ToProto(const ShardContext& shard, ReplicaRange range, peer::RangeId* out) {
  out->set_partition(range.partition);
  out->set_n_val(range.n_val);
  out->set_generation(shard.topology().version.generation);
  out->set_epoch(shard.topology().version.epoch);
}

ReplicaRange NameOf(const peer::RangeId& range) { return {range.partition(), range.n_val()}; }

TopologyVersion VersionOf(const peer::RangeId& range) { return {range.generation(), range.epoch()}; }

Status CheckRange(const ShardContext& shard, const peer::RangeId& range) {
  const Topology& topology = shard.topology();
  if (range.partition() < topology.partitions && NsInUse(topology).contains(range.n_val())) return {};
  return Fail(Errc::kInvalidArgument, "tree: the partition does not exist, or no bucket type has this N");
}

Status CheckOwnsRange(ShardContext& shard, const peer::RangeId& range) {
  if (Status known = CheckRange(shard, range); !known) return known;
  const TopologyVersion here = shard.topology().version;
  if (VersionOf(range) > here) {
    return Fail(Errc::kUnavailable,
                fmt::format("this node is behind: it holds epoch {}.{}", here.generation, here.epoch));
  }
  if (Owns(shard, NameOf(range))) return {};
  return Fail(Errc::kNotOwner, fmt::format("this node does not own partition {} with N={} in epoch {}.{}",
                                           range.partition(), range.n_val(), here.generation, here.epoch));
}

}  // namespace dynamo

#include "node/service/values/redis/slot_owners.h"

#include <vector>

#include "node/core/redis/key_name.h"
#include "node/service/quorum/first_owner.h"

namespace dynamo {

Result<redis::SlotMap> CurrentSlotMap(ShardContext& shard) {
  if (!shard.has_topology()) {
    return Fail(Errc::kUnavailable, "this node has not joined a cluster: create one, or wait until it has joined");
  }
  if (shard.removed() || !shard.serving) return Fail(shard.WhyNotServing().WithCode(Errc::kUnavailable));
  const ClusterView& view = *shard.view();
  redis::SlotMap map{shard.self, shard.epoch(), {{shard.self, shard.config->membership.redis_address}}, {}};
  // An owner that only other nodes reach still runs its writes, and clients probably reach it as well.
  for (const auto& [node, address] : view.redis_addresses) {
    const bool runs = view.IsUp(node) || view.reached_by_others.contains(node);
    if (runs && shard.topology().StatusOf(node) == MembershipStatus::kMember) map.addresses.emplace(node, address);
  }
  const auto may_run = [&](NodeId node) { return shard.TakesWrites(node) || view.reached_by_others.contains(node); };
  const uint32_t n = shard.NOf(redis::ObjectOf(0, ""));
  std::vector<redis::PartitionOwners> ring;
  ring.reserve(shard.topology().partitions);
  for (PartitionId partition = 0; partition < shard.topology().partitions; ++partition) {
    const PreferenceList& list = shard.PreferenceListOf(partition, n);
    ring.push_back({FirstUsableOwner(shard, PlanReplicas(list, /*sloppy=*/false, may_run)), list.owners});
  }
  map.ranges = redis::SlotRangesOf(ring, map.addresses);
  return map;
}

}  // namespace dynamo

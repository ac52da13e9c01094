#include "node/service/values/redis/slot_owners.h"

#include <algorithm>
#include <vector>

#include "node/core/redis/key_name.h"
#include "node/service/quorum/first_owner.h"

namespace dynamo {

Result<redis::SlotMap> CurrentSlotMap(ShardContext& shard) {
  if (const Status serving = shard.CheckServing(); !serving) return Fail(serving.error().WithCode(Errc::kUnavailable));
  const ClusterView& view = *shard.view();
  // Clients forget the nodes that a map omits, and would never leave the small side of a network partition.
  const std::vector<NodeId> members = shard.topology().MemberIds();
  const auto reached = std::ranges::count_if(members, [&](NodeId node) {
    return node == shard.self || (view.IsUp(node) && view.redis_addresses.contains(node));
  });
  if (2 * reached < std::ssize(members))
    return Fail(Errc::kUnavailable, "this node reaches fewer than half of the members: ask another node for the map");
  redis::SlotMap map{shard.self, shard.epoch(), {{shard.self, shard.config->membership.redis_address}}, {}};
  // An owner that only other nodes reach still runs its writes, and clients probably reach it as well.
  for (const auto& [node, address] : view.redis_addresses) {
    const bool runs = address.port != 0 && (view.IsUp(node) || view.reached_by_others.contains(node));
    if (runs && shard.topology().StatusOf(node) == MembershipStatus::kMember) map.addresses.emplace(node, address);
  }
  const uint32_t n = shard.NOf(redis::ObjectOf(0, ""));
  std::vector<redis::PartitionOwners> ring;
  ring.reserve(shard.topology().partitions);
  for (PartitionId partition = 0; partition < shard.topology().partitions; ++partition) {
    const PreferenceList& list = shard.PreferenceListOf(partition, n);
    ring.push_back({FirstOwnerInCluster(shard, list), list.owners});
  }
  map.ranges = redis::SlotRangesOf(ring, map.addresses);
  return map;
}

}  // namespace dynamo

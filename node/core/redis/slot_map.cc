#include "node/core/redis/slot_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "node/core/ring/token_map.h"

namespace dynamo::redis {
namespace {

static_assert(kSlots % kPartitionsMax == 0);

std::vector<NodeId> OwnersWithAddress(const PartitionOwners& owners, const std::map<NodeId, HostPort>& addresses) {
  std::vector<NodeId> nodes;
  if (addresses.contains(owners.first)) nodes.push_back(owners.first);
  for (const NodeId owner : owners.all) {
    if (owner != owners.first && addresses.contains(owner)) nodes.push_back(owner);
  }
  return nodes;
}

// Redis has ids of 40 hexadecimal digits, and tools abbreviate them to the first ones.
std::string ClusterIdOf(NodeId node) { return fmt::format("{:016x}{:024}", node.value, 0); }

struct SlotsOfPrimary {
  std::vector<std::pair<uint32_t, uint32_t>> ranges;  // The first and the last slot of each.
  std::vector<NodeId> owners;                         // Of all these slots, beginning with the primary.
};

std::map<NodeId, SlotsOfPrimary> SlotsByPrimary(const SlotMap& map) {
  std::map<NodeId, SlotsOfPrimary> primaries;
  for (const SlotRange& range : map.ranges) {
    SlotsOfPrimary& slots = primaries[range.nodes.front()];
    if (slots.ranges.empty()) slots.owners = range.nodes;
    std::erase_if(slots.owners, [&](NodeId node) { return std::ranges::count(range.nodes, node) == 0; });
    if (!slots.ranges.empty() && slots.ranges.back().second + 1 == range.first) {
      slots.ranges.back().second = range.last;
    } else {
      slots.ranges.emplace_back(range.first, range.last);
    }
  }
  return primaries;
}

Reply NodeInShards(NodeId node, const HostPort& address, std::string_view role) {
  Reply entry = Reply::Map();
  entry.AddBulk("id").AddBulk(ClusterIdOf(node)).AddBulk("port").Add(Reply::Count(address.port));
  entry.AddBulk("ip").AddBulk(address.host).AddBulk("endpoint").AddBulk(address.host).AddBulk("role").AddBulk(role);
  entry.AddBulk("replication-offset").Add(Reply::Count(0)).AddBulk("health").AddBulk("online");
  return entry;
}

}  // namespace

std::vector<SlotRange> SlotRangesOf(const std::vector<PartitionOwners>& ring,
                                    const std::map<NodeId, HostPort>& addresses) {
  const auto partitions = static_cast<uint32_t>(ring.size());
  DYNAMO_CHECK(IsValidPartitionCount(partitions) && !addresses.empty());
  const uint32_t width = kSlots / partitions;
  auto substitute = addresses.begin();
  std::vector<SlotRange> ranges;
  for (PartitionId partition = 0; partition < partitions; ++partition) {
    std::vector<NodeId> nodes = OwnersWithAddress(ring[partition], addresses);
    if (nodes.empty()) {
      nodes.push_back(substitute->first);
      if (++substitute == addresses.end()) substitute = addresses.begin();
    }
    if (!ranges.empty() && ranges.back().nodes == nodes) {
      ranges.back().last += width;
    } else {
      ranges.push_back({partition * width, (partition + 1) * width - 1, std::move(nodes)});
    }
  }
  return ranges;
}

Reply ClusterSlots(const SlotMap& map) {
  std::map<NodeId, Reply> entries;
  for (const auto& [node, address] : map.addresses) {
    Reply& entry = entries[node] = Reply::Array();
    entry.AddBulk(address.host).Add(Reply::Count(address.port)).AddBulk(ClusterIdOf(node));
  }
  Reply all = Reply::Array();
  for (auto begin = map.ranges.begin(); begin != map.ranges.end();) {
    const NodeId primary = begin->nodes.front();
    const auto end =
        std::find_if(begin, map.ranges.end(), [&](const SlotRange& next) { return next.nodes.front() != primary; });
    all.Add(Reply::Array().Add(Reply::Count(begin->first)).Add(Reply::Count((end - 1)->last)).Add(entries.at(primary)));
    begin = end;
  }
  return all;
}

Reply ClusterShards(const SlotMap& map) {
  Reply all = Reply::Array();
  for (const auto& [primary, slots] : SlotsByPrimary(map)) {
    Reply bounds = Reply::Array(), nodes = Reply::Array();
    for (const auto& [first, last] : slots.ranges) bounds.Add(Reply::Count(first)).Add(Reply::Count(last));
    for (const NodeId node : slots.owners) {
      nodes.Add(NodeInShards(node, map.addresses.at(node), node == primary ? "master" : "replica"));
    }
    all.Add(Reply::Map().AddBulk("slots").Add(bounds).AddBulk("nodes").Add(nodes));
  }
  return all;
}

Reply ClusterNodes(const SlotMap& map) {
  std::map<NodeId, SlotsOfPrimary> primaries = SlotsByPrimary(map);
  std::string text;
  for (const auto& [node, address] : map.addresses) {
    // As in Redis, an IPv6 address has no brackets. The port after '@' would be that of Redis' cluster bus.
    text += fmt::format("{} {}:{}@0 {}master - 0 0 {} connected", ClusterIdOf(node), address.host, address.port,
                        node == map.self ? "myself," : "", map.epoch);
    for (const auto& [first, last] : primaries[node].ranges) text += fmt::format(" {}-{}", first, last);
    text += '\n';
  }
  return Reply::Verbatim(text);
}

// The state is always "ok": after "fail", ioredis sends no command at all, also for the keys that have a quorum.
Reply ClusterInfo(const SlotMap& map) {
  return Reply::Verbatim(
      fmt::format("cluster_state:ok\r\ncluster_slots_assigned:{0}\r\ncluster_slots_ok:{0}\r\ncluster_slots_pfail:0\r\n"
                  "cluster_slots_fail:0\r\ncluster_known_nodes:{1}\r\ncluster_size:{2}\r\n"
                  "cluster_current_epoch:{3}\r\ncluster_my_epoch:{3}\r\n",
                  kSlots, map.addresses.size(), SlotsByPrimary(map).size(), map.epoch));
}

Reply ClusterMyId(const SlotMap& map) { return Reply::Bulk(ClusterIdOf(map.self)); }

}  // namespace dynamo::redis

// Tells the clients of Redis Cluster which node to send each key to (client-driven coordination, Dynamo section 6.4).
//
// The map is advice: every node takes every key, so a wrong or outdated map costs only a forward.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/base/ids.h"
#include "common/base/net.h"
#include "node/core/redis/reply.h"

namespace dynamo::redis {

inline constexpr uint32_t kSlots = 16384;

struct PartitionOwners {
  NodeId first;             // The owner that runs the writes; empty: none can.
  std::vector<NodeId> all;  // In the order of the preference list.
};

struct SlotRange {
  uint32_t first = 0, last = 0;  // Both belong to the range.
  std::vector<NodeId> nodes;     // The primary, which gets the commands, then the other owners.

  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

struct SlotMap {
  NodeId self;
  uint64_t epoch = 0;
  std::map<NodeId, HostPort> addresses;  // Of the nodes that clients can use.
  std::vector<SlotRange> ranges;
};

// Returns ascending ranges that have each slot once, and name only nodes of `addresses`, which must not be empty.
// Neighbouring ranges differ in their nodes. `ring` has an entry for each partition.
//
// The primary is the first owner, or else the next owner that has an address. If no owner has one, it is another node,
// because clients reject a map with a gap.
std::vector<SlotRange> SlotRangesOf(const std::vector<PartitionOwners>& ring,
                                    const std::map<NodeId, HostPort>& addresses);

// ---- The replies to the subcommands of CLUSTER
//
// In Redis a node is either a primary or a replica of one primary. Here each node is both, for different slots.

// Names only primaries: radix, GLIDE and redis-rb keep one role for each address, and would lose primaries.
Reply ClusterSlots(const SlotMap& map);
// One entry for each primary, since clients index the entries by it. Its replicas own all of its slots.
Reply ClusterShards(const SlotMap& map);
// Shows every node as a primary.
Reply ClusterNodes(const SlotMap& map);
Reply ClusterInfo(const SlotMap& map);
Reply ClusterMyId(const SlotMap& map);

}  // namespace dynamo::redis

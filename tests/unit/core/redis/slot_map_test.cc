#include "node/core/redis/slot_map.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "common/base/rng.h"
#include "node/core/redis/key_name.h"
#include "node/core/ring/token_map.h"

namespace dynamo::redis {
namespace {

constexpr NodeId kNodeA{0xa}, kNodeB{0xb}, kNodeC{0xc}, kWithoutAddress{0xd};

SlotMap MapOfThreeNodes() {
  return {kNodeB,
          7,
          {{kNodeA, {"10.0.0.1", 6379}}, {kNodeB, {"fd00::2", 6380}}, {kNodeC, {"c.example", 6381}}},
          {{0, 99, {kNodeA, kNodeB, kNodeC}},
           {100, 199, {kNodeA, kNodeC}},
           {200, 299, {kNodeB}},
           {300, 16383, {kNodeA, kNodeC}}}};
}

// Shortens node ids to their one digit that is not 0.
std::string OutlineOfReply(ReplyView reply) {
  if (reply.kind == ReplyKind::kInteger) return std::to_string(reply.number);
  if (!reply.has_items()) return std::string(reply.text.size() == 40 ? reply.text.substr(15, 1) : reply.text);
  std::string items;
  while (reply.number > 0) items += (items.empty() ? "" : " ") + OutlineOfReply(reply.TakeItem());
  return "[" + items + "]";
}

TEST(SlotMap, FirstOwnerComesBeforeTheOthers) {
  const std::vector ring(8, PartitionOwners{kNodeB, {kNodeC, kNodeB, kNodeA}});
  EXPECT_EQ(SlotRangesOf(ring, MapOfThreeNodes().addresses),
            (std::vector<SlotRange>{{0, 16383, {kNodeB, kNodeC, kNodeA}}}));
}

TEST(SlotMap, NextOwnerReplacesOneWithoutAddress) {
  const std::vector ring(8, PartitionOwners{kWithoutAddress, {kWithoutAddress, kNodeC, kNodeA}});
  EXPECT_EQ(SlotRangesOf(ring, MapOfThreeNodes().addresses), (std::vector<SlotRange>{{0, 16383, {kNodeC, kNodeA}}}));
}

TEST(SlotMap, OtherNodesShareTheSlotsWithoutOwner) {
  const std::vector ring(8, PartitionOwners{{}, {kWithoutAddress}});
  std::set<NodeId> primaries;
  for (const SlotRange& range : SlotRangesOf(ring, MapOfThreeNodes().addresses)) primaries.insert(range.nodes.at(0));
  EXPECT_EQ(primaries, (std::set{kNodeA, kNodeB, kNodeC}));
}

RC_GTEST_PROP(SlotMap, HasEachSlotOnceAndLeadsKeysToTheirFirstOwner,
              (const std::vector<std::string>& keys, uint64_t seed)) {
  Rng rng(seed);
  const uint32_t partitions = kPartitionsMin << rng.Below(10);
  std::vector<NodeId> members;
  std::map<NodeId, HostPort> addresses;
  for (uint64_t id = 1 + rng.Below(9); id > 0; --id) {
    members.push_back(NodeId{id});
    if (id == 1 || rng.Chance(0.7)) addresses[NodeId{id}] = {"host", 1};
  }
  std::vector<PartitionOwners> ring(partitions);
  for (PartitionOwners& owners : ring) {
    owners.all = members;
    rng.Shuffle(&owners.all);
    owners.all.resize(std::min<size_t>(members.size(), 3));
    if (rng.Chance(0.9)) owners.first = owners.all[rng.Below(owners.all.size())];
  }

  std::vector<std::vector<NodeId>> by_slot;
  for (const SlotRange& range : SlotRangesOf(ring, addresses)) {
    RC_ASSERT(range.first == by_slot.size() && range.last >= range.first && !range.nodes.empty());
    const bool repeats = !by_slot.empty() && by_slot.back() == range.nodes;
    RC_ASSERT(!repeats);
    for (const NodeId node : range.nodes) RC_ASSERT(addresses.contains(node));
    by_slot.resize(range.last + 1, range.nodes);
  }
  RC_ASSERT(by_slot.size() == kSlots);
  for (const std::string& key : keys) {
    const PartitionOwners& owners = ring[PartitionOf(dynamo::PositionOf(ObjectOf(0, key), seed), partitions)];
    const std::vector<NodeId>& nodes = by_slot[SlotOf(key)];
    if (addresses.contains(owners.first)) RC_ASSERT(nodes.front() == owners.first);
    if (addresses.size() == members.size()) RC_ASSERT(std::ranges::is_permutation(nodes, owners.all));
  }
}

TEST(SlotMap, SlotsGiveEachNodeOneRole) {
  EXPECT_EQ(OutlineOfReply(ClusterSlots(MapOfThreeNodes()).view()),
            "[[0 199 [10.0.0.1 6379 a]] [200 299 [fd00::2 6380 b]] [300 16383 [10.0.0.1 6379 a]]]");
}

TEST(SlotMap, ShardsNameEachPrimaryOnceWithTheOwnersOfAllItsSlots) {
  EXPECT_EQ(OutlineOfReply(ClusterShards(MapOfThreeNodes()).view()),
            "[[slots [0 199 300 16383] nodes ["
            "[id a port 6379 ip 10.0.0.1 endpoint 10.0.0.1 role master replication-offset 0 health online] "
            "[id c port 6381 ip c.example endpoint c.example role replica replication-offset 0 health online]]] "
            "[slots [200 299] nodes ["
            "[id b port 6380 ip fd00::2 endpoint fd00::2 role master replication-offset 0 health online]]]]");
}

TEST(SlotMap, NodesAreAllPrimaries) {
  EXPECT_EQ(ClusterNodes(MapOfThreeNodes()).text(),
            "txt:000000000000000a000000000000000000000000 10.0.0.1:6379@0 master - 0 0 7 connected 0-199 300-16383\n"
            "000000000000000b000000000000000000000000 fd00::2:6380@0 myself,master - 0 0 7 connected 200-299\n"
            "000000000000000c000000000000000000000000 c.example:6381@0 master - 0 0 7 connected\n");
  EXPECT_EQ(OutlineOfReply(ClusterMyId(MapOfThreeNodes()).view()), "b");
  EXPECT_THAT(ClusterInfo(MapOfThreeNodes()).text(), ::testing::HasSubstr("known_nodes:3\r\ncluster_size:2\r\n"));
}

}  // namespace
}  // namespace dynamo::redis

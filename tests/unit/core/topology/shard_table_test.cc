#include "node/core/topology/shard_table.h"

#include <gtest/gtest.h>

#include "node/core/topology/preference_list.h"
#include "tests/unit/core/ring/ring_testing.h"

namespace dynamo {
namespace {

// With as many zones as shards, the remainder would give one shard all that a node leads.
TEST(ShardTable, GivesEachShardTheSameNumberOfPartitionsToLead) {
  constexpr uint32_t kShards = 4;
  Topology topology;
  topology.partitions = 256;
  topology.members = MakeMembers(kShards, kShards);
  topology.types["type"] = {.n_val = 3};
  std::vector<NodeId> owners;
  for (PartitionId partition = 0; partition < topology.partitions; ++partition)
    owners.push_back(NodeId{1 + partition % kShards});
  topology.current = TokenMap(std::move(owners));
  const Bytes table = DealPartitions(topology, NodeId{1}, kShards);
  std::vector<int> led(kShards), owned(kShards);
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    const PreferenceList list = WalkRing(topology, partition, 3);
    led[ShardIn(table, partition, kShards)] += list.owners.front() == NodeId{1} ? 1 : 0;
    owned[ShardIn(table, partition, kShards)] += list.Owns(NodeId{1}) ? 1 : 0;
  }
  EXPECT_EQ(led, std::vector<int>(kShards, 16));
  EXPECT_EQ(owned, std::vector<int>(kShards, 48));
}

TEST(ShardTable, AnyBytesOfAPeerNameAShardThatExists) {
  EXPECT_EQ(ShardIn("", 7, 4), 3u);
  EXPECT_EQ(ShardIn("\xfe", 0, 4), 2u);
}

}  // namespace
}  // namespace dynamo

// What the tests of the service need besides a simulated cluster: the parts of a shard, and requests of peers.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/core/topology/topology_change.h"
#include "node/protocol/messages.h"
#include "node/service/shard/shard.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {

inline const WriteOptions kByAll = WithW(QuorumValue::All());

inline ObjectKey NumberedKey(int number) { return {"siblings", "cart", "key" + std::to_string(number)}; }

inline SimClusterConfig Nodes(size_t nodes, ShardIndex shards = 1) {
  SimClusterConfig config;
  config.nodes = nodes;
  config.shards = shards;
  return config;
}

inline SimClusterConfig WithoutAntiEntropy(SimClusterConfig config = {}) {
  config.service.anti_entropy_interval = Duration(0);
  return config;
}

// For a fixture whose tests run once without a bug, and once with each bug that they must find.
class WithPlantedBug : public testing::WithParamInterface<std::string_view> {
 protected:
  static SimClusterConfig Planted(SimClusterConfig config) {
    config.planted = GetParam();
    return config;
  }
  static bool IsWithoutBug() { return GetParam() == kNoBug; }
};

inline Shard& ShardOf(TestCluster& cluster, size_t node, ShardIndex index = 0) {
  return cluster.node(node).service().shard(index);
}

inline const ObjectKey kCounter{"counters", "b", "k"}, kSet{"sets", "b", "k"};

// Adds their bucket types.
inline void CreateDataTypes(TestCluster& cluster) {
  Must(cluster.Change(0, CreateBucketType{"counters", {.datatype = CrdtType::kCounter}}));
  Must(cluster.Change(0, CreateBucketType{"sets", {.datatype = CrdtType::kSet}}));
  std::vector<size_t> members;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.IsOut(i)) members.push_back(i);
  }
  EXPECT_TRUE(cluster.AwaitAgreed(members));
}

// The values in the node's own replica.
inline std::vector<std::string> Stored(TestCluster& cluster, size_t node, const ObjectKey& key) {
  const Bytes* stored = cluster.StoredAt(node, key);
  return stored == nullptr ? std::vector<std::string>() : ValuesOf(Must(DecodeObject(*stored)));
}

// Passes the request to a node as if it came from that peer.
inline Answer<Result<peer::Response>> BeginAs(TestCluster& cluster, NodeId from, size_t to,
                                              const peer::Request& request) {
  auto answer = std::make_shared<std::optional<Result<peer::Response>>>();
  Shard& shard = ShardOf(cluster, to);
  shard.peer_requests().OnPeerRequest({from, shard.context().Now() + std::chrono::seconds(10), *EncodeRequest(request)},
                                      [answer](const SharedBytes& bytes) { *answer = ParseResponse(*bytes); });
  return answer;
}
inline Result<peer::Response> SendAs(TestCluster& cluster, NodeId from, size_t to, const peer::Request& request) {
  const auto answer = BeginAs(cluster, from, to, request);
  cluster.RunUntil([answer] { return answer->has_value(); }, std::chrono::seconds(10));
  return answer->value_or(Fail(Errc::kTimeout, "not answered"));
}

// As if another member had sent them the topology, with the next epoch. Gossip brings it to all others.
inline void Offer(TestCluster& cluster, const std::vector<size_t>& to, Topology topology) {
  const auto newest = cluster.NewestTopology();
  topology.version.epoch = newest->version.epoch + 1;
  peer::Request offer;
  offer.mutable_offer_topology()->set_topology(EncodeTopology(topology));
  for (const size_t node : to) {
    const auto known = cluster.TopologyAt(node) == nullptr ? newest : cluster.TopologyAt(node);
    const auto sender = std::ranges::find_if(known->members, [&](const Member& member) {
      return member.id != cluster.IdOf(node) && known->StatusOf(member.id) == MembershipStatus::kMember;
    });
    EXPECT_TRUE(cluster.RunUntil([&] { return SendAs(cluster, sender->id, node, offer).has_value(); }));
    EXPECT_TRUE(cluster.RunUntil([&] { return ShardOf(cluster, node).context().serving; }));
  }
}

// ---- Clusters whose members change step by step

template <class What>
Topology After(const Topology& topology, What what) {
  const bool of_nodes = std::is_same_v<What, FinishTransfer> || std::is_same_v<What, FinishLeaving>;
  const std::string id = of_nodes ? "" : "operation" + std::to_string(topology.version.epoch);
  return Must(ApplyChange(topology, {id, {}, std::move(what)})).next.value();
}

inline Topology AllTakenOver(const Topology& topology) {
  FinishTransfer all{topology.change_since, {}};
  for (PartitionId p = 0; p < topology.partitions; ++p) all.partitions.push_back(p);
  return After(topology, all);
}

// The bytes that the node has said are left in the key's partition when it last released its space; nullopt: it has
// not.
inline std::optional<uint64_t> ReleasedAt(TestCluster& cluster, size_t node, ColumnFamily family,
                                          const ObjectKey& key) {
  const Topology& topology = *cluster.NewestTopology();
  const Bytes begin = LeafKeyRange(PlaceOnRing(key, topology)->partition, topology.partitions, 0, 0).begin;
  const SimDisk::Released& released = cluster.node(node).disk().released();
  const auto found = released.find({family, begin});
  return found == released.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace dynamo::sim

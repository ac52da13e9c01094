// Creations of clusters, and gossip that tests send in the name of a node.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {

using TopologyPtr = std::shared_ptr<const Topology>;

// Nodes that run and belong to no cluster yet.
inline SimClusterConfig EmptyNodes(size_t nodes) {
  SimClusterConfig config = Nodes(nodes);
  config.spares = nodes;
  return config;
}

inline CreateCluster CreationOf(TestCluster& cluster, const std::vector<size_t>& members, std::string id = "first") {
  CreateCluster request;
  request.operation_id = std::move(id);
  request.partitions = 16;
  for (const size_t member : members) request.members.push_back({cluster.node(member).address(), "", 0});
  return request;
}
inline Result<TopologyPtr> CreateAt(TestCluster& cluster, size_t node, CreateCluster request) {
  return cluster.world().Await(cluster.node(node).scope(0), cluster.node(node).admin().Create(std::move(request)));
}

inline const ClusterView& ViewOf(TestCluster& cluster, size_t node) { return *cluster.node(node).service().view(); }
inline bool Sees(TestCluster& cluster, size_t observer, size_t subject) {
  return ViewOf(cluster, observer).IsUp(cluster.IdOf(subject));
}
inline bool AllSeeAll(TestCluster& cluster) {
  for (size_t a = 0; a < cluster.size(); ++a) {
    for (size_t b = 0; b < cluster.size(); ++b) {
      const bool run = cluster.node(a).started() && cluster.node(b).started();
      if (run && !Sees(cluster, a, b)) return false;
    }
  }
  return true;
}
// The elapsed time; `limit` if `done` has not become true.
inline Duration TimeUntil(TestCluster& cluster, const std::function<bool()>& done,
                          Duration limit = std::chrono::minutes(2)) {
  const TimePoint began = cluster.now();
  cluster.RunUntil(done, limit);
  return cluster.now() - began;
}

inline Bytes Encoded(const NodeInfo& info) {
  Bytes encoded;
  ByteWriter out(&encoded);
  EncodeNodeInfo(info, out);
  return encoded;
}
inline peer::Request PingWith(const Bytes& update) {
  peer::Request request;
  request.mutable_ping()->add_updates(update);
  return request;
}
inline peer::Request OfferOf(const Topology& topology) {
  peer::Request request;
  request.mutable_offer_topology()->set_topology(EncodeTopology(topology));
  return request;
}

}  // namespace dynamo::sim

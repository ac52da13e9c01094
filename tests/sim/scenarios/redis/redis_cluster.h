// A simulated cluster with the bucket type of the Redis API.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::sim {

inline SimClusterConfig FiveNodes(std::string_view bug) {
  SimClusterConfig config;
  config.nodes = 5;
  config.partitions = 8;
  config.planted = bug;
  return config;
}

// Only requests and hints bring a write to the owners.
inline SimClusterConfig WithoutAntiEntropy(size_t members, size_t spares, std::string_view bug) {
  SimClusterConfig config = FiveNodes(bug);
  config.nodes = members + spares;
  config.spares = spares;
  config.service.anti_entropy_interval = Duration(0);
  return config;
}

class RedisCluster : public TestCluster {
 public:
  explicit RedisCluster(std::string_view bug = kNoBug) : RedisCluster(FiveNodes(bug)) {}
  explicit RedisCluster(const SimClusterConfig& config) : TestCluster(config) {
    Must(CreateType(this, {"redis", {.policy = ConflictPolicy::kSiblings, .n_val = 3}}));
  }

  Async<Result<CommandsReply>> Send(size_t at, const std::string& key, std::vector<redis::Command> commands) {
    return node(at).service().redis_requests(0).Execute({redis::ObjectOf(0, key), std::move(commands), 2, {}});
  }
  // The replies, one after the other.
  std::string Do(size_t at, const std::string& key, std::vector<redis::Command> commands) {
    return redis::RespOf(Must(Await(Send(at, key, std::move(commands)))).replies);
  }
  void SetQuorums(QuorumValue r, QuorumValue w) {
    BucketChange quorums{"redis", redis::BucketOf(0), {}};
    quorums.change.r = r;
    if (!w.is_default()) quorums.change.w = w;
    Must(Await(SetProperties(0, quorums, std::chrono::seconds(10))));
    RunFor(std::chrono::seconds(5));
  }

  // The first owner and the first fallback of a key are one side. They have one copy, so R becomes 1.
  void CutOffOneOwner(const std::vector<size_t>& walk) {
    SetQuorums(QuorumValue::One(), {});
    CutOff({walk[0], walk[3]});
    RunFor(std::chrono::seconds(30));
  }
};

inline const std::string kKeyName = "visits";

// All pages of the keys of database 0, or of the buckets.
inline std::vector<std::string> ListedInRedis(RedisCluster* cluster, const std::string& bucket = redis::BucketOf(0)) {
  std::vector<std::string> names;
  for (ListRequest request{"redis", bucket, "", std::nullopt};;) {
    const NamePage page = Must(cluster->Await(cluster->List(0, request, std::chrono::seconds(10))));
    names.insert(names.end(), page.names.begin(), page.names.end());
    if (!page.more) return names;
    request.after = page.through;
  }
}

// More fields than are stored as one value, and `last`.
inline redis::Command ManyFields(const std::string& last) {
  redis::Command fill{"hset", ""};
  for (int field = 0; field < 2000; ++field) fill.insert(fill.end(), {"field" + std::to_string(field), "old"});
  fill.insert(fill.end(), {"count", last});
  return fill;
}

}  // namespace dynamo::sim

// A simulated cluster whose bucket types `seats` and `redis` are consistent.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "tests/sim/cluster/clients.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {

inline ObjectKey Seat(size_t number) { return {"seats", "hall", std::to_string(number)}; }

class ConsistentCluster : public TestCluster {
 public:
  // Only the groups themselves bring objects to the owners.
  static SimClusterConfig Config(size_t members = 5, size_t spares = 0) {
    SimClusterConfig config = Nodes(members + spares);
    config.spares = spares;
    config.partitions = 8;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }

  explicit ConsistentCluster(const SimClusterConfig& config = Config()) : TestCluster(config) {
    for (const char* name : {"seats", "redis"}) Must(CreateType(this, {name, {ConflictPolicy::kConsistent, 3}}));
  }

  // Replaces the value on the condition that nothing else does, for some time. Returns the longest wait for a write.
  Duration KeepWriting(size_t at, const ObjectKey& key, Duration duration) {
    Duration longest{0};
    Bytes context;
    for (const TimePoint end = now() + duration; now() < end;) {
      const TimePoint began = now();
      context = Must(Put(at, key, "value", context)).context;
      longest = std::max(longest, now() - began);
    }
    return longest;
  }
};

}  // namespace dynamo::sim

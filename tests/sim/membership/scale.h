// Measures traffic, convergence and failure detection of the production membership in
// large clusters, over the simulated network.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/time.h"

namespace dynamo::sim {

struct ScaleOptions {
  int members = 10;
  uint64_t seed = 1;
  Duration quiet{30'000'000};  // Duration of the traffic measurement, without and with loss.
  double loss = 0.10;          // Share of lost messages.
};

// `rounds`: gossip intervals until all live nodes have the same member table, and the
// same topology version if it changed. `bytes`: sent per member and second.
struct ScaleResults {
  int members = 0;
  double start_rounds = 0;      // All nodes start at once; three of them are seeds.
  double create_rounds = 0;     // The cluster is created.
  double return_rounds = 0;     // One node restarts at another address.
  double ring_rounds = 0;       // One node receives a new epoch.
  double start_bytes = 0;       // During the start.
  double ring_bytes = 0;        // While the new epoch spreads.
  double quiet_bytes = 0;       // In an idle cluster.
  double loss_bytes = 0;        // Under loss.
  uint64_t suspected = 0;       // False suspicions that were refuted, under loss.
  double suspected_rate = 0;    // The same per member and minute.
  double dead_share = 0;        // Share of pairs (observer, live member) declared dead, under loss.
  double down_share = 0;        // Share of pairs (observer, live member) marked down, under loss.
  double suspect_seconds = 0;   // From the loss of a host until the first member suspects it.
  double all_down_seconds = 0;  // From the loss of a host until all members mark it down.
  double all_dead_seconds = 0;  // From the loss of a host until all members declare it dead.
  // Between nodes, for each request of a client with 1 KiB.
  double write_messages = 0, write_bytes = 0, read_messages = 0, read_bytes = 0;
};

// Aborts if a step takes more than ten simulated minutes.
ScaleResults MeasureScale(const ScaleOptions& options);

// Rounds of push-pull gossip with random partners after which an update has reached all
// members with high probability; derived at its definition.
double RoundsMax(int members);

// Describes each exceeded bound.
std::vector<std::string> BrokenBounds(const ScaleResults& results);

}  // namespace dynamo::sim

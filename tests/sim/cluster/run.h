// Runs one seed: create a cluster, work under faults, heal, judge.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/oracle/check.h"
#include "tests/sim/cluster/chaos.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/plan.h"
#include "tests/sim/cluster/reduction.h"
#include "tests/sim/cluster/table_cuts.h"
#include "tests/sim/network.h"
#include "tests/sim/planted_bug.h"
#include "tests/sim/port_bug.h"

namespace dynamo::sim {

// After all faults have ended, everything must be right within this time (P6, P15).
constexpr Duration kHealMax = std::chrono::seconds(120);

// A planted bug, in the service (needs dynamo_service_bugs) or in a simulated port.
struct Plant {
  std::string_view in_service = kNoBug;
  PortBug in_port = PortBug::kNone;
};

struct RunOptions {
  Plant plant;
  Reduction reduction;
  // Gets every operation, fault and log line.
  std::function<void(const std::string&)> say;
};

enum class RunKind : uint8_t { kCluster, kStorm, kSites };

struct RunResult {
  uint64_t seed = 0;
  RunKind kind = RunKind::kCluster;
  Plan plan;
  // A violation of an invariant ends the run.
  std::vector<oracle::Violation> violations;
  uint64_t trace_hash = 0;
  uint64_t events = 0;
  Duration simulated{0};
  Duration chaos{0};  // How long clients and faults were active.
  OperationCounts operations;
  CutCounts cuts;
  FaultCounts faults;
  NetworkCounts network;
  // Keys whose owners still differed after all hints were delivered, and which the final reads repaired.
  uint64_t keys = 0, keys_repaired_by_reads = 0;
  Duration converged{0};    // Since Heal.
  Duration ring_rested{0};  // Since Heal, where the ring changes.
  std::deque<Clients::Begun> begun;
  std::vector<uint64_t> struck;
};

// The seed of a cluster counts if it has 3 to 9 nodes, 2 minutes of faults, 200 operations and 10 a second, and 5 kinds
// of faults. That of a storm or of sites counts if 10 calls have succeeded.
// Returns what is missing; empty: it counts.
std::string WhyNotCounted(const RunResult& result);

RunResult RunSeed(uint64_t seed, const RunOptions& options);

// ---- For both kinds of run
// Plants the bug and connects the logs. Returns what prints a line with its time; empty if the run prints nothing.
std::function<void(const std::string&)> Instrument(const RunOptions& options, const SimWorld* world,
                                                   SimClusterConfig* cluster);
void CountEvents(SimCluster& cluster, RunResult* result);

}  // namespace dynamo::sim

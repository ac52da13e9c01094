// The plan of a seed: its cluster, workload and subset of faults (swarm testing, Groce et al. 2012).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "common/base/rng.h"
#include "node/core/topology/topology.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/fault_kind.h"

namespace dynamo::sim {

struct WorkloadPlan {
  int clients = 4;
  int keys = 6;
  // Share of keys with last-writer-wins; the others keep siblings.
  double lww_keys = 0.3;
  // Of every other key; the remaining keys are always synced.
  BucketType::Durability durability = BucketType::Durability::kSync;
  uint32_t r = 2, w = 2;
  std::optional<uint32_t> dw, pr, pw;
  std::optional<bool> sloppy;
  size_t value_bytes_max = 200;
  Duration think_max{1'000'000};  // Between the starts of two operations of a client.
  Duration timeout_min{500'000}, timeout_max{5'000'000};
  // Out of 100 operations; the rest reads, then puts with the context.
  int reads = 10, blind_puts = 20, deletes = 10, blind_deletes = 3, stale_puts = 7;
  uint64_t operations_min = 200;
  // Out of 1,000 operations: misuse.
  int retry_storms = 0, forged_contexts = 0, huge_contexts = 0, oversized_values = 0, sibling_floods = 0;
  // Number of keys that are only read and then written with the context of that read.
  int loop_keys = 0;
  // If set, only these operations run, by ordinal (see Clients::Begun). They stay the same.
  std::optional<std::set<uint64_t>> only_operations;
};

// Counters and sets beside the objects, with the quorums and timeouts of WorkloadPlan.
struct DataPlan {
  int clients = 0;  // 0: there are none.
  int keys = 4;
  size_t element_bytes_max = 160;
  Duration think_max{1'000'000};
  Duration beat{0};  // See Clients::Start.
  int deletes = 0;   // Out of 100 operations.
};

// Redis commands.
struct RedisPlan {
  int clients = 0;  // 0: there are none.
  Duration think_max{1'000'000};
};

// Listings of keys and buckets.
struct ListingPlan {
  int clients = 0;  // 0: there are none.
  Duration think_max{1'000'000};
  bool switches = false;  // The bucket whose keys are listed gets another allow_mult again and again.
};

// Calls in a consistent bucket type.
struct ConsistentPlan {
  static constexpr const char* kType = "consistent";

  int clients = 0;  // 0: there is no such type.
  uint32_t n_val = 3;
  uint32_t partitions = 2;  // The first ones are used.
  Duration think_max{1'000'000}, timeout_max{5'000'000};
  // Shares of the operations.
  double reads = 0.4, disturbances = 0;
  bool tables = false;  // There are also clients of a table, whose type has the same N.
  bool redis = false;   // There are also Redis clients with transactions, in a type with the same N.
  bool cuts = false;    // The tables have a log or backups.
  bool splits = false;  // Their streams split.
};

// The log of tables.
struct LogPlan {
  bool kept = false;
  uint32_t days = 1;
  Duration between_max{20'000'000};  // Between two pins, and between two changes of the destination's health.
};

// Backups.
struct BackupPlan {
  bool made = false;
  Duration between_max{40'000'000};
};

struct ChaosPlan {
  bool enabled[kFaultKinds] = {};
  Duration between_max{8'000'000};  // Time between two faults.
  Duration rare_max{30'000'000};    // Time between two rare faults.
  // Longest duration of each fault.
  Duration crash_max{20'000'000}, pause_max{20'000'000}, partition_max{20'000'000}, noise_max{20'000'000};
  Duration clog_max{10'000'000}, disk_max{20'000'000}, slow_max{20'000'000};
  Duration lag_max{200'000};  // Of a slow node, per event.
  int64_t disk_slowness_max = 50;
  double read_error_rate = 0.5;
  int64_t wall_drift_ppm_max = 50'000;
  // How many disks may be lost or damaged. With more, a write that only W disks have could be lost.
  uint32_t disks_hurt_max = 0;
  // A disk goes back only so that its node can notice it. One that forgets its votes unnoticed can break any majority.
  bool losses_are_evident = false;
  NetworkConfig noise;  // Rates during noise.
  Duration skew_max{3'600'000'000};
  Duration duration{120'000'000};
  // If set, only these faults strike, by ordinal. They stay the same.
  std::optional<std::set<uint64_t>> only_faults;
  bool changes_n = false;  // The N of bucket types changes; see Reduction.

  bool Has(FaultKind kind) const { return enabled[static_cast<int>(kind)]; }
  // Some of the faults that noise causes.
  bool HasNoise() const;
  bool ChangesRing() const;
};

struct Plan {
  SimClusterConfig cluster;
  WorkloadPlan workload;
  DataPlan data;
  RedisPlan redis;
  ListingPlan listings;
  ConsistentPlan consistent;
  BackupPlan backups;
  LogPlan log;
  ChaosPlan chaos;
  size_t spares = 0;  // Nodes that belong to no cluster yet, if the ring changes.

  // Adds the spares if the ring changes, up to 9 nodes.
  void AddSpares();
};

// `ring_always`: members change in every seed, not only in half of them. Plans with such changes stay the same.
Plan DrawPlan(Rng rng, bool ring_always = false);
// Draws what small clusters with a few small keys do not reach: pages of a few objects, hint stores that fill up,
// hundreds of keys, bucket types with another N.
void DrawSizes(Rng rng, Plan* plan);
// Draws the rare kinds of faults, each for some of the seeds, and keys of bucket types without sync.
void DrawRareFaults(Rng rng, Plan* plan);
// Draws counters and sets, for a third of the seeds. `always`: for every seed; plans that have them stay the same.
void DrawData(Rng rng, bool always, Plan* plan);
// In half of the plans with counters and sets many clients change a few of them at the same moments, so that changes
// wait for each other.
void DrawCrowd(Rng rng, Plan* plan);
// Draws Redis commands, for a quarter of the seeds. `always`: for every seed; plans that have them stay the same.
void DrawRedis(Rng rng, bool always, Plan* plan);
// Draws listings, for a quarter of the seeds. `always`: for every seed; plans that have them stay the same.
void DrawListings(Rng rng, bool always, Plan* plan);
// In half of the plans with listings allow_mult changes.
void DrawSwitches(Rng rng, Plan* plan);
// Draws backups, for a quarter of the seeds. `always`: for every seed; plans that have them stay the same.
void DrawBackups(Rng rng, bool always, Plan* plan);
// Draws a consistent bucket type, for a third of the seeds. `always`: for every seed; plans that have one stay the
// same.
void DrawConsistent(Rng rng, bool always, Plan* plan);
// Clients split the streams, and so does their load.
void LetStreamsSplit(Plan* plan);
// Draws the log, for half of the plans with tables. `always`: for each of them; plans that have it stay the same.
void DrawLog(Rng rng, bool always, Plan* plan);

// One line, for people.
std::string Describe(const Plan& plan);

}  // namespace dynamo::sim

// What the clients of all workloads have in common: how they run, and their requests.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/plan.h"

namespace dynamo::sim {

struct OperationCounts {
  uint64_t reads = 0, reads_failed = 0;
  uint64_t writes_ok = 0, writes_failed = 0, writes_unknown = 0;
  uint64_t total() const { return reads + reads_failed + writes_ok + writes_failed + writes_unknown; }
  uint64_t successful() const { return reads + writes_ok; }
  void Add(const OperationCounts& other);
};

// Each client runs one operation after another until Stop.
class Clients {
 public:
  // Runs one operation of a client, with a random stream of its own, and sets the key that it concerns.
  using Operate = std::function<Async<>(int client, Rng rng, std::string* key)>;

  // Operations that are not among `only`, by ordinal, are left out; the others stay the same. nullopt: all run.
  Clients(SimCluster* cluster, std::optional<std::set<uint64_t>> only) : cluster_(cluster), only_(std::move(only)) {}

  // The ids of the clients begin with `first`. `think_max`: between the starts of two operations of a client.
  // `beat`: operations begin at multiples of this time, many at once; 0: at any time.
  void Start(int first, int count, Duration think_max, const Operate& operate, Duration beat = Duration(0));
  void Stop() { stopping_ = true; }
  bool stopping() const { return stopping_; }
  bool idle() const { return running_ == 0; }

  // Operations that were not left out, in the order in which they began.
  struct Begun {
    uint64_t ordinal = 0;
    std::string key;
  };
  const std::deque<Begun>& begun() const { return begun_; }

 private:
  Async<> Run(int id, Duration think_max, Operate operate, Duration beat);

  SimCluster* cluster_;
  std::optional<std::set<uint64_t>> only_;
  std::deque<Begun> begun_;
  bool stopping_ = false;
  int running_ = 0;
};

// ---- Requests

// Clients wait a little longer than the timeout in their request.
inline constexpr Duration kExtraWait{200'000};

Duration DrawTimeout(const WorkloadPlan& plan, Rng& rng);
ReadOptions DrawReadOptions(const WorkloadPlan& plan, Rng& rng, Duration timeout);
WriteOptions WriteOptionsOf(const WorkloadPlan& plan, Duration timeout);
uint32_t DisksLost(SimCluster& cluster);
// R for a read after all faults. Hints of other nodes may replace a lost disk; a sloppy read asks them.
QuorumValue AllWithDisks(SimCluster& cluster);

// Reads from all owners with a disk.
Async<Result<GetReply>> ReadOwners(SimCluster* cluster, size_t node, ObjectKey key);
// Repairs all owners by reads, where a read cannot ask all owners.
Async<> RepairOwners(SimCluster* cluster, std::vector<ObjectKey> keys);

// Returns once all members know the type.
Status CreateType(SimCluster* cluster, CreateBucketType create);

}  // namespace dynamo::sim

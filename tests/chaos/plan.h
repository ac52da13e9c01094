// The faults of a chaos run and their times, derived from a seed before the run starts.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/rng.h"

namespace dynamo::chaos {

enum class Kind : uint8_t {
  kKill,       // SIGKILL; restarted at the end.
  kStop,       // SIGSTOP; SIGCONT at the end.
  kHalves,     // A network partition into two halves.
  kAlone,      // One node is cut off from all others.
  kOneWay,     // Packets of one node do not reach some others, but theirs reach it.
  kBridge,     // Two halves that are connected only through one node.
  kDelay,      // Packets of one node are delayed.
  kLoss,       // Packets of one node are dropped at random.
  kRate,       // The bandwidth of one node is limited.
  kDiskFull,   // The disk has no free space.
  kClock,      // The wall clock jumps, and jumps back at the end.
  kSstFlip,    // A flipped bit in a table file while the node is down; restored at the end if the file exists.
  kWalFlip,    // A flipped bit in the write-ahead log while the node is down.
  kPowerLoss,  // All nodes lose their unsynced data.
  kLeave,      // A member leaves; the change is cancelled, or the node joins again with an empty disk.
  kCapacity,   // The capacity of a member is doubled, and halved at the end.
  kReplace,    // The disk of a member is permanently lost, and a new member replaces it.
};
inline constexpr std::array kAllKinds = {
    Kind::kKill,    Kind::kStop,      Kind::kHalves, Kind::kAlone,    Kind::kOneWay, Kind::kBridge,
    Kind::kDelay,   Kind::kLoss,      Kind::kRate,   Kind::kDiskFull, Kind::kClock,  Kind::kSstFlip,
    Kind::kWalFlip, Kind::kPowerLoss, Kind::kLeave,  Kind::kCapacity, Kind::kReplace};
// Whether the fault is a change of the members.
constexpr bool IsRingChange(Kind kind) {
  return kind == Kind::kLeave || kind == Kind::kCapacity || kind == Kind::kReplace;
}
// The name in reports and options, such as "one-way".
std::string_view Name(Kind kind);

using Link = std::pair<size_t, size_t>;  // From, to.

struct Fault {
  Kind kind = Kind::kKill;
  std::chrono::milliseconds begin{0}, end{0};  // Since the start of the run.
  std::vector<size_t> nodes = {};              // Affected nodes; empty for a partition.
  std::vector<Link> cut = {};                  // Links that a partition cuts.
  int64_t amount = 0;  // Delay in ms, loss in percent, rate in kbit/s, or clock step in s; 1: cancel the leave.

  friend bool operator==(const Fault&, const Fault&) = default;
};

// Limits on concurrent faults, within which the store must keep its promises.
struct Budget {
  size_t faults_max = 3;        // Concurrent faults.
  size_t down_max = 2;          // Nodes that are killed, stopped or have a bad disk at the same time.
  size_t wrong_clocks_max = 3;  // At the same time.
};

// Whether `next` may begin while `active` last. Apart from the limits of the budget:
//  - there is at most one fault per node, one partition and one change of the members;
//  - at most one disk is full or damaged;
//  - during a power loss, all nodes are up and all disks are intact;
//  - a replaced disk is destroyed, and a damaged log may lose its content. There are no other faults until that
//    data is restored from the other replicas.
bool Fits(const Budget& budget, const std::vector<Fault>& active, const Fault& next);

// The faults ordered by begin; all end within `length`. Contains each of `kinds` at least once if the run is long
// enough. The same arguments give the same plan.
std::vector<Fault> MakePlan(uint64_t seed, std::chrono::milliseconds length, size_t nodes, const std::set<Kind>& kinds,
                            const Budget& budget = {});

}  // namespace dynamo::chaos

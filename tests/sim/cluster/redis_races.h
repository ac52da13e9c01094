// Redis clients at all members that race for the same keys. Each race ends as it would in Redis while one node
// coordinates each key: without faults, and without a change of the members.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/sim/cluster/cluster.h"

namespace dynamo::sim {

enum class Race : uint8_t {
  kNumbers,            // INCR gives each number once.
  kWatchedScript,      // WATCH, GET, MULTI, EVAL, EXEC loses no update.
  kWatchedAfterPing,   // Nor does WATCH, GET, MULTI, PING, SET, EXEC.
  kLockedPipeline,     // A pipeline that writes and then unlocks loses no update.
  kLockedTransaction,  // Nor does such a transaction.
  kRename,             // Each member that is added beside RENAME is under one of the names.
};
inline constexpr int kRaces = static_cast<int>(Race::kRename) + 1;

inline constexpr int kDatabaseOfRaces = 1;
inline constexpr std::string_view kRacedKey = "data", kRacedLock = "lock";

// Deletes KEYS[1] if it has the value ARGV[1].
inline constexpr char kUnlockScript[] =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

// Runs the world until the race is over; once for each cluster. Returns what has gone wrong; empty: nothing.
std::string RunRace(SimCluster* cluster, Race race);

}  // namespace dynamo::sim

// Bugs that are planted in the service on purpose, to prove that the simulator finds them; planted_bugs.txt describes
// them. Only the library dynamo_service_bugs has them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/base/check.h"

namespace dynamo::sim {

struct PlantedBug {
  std::string_view name, found_by;
  uint64_t seed = 0;  // One that has found it; 0: none is noted.
};

// Each library of the service has its own definition.
std::vector<PlantedBug> PlantedBugs();

inline constexpr std::string_view kNoBug;
// The bug of the simulated cluster that was created last (SimClusterConfig::planted).
inline std::string_view planted_bug;
// A bug is planted in the service or in a port. The assertions of the service are then off: the properties must find
// it.
inline bool has_bug = false;
inline bool IsPlanted(std::string_view name) { return name == planted_bug; }

}  // namespace dynamo::sim

#define DYNAMO_CHECK_WITHOUT_BUG(condition) (::dynamo::sim::has_bug ? static_cast<void>(0) : DYNAMO_CHECK(condition))

// For the simulator over the service of production.
#include "tests/sim/planted_bug.h"

namespace dynamo::sim {

std::vector<PlantedBug> PlantedBugs() { return {}; }

}  // namespace dynamo::sim

// The directory of names (node/service/replica/key_index.h) on a simulated disk.
#pragma once

#include <string>
#include <vector>

#include "common/base/rng.h"
#include "tests/sim/disk.h"

namespace dynamo::sim {

// Names that are missing, or left over; one line each. While the disk has damaged objects, their names, and those that
// are still to be collected, are not known to be wrong.
std::vector<std::string> WrongNames(const SimDisk& disk);

// What a start of a release without the directory leaves: objects that came and went without their names.
void RunReleaseWithoutNames(SimDisk* disk, Rng* rng);

}  // namespace dynamo::sim

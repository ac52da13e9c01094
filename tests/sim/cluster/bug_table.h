// The planted bugs by name, and the table that shows how each is found.
#pragma once

#include <optional>
#include <string_view>

#include "tests/sim/cluster/run.h"

namespace dynamo::sim {

// "none": no bug. nullopt: there is no bug of that name.
std::optional<Plant> FindPlantedBug(std::string_view name);

// Runs seeds with each bug, the noted one first, until one violates a property. Prints the bug, the seed, the property,
// and the options with which --shrink or --replay repeats it. Returns whether each bug was found within 500 seeds.
bool PrintBugTable(int jobs);

}  // namespace dynamo::sim

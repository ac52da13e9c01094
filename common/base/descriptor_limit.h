// The limit of this process for open files and connections.
#pragma once

#include <cstdint>

namespace dynamo {

uint64_t DescriptorLimit();
// Raises the soft limit, often 1024, to the hard limit.
void RaiseDescriptorLimit();

}  // namespace dynamo

// The limit that the memory budget sets to the number of Merkle trees.
#pragma once

#include <fmt/format.h>

#include <cstddef>

#include "common/base/result.h"

namespace dynamo {

// kTooLarge: a shard needs more trees than it has the memory for.
inline Status CheckTreesFit(size_t trees, size_t trees_max) {
  if (trees <= trees_max) return {};
  return Fail(Errc::kTooLarge, fmt::format("a shard of this node has the memory for {} Merkle trees, and its "
                                           "partitions need {}: raise memory-budget-bytes in that ratio, or add nodes",
                                           trees_max, trees));
}

}  // namespace dynamo

#include "node/core/topology/ns_in_use.h"

#include <algorithm>

namespace dynamo {
namespace {

// Larger than any useful N, and readable in decimal.
constexpr uint32_t kFrom = 10'000;
static_assert(kPartitionsMax < kFrom);

}  // namespace

uint32_t PlacedBy(const BucketType& type) {
  const uint32_t n_val = std::min(type.n_val, kPartitionsMax);
  return type.n_next == 0 ? n_val : n_val * kFrom + std::min(type.n_next, kPartitionsMax);
}

uint32_t NBefore(uint32_t placed_by) { return placed_by < kFrom ? placed_by : placed_by / kFrom; }

uint32_t NAfter(uint32_t placed_by) { return placed_by % kFrom; }

uint32_t NAt(const Topology& topology, uint32_t partition, uint32_t placed_by) {
  return topology.HasMoved(partition) ? NAfter(placed_by) : NBefore(placed_by);
}

std::set<uint32_t> NsInUse(const Topology& topology) {
  std::set<uint32_t> ns;
  for (const auto& [name, type] : topology.types) ns.insert(PlacedBy(type));
  return ns;
}

}  // namespace dynamo

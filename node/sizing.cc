#include "node/sizing.h"

#include <algorithm>
#include <bit>

#include "node/adapter/host/machine.h"
#include "node/core/version/object_cache.h"

namespace dynamo {
namespace {

// With a small request, and what the kernel has for a socket. TLS adds four buffers of a record each, and a session.
uint64_t BytesOfAConnection(bool tls) { return tls ? 112u << 10 : 32u << 10; }

}  // namespace

// Leaves one core for the kernel, compactions and syncs. Memory also limits the number, since a
// container may see all cores of a large host but have little memory.
uint32_t ShardCount(const NodeConfig& config) {
  if (config.shards > 0) return config.shards;
  constexpr uint64_t kMemoryOfOne = 128u << 20;
  const uint64_t memory =
      config.memory_budget_bytes != 0 ? config.memory_budget_bytes : MemoryLimitBytes().value_or(UINT64_MAX);
  return static_cast<uint32_t>(std::clamp<uint64_t>(memory / kMemoryOfOne, 1, std::max(1u, UsableCores() - 1)));
}

uint64_t MemoryBudget(const NodeConfig& config) {
  if (config.memory_budget_bytes != 0) return config.memory_budget_bytes;
  // A container limit is for this node alone; a host may run several nodes and other programs.
  const uint64_t host = PhysicalMemoryBytes();
  return std::min(MemoryLimitBytes().value_or(host / 4), host);
}

// Each body is held about four times on its way to the disk and the other owners. One object of
// the maximum size always fits.
size_t MemoryForBodies(const NodeConfig& config) {
  constexpr size_t kOverhead = 1u << 20;
  return std::max<size_t>(MemoryBudget(config) / 8, config.service.object_bytes_max + kOverhead);
}

// All that an idle node leaves: such steps are rare, and a lower limit would refuse what the node can do.
size_t MemoryForRedisSteps(const NodeConfig& config) {
  constexpr uint64_t kOfAnIdleNode = 32u << 20;
  const uint64_t budget = MemoryBudget(config);
  return budget - std::min(kOfAnIdleNode, budget / 2);
}

size_t MemoryForTransfers(const NodeConfig& config) { return std::max<size_t>(MemoryBudget(config) / 16, 4u << 20); }

// Apart from that of clients, since a probe that fails gets the node restarted.
size_t MemoryForAdminTransfers(const NodeConfig& config) { return MemoryForTransfers(config) / 4; }

size_t HeaderFieldsMax(const NodeConfig& config) { return std::clamp<size_t>(MemoryBudget(config) >> 18, 256, 16384); }

size_t ClientConnectionsMax(const NodeConfig& config, bool tls) {
  return std::max<size_t>(MemoryBudget(config) / 8 / BytesOfAConnection(tls), 64);
}

size_t AdminConnectionsMax(const NodeConfig& config, bool tls) { return ClientConnectionsMax(config, tls) / 8; }

// A handshake takes up to 256 KiB.
size_t HandshakesMax(const NodeConfig& config, size_t shards) {
  return std::clamp<size_t>((MemoryBudget(config) / 32 / shards) >> 18, 16, 1024);
}

size_t MemoryForArrivingFrames(const NodeConfig& config) { return MemoryBudget(config) / 8; }

size_t MemoryForAQueue(const NodeConfig& config) {
  return std::clamp<size_t>(MemoryBudget(config) / 16, 16u << 20, 64u << 20);
}

// Writes skip the read of the object if the key's version vector is cached.
size_t VclockCacheEntries(const NodeConfig& config, size_t shards) {
  constexpr size_t kMost = 1u << 20;
  const size_t standard = ServiceConfig().vclock_cache_entries;
  if (config.service.vclock_cache_entries != standard) return config.service.vclock_cache_entries;
  return std::clamp(std::bit_floor(MemoryBudget(config) / 32 / shards / ObjectCache::kEntryBytes), standard, kMost);
}

// As much as RocksDB's cache of blocks, which also holds what is read rarely.
size_t ObjectCacheBytes(const NodeConfig& config, size_t shards) { return MemoryBudget(config) / 16 / shards; }

}  // namespace dynamo

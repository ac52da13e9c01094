#include "node/resources/sizing.h"

#include <algorithm>
#include <bit>

#include "common/base/largest_value.h"
#include "node/core/version/object_cache.h"

namespace dynamo {
namespace {

constexpr uint64_t kKibibyte = 1u << 10, kMebibyte = 1u << 20;
constexpr uint64_t kProgramBytes = 12 * kMebibyte;

// Writes skip the read of the object if the key's version vector is cached.
size_t VclockCacheEntries(size_t of_setting, uint64_t bytes) {
  constexpr size_t kMost = 1u << 20;
  const size_t standard = ServiceConfig().vclock_cache_entries;
  if (of_setting != standard) return of_setting;
  return std::clamp(std::bit_floor(bytes / ObjectCache::kEntryBytes), standard, kMost);
}

ServiceConfig FitService(ServiceConfig service, uint64_t budget, uint64_t given, uint32_t shards) {
  service.vclock_cache_entries = VclockCacheEntries(service.vclock_cache_entries, budget / 32 / shards);
  service.object_cache_bytes = given / 16 / shards;
  constexpr uint64_t kHintedKeyBytes = 64;
  service.hinted_keys_max = budget / 16 / shards / kHintedKeyBytes;
  service.site_queue_bytes_max = std::min(service.site_queue_bytes_max, budget / 32);
  service.object_bytes_of_setting = service.object_bytes_max;
  service.object_bytes_max = std::min<uint64_t>(service.object_bytes_max, LargestValueIn(budget));
  // Headroom admits such a step to a node that is otherwise idle.
  service.step_memory_bytes_max = budget / 5 * 2;
  // Each takes up to 500 bytes while a repair or a transfer holds the whole key.
  service.elements_max = budget / kKibibyte;
  service.element_name_bytes_max = budget / 2048;
  return service;
}

}  // namespace

// Leaves one core for the kernel, compactions and syncs.
uint32_t ShardCount(const NodeConfig& config, uint32_t cores) {
  if (config.shards > 0) return config.shards;
  const uint64_t of_budget = MemoryBudget(config) / kMemoryBudgetMin;
  return static_cast<uint32_t>(std::clamp<uint64_t>(of_budget, 1, std::max(1u, cores - 1)));
}

int ReaderThreads(uint64_t budget_bytes, uint32_t cores) {
  constexpr uint64_t kReadersPerCore = 4, kBudgetOfAReader = 32 * kMebibyte;
  const uint64_t of_budget = std::clamp<uint64_t>(budget_bytes / kBudgetOfAReader, 8, 64);
  return static_cast<int>(std::min(kReadersPerCore * cores, of_budget));
}

uint64_t MemoryBudget(const NodeConfig& config) {
  if (config.memory_budget_bytes != 0) return config.memory_budget_bytes;
  // A container limit is for this node alone; a host may run several nodes and other programs.
  const uint64_t host = PhysicalMemoryBytes();
  return std::min(MemoryLimitBytes().value_or(host / 4), host);
}

Sizing::Sizing(const NodeConfig& config)
    : budget_bytes(std::max(MemoryBudget(config), kMemoryBudgetMin)),
      shards(ShardCount(config)),
      store(StoreMemory::FitInto(MemoryBudget(config), shards)),
      service(FitService(config.service, budget_bytes, MemoryBudget(config), shards)),
      client_connection_bytes(budget_bytes / 8),
      bytes_of_an_admin(kConnectionBytes + (config.tls_admin.mode == TlsMode::kOff ? 0 : kBytesOfTls)),
      // Apart from those of clients, since a probe that fails gets the node restarted.
      admins_max(budget_bytes / 64 / bytes_of_an_admin),
      handshakes_max(std::clamp<size_t>(budget_bytes / 64 / shards / kHandshakeBytes, 8, 1024)),
      client_transfer_bytes(budget_bytes / 16),
      admin_transfer_bytes(budget_bytes / 64),
      header_fields_max(std::min<size_t>(budget_bytes / (256 * kKibibyte), 16384)),
      // At least DynamoDB's largest request.
      body_bytes(std::max(budget_bytes / 8, 17 * kMebibyte)),
      arriving_frame_bytes(budget_bytes / 8),
      queue_bytes(std::min(budget_bytes / 16, 64 * kMebibyte)) {
  shares.margin = kProgramBytes + budget_bytes / 100 * (100 - Headroom::kHighestCeiling);
  shares.connections = budget_bytes / 8 + budget_bytes / 64;
  shares.handshakes = 2 * kHandshakeBytes * shards * handshakes_max;
  shares.small_requests = client_transfer_bytes + admin_transfer_bytes;
  shares.object_caches =
      shards * (service.object_cache_bytes + service.vclock_cache_entries * ObjectCache::kEntryBytes);
  shares.block_cache = store.block_cache_bytes;
  shares.write_buffers = kWriteBuffersMax * store.write_buffer_bytes;
  shares.compactions = static_cast<uint64_t>(store.compactions_max) * store.bytes_of_a_compaction();
  shares.site_queues = 2 * service.site_queue_bytes_max;
  uint64_t others = 0;
  for (const MemoryShareName& share : kMemoryShareNames) others += shares.*share.bytes;
  shares.values = budget_bytes - std::min(others, budget_bytes);
}

}  // namespace dynamo

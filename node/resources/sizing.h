// Divides the memory budget among all that need memory, and derives the limits that follow from it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/adapter/host/machine.h"
#include "node/adapter/rocksdb/rocksdb_options.h"
#include "node/config/config.h"

namespace dynamo {

// A lower budget only makes the caches and write buffers smaller.
inline constexpr uint64_t kMemoryBudgetMin = 128u << 20;
inline constexpr uint64_t kHandshakeBytes = 256u << 10;
// With a small request, and what the kernel has for a socket.
inline constexpr uint64_t kConnectionBytes = 32u << 10;
// In addition: four buffers of a record each, and a session.
inline constexpr uint64_t kBytesOfTls = 80u << 10;

// Each thread has an arena and a cache of the allocator, so the budget limits these numbers on a host with many cores.
uint32_t ShardCount(const NodeConfig& config, uint32_t cores = UsableCores());
int ReaderThreads(uint64_t budget_bytes, uint32_t cores);

uint64_t MemoryBudget(const NodeConfig& config);

// In bytes, for the whole node. The shares add up to the budget.
struct MemoryShares {
  uint64_t margin = 0, connections = 0, handshakes = 0, small_requests = 0, object_caches = 0, block_cache = 0,
           write_buffers = 0, compactions = 0, site_queues = 0;
  // The rest. Headroom adds what the other shares leave unused.
  uint64_t values = 0;
};
struct MemoryShareName {
  uint64_t MemoryShares::* bytes;
  std::string_view label;  // Of the metrics.
  std::string_view text;   // Of the manual.
};
inline constexpr std::array<MemoryShareName, 10> kMemoryShareNames{{
    {&MemoryShares::margin, "margin", "The program, the allocator and the kernel's sockets"},
    {&MemoryShares::connections, "connections", "The connections of clients and of the admin port, with their TLS"},
    {&MemoryShares::handshakes, "handshakes", "Unfinished handshakes at the peer port and the site port"},
    {&MemoryShares::small_requests, "small_requests",
     "Clients' TLS handshakes, long headers, and requests of 4 KiB to 64 KiB"},
    {&MemoryShares::object_caches, "object_caches", "The shards' caches of objects and version vectors"},
    {&MemoryShares::block_cache, "block_cache", "RocksDB's block cache"},
    {&MemoryShares::write_buffers, "write_buffers", "RocksDB's write buffers"},
    {&MemoryShares::compactions, "compactions", "The blocks and buffers of a compaction"},
    {&MemoryShares::site_queues, "site_queues",
     "The writes that wait for another site, and the hashes for comparisons"},
    {&MemoryShares::values, "values", "Larger requests, answers, messages of peers and sites, and background work"},
}};

// What one node makes of its budget.
struct Sizing {
  explicit Sizing(const NodeConfig& config);

  uint64_t budget_bytes;
  uint32_t shards;
  StoreMemory store;
  MemoryShares shares;
  // The settings of the service, as the budget lowers or raises them.
  ServiceConfig service;

  // The parts of `connections`, `handshakes` and `small_requests`.
  size_t client_connection_bytes = 0, bytes_of_an_admin = 0, admins_max = 0;
  size_t handshakes_max = 0;  // For each shard and port.
  size_t client_transfer_bytes = 0, admin_transfer_bytes = 0;
  size_t header_fields_max = 0;

  // The most that one kind of work has of `values`, without copies, so that it leaves some to the others.
  size_t body_bytes = 0;            // Of requests, and as many of responses.
  size_t arriving_frame_bytes = 0;  // At the peer port, and a quarter as many at the site port.
  size_t queue_bytes = 0;           // Of one shard's calls to one node, and as many of its answers.
};

}  // namespace dynamo

// Limits the number of client connections, so that they fit into the memory budget, and enough file descriptors are
// left for the store and for peers.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "common/base/log.h"
#include "common/base/metrics.h"

namespace dynamo {

struct ConnectionBounds {
  size_t served_max = std::numeric_limits<size_t>::max();
  // Above this number, idle connections are closed.
  size_t kept_max = std::numeric_limits<size_t>::max();
  // Connections with this descriptor or a higher one are rejected. Since the kernel assigns the lowest
  // free descriptor, a high one means that the whole process has that many files open.
  int descriptor_end = std::numeric_limits<int>::max();
};

// Labels of metrics of one API: "http", "pb" or "admin".
inline Labels ApiLabels(const std::string& api) { return {{"api", api}}; }

// The connections of all APIs that share a part of the memory budget.
struct ConnectionPool {
  const size_t bytes_max;
  const size_t bytes_of_a_connection = 1;
  const size_t bytes_of_tls = 0;  // In addition.
  std::atomic<size_t> bytes{0};
};

// The connections of one API on all shards of a node. Thread-safe.
class ConnectionLimiter {
 public:
  enum class Slot {
    kServed,
    kServedWithTls,
    kRefused,  // Kept open only for an error response.
    kNone,     // Close at once: too many connections wait for an error response.
  };

  enum class Need { kConnection, kTls };
  enum class Shortage { kNone, kSlotsOfThisApi, kPool };

  // `pool` outlives this; nullptr: only the bounds apply.
  ConnectionLimiter(std::string api, ConnectionBounds bounds, Logger log, ConnectionPool* pool = nullptr);

  // Takes a slot for a new connection. Give it back with Return, unless it is kNone.
  Slot Take(int descriptor);
  // Exchanges the slot of a connection that begins a TLS handshake.
  Slot AddTls(Slot slot);
  void Return(Slot slot);
  const std::string& api() const { return api_; }
  // The number of served connections.
  size_t open() const { return served_.load(std::memory_order_relaxed); }
  // What Take or AddTls would lack now.
  Shortage ShortageFor(Need need) const;

  // Changes the limits.
  void Bound(ConnectionBounds bounds);
  // The number of idle connections to close on a shard that has `connections` of this API.
  size_t ExcessOf(size_t connections) const;

 private:
  bool TakeServed();
  Slot TakeRefused(std::string_view to_raise);
  size_t ServedMax() const;

  const std::string api_;
  const Logger log_;
  ConnectionPool* const pool_;
  std::atomic<size_t> served_max_, kept_max_;
  std::atomic<int> descriptor_end_;
  std::atomic<size_t> served_{0}, refused_{0};
  std::atomic<bool> full_{false};  // Whether the log says that connections are rejected.
};

// The limits of one client API in a process that may open `limit` files, of which `others` are open for the
// store and peers, and `at_other_api` for the other client API. A quarter of the free descriptors is never
// given to clients, and one API gets at most five eighths. If the store grows into the share of clients, it
// gets an eighth back.
ConnectionBounds BoundsOfClients(uint64_t limit, uint64_t others, uint64_t at_other_api, size_t shards);
// The limits of the admin port. They do not depend on the clients, so that administrators can always connect.
ConnectionBounds BoundsOfAdmins(uint64_t limit, uint64_t others, uint64_t by_memory);

inline constexpr char kTooManyConnections[] = "overload: too many connections at once; try again later";

}  // namespace dynamo

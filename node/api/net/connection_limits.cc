#include "node/api/net/connection_limits.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr uint64_t kConnectionsOfShardMax = 10'000;  // Per API.
constexpr uint64_t kAdminsMin = 16, kAdminsMax = 1024;
constexpr size_t kRefusedMin = 1, kRefusedMax = 256;

constexpr char kMemoryBudget[] = "memory-budget-bytes";
constexpr char kOpenFiles[] = "the limit of open files (ulimit -n, LimitNOFILE)";

bool TryAdd(std::atomic<size_t>* taken, size_t more, size_t max) {
  if (taken->fetch_add(more, std::memory_order_relaxed) + more <= max) return true;
  taken->fetch_sub(more, std::memory_order_relaxed);
  return false;
}

bool IsNearlyFull(const ConnectionPool* pool) {
  return pool != nullptr && pool->bytes.load(std::memory_order_relaxed) * 8 > pool->bytes_max * 7;
}

uint64_t FreeOf(uint64_t limit, uint64_t others) { return limit - std::min(limit, others); }

}  // namespace

ConnectionLimiter::ConnectionLimiter(std::string api, ConnectionBounds bounds, Logger log, ConnectionPool* pool)
    : api_(std::move(api)),
      log_(std::move(log)),
      pool_(pool),
      served_max_(bounds.served_max),
      kept_max_(bounds.kept_max),
      descriptor_end_(bounds.descriptor_end) {}

size_t ConnectionLimiter::ServedMax() const {
  const size_t own = served_max_.load(std::memory_order_relaxed);
  return pool_ == nullptr ? own : std::min(own, pool_->bytes_max / pool_->bytes_of_a_connection);
}

bool ConnectionLimiter::TakeServed() {
  if (!TryAdd(&served_, 1, served_max_.load(std::memory_order_relaxed))) return false;
  if (pool_ == nullptr || TryAdd(&pool_->bytes, pool_->bytes_of_a_connection, pool_->bytes_max)) return true;
  served_.fetch_sub(1, std::memory_order_relaxed);
  return false;
}

ConnectionLimiter::Slot ConnectionLimiter::TakeRefused(std::string_view to_raise) {
  const size_t max = ServedMax();
  if (!full_.exchange(true)) {
    log_.Warn(
        "connections_refused api={} open={} open_max={} hint=\"raise {}, or use connection pools in the clients\"",
        api_, open(), max, to_raise);
  }
  return TryAdd(&refused_, 1, std::clamp(max / 16, kRefusedMin, kRefusedMax)) ? Slot::kRefused : Slot::kNone;
}

ConnectionLimiter::Slot ConnectionLimiter::Take(int descriptor) {
  const int end = descriptor_end_.load(std::memory_order_relaxed);
  if (descriptor >= end || !TakeServed()) return TakeRefused(IsNearlyFull(pool_) ? kMemoryBudget : kOpenFiles);
  // Logs a recovery only when well below the limit, since near it the state changes with each connection.
  const size_t max = ServedMax();
  const bool recovered = open() <= max - max / 8 && descriptor < end - end / 8 && !IsNearlyFull(pool_);
  if (recovered && full_.load(std::memory_order_relaxed) && full_.exchange(false)) {
    log_.Info("connections_served_again api={}", api_);
  }
  return Slot::kServed;
}

ConnectionLimiter::Slot ConnectionLimiter::AddTls(Slot slot) {
  if (slot != Slot::kServed || pool_ == nullptr) return slot;
  if (TryAdd(&pool_->bytes, pool_->bytes_of_tls, pool_->bytes_max)) return Slot::kServedWithTls;
  Return(slot);
  return TakeRefused(kMemoryBudget);
}

void ConnectionLimiter::Return(Slot slot) {
  if (slot == Slot::kRefused) refused_.fetch_sub(1, std::memory_order_relaxed);
  if (slot == Slot::kRefused || slot == Slot::kNone) return;
  served_.fetch_sub(1, std::memory_order_relaxed);
  if (pool_ == nullptr) return;
  const size_t of_tls = slot == Slot::kServedWithTls ? pool_->bytes_of_tls : 0;
  pool_->bytes.fetch_sub(pool_->bytes_of_a_connection + of_tls, std::memory_order_relaxed);
}

ConnectionLimiter::Shortage ConnectionLimiter::ShortageFor(Need need) const {
  if (need == Need::kConnection && open() >= served_max_.load(std::memory_order_relaxed))
    return Shortage::kSlotsOfThisApi;
  if (pool_ == nullptr) return Shortage::kNone;
  const size_t more = need == Need::kTls ? pool_->bytes_of_tls : pool_->bytes_of_a_connection;
  return pool_->bytes.load(std::memory_order_relaxed) + more > pool_->bytes_max ? Shortage::kPool : Shortage::kNone;
}

void ConnectionLimiter::Bound(ConnectionBounds bounds) {
  served_max_.store(bounds.served_max, std::memory_order_relaxed);
  kept_max_.store(bounds.kept_max, std::memory_order_relaxed);
  descriptor_end_.store(bounds.descriptor_end, std::memory_order_relaxed);
}

size_t ConnectionLimiter::ExcessOf(size_t connections) const {
  const size_t now = open(), max = kept_max_.load(std::memory_order_relaxed);
  return now <= max ? 0 : (connections * (now - max) + now - 1) / now;
}

ConnectionBounds BoundsOfClients(uint64_t limit, uint64_t others, uint64_t at_other_api, size_t shards) {
  const uint64_t free = FreeOf(limit, others);
  const uint64_t served = std::min(free / 8 * 5, FreeOf(free - free / 4, at_other_api));
  const uint64_t kept = std::min(free - free / 4, FreeOf(free - free / 8, at_other_api));
  const uint64_t end = std::min<uint64_t>(limit - free / 4, std::numeric_limits<int>::max());
  return {.served_max = std::clamp<uint64_t>(served, 1, kConnectionsOfShardMax * shards),
          .kept_max = std::max<uint64_t>(kept, 1),
          .descriptor_end = static_cast<int>(end)};
}

ConnectionBounds BoundsOfAdmins(uint64_t limit, uint64_t others, uint64_t by_memory) {
  const uint64_t served = std::clamp(std::min(FreeOf(limit, others) / 16, by_memory), kAdminsMin, kAdminsMax);
  // Idle connections must leave room for the probes, or the node is restarted.
  return {.served_max = served, .kept_max = served / 2};
}

}  // namespace dynamo

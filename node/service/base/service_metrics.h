// Metrics of the data path, shared by all shards of a node.
#pragma once

#include <array>

#include "common/base/metrics.h"
#include "common/base/result.h"

namespace dynamo {

enum class Operation : uint8_t { kGet, kPut, kDelete };

class ServiceMetrics {
 public:
  explicit ServiceMetrics(Metrics& metrics);

  // Counts a coordinated request. `error` is nullptr if it succeeded.
  void OnCoordinated(Operation operation, const Error* error, Duration latency);

  Counter& read_repairs;
  Counter& full_reads;
  Counter& hedged_reads;
  Counter& forwards;
  Counter& shed;
  Counter& hints_stored;
  Counter& hints_delivered;
  Counter& hints_refused;
  Gauge& hints_pending;
  Gauge& hints_pending_bytes;
  Counter& cache_hits;
  Counter& cache_misses;
  Counter& corrupt;
  Counter& corrupt_repaired;
  Counter& tree_exchanges;
  Counter& tree_exchanges_failed;
  Counter& tree_requests_refused;
  Counter& leaves_differing;
  Counter& keys_repaired;
  Counter& transfer_objects;
  Counter& transfer_bytes;
  Counter& transfer_failures;
  Counter& transfer_requests_refused;
  Counter& unowned_handed_back;
  Counter& unowned_dropped;
  Counter& reap_rounds;
  Counter& reap_rounds_abandoned;
  Counter& tombstones_reaped;
  Counter& vclocks_cut;
  Counter& reap_refused;
  Gauge& reap_stopped;
  Gauge& reap_listed;
  Gauge& groups_led;
  Counter& terms_opened;
  Counter& steps_decided;
  Histogram& group_pauses;
  Counter& calls_without_majority;
  // Replica requests that were refused because of their sender.
  Counter& refused_removed;
  Counter& refused_non_members;
  Counter& refused_not_a_peer;

 private:
  static constexpr size_t kOutcomes = static_cast<size_t>(Errc::kInternal) + 1;
  struct PerOperation {
    Histogram* latency = nullptr;
    std::array<Counter*, kOutcomes> outcomes{};  // [0]: success; others: indexed by Errc.
  };
  std::array<PerOperation, 3> operations_;
};

}  // namespace dynamo

#include "node/service/base/service_metrics.h"

#include <string>

namespace dynamo {
namespace {

constexpr std::array<const char*, 3> kOperationNames = {"get", "put", "delete"};

Counter& Refused(Metrics& metrics, const char* reason) {
  return metrics.counter("dynamo_replica_requests_refused_total",
                         "Reads and writes refused because the sender is not a member", {{"reason", reason}});
}

}  // namespace

ServiceMetrics::ServiceMetrics(Metrics& metrics)
    : read_repairs(metrics.counter("dynamo_read_repairs_total", "Outdated replicas found and repaired by reads")),
      full_reads(metrics.counter("dynamo_full_reads_total", "Reads that asked all N replicas instead of R owners")),
      hedged_reads(metrics.counter("dynamo_hedged_reads_total", "Reads repeated at a second replica")),
      forwards(metrics.counter("dynamo_forwards_total", "Client requests forwarded to another coordinator")),
      shed(metrics.counter("dynamo_requests_shed_total", "Requests refused because of overload")),
      hints_stored(metrics.counter("dynamo_hints_stored_total", "Hints stored for other nodes")),
      hints_delivered(metrics.counter("dynamo_hints_delivered_total", "Hints delivered to their owners")),
      hints_refused(metrics.counter("dynamo_hints_refused_total", "Hints refused because the limit was reached")),
      hints_pending(metrics.gauge("dynamo_hints_pending", "Hints currently stored for other nodes")),
      hints_pending_bytes(
          metrics.gauge("dynamo_hints_pending_bytes", "Bytes of the hints currently stored for other nodes")),
      cache_hits(metrics.counter("dynamo_clock_cache_hits_total", "Clock cache lookups that found the key")),
      cache_misses(metrics.counter("dynamo_clock_cache_misses_total", "Clock cache lookups that did not find the key")),
      corrupt(metrics.counter("dynamo_corrupt_objects_total", "Stored objects with an invalid checksum")),
      corrupt_repaired(metrics.counter("dynamo_corrupt_objects_repaired_total",
                                       "Stored objects with an invalid checksum that were restored from peers")),
      tree_exchanges(metrics.counter("dynamo_anti_entropy_exchanges_total",
                                     "Completed comparisons of a partition with another owner")),
      tree_exchanges_failed(metrics.counter("dynamo_anti_entropy_exchanges_failed_total",
                                            "Failed comparisons of a partition: the peer is down or refused")),
      tree_requests_refused(
          metrics.counter("dynamo_anti_entropy_requests_refused_total",
                          "Refused requests of anti-entropy: malformed, or the peer is not an owner")),
      leaves_differing(metrics.counter("dynamo_anti_entropy_leaves_differing_total",
                                       "Merkle tree leaves that differed from another owner")),
      keys_repaired(metrics.counter("dynamo_anti_entropy_keys_repaired_total",
                                    "Objects that differed from another owner and were repaired")),
      transfer_objects(
          metrics.counter("dynamo_transfer_objects_total", "Objects received for partitions moving to this node")),
      transfer_bytes(
          metrics.counter("dynamo_transfer_bytes_total", "Bytes received for partitions moving to this node")),
      transfer_failures(metrics.counter("dynamo_transfer_failures_total",
                                        "Failed copies and comparisons of moving partitions; they are retried")),
      transfer_requests_refused(
          metrics.counter("dynamo_transfer_requests_refused_total", "Refused requests of peers for moving partitions")),
      unowned_handed_back(metrics.counter("dynamo_strays_handed_back_total",
                                          "Unowned objects sent to an owner that did not have them")),
      unowned_dropped(
          metrics.counter("dynamo_strays_dropped_total", "Unowned objects deleted here because every owner has them")),
      reap_rounds(metrics.counter("dynamo_reap_rounds_total", "Completed rounds of tombstone removal")),
      reap_rounds_abandoned(
          metrics.counter("dynamo_reap_rounds_abandoned_total",
                          "Abandoned rounds of tombstone removal: a member did not answer or held hints, or the owners "
                          "differed")),
      tombstones_reaped(
          metrics.counter("dynamo_tombstones_reaped_total", "Tombstones and expired Redis keys removed here")),
      vclocks_cut(metrics.counter("dynamo_clocks_cut_total", "Objects whose version vectors were pruned here")),
      reap_refused(metrics.counter("dynamo_reap_stale_refused_total",
                                   "Objects refused because they were read before the current reap generation")),
      reap_stopped(metrics.gauge("dynamo_reap_stopped",
                                 "1 while tombstone removal is stopped: a member is down, or the members change")),
      reap_listed(metrics.gauge("dynamo_reap_keys_waiting",
                                "Tombstones and long version vectors that wait for their removal, at the last search")),
      groups_led(metrics.gauge("dynamo_consistent_partitions_led",
                               "Partitions of consistent bucket types that this node leads")),
      terms_opened(metrics.counter("dynamo_consistent_terms_total",
                                   "Times that this node began to lead a partition of a consistent bucket type")),
      steps_decided(metrics.counter("dynamo_consistent_steps_total",
                                    "Batches of changes that this node had decided as a leader")),
      group_pauses(metrics.histogram("dynamo_consistent_pause_seconds",
                                     "Latency of the requests that had to look for another leader")),
      calls_without_majority(
          metrics.counter("dynamo_consistent_unavailable_total",
                          "Requests to consistent bucket types that failed for lack of a leader or a majority")),
      refused_removed(Refused(metrics, "removed")),
      refused_non_members(Refused(metrics, "stranger")),
      refused_not_a_peer(Refused(metrics, "not_a_peer")) {
  for (size_t i = 0; i < operations_.size(); ++i) {
    const std::string operation = kOperationNames[i];
    operations_[i].latency = &metrics.histogram("dynamo_coordinator_latency_seconds",
                                                "Latency of coordinated client requests", {{"operation", operation}});
    for (size_t outcome = 0; outcome < kOutcomes; ++outcome) {
      const auto name = outcome == 0 ? std::string_view("ok") : ErrcName(static_cast<Errc>(outcome));
      operations_[i].outcomes[outcome] =
          &metrics.counter("dynamo_coordinator_requests_total", "Coordinated client requests by outcome",
                           {{"operation", operation}, {"outcome", std::string(name)}});
    }
  }
}

void ServiceMetrics::OnCoordinated(Operation operation, const Error* error, Duration latency) {
  PerOperation& samples = operations_[static_cast<size_t>(operation)];
  samples.latency->Record(latency);
  samples.outcomes[error == nullptr ? 0 : static_cast<size_t>(error->code)]->Add();
}

}  // namespace dynamo

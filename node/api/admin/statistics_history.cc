#include "node/api/admin/statistics_history.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "common/base/result.h"

namespace dynamo {
namespace {

constexpr std::array<const char*, 3> kHistoryOperations = {"get", "put", "delete"};
// As in the alert DynamoRequestsFail.
constexpr std::array kFailures = {Errc::kQuorumUnmet, Errc::kTimeout, Errc::kUnavailable, Errc::kStorage,
                                  Errc::kInternal};
constexpr uint64_t kMicrosInMilli = 1000;

uint32_t Fit(uint64_t number) {
  return static_cast<uint32_t>(std::min<uint64_t>(number, std::numeric_limits<uint32_t>::max()));
}

uint32_t Micros(Duration duration) { return Fit(static_cast<uint64_t>(duration.count())); }

}  // namespace

StatisticsHistory::StatisticsHistory(Metrics* metrics)
    : hints_(metrics->gauge("dynamo_hints_pending", "Hints currently stored for other nodes")),
      memory_(metrics->gauge("process_resident_memory_bytes", "Resident memory size in bytes.")),
      shed_(metrics->counter("dynamo_requests_shed_total", "Requests refused because of overload")) {
  for (size_t i = 0; i < kOperations; ++i) {
    const std::string operation = kHistoryOperations[i];
    sources_[i].latency = &metrics->histogram("dynamo_coordinator_latency_seconds",
                                              "Latency of coordinated client requests", {{"operation", operation}});
    for (const Errc outcome : kFailures) {
      sources_[i].failures.push_back(
          &metrics->counter("dynamo_coordinator_requests_total", "Coordinated client requests by outcome",
                            {{"operation", operation}, {"outcome", std::string(ErrcName(outcome))}}));
    }
  }
}

void StatisticsHistory::Record(WallMicros now, uint64_t processor_us) {
  Interval interval;
  interval.at_ms = now / kMicrosInMilli;
  interval.hints = static_cast<uint64_t>(std::max<int64_t>(hints_.value(), 0));
  interval.processor_ms = Fit((processor_us - processor_before_us_) / kMicrosInMilli);
  processor_before_us_ = processor_us;
  const uint64_t shed = shed_.value();
  interval.shed = Fit(shed - std::exchange(shed_before_, shed));
  for (size_t i = 0; i < kOperations; ++i) {
    Source& source = sources_[i];
    const Histogram::Values all = source.latency->values(), recent = all.Since(source.latencies_before);
    uint64_t failed = 0;
    for (const Counter* counter : source.failures) failed += counter->value();
    interval.operations[i] = {Fit(recent.count()), Fit(failed - source.failed_before), Micros(recent.Quantile(0.5)),
                              Micros(recent.Quantile(0.99))};
    source.latencies_before = all;
    source.failed_before = failed;
  }
  if (!std::exchange(began_, true)) return;
  // The clock was set back.
  while (!intervals_.empty() && intervals_.back().at_ms >= interval.at_ms) intervals_.pop_back();
  if (intervals_.size() == kIntervals) intervals_.pop_front();
  intervals_.push_back(interval);
}

void StatisticsHistory::Describe(uint64_t since_ms, admin::Statistics* out) const {
  out->memory_bytes = static_cast<uint64_t>(memory_.value());
  out->interval_ms = Fit(std::chrono::duration_cast<std::chrono::milliseconds>(kInterval).count());
  for (const char* operation : kHistoryOperations) out->operations.emplace_back().name = operation;
  for (const Interval& interval : intervals_) {
    if (interval.at_ms <= since_ms) continue;
    out->at_ms.push_back(interval.at_ms);
    out->processor_ms.push_back(interval.processor_ms);
    out->hints_stored.push_back(interval.hints);
    out->shed.push_back(interval.shed);
    for (size_t i = 0; i < kOperations; ++i) {
      const Interval::PerOperation& from = interval.operations[i];
      admin::Statistics::Operation& to = out->operations[i];
      to.requests.push_back(from.requests);
      to.failed.push_back(from.failed);
      to.median_us.push_back(from.median_us);
      to.percentile_99_us.push_back(from.percentile_99_us);
    }
  }
}

}  // namespace dynamo

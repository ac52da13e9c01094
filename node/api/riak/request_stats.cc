#include "node/api/riak/request_stats.h"

#include <string>

namespace dynamo {
namespace {

constexpr size_t kSamples = std::chrono::minutes(1) / RequestStats::kSampleInterval;

const Histogram& LatencyOf(Metrics* metrics, const std::string& operation) {
  return metrics->histogram("dynamo_coordinator_latency_seconds", "Latency of coordinated client requests",
                            {{"operation", operation}});
}

}  // namespace

RequestStats::RequestStats(Metrics* metrics)
    : gets_(LatencyOf(metrics, "get")),
      puts_(LatencyOf(metrics, "put")),
      read_repairs_(metrics->counter("dynamo_read_repairs_total", "Outdated replicas found and repaired by reads")) {}

void RequestStats::Sample() {
  const std::lock_guard lock(mutex_);
  samples_.push_back(SinceStart());
  if (samples_.size() > kSamples) samples_.pop_front();
}

RequestStats::Counts RequestStats::SinceStart() const {
  return {gets_.values(), puts_.values(), read_repairs_.value()};
}

RequestStats::Counts RequestStats::LastMinute() const {
  const std::lock_guard lock(mutex_);
  const Counts now = SinceStart();
  if (samples_.empty()) return now;
  const Counts& then = samples_.front();
  return {now.gets.Since(then.gets), now.puts.Since(then.puts), now.read_repairs - then.read_repairs};
}

}  // namespace dynamo

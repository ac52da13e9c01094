#include "node/service/base/peer_latency.h"

#include <algorithm>
#include <utility>

namespace dynamo {

void PeerLatency::Record(NodeId peer, Duration latency, TimePoint now) {
  const auto sample_us = static_cast<double>(std::max<Duration::rep>(latency.count(), 1));
  Estimate& estimate = peers_[peer];
  const TimePoint before = std::exchange(estimate.last, now);
  if (estimate.average_us == 0 || now - before > kRemembered) {
    estimate.average_us = estimate.p95_us = sample_us;
    return;
  }
  estimate.average_us += (sample_us - estimate.average_us) / 8;
  // Stochastic quantile estimation: the steps balance when one sample in twenty lies above.
  const double step_us = std::max(1.0, estimate.p95_us / 16);
  estimate.p95_us += sample_us > estimate.p95_us ? step_us * 0.95 : -step_us * 0.05;
  // Markov's inequality. The small steps down would take thousands of samples to forget a pause.
  estimate.p95_us = std::min(estimate.p95_us, 20 * estimate.average_us);
}

const PeerLatency::Estimate* PeerLatency::Find(NodeId peer, TimePoint now) const {
  const auto known = peers_.find(peer);
  return known == peers_.end() || now - known->second.last > kRemembered ? nullptr : &known->second;
}

Duration PeerLatency::Average(NodeId peer, TimePoint now) const {
  const Estimate* known = Find(peer, now);
  return Duration(known == nullptr ? 0 : static_cast<Duration::rep>(known->average_us));
}

Duration PeerLatency::P95(NodeId peer, TimePoint now) const {
  const Estimate* known = Find(peer, now);
  return Duration(known == nullptr ? 0 : static_cast<Duration::rep>(known->p95_us));
}

NodeId PeerLatency::Fastest(const std::vector<NodeId>& among, TimePoint now) const {
  const auto fastest = std::min_element(among.begin(), among.end(),
                                        [this, now](NodeId a, NodeId b) { return Average(a, now) < Average(b, now); });
  return fastest == among.end() ? NodeId{} : *fastest;
}

}  // namespace dynamo

#include "node/api/usage/meter.h"

#include <utility>

namespace dynamo::usage {

void Meter::Record(std::string_view user, std::string_view operation, const Target& target, const Cost& cost) {
  const std::lock_guard lock(mutex_);
  recorded_.tallies[target.kind].Of(target.name).Add(cost);
  if (!user.empty()) recorded_.tallies[kUser].Of(user).Add(cost);
  if (target.key) keys_.Add(target);
  if (cost.latency < slow_from_ || slow_from_ == Duration(0)) return;
  if (recorded_.slow.size() == kSlowRequestsMax) recorded_.slow.pop_front();
  recorded_.slow.push_back({clock_->WallNow(), std::string(user), operation, Shortened(target), cost});
}

Meter::Taken Meter::Take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(recorded_, {});
}

void Meter::CountKeys(KeyCounts* counts, bool clear) {
  const std::lock_guard lock(mutex_);
  keys_.CountInto(counts);
  if (clear) keys_.Clear();
}

}  // namespace dynamo::usage

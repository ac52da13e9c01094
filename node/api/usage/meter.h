// Counts the requests of one shard's clients. A request is one call to the store: on one key or item, or for one page.
#pragma once

#include <deque>
#include <mutex>
#include <string>
#include <string_view>

#include "node/api/usage/hot_keys.h"
#include "node/env/clock.h"

namespace dynamo::usage {

struct SlowRequest {
  WallMicros ended = 0;
  std::string user;
  std::string_view operation;  // A literal.
  Target target;
  Cost cost;
};
inline constexpr size_t kSlowRequestsMax = 128;

// Thread-safe. Only its shard records, so the lock is all but free.
class Meter {
 public:
  // `clock`: of the shard; outlives this. `slow_from`: 0 keeps no slow requests.
  Meter(const Clock* clock, Duration slow_from) : clock_(clock), slow_from_(slow_from) {}

  TimePoint Now() const { return clock_->Now(); }
  // `user`: empty if authentication is off. `operation`: a literal.
  void Record(std::string_view user, std::string_view operation, const Target& target, const Cost& cost);

  // What was recorded since the last call.
  struct Taken {
    ByKind<Tallies> tallies;
    std::deque<SlowRequest> slow;  // The latest ones, in their order.
  };
  Taken Take();
  // Adds the counts since the last call with `clear`.
  void CountKeys(KeyCounts* counts, bool clear);

 private:
  const Clock* clock_;
  const Duration slow_from_;
  std::mutex mutex_;  // Guards the members below.
  Taken recorded_;
  HotKeys keys_;
};

}  // namespace dynamo::usage

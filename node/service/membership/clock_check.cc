#include "node/service/membership/clock_check.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <vector>

namespace dynamo {
namespace {

// The range is published again only if it changes by more than this fraction of clock_ahead_max.
constexpr int64_t kInsignificantFraction = 16;
// With fewer known clocks than this, they are compared after each response. With more, once per gossip round.
constexpr size_t kManyClocks = 8;

int64_t Milliseconds(Duration duration) { return duration.count() / 1000; }

bool IsSignificant(int64_t before, int64_t now, Duration ahead_max) {
  return before != now && (std::min(before, now) == std::numeric_limits<int64_t>::min() ||
                           std::max(before, now) == std::numeric_limits<int64_t>::max() ||
                           std::abs(before - now) > ahead_max.count() / kInsignificantFraction);
}

}  // namespace

void ClockCheck::OnResponse(NodeId from, WallMicros shown, TimePoint sent) {
  const TimePoint now = context_->env.clock->Now();
  // After a long round trip the time of the reading is too uncertain.
  const bool uncertain = now - sent > context_->config.clock_ahead_max / 2;
  if (shown == 0 || uncertain || !context_->IsMember(from)) return;
  clocks_.OnHeard(from, shown, sent, now);
  const Duration ahead = clocks_.Farthest({from}, context_->env.clock->WallNow(), now).ahead;
  if (std::chrono::abs(ahead) > context_->config.clock_ahead_max) {
    differed_.insert(from);
  } else {
    differed_.erase(from);
  }
  if (context_->clocks.clocks < kManyClocks) Compare();
}

void ClockCheck::Forget(NodeId node) {
  clocks_.Forget(node);
  differed_.erase(node);
}

// Members that are down count with the clocks that they had, so that a failure does not make a wrong clock right.
ClockRange ClockCheck::RangeOfMembers(WallMicros wall, TimePoint steady) const {
  if (context_->topology == nullptr) return clocks_.RangeOf(context_->up_peers());
  const Duration ahead_max = context_->config.clock_ahead_max;
  const std::vector<NodeId> members = context_->topology->MemberIds();
  ClockRange of_all = clocks_.RangeOf(members);
  // The only clock that this node has heard since its start is one that its node, which knows more, finds wrong.
  const std::vector<NodeId> wrong(context_->wrong_clocks.begin(), context_->wrong_clocks.end());
  if (of_all.clocks == 1 && members.size() > 2 && clocks_.RangeOf(wrong).clocks == 1) return {};
  of_all.confirmed = 2 * (1 + clocks_.CountNear(members, wall, steady, ahead_max)) > members.size();
  if (std::chrono::abs(of_all.Off(wall, steady)) <= ahead_max) return of_all;
  // All clocks that can be compared have changed together, as when the source of their time is corrected.
  const PeerClocks::Difference farthest = clocks_.Farthest(context_->up_peers(), wall, steady);
  const bool together = farthest.peer && std::chrono::abs(farthest.ahead) <= ahead_max &&
                        std::ranges::none_of(members, [this](NodeId node) { return differed_.contains(node); });
  return together ? clocks_.RangeOf(context_->up_peers()) : of_all;
}

void ClockCheck::Compare() {
  const ShardEnv& env = context_->env;
  const Duration ahead_max = context_->config.clock_ahead_max;
  const TimePoint steady = env.clock->Now();
  const WallMicros wall = env.clock->WallNow();
  const ClockRange range = RangeOfMembers(wall, steady);
  const ClockRange& published = context_->clocks;
  if ((range.clocks == 0) != (published.clocks == 0) || range.confirmed != published.confirmed ||
      IsSignificant(published.low, range.low, ahead_max) || IsSignificant(published.high, range.high, ahead_max)) {
    context_->clocks = range;
    context_->Refresh();
  }
  const PeerClocks::Difference farthest = clocks_.Farthest(context_->up_peers(), wall, steady);
  env.metrics
      ->gauge("dynamo_clock_difference_max_ms",
              "Largest difference between this node's clock and that of a member that is up")
      .Set(std::abs(Milliseconds(farthest.ahead)));
  const Duration off = range.Off(wall, steady);
  const bool wrong = std::chrono::abs(off) > ahead_max;
  const bool apart = std::chrono::abs(farthest.ahead) > ahead_max;
  if (wrong && !wrong_) env.log.Error("clock_wrong ahead_ms={}", Milliseconds(off));
  if (!wrong && wrong_) env.log.Info("clock_corrected");
  if (apart && !apart_ && !wrong) {
    env.log.Warn("clock_of_member_differs node={} ahead_ms={}", ToString(farthest.peer), Milliseconds(farthest.ahead));
  }
  wrong_ = wrong;
  apart_ = apart;
}

}  // namespace dynamo

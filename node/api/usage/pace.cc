#include "node/api/usage/pace.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace dynamo::usage {
namespace {

constexpr Duration kInterval = std::chrono::milliseconds(100), kActiveFor = std::chrono::seconds(2);
constexpr Duration kWindowLasts = std::chrono::seconds(10), kPeriod = std::chrono::minutes(1);
constexpr Duration kLongRun = std::chrono::milliseconds(1);
constexpr size_t kTenantsMax = 4096;
constexpr int kLeadMax = 4, kCarefulIntervals = 10;
constexpr double kCallWeight = 0.125;

}  // namespace

Duration Pace::Shortest::Add(Duration took) {
  current = std::min(current, took);
  return std::min(current, previous);
}

bool Pace::IsLarge(const Call& call) const {
  if (call.bytes >= kLargeBytes) return true;
  const auto history = tenants_.find(call.tenant);
  if (history == tenants_.end()) return false;
  const auto calls = history->second.calls.find(call.operation);
  return calls != history->second.calls.end() && calls->second.lead_of_large >= kLeadMax / 2;
}

void Pace::OnAnswered(const Call& call, const Answer& answer, TimePoint now) {
  if (now >= period_began_ + kPeriod || tenants_.size() >= kTenantsMax) BeginPeriod(now);
  History& history = tenants_[call.tenant];
  history.last_call = now;
  Calls& calls = history.calls[call.operation];
  const bool is_large = answer.bytes >= kLargeBytes;
  if (call.bytes < kLargeBytes)
    calls.lead_of_large = std::clamp(calls.lead_of_large + (is_large ? 1 : -1), 0, kLeadMax);
  if (is_large) {
    history.large_until = now + kActiveFor;
    const bool is_delayed = answer.took > calls.large.Add(answer.took) + kDelayMax / 2;
    delayed_of_large_ = std::lerp(delayed_of_large_, is_delayed ? 1.0 : 0.0, kCallWeight);
    return;
  }
  // Such calls also wait for each other.
  if (answer.ran >= kLongRun) return;
  const Duration took = std::max(answer.took - answer.locked, Duration(0));
  const Duration shortest = calls.small.Add(took);
  if (now >= history.large_until) OnSmallCall(took > shortest + kDelayMax, now);
}

void Pace::BeginPeriod(TimePoint now) {
  std::erase_if(tenants_, [this](const auto& tenant) { return tenant.second.last_call < period_began_; });
  if (tenants_.size() > kTenantsMax / 2) tenants_.clear();
  for (auto& [tenant, history] : tenants_) {
    for (auto& [operation, calls] : history.calls) {
      for (Shortest* const each : {&calls.small, &calls.large}) *each = {.previous = each->current};
    }
  }
  period_began_ = now;
}

void Pace::OnSmallCall(bool is_delayed, TimePoint now) {
  limited_until_ = now + kActiveFor;
  ++small_calls_;
  delayed_calls_ += is_delayed ? 1 : 0;
  if (now < interval_ends_) return;
  const double used = std::exchange(in_progress_max_, in_progress_);
  // If the large calls do not wait as well, the delay is not that of a common queue.
  if (4 * delayed_calls_ > small_calls_ && 4 * delayed_of_large_ > 1 && used > 0) {
    window_ = std::max(std::min(window_, used) / 2, kWindowMin);
    careful_intervals_ = kCarefulIntervals;
  } else {
    if (used >= window_ / 2) window_ = std::min(window_ * (careful_intervals_ > 0 ? 1.1 : 2), kWindowMax);
    careful_intervals_ = std::max(careful_intervals_ - 1, 0);
  }
  interval_ends_ = now + kInterval;
  small_calls_ = delayed_calls_ = 0;
}

TimePoint Pace::NextTurn(TimePoint now) const {
  if (now >= limited_until_) return now;
  return in_progress_ > 0 && in_progress_ + 1 > window_ ? TimePoint::max() : std::max(rest_ends_, now);
}

void Pace::OnLargeBegan(TimePoint now) {
  if (now >= std::exchange(window_expires_, now + kWindowLasts)) window_ = 1;
  in_progress_max_ = std::max(in_progress_max_, ++in_progress_);
}

void Pace::OnLargeEnded(Duration took, TimePoint now) {
  --in_progress_;
  if (window_ < 1) rest_ends_ = now + std::chrono::duration_cast<Duration>(took * (1 / window_ - 1));
}

}  // namespace dynamo::usage

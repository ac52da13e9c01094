#include "node/service/background/admission_controller.h"

#include <algorithm>
#include <string>

namespace dynamo {
namespace {

constexpr Duration kWindow{100'000};
constexpr Duration kIdleAfter{1'000'000};  // Without client requests for this long, background work is not limited.
constexpr Duration kWorthWaiting{1'000};   // Shorter waits are skipped and accumulate.
constexpr Duration kSavedUp{10'000};       // Unused grants of this time remain available.

double Seconds(Duration duration) { return static_cast<double>(duration.count()) / 1e6; }

Labels ShardLabel(const ShardEnv& env) { return {{"shard", std::to_string(env.link->self())}}; }

}  // namespace

AdmissionController::AdmissionController(const ShardEnv& env, bool gives_way, uint64_t awaited_rate_min)
    : scope_(env.scope),
      clock_(env.clock),
      gives_way_(gives_way),
      awaited_rate_min_(awaited_rate_min / env.link->count()),
      last_request_(env.clock->Now() - kIdleAfter),
      bytes_(env.metrics->counter("dynamo_background_bytes_total", "Bytes read or sent by background work")),
      rate_gauge_(env.metrics->gauge("dynamo_background_bytes_per_second_allowed",
                                     "Rate limit of background work while clients send requests", ShardLabel(env))),
      p99_gauge_(env.metrics->gauge("dynamo_foreground_p99_microseconds",
                                    "99th percentile of client latency that the rate limit of background work is "
                                    "based on",
                                    ShardLabel(env))) {}

bool AdmissionController::IsIdle(TimePoint now) const { return !gives_way_ || now - last_request_ >= kIdleAfter; }

void AdmissionController::RecordClientLatency(Duration latency) {
  const TimePoint now = clock_->Now();
  Advance(now);
  last_request_ = now;
  admission_.RecordClientLatency(latency);
}

void AdmissionController::Advance(TimePoint now) {
  if (IsIdle(now)) {
    granted_ = spent_;
    return BeginWindow(now, admission_.rate());
  }
  const auto rate = static_cast<double>(rate_);
  granted_ = std::min(spent_ + rate * Seconds(kSavedUp), granted_ + rate * Seconds(now - advanced_));
  advanced_ = now;
  if (now - window_began_ < kWindow) return;
  const double used = spent_ - spent_before_;
  const bool wanted = used > 0 || granted_ < spent_;
  const uint64_t next = admission_.OnWindow(wanted, static_cast<uint64_t>(used / Seconds(now - window_began_)));
  const uint64_t least = awaited_ > std::min(spent_before_, granted_) ? awaited_rate_min_ : 0;
  BeginWindow(now, next == 0 ? 0 : std::max(next, least));
  rate_gauge_.Set(static_cast<int64_t>(std::max(admission_.rate(), least)));
  p99_gauge_.Set(admission_.p99().count());
}

void AdmissionController::BeginWindow(TimePoint now, uint64_t rate) {
  rate_ = rate;
  window_began_ = advanced_ = now;
  spent_before_ = spent_;
}

Async<> AdmissionController::Spend(uint64_t bytes, Urgency urgency, Duration longest) {
  bytes_.Add(bytes);
  TimePoint now = clock_->Now();
  Advance(now);
  spent_ += static_cast<double>(bytes);
  const double mine = spent_;
  if (urgency == Urgency::kAwaited) awaited_ = mine;
  const TimePoint latest = now + longest;
  while (!IsIdle(now) && granted_ < mine && now < latest) {
    const TimePoint due = WhenGranted(mine);
    if (due - now < kWorthWaiting) co_return;
    // The rate may change with the next window.
    const TimePoint next = std::min({due, window_began_ + kWindow, latest});
    co_await SleepUntil(*scope_, *clock_, next);
    now = clock_->Now();
    Advance(now);
  }
  granted_ = std::max(granted_, mine);
}

TimePoint AdmissionController::WhenGranted(double bytes) const {
  if (rate_ == 0) return TimePoint::max();
  const double seconds = (bytes - granted_) / static_cast<double>(rate_);
  return advanced_ + Duration(static_cast<int64_t>(seconds * 1e6) + 1);
}

}  // namespace dynamo

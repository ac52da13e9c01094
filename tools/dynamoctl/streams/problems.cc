#include "tools/dynamoctl/streams/problems.h"

#include <algorithm>
#include <condition_variable>

#include "common/base/steady_now.h"
#include "common/base/text.h"

namespace dynamo::ctl {

bool SleepUnlessStopped(Duration pause, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, pause, [] { return false; });
  return !stop.stop_requested();
}

WallMicros SystemTime() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<WallMicros>(std::chrono::duration_cast<Duration>(now).count());
}

void Problems::Slot::Set(const std::string& cause, std::string_view detail) {
  const std::lock_guard lock(problems_->mutex_);
  is_set_ = true;
  problems_->present_.try_emplace(this, SteadyNow()).first->second.cause = cause;
  FailureLog& failures = problems_->logs_.try_emplace(event_, LogLevel::kWarn, event_).first->second;
  const std::string more = detail.empty() ? "" : " detail=" + Quoted(detail);
  failures.Failed(problems_->log_, SteadyNow(), "error=" + Quoted(cause) + more);
}

void Problems::Slot::Clear() {
  if (!std::exchange(is_set_, false)) return;
  const std::lock_guard lock(problems_->mutex_);
  problems_->present_.erase(this);
  const auto has_event = [this](const auto& other) { return std::string_view(other.first->event_) == event_; };
  if (std::ranges::none_of(problems_->present_, has_event)) problems_->logs_.at(event_).Worked(problems_->log_);
}

std::string Problems::Lasting(Duration at_least) const {
  const std::lock_guard lock(mutex_);
  const auto oldest = std::ranges::min_element(present_, {}, [](const auto& problem) { return problem.second.since; });
  if (oldest == present_.end() || SteadyNow() < oldest->second.since + at_least) return "";
  return oldest->second.cause;
}

}  // namespace dynamo::ctl

#include "common/base/failure_log.h"

#include "common/base/text.h"

namespace dynamo {

void FailureLog::Failed(const Logger& log, TimePoint now, std::string_view details) {
  ++failures_;
  if (logged_at_ && now - *logged_at_ < kEvery) {
    ++left_out_;
    return;
  }
  logged_at_ = now;
  logged_ = true;
  const std::string line = left_out_ == 0 ? fmt::format("{} {}", event_, details)
                                          : fmt::format("{} {} left_out={}", event_, details, left_out_);
  left_out_ = 0;
  if (level_ == LogLevel::kError) {
    log.Error("{}", line);
  } else {
    log.Warn("{}", line);
  }
}

void FailureLog::Record(const Logger& log, TimePoint now, const Status& outcome) {
  outcome ? Worked(log) : Failed(log, now, "error=" + Quoted(outcome.error().message));
}

void FailureLog::Worked(const Logger& log) {
  if (!logged_) return;
  log.Info("{}_over failures={}", event_, failures_);
  logged_ = false;
  failures_ = 0;
  left_out_ = 0;
}

}  // namespace dynamo

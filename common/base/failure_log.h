// Rate-limited logging of a failure that repeats.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/log.h"
#include "common/base/result.h"
#include "common/base/time.h"

namespace dynamo {

// Logs the first failure, then at most one line a minute with the number of suppressed lines,
// and one line when the operation succeeds again. An operation that alternates between failure and
// success is limited to one line of each kind a minute. Not thread-safe: each shard has its own.
class FailureLog {
 public:
  static constexpr Duration kEvery{60'000'000};

  // `event` is the log event of the failure. "<event>_over" is logged when it has ended.
  FailureLog(LogLevel level, std::string event) : level_(level), event_(std::move(event)) {}

  // `details` are key=value pairs.
  void Failed(const Logger& log, TimePoint now, std::string_view details);
  void Worked(const Logger& log);
  // One of the two, by the outcome.
  void Record(const Logger& log, TimePoint now, const Status& outcome);

 private:
  LogLevel level_;
  std::string event_;
  std::optional<TimePoint> logged_at_;
  uint64_t failures_ = 0;  // Since the last "_over" line.
  uint64_t left_out_ = 0;  // Lines suppressed since the last line.
  bool logged_ = false;    // A failure has been logged, but not its end.
};

}  // namespace dynamo

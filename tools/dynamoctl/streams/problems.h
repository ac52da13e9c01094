// What keeps the threads of a long-running command from their work. They try again, so this is not an error.
#pragma once

#include <map>
#include <mutex>
#include <stop_token>
#include <string>

#include "common/base/failure_log.h"

namespace dynamo::ctl {

// False: the stop has come first.
bool SleepUnlessStopped(Duration pause, const std::stop_token& stop);
WallMicros SystemTime();

// Thread-safe. Logs at most one line a minute for each event.
class Problems {
 public:
  explicit Problems(Logger log) : log_(std::move(log)) {}

  // The problem of one piece of work, which has none at first and none after its end.
  class Slot {
   public:
    // `problems` outlives it. `event`: a literal.
    Slot(Problems* problems, const char* event) : problems_(problems), event_(event) {}
    ~Slot() { Clear(); }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

    // Anybody may see the cause. The detail goes only into the log.
    void Set(const std::string& cause, std::string_view detail = {});
    void Clear();

   private:
    friend class Problems;
    Problems* problems_;
    const char* event_;
    bool is_set_ = false;
  };

  const Logger& log() const { return log_; }
  // The cause of the oldest problem, if that has lasted so long. Otherwise empty.
  std::string Lasting(Duration at_least) const;

 private:
  struct Problem {
    TimePoint since;
    std::string cause;
  };

  const Logger log_;
  mutable std::mutex mutex_;
  std::map<const Slot*, Problem> present_;
  std::map<std::string, FailureLog> logs_;  // By event.
};

}  // namespace dynamo::ctl

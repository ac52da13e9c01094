// Background work of a shard, done in turns: when it is woken, and again after the pause that a turn asks for.
#pragma once

#include <functional>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/failure_log.h"
#include "common/base/result.h"
#include "node/env/shard_env.h"

namespace dynamo {

// One turn runs at a time, and never inside the call that wakes the job. The job outlives the coroutines of its scope.
class Job {
 public:
  // Returns the pause until the next turn.
  using Turn = std::function<Async<Result<Duration>>()>;
  static constexpr Duration kNoPause{0}, kUntilWoken = Duration::max();

  // What follows a turn that fails: a line in `failures` unless that is nullptr, a pause, and the next turn.
  struct Retry {
    Backoff backoff{std::chrono::seconds(1), std::chrono::minutes(1)};
    FailureLog* failures = nullptr;
  };

  // The ports outlive the job.
  Job(const ShardEnv& env, Turn turn) : env_(&env), turn_(std::move(turn)) {}
  Job(const ShardEnv& env, Retry retry, Turn turn) : env_(&env), retry_(retry), turn_(std::move(turn)) {}
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // A turn begins after this call, but not before the present turn and its pause have ended. A job that is not running
  // begins with the pause `delay`.
  void Wake(Duration delay = kNoPause);
  // As Wake, but ends the pause, and forgets the failures that have made it long.
  void Hurry();
  // False while the job waits to be woken.
  bool running() const { return running_; }

  // For work that neither waits nor fails: calls `work` now and after each interval, until the scope ends.
  static void Every(Scope* scope, Clock* clock, Duration interval, std::function<void()> work);

 private:
  Async<> Run(Duration pause);

  const ShardEnv* env_;
  Retry retry_;
  Turn turn_;
  Event hurried_{*env_->scope};
  bool running_ = false, woken_ = false;
};

}  // namespace dynamo
